"""Headers in a temporary checkout, compiled for real with the compiler of this machine."""

import unittest

import headers
from sample_checkout import checkout_of

GOOD = "// Counts.\n#pragma once\n\n#include <cstdint>\n\ninline uint8_t Two() { return 2; }\n"
LEANS = GOOD.replace("#include <cstdint>\n", "")


def alone(texts, changed):
    with checkout_of(texts) as root:
        return headers.check_alone(root, root / "build", texts, changed, jobs=2)


class HeadersTest(unittest.TestCase):
    def test_shape_wants_a_paragraph_and_a_pragma(self):
        self.assertEqual(headers.shape({"a/good.h": GOOD, "a/source.cc": ""}), [])
        self.assertEqual(len(headers.shape({"a/bare.h": "int x;\n"})), 2)
        self.assertEqual(len(headers.shape({"a/silent.h": GOOD.split("\n", 1)[1]})), 2)

    def test_a_header_included_first_by_a_compiled_source_is_proven(self):
        texts = {"a/one.h": GOOD, "a/one.cc": '#include "a/one.h"\n#include "a/two.h"\n',
                 "a/two.h": GOOD, "a/two.cc": '#include "a/two.h"\n'}
        self.assertEqual(headers.unproven(texts, {"a/one.cc"}), ["a/two.h"])
        self.assertEqual(headers.unproven(texts, {"a/one.cc", "a/two.cc"}), [])

    def test_a_header_that_leans_on_its_includer_is_found(self):
        texts = {"a/good.h": GOOD, "a/leans.h": LEANS, "a/main.cc": "int main() {}\n"}
        (found,) = alone(texts, changed=set(texts))
        self.assertEqual(found.path, "a/leans.h")
        self.assertIn("uint8_t", found.message)

    def test_a_source_that_leans_on_the_one_before_it_is_found(self):
        texts = {"a/first.cc": "#include <cstdint>\n", "a/second.cc": "uint8_t two = 2;\n"}
        self.assertEqual([each.path for each in alone(texts, set(texts))], ["a/second.cc"])

    def test_a_header_is_compiled_only_if_it_or_what_it_includes_has_changed(self):
        texts = {"a/base.h": "", "a/middle.h": '#include "a/base.h"\n', "a/main.cc": "",
                 "a/leans.h": '#include "a/middle.h"\n' + LEANS}
        self.assertEqual(alone(texts, {"a/main.cc"}), [])
        self.assertEqual([each.path for each in alone(texts, {"a/base.h"})], ["a/leans.h"])


if __name__ == "__main__":
    unittest.main()
