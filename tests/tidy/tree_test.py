"""C++ reduced to what the compiler reads: line numbers must survive, literals and comments not."""

import subprocess
import unittest

import tree
from sample_checkout import checkout_of


class CodeOnlyTest(unittest.TestCase):
    def test_comments_and_literals_are_blanked_and_lines_stay(self):
        text = 'a; // steady_clock\n/* float\n*/ b("double"); c(\'"\'); d("x\\"float");\n'
        code = tree.code_only(text)
        self.assertEqual(code.count("\n"), text.count("\n"))
        self.assertEqual(len(code), len(text))
        for word in ("steady_clock", "float", "double"):
            self.assertNotIn(word, code)
        for word in ("a;", "b(", "c(", "d("):
            self.assertIn(word, code)

    def test_raw_strings_end_at_their_own_delimiter(self):
        self.assertEqual(tree.code_only('x(R"re(a)" // float)re"); y').split(), ["x(", ");", "y"])

    def test_digit_separators_are_not_characters(self):
        self.assertIn("double", tree.code_only("int a = 600'000; double b = 1'0;"))

    def test_include_in_a_comment_is_none(self):
        text = '// #include "a/b.h"\n#include "c/d.h"\n  # include <e>\n'
        self.assertEqual(tree.includes(text),
                         [tree.Include(2, "c/d.h", True), tree.Include(3, "e", False)])


class WalkTest(unittest.TestCase):
    def test_what_tools_install_and_build_is_left_out(self):
        files = ("a/node_modules/b/c.js", "a/dist/d.js", "build/e.py", "a/src/d.ts")
        with checkout_of(dict.fromkeys(files, "")) as root:
            self.assertEqual(list(tree.walk(root)), ["a/src/d.ts"])


class ChangedSinceTest(unittest.TestCase):
    def test_moves_comments_and_layout_change_no_code(self):
        old = '#include "a/x.h"\nint f() { return 1; }  // One.\n'
        with checkout_of({"a/f.cc": old, "a/g.cc": "int g();", "a/h.cc": "int h();"}) as root:
            git = ["git", "-C", str(root), "-c", "user.name=t", "-c", "user.email=t@example.org"]
            for words in (["init", "-q"], ["add", "."], ["commit", "-qm", "old"],
                          ["mv", "a/f.cc", "a/moved.cc"]):
                subprocess.run(git + words, check=True)
            texts = {"a/moved.cc": '// Returns 1.\n#include "a/b/x.h"\nint f() {\n  return 1;\n}',
                     "a/g.cc": "long g();", "a/h.cc": "int h();", "a/new.cc": "int n();"}
            for path, text in texts.items():
                (root / path).write_text(text, encoding="utf-8")
            for code_of in (tree.essence, tree.essence_with_includes):
                self.assertEqual(tree.changed_since(root, "HEAD", texts, code_of),
                                 {"a/g.cc", "a/new.cc"})

    def test_a_silenced_check_is_code(self):
        self.assertNotEqual(tree.essence("int f();  // NOLINT"), tree.essence("int f();"))


if __name__ == "__main__":
    unittest.main()
