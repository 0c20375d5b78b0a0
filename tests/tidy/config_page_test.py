"""A small sample of a cluster file, and the page that is made of it."""

import unittest

import config_page

SOURCE = '''R"yaml(# Start it:
#   kvd --config cluster.yaml
# Sizes: 4KiB.
version: 1

nodes:                           # All members.
  - name: n1                     # unique;
                                 #   a|b
    # zone: a
  - { name: n2 }

# Optional.
#
# tls:
#   mode: mutual                 # or server
#   users:
#     - name: a
#       role: b
#                                # Below.
#   last: c
)yaml";'''


class ConfigPageTest(unittest.TestCase):
    def test_every_key_has_a_row_with_its_comment(self) -> None:
        page = config_page.page_of(SOURCE)
        for expected in ("\nSizes: 4KiB.\n", "All members.", "- { name: n2 }", "\nOptional.\n",
                         r"| `nodes[].name` | `n1` | unique; a\|b |", "| `nodes[].zone` | (`a`) |",
                         "| `tls.mode` | (`mutual`) | or server |"):
            self.assertIn(expected, page)

    def test_a_key_has_the_path_of_its_indentation(self) -> None:
        page = config_page.page_of(SOURCE)
        for expected in ("| `tls.users[].name` | (`a`) |", "| `tls.last` | (`c`) |",
                         "| `tls.users[].role` | (`b`) | Below. |"):
            self.assertIn(expected, page)

    def test_a_wrong_default_of_the_schema_is_found(self) -> None:
        nodes: dict = {"items": {"properties": {"name": {}}}}
        for default, findings in ((1, 0), (2, 1)):
            schema = {"properties": {"version": {"default": default}, "nodes": nodes}}
            self.assertEqual(len(config_page.check_defaults(SOURCE, schema)), findings)

    def test_a_stale_page_is_found(self) -> None:
        texts = {config_page.SAMPLE: SOURCE, config_page.PAGE: config_page.page_of(SOURCE)}
        self.assertEqual(config_page.check(texts), [])
        texts[config_page.SAMPLE] = SOURCE.replace("or server", "or disabled")
        self.assertEqual(len(config_page.check(texts)), 1)

    def test_a_line_of_an_unknown_form_is_not_dropped(self) -> None:
        with self.assertRaises(ValueError):
            config_page.page_of(SOURCE.replace("# zone: a", "# a note"))


if __name__ == "__main__":
    unittest.main()
