"""Compile commands as CMake writes them."""

import json
import tempfile
import unittest
from pathlib import Path

import compilations


class CompilationsTest(unittest.TestCase):
    def test_flags_are_the_command_without_launcher_source_and_outputs(self):
        words = "/usr/bin/ccache c++ -DX -MD -MF x.d -Iinc -o x.o -c x.cc".split()
        self.assertEqual(compilations.flags_of(words, "x.cc"), ("c++", "-DX", "-Iinc"))

    def test_flags_that_only_tune_gcc_are_left_out(self):
        words = "c++ -O2 -fno-tree-pta -fno-exceptions --param=ggc-min-expand=30 -c x.cc".split()
        self.assertEqual(compilations.flags_of(words, "x.cc"), ("c++", "-O2", "-fno-exceptions"))

    def test_the_nearest_source_lends_its_flags(self):
        near = compilations.Compilation("server/raft/raft.cc", "/", ())
        far = compilations.Compilation("common/hash.cc", "/", ())
        self.assertEqual(compilations.nearest("server/raft/ready.h", [far, near]), near)

    def test_of_sources_read_as_one_the_first_is_first(self):
        with tempfile.TemporaryDirectory() as folder:
            root = Path(folder)
            together = root / "build/Unity/unity_0_cxx.cxx"
            together.parent.mkdir(parents=True)
            together.write_text(f'#include "{root}/a/one.cc"\n\n#include "{root}/a/two.cc"\n',
                                encoding="utf-8")
            (root / "build/compile_commands.json").write_text(json.dumps([
                {"directory": str(root / "build"), "file": str(together),
                 "command": f"c++ -DX -o one.o -c {together}"}]), encoding="utf-8")
            found = compilations.read_compilations(root, root / "build")
            self.assertEqual([(c.path, c.flags, c.follows, c.unit) for c in found], [
                ("a/one.cc", ("c++", "-DX"), False, str(together)),
                ("a/two.cc", ("c++", "-DX"), True, str(together))])


if __name__ == "__main__":
    unittest.main()
