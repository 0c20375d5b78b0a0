"""What is typed into kvctl on a terminal, and what becomes of its pipes and files."""

import os
import select
import signal
import subprocess
import unittest

from world import NodeTest

PROMPT = b"kvctl> "


class KeyboardTest(NodeTest):
    def shell(self):
        shell = self.terminal("kvctl", "shell", "--timeout", "1m")
        shell.expect(PROMPT)
        return shell

    def enter(self, shell, keys, prompt=PROMPT):
        self.eventually(lambda: not shell.echoes())
        shell.type(keys)
        shell.expect(b"\n")
        shell.expect(prompt)

    def test_typed_bytes_are_stored_with_any_locale_or_none(self):
        for value in ("M\u00fc\u674e\U0010ffff".encode(), b"\xe9x\xff", b"a\tb"):
            for locale in ("", "C.UTF-8"):
                self.environment["LC_ALL"] = locale
                self.enter(self.shell(), b"put k '" + value + b"'\n")
                self.assertEqual(self.out("kvctl get k -o hex && kvctl -q del k"),
                                 value.hex() + "\n")

    def test_an_open_quote_continues_in_the_next_line_until_ctrl_c(self):
        shell = self.shell()
        self.enter(shell, b"put k 'one\n", b"> ")
        self.enter(shell, b"del k'\n")
        self.enter(shell, b"put k 'two\n", b"> ")
        self.enter(shell, b"\x03")
        self.enter(shell, b"put after 1\n")
        self.assertEqual(self.out("kvctl get k after"), "one\ndel k\n1\n")

    def test_lines_that_are_pasted_after_a_refused_one_are_not_run(self):
        self.out("kvctl put keep 1")
        shell = self.shell()
        self.enter(shell, b"if false; then\ndel keep\nfi\n")
        self.enter(shell, b"put after 1\n")
        self.assertEqual(self.out("kvctl keys"), "after\nkeep\n")

    def test_a_signal_at_the_prompt_leaves_the_terminal_as_it_was(self):
        shell = self.shell()
        self.eventually(lambda: not shell.echoes())
        shell.send(signal.SIGTERM)
        self.assertEqual(shell.wait(), -signal.SIGTERM)
        self.assertTrue(shell.echoes())

    def test_ctrl_c_ends_a_command_and_not_the_shell_again_and_again(self):
        shell = self.shell()
        for _ in range(2):
            self.eventually(lambda: not shell.echoes())
            shell.type(b"top\n")
            shell.expect(b"NODE")
            shell.type(b"\x03")
            shell.expect(PROMPT)

    def test_q_ends_top_and_the_terminal_is_as_before(self):
        for key, end in ((b"q", 0), (b"\x03", -signal.SIGINT)):
            top = self.terminal("kvctl", "top", "--interval", "1h")
            top.expect(b"NODE")
            self.eventually(lambda: not top.echoes())
            top.type(key)
            self.assertEqual(top.wait(), end)
            self.assertTrue(top.echoes())

    def test_pipes_that_do_not_block_are_waited_for(self):
        self.out("head -c 500000 /dev/zero | kvctl put big -")
        script, typed = os.pipe()
        read, written = os.pipe()
        for end in (script, written):
            os.set_blocking(end, False)
        shell = self.start("kvctl", "shell", stdin=script, stdout=written)
        os.write(typed, b"get big\n")
        self.eventually(lambda: not select.select([], [written], [], 0)[1])
        os.close(written)
        with open(read, "rb") as pipe:
            self.assertEqual(len(pipe.read(500000)), 500000)
            with self.assertRaises(subprocess.TimeoutExpired):
                shell.wait(0.2)
            os.close(typed)
            self.assertEqual(shell.wait(), 0)

    def test_a_mounted_file_is_a_target_of_an_export(self):
        self.needs_namespaces()
        self.out("kvctl put a 1 && touch outside all.csv && "
                 "unshare -rm sh -c 'mount --bind outside all.csv && kvctl export all.csv'")
        self.assertIn("a,1,", (self.home / "outside").read_text())
        self.assertEqual(list(self.home.glob("all.csv.*")), [])


if __name__ == "__main__":
    unittest.main()
