"""Sources in a temporary checkout, linted for real with the rules of this one."""

import unittest
from pathlib import Path

import lint
from sample_checkout import checkout_of

RULES = (Path(__file__).resolve().parents[2] / ".clang-tidy").read_text(encoding="utf-8")
CLEAN = "int One() {\n  return 1;\n}\n"
BAD_NAME = "\nclass lower_case {};\n"


def found(texts, changed=None):
    with checkout_of(texts | {".clang-tidy": RULES}) as root:
        findings = lint.check(root, root / "build", texts, changed or set(texts), jobs=2)
    return [(each.path, each.line) for each in findings]


class LintTest(unittest.TestCase):
    def test_a_finding_has_the_line_of_its_own_source(self):
        self.assertEqual(found({"server/a.cc": CLEAN, "server/b.cc": BAD_NAME}),
                         [("server/b.cc", 2)])

    def test_tests_and_headers_are_read(self):
        texts = {"tests/a_test.cc": BAD_NAME, "tests/alone.h": "struct other_case {};\n"}
        self.assertEqual(found(texts), [("tests/a_test.cc", 2), ("tests/alone.h", 1)])

    def test_the_analyzer_reads_every_source_of_the_product(self):
        crash = "int Crash() {\n  int* none = nullptr;\n  return *none;\n}\n"
        self.assertEqual(found({"server/a.cc": CLEAN, "server/b.cc": crash}), [("server/b.cc", 3)])

    def test_a_source_is_read_only_if_it_or_its_header_has_changed(self):
        texts = {"server/a.cc": CLEAN, "server/b.h": "", "server/b.cc": BAD_NAME}
        self.assertEqual(found(texts, {"server/a.cc"}), [])
        self.assertEqual(found(texts, {"server/b.h"}), [("server/b.cc", 2)])


if __name__ == "__main__":
    unittest.main()
