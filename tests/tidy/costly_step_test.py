import os
import re
from pathlib import Path

from costly_step import PATHS, WRITES_FILES, pick
from sample_checkout import RepositoryTest

ROOT = Path(__file__).resolve().parents[2]


class CostlyStepTest(RepositoryTest):
    def commit(self, path, lines, message="change", line="line", date=""):
        self.commit_text(path, f"{line}\n" * lines, message, date)

    def test_the_most_changed_lines_pick_the_step_also_after_a_small_mend(self):
        self.commit("server/resp/port/port.cc", 50)
        self.commit("server/node/README.md", 500)
        self.assertEqual(pick(self.root), (["races"], []))
        self.commit("client/text.cc", 2)
        self.assertEqual(pick(self.root), (["races"], []))
        os.environ["KVD_CI_BASE"] = "HEAD~"
        self.assertEqual(pick(self.root), (["memory_client"], []))

    def test_one_line_of_the_servers_code_runs_a_sanitized_server(self):
        self.commit("deploy/demo", 500)
        self.commit("server/raft/README.md", 1)
        self.assertEqual(pick(self.root), (["package"], []))
        self.commit("server/raft/election.cc", 1)
        self.assertEqual(pick(self.root), (["memory"], ["package"]))
        self.commit("server/runtime/runtime.cc", 2)
        self.assertEqual(pick(self.root), (["races"], ["package"]))
        self.commit("server/resp/commands/lists.cc", 900)
        self.assertEqual(pick(self.root), (["memory"], ["redis"]))

    def test_a_trailer_adds_its_step_and_replaces_none(self):
        self.commit("common/text.cc", 1, "mend\n\nCI-Step: alone")
        self.commit("server/node/node.cc", 50)
        self.assertEqual(pick(self.root), (["memory", "alone"], []))

    def test_one_line_of_code_that_writes_files_adds_the_power_cuts(self):
        self.commit("server/node/node.cc", 50)
        self.commit("server/storage/README.md", 1)
        self.assertEqual(pick(self.root), (["memory"], []))
        self.commit("client/files/file.cc", 1)
        self.assertEqual(pick(self.root), (["memory", "power_cuts"], []))
        self.commit("server/storage/files.cc", 1, "mend\n\nCI-Step: power_cuts")
        self.assertEqual(pick(self.root), (["memory", "power_cuts"], []))

    def test_a_format_and_a_removed_include_outweigh_other_lines(self):
        self.commit("server/node/node.h", 50, line='#include "part.h"')
        self.commit("common/features.h", 1)
        self.assertEqual(pick(self.root), (["memory"], ["upgrade"]))
        self.commit("server/node/node.h", 48, line='#include "part.h"')
        self.assertEqual(pick(self.root), (["memory"], ["alone"]))

    def test_an_earlier_change_does_not_count(self):
        self.commit("common/text.cc", 50, "mend\n\nCI-Step: alone", date="2020-01-01T00:00:00Z")
        self.commit("server/node/node.cc", 1)
        self.assertEqual(pick(self.root), (["memory"], []))

    def test_a_misspelt_step_is_refused(self):
        self.commit("common/text.cc", 1, "mend\n\nCI-Step: memroy")
        self.assertRaisesRegex(ValueError, "memroy.*memory", pick, self.root)

    def test_the_steps_take_turns_if_no_path_picks_one(self):
        picked = set()
        for lines in range(1, 16):
            self.commit("README.md", lines)
            picked.update(pick(self.root).required)
        self.assertGreater(len(picked), 1)

    def test_the_table_has_the_steps_of_ci_and_paths_that_exist(self):
        script = (ROOT / ".ci/run").read_text(encoding="utf-8")
        self.assertEqual(re.search(r"costly=\((.*?)\)", script, re.S)[1].split(), list(PATHS))
        for prefix in sum(PATHS.values(), WRITES_FILES):
            self.assertTrue(any(ROOT.glob(f"{prefix}*")), prefix)
