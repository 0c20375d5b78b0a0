"""A small sample of a cluster file, and the page that is made of it."""

import unittest

import config_page

SOURCE = '''R"yaml(# Start it:
#   kvd --config cluster.yaml
# Sizes: 4KiB.
version: 1

nodes:                           # all members
  - name: n1                     # unique;
                                 #   a|b
    # zone: a
  - { name: n2 }

# Optional.
#
# tls:
#   mode: mutual                 # or server
)yaml";'''


class ConfigPageTest(unittest.TestCase):
    def test_every_key_has_a_row_with_its_comment(self) -> None:
        page = config_page.page_of(SOURCE)
        for expected in ("\nSizes: 4KiB.\n", "All members.", "- { name: n2 }", "\nOptional.\n",
                         r"| `nodes[].name` | `n1` | unique; a\|b |", "| `nodes[].zone` | (`a`) |",
                         "| `tls.mode` | (`mutual`) | or server |"):
            self.assertIn(expected, page)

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
