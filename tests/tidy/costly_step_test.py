import re
import subprocess
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from costly_step import PATHS, pick

ROOT = Path(__file__).resolve().parents[2]


class CostlyStepTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.git("init", "-q")

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.org", *words],
                       cwd=self.root, check=True)

    def commit(self, path, lines, message="change", line="line"):
        (self.root / path).parent.mkdir(parents=True, exist_ok=True)
        (self.root / path).write_text(f"{line}\n" * lines, encoding="utf-8")
        self.git("add", "-A")
        self.git("commit", "-qm", message)

    def test_the_most_changed_lines_pick_the_step_also_after_a_small_mend(self):
        self.commit("server/resp/port/port.cc", 50)
        self.commit("server/node/README.md", 500)
        self.assertEqual(pick(self.root), "races")
        self.commit("common/text.cc", 2)
        self.assertEqual(pick(self.root), "races")
        self.assertEqual(pick(self.root, "HEAD~"), "memory_client")

    def test_a_mend_that_names_its_step_runs_it_whatever_follows(self):
        self.commit("common/text.cc", 1, "mend\n\nCI-Step: alone")
        self.commit("server/node/node.cc", 50)
        self.assertEqual(pick(self.root), "alone")

    def test_a_format_and_a_removed_include_outweigh_other_lines(self):
        self.commit("server/node/node.h", 50, line='#include "part.h"')
        self.commit("common/features.h", 1)
        self.assertEqual(pick(self.root), "upgrade")
        self.commit("server/node/node.h", 48, line='#include "part.h"')
        self.assertEqual(pick(self.root), "alone")

    def test_an_earlier_change_does_not_count(self):
        with mock.patch.dict("os.environ", GIT_COMMITTER_DATE="2020-01-01T00:00:00Z"):
            self.commit("common/text.cc", 50, "mend\n\nCI-Step: alone")
        self.commit("server/node/node.cc", 1)
        self.assertEqual(pick(self.root), "memory")

    def test_a_misspelt_step_is_refused(self):
        self.commit("common/text.cc", 1, "mend\n\nCI-Step: memroy")
        self.assertRaisesRegex(ValueError, "memroy.*memory", pick, self.root)

    def test_the_steps_take_turns_if_no_path_picks_one(self):
        picked = set()
        for lines in range(1, 16):
            self.commit("README.md", lines)
            picked.add(pick(self.root))
        self.assertGreater(len(picked), 1)

    def test_the_table_has_the_steps_of_ci_and_paths_that_exist(self):
        script = (ROOT / ".ci/run").read_text(encoding="utf-8")
        self.assertEqual(re.search(r"costly=\((.*?)\)", script)[1].split(), list(PATHS))
        for prefix in sum(PATHS.values(), ()):
            self.assertTrue(any(ROOT.glob(f"{prefix}*")), prefix)
