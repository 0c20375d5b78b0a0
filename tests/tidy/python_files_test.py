"""Scripts in a temporary checkout, read by the real tools."""

import unittest

import python_files
from sample_checkout import checkout_of

UNTYPED = "def one():\n    return 1\n"


class PythonFilesTest(unittest.TestCase):
    def test_types_are_checked_everywhere_and_demanded_outside_of_tests(self):
        texts = {"client/a/tour.py": UNTYPED, "tests/a/check.py": UNTYPED,
                 "tests/b/check.py": 'number: int = "one"\n'}
        with checkout_of(texts) as root:
            found = python_files.check(root, texts)
        self.assertEqual([each.path for each in found], ["client/a", "tests/b"])

    def test_the_suite_of_the_clients_needs_types_and_the_python_client_is_left_out(self):
        texts = {"tests/clients/conformance/main.py": UNTYPED, "client/python/a.py": UNTYPED}
        with checkout_of(texts) as root:
            found = python_files.check(root, texts)
        self.assertEqual([each.path for each in found], ["tests/clients/conformance"])


if __name__ == "__main__":
    unittest.main()
