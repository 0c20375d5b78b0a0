"""kvctl lock among signals, process groups and terminals: as flock(1)."""

import os
import signal
import subprocess
import sys
import unittest
from pathlib import Path

from harness import PATIENCE
from world import NodeTest

LOCK = ("kvctl", "lock", "job", "--ttl", "1m")

# Counts SIGTERM until SIGUSR2, which kvctl forwards after it. A second one is not merged into the
# first, because the next step waits for the first.
COUNT = """
import pathlib, signal
signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM, signal.SIGUSR2})
pathlib.Path("up").write_text("\\n")
count = 0
while signal.sigwait({signal.SIGTERM, signal.SIGUSR2}) == signal.SIGTERM:
    count += 1
    pathlib.Path("got").write_text("\\n")
exit(count + (signal.SIGTERM in signal.sigpending()))
"""


class SignalsTest(NodeTest):
    def is_free(self):
        return self.sh("kvctl exists job").returncode == 3

    def test_ctrl_c_ends_the_command_the_lock_and_the_script(self):
        for command in ("sh -c 'echo up; exec sleep 600'",
                        "timeout 600 sh -c 'echo up; exec sleep 600'",
                        "sh -c 'trap \"exit 1\" INT; echo up; sleep 600 & wait'"):
            script = self.terminal("bash", "-c", f"{' '.join(LOCK)} -- {command}; touch next")
            script.expect(b"up")
            script.type(b"\x03")
            self.assertEqual(script.wait(), -signal.SIGINT, command)
            self.assertTrue(self.is_free())

    def test_a_signal_reaches_the_command_once(self):
        for send in (os.killpg, os.kill):
            for before in ((), ("setsid",)):
                lock = self.start(*LOCK, "--", *before, sys.executable, "-c", COUNT)
                self.await_file("up")
                send(lock.pid, signal.SIGTERM)
                self.await_file("got")
                lock.send_signal(signal.SIGUSR2)
                self.assertEqual(lock.wait(PATIENCE), 1, (send, before))
                self.out("rm up got")

    def test_what_the_caller_ignores_the_command_ignores(self):
        for ignored in ("USR1", "INT TERM PIPE HUP"):
            show = "grep SigIgn /proc/self/status"
            alone, locked = self.out(
                f"trap '' {ignored}; {show}; {' '.join(LOCK)} -- {show}").splitlines()
            standard = 2**31 - 1  # Above these, the C library has signals of its own.
            self.assertEqual(int(locked.split()[1], 16) & standard,
                             int(alone.split()[1], 16) & standard)

    def test_no_other_process_is_hung_up_on(self):
        script = self.start("bash", "-c", f"""
            sleep 600 & kill -STOP $!
            until grep -q '^State:.T' /proc/$!/status; do :; done
            {' '.join(LOCK)} -- sleep 0.1; grep -q '^State:.T' /proc/$!/status; rc=$?
            kill -KILL $!; exit $rc""")
        self.assertEqual(script.wait(PATIENCE), 0)

    def test_children_end_before_the_lock_if_the_supervisor_is_killed(self):
        lock = self.start("bash", "-c", f"""sleep 600 & echo $! >earlier
            exec {' '.join(LOCK)} -- sh -c 'setsid sleep 600 & echo $PPID $! >pids; wait'""")
        supervisor, child = map(int, self.await_file("pids").split())
        os.kill(supervisor, signal.SIGKILL)
        self.assertEqual(lock.wait(PATIENCE), 137)
        self.assertFalse(Path(f"/proc/{child}").exists())
        os.kill(int(self.await_file("earlier")), signal.SIGKILL)  # It was none of the command's.

    def test_the_lock_can_be_held_for_children_that_outlive_the_command(self):
        child = "while kill -0 $$ 2>/dev/null; do sleep 0.01; done; sleep 0.2; kvctl exists job"
        self.out(f"{' '.join(LOCK)} --wait-for-children -- sh -c '({child}; echo $? >rc) & exit 0'")
        self.assertEqual(self.await_file("rc"), "0\n")
        self.assertTrue(self.is_free())

    def test_children_that_were_broken_off_are_no_success(self):
        child = "while kill -0 $$ 2>/dev/null; do sleep 0.01; done; echo >alone; sleep 600"
        lock = self.start(*LOCK, "--wait-for-children", "--", "sh", "-c", f"({child}) & exit 0")
        self.await_file("alone")
        lock.terminate()
        self.assertEqual(lock.wait(PATIENCE), 143)

    def test_a_wait_has_its_own_limit_and_exit_code(self):
        self.out(f"{' '.join(LOCK)} --wait-timeout 100ms -- sleep 0.3")
        self.out("kvctl put job other --ttl 1h")
        held = self.sh(f"{' '.join(LOCK)} --wait-timeout 100ms -E 75 -- touch ran")
        self.assertEqual(held.returncode, 75)
        self.assertIn("--wait-timeout is over", held.stderr)

    def test_a_wait_says_what_it_is_for_and_ends_by_sigterm_as_pid_1(self):
        self.needs_namespaces()
        self.out("kvctl put job data")
        box = self.start("unshare", "-rpf", "--mount-proc", *LOCK, "--wait", "--", "true",
                         stderr=subprocess.PIPE)
        with box.stderr:
            self.assertIn(b"never expires", box.stderr.readline())
            os.killpg(box.pid, signal.SIGTERM)
            box.stderr.read()  # Until kvctl has ended.


if __name__ == "__main__":
    unittest.main()
