import unittest

import manual_pages
from manual_pages import INDEX

GUIDE = "deploy/manual/a.md"
SOUND = {INDEX: "1. [A](a.md)\n", GUIDE: "```sh\nkvctl ring\n```\n",
         "tests/a_test.py": f'procedures("{GUIDE}")',
         "server/a.cc": '"see manual/a.md, or /usr/share/doc/kvd/manual/a.md"'}


def breaches(changes):
    return " ".join(finding.message for finding in manual_pages.check(SOUND | changes))


class ManualPagesTest(unittest.TestCase):
    def test_a_guide_is_listed_and_its_commands_are_tested(self):
        self.assertIn("does not list", breaches({INDEX: ""}))
        self.assertIn("language", breaches({GUIDE: "```\nkvctl ring\n```\n"}))
        self.assertIn("no test", breaches({"tests/a_test.py": ""}))
        excused = "<!-- not run: it needs a pod -->\n" + SOUND[GUIDE]
        self.assertEqual(breaches({"tests/a_test.py": "", GUIDE: excused}), "")

    def test_a_message_names_only_pages_that_exist(self):
        for name in ("deploy/a.md", "b.md", "file:/usr/share/doc/kvd/manual/b.md"):
            self.assertIn("there is no page", breaches({"server/a.cc": f'"see {name}"'}))
