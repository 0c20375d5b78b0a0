"""A table of two releases and the next one, and what can be forgotten after a release."""

import unittest

import releases

TEXTS = {
    "CMakeLists.txt": "project(kvd VERSION 0.10.0 LANGUAGES CXX)",
    "common/features.h": "inline constexpr uint32_t kFeatureLevel = 5;",
    "tests/released/aaaaaaa/expected.jsonl": "",
    "tests/released/bbbbbbb/expected.jsonl": "",
    releases.PAGE: "| 0.1.0 | aaaaaaa | 1 | x |\n| 0.9.0 | bbbbbbb | 4 | y |\n"
                   "| 0.10.0 | this one | 5 | z |\n",
}


def problems(old, new):
    texts = {path.replace(old, new): text.replace(old, new) for path, text in TEXTS.items()}
    return " ".join(each.message for each in releases.check(texts))


class ReleasesTest(unittest.TestCase):
    def test_versions_are_compared_as_numbers(self):
        self.assertEqual(releases.check(TEXTS), [])

    def test_the_last_row_is_this_build(self):
        self.assertIn("| 0.11.0 | this one | 5 |", problems("VERSION 0.10", "VERSION 0.11"))
        self.assertIn("| 0.10.0 | this one | 6 |", problems("Level = 5", "Level = 6"))

    def test_a_release_that_is_kept_has_a_row(self):
        self.assertIn("ccccccc", problems("released/bbbbbbb", "released/ccccccc"))

    def test_a_version_is_not_used_again(self):
        self.assertEqual(problems("0.10.0", "0.9.0"), "the version must rise after bbbbbbb")
        self.assertEqual(problems("0.9.0", "0.1.0"), "the version must rise after aaaaaaa")


if __name__ == "__main__":
    unittest.main()
