import os
import unittest

import change
import tree
from sample_checkout import RepositoryTest


class PendingTest(RepositoryTest):
    def setUp(self):
        super().setUp()
        self.commit_text(change.PASSED, "")
        self.commit_text("server/old.cc", "int old;")

    def pending(self, root=None, check="lint"):
        return change.pending(root or self.root, check, tree.all_cpp(root or self.root))

    def passes(self, check="lint"):
        self.assertTrue(change.record_pass(self.root, check, tree.all_cpp(self.root)))
        self.git("commit", "-qam", "record")

    def test_a_clean_clone_reads_only_what_has_not_passed_that_check(self):
        self.passes()
        self.commit_text("server/new.cc", "int added;")
        self.git("clone", "-q", "--no-local", ".", "build")
        self.assertEqual(self.pending(self.root / "build"), {"server/new.cc"})
        self.assertEqual(self.pending(check="alone"), {"server/old.cc", "server/new.cc"})

    def test_a_file_stays_pending_until_it_passes_however_old_it_is(self):
        self.commit_text("README.md", "text")
        os.environ["CI"] = "true"
        self.assertEqual(self.pending(), {"server/old.cc"})

    def test_a_move_or_a_change_of_includes_is_not_linted(self):
        self.commit_text("server/user.cc", '#include "server/old.h"\nint user;')
        for check in ("lint", "alone"):
            self.passes(check)
        self.git("mv", "server/old.cc", "server/moved.cc")
        self.commit_text("server/user.cc", '#include <map>\n#include "server/new.h"\nint user;')
        self.assertEqual(self.pending(), set())
        self.assertEqual(self.pending(check="alone"), {"server/user.cc"})
        self.commit_text("server/moved.cc", "long old;")
        self.assertEqual(self.pending(), {"server/moved.cc"})

    def test_ci_reads_the_change_under_review_whatever_the_record_says(self):
        self.commit_text("server/new.cc", "int added;")
        self.passes()
        self.assertEqual(self.pending(), set())
        os.environ.update(CI="true", KVD_CI_BASE="HEAD~2")
        self.assertEqual(self.pending(), {"server/new.cc"})
        self.assertFalse(change.record_pass(self.root, "lint", tree.all_cpp(self.root)))

    def test_an_earlier_record_replaces_one_whose_tree_is_lost(self):
        self.passes()
        self.commit_text("server/new.cc", "int added;")
        self.commit_text(change.PASSED, f"lint {'1' * 40}\n")
        self.assertEqual(self.pending(), {"server/new.cc"})

    def test_only_the_code_that_was_read_is_recorded(self):
        read = tree.all_cpp(self.root)
        self.commit_text("server/old.cc", "int unread;")
        self.assertFalse(change.record_pass(self.root, "lint", read))
        (self.root / "server/old.cc").write_text("int old;")
        self.assertFalse(change.record_pass(self.root, "lint", read))

    def test_an_unknown_base_is_refused(self):
        os.environ["KVD_CI_BASE"] = "mian"
        self.assertRaisesRegex(SystemExit, "mian is no commit", self.pending)


if __name__ == "__main__":
    unittest.main()
