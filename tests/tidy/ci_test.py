"""The runner of .ci/run and .ci/full, with stand-in steps, and the lists of those two scripts."""

import re
import shutil
import signal
import subprocess
import tempfile
import time
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Leaves the id of a process that hangs in the file `pid`.
HANG = "hang() { echo the last words; sh -c 'echo $$ >new; mv new pid; exec sleep 600'; }"


def run(script, *names):
    return subprocess.run(["bash", script, *names], text=True, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, check=False, timeout=120)


class ListsTest(unittest.TestCase):
    def test_an_unknown_step_is_refused_with_the_list_before_any_step_runs(self):
        for script, known in ((".ci/run", "protocol"), (".ci/full", "debian_13")):
            for unknown in ("lnit", "", "*", f"{known} {known}", "--help"):
                ran = run(ROOT / script, known, unknown)
                self.assertEqual(ran.returncode, 64, ran.stdout)
                refusal, listed = ran.stdout.split("; its steps are: ")
                self.assertEqual(refusal, f"ci: {script} has no step '{unknown}'")
                self.assertIn(known, listed.split())

    def test_every_listed_step_is_a_function(self):
        for script in (ROOT / ".ci/run", ROOT / ".ci/full"):
            listed = run(script, "unknown").stdout.split("its steps are: ")[1].split()
            defined = re.findall(r"^(\w+)\(\) ", script.read_text(encoding="utf-8"), re.MULTILINE)
            self.assertEqual(set(listed) - set(defined), set())


class RunnerTest(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for file in (".ci/steps.sh", "deploy/common.sh"):
            (self.root / file).parent.mkdir()
            shutil.copy(ROOT / file, self.root / file)

    def script(self, steps, *functions):
        script = self.root / ".ci/list"
        lines = ["set -euo pipefail", f". {self.root}/.ci/steps.sh", f"steps=({steps})", *functions,
                 'run_steps "$@"']
        script.write_text("\n".join(lines), encoding="utf-8")
        return script

    def await_that(self, condition):
        deadline = time.monotonic() + 60
        while not condition():
            self.assertLess(time.monotonic(), deadline)
            time.sleep(0.02)

    def hang_has_ended(self):
        status = Path("/proc", (self.root / "pid").read_text().strip(), "status")
        try:
            return "zombie" in status.read_text()
        except OSError:
            return True

    def test_the_first_failure_ends_its_step_but_not_the_run(self):
        ran = run(self.script("bad=1m good=1m", "bad() { echo why; (exit 3); echo after; }",
                              "good() { echo chatter; }"))
        self.assertEqual(ran.returncode, 1)
        self.assertRegex(ran.stdout,
                         r"\nwhy\n(?s:.*)\nbad +\d+ s +\d+ s  FAILED \(3\)\ngood .* ok\n")
        self.assertNotRegex(ran.stdout, "after|chatter")
        self.assertIn("ci: FAILED: bad;", ran.stdout.splitlines()[-1])

    def test_only_the_named_steps_run(self):
        script = self.script("a=1m 'b=1m c=1m'", *(f"{x}() {{ echo {x} >>ran; }}" for x in "abc"))
        self.assertEqual(run(script, "c", "a").returncode, 0)
        self.assertEqual((self.root / "ran").read_text(), "c\na\n")

    def test_steps_of_one_element_run_side_by_side(self):
        ran = run(self.script("'a=1m b=1m'", "a() { until [[ -e begun ]]; do sleep 0.02; done; }",
                              "b() { touch begun; }"))
        self.assertEqual(ran.returncode, 0, ran.stdout)

    def test_the_last_lines_name_skipped_and_failed_tests(self):
        (self.root / "printed").write_text(
            "[ RUN      ] A.Passes\n[       OK ] A.Passes (1 ms)\n[ RUN      ] A.Crashes\n"
            "33% tests passed, 1 tests failed out of 3\n"
            "\t  7 - needs_root (Skipped)\n\t 12 - a_test (Timeout)\n")
        ran = run(self.script("a=1m", "a() { cat printed; false; }"))
        self.assertCountEqual(ran.stdout.split("\n\n")[-1].splitlines()[:-1],
                              ["33% tests passed, 1 tests failed out of 3", "failed: A.Crashes",
                               "not run on this machine: needs_root", "failed: a_test"])

    def test_a_step_that_hangs_is_ended_and_shows_its_log(self):
        ran = run(self.script("hang=5s", HANG))
        self.assertEqual(ran.returncode, 1)
        self.assertRegex(ran.stdout,
                         r"the last words\n(?s:.*)FAILED \(timed out; its limit is 5s\)")
        self.await_that(self.hang_has_ended)

    def test_the_end_of_the_run_ends_its_step(self):
        with subprocess.Popen(["bash", self.script("hang=2m", HANG)],
                              stdout=subprocess.DEVNULL) as running:
            self.await_that((self.root / "pid").exists)
            running.send_signal(signal.SIGTERM)
            self.await_that(self.hang_has_ended)
        self.assertNotEqual(running.returncode, 0)

    def test_programs_of_a_step_can_be_interrupted(self):
        ran = run(self.script("a=1m", "a() { ! sh -c 'kill -INT $$; true'; }"))
        self.assertEqual(ran.returncode, 0, ran.stdout)


if __name__ == "__main__":
    unittest.main()
