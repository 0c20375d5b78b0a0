"""A small house of modules; each test draws one arrow in it and expects it refused or allowed."""

import unittest

import arrows

MODULES = arrows.parse_modules("""\
common: absl::status | fmt::fmt
config: kvd::common | yaml-cpp
server/ring: kvd::common |
server/storage: kvd::common |
server/storage/rocks: kvd::common kvd::storage | RocksDB::rocksdb-shared
server/raft: kvd::common | kvd::storage
server/node: kvd::common kvd::raft |
server/rpc: kvd::common kvd::node |
client: kvd::common | kvd::config
client/load: kvd::common kvd::client |
client/kvctl: kvd::common kvd::client kvd::load |
""")


def breaches(path, *includes):
    text = "".join(f'#include "{i}"\n' for i in includes)
    return [f.message for f in arrows.check({path: text}, MODULES)]


class ArrowsTest(unittest.TestCase):
    def test_the_house_itself_is_sound(self):
        self.assertEqual(arrows.check({}, MODULES), [])

    def test_listed_modules_own_module_and_libraries_may_be_included(self):
        self.assertEqual(breaches("server/raft/raft.h", "common/types.h", "server/raft/log.h",
                                  "absl/status/status.h", "kvd/v1/kv.pb.h"), [])

    def test_a_module_not_listed_is_refused(self):
        self.assertIn("neither under DEPS nor under PRIVATE",
                      breaches("server/raft/raft.cc", "server/ring/ring.h")[0])

    def test_a_private_module_is_for_sources_only(self):
        self.assertEqual(breaches("server/raft/raft.cc", "server/storage/log.h"), [])
        self.assertIn("only sources", breaches("server/raft/raft.h", "server/storage/log.h")[0])

    def test_angle_brackets_do_not_hide_an_arrow(self):
        found = arrows.check({"server/ring/ring.h": "#include <server/raft/raft.h>\n"}, MODULES)
        self.assertEqual(len(found), 1)

    def test_upward_and_sideways_arrows_are_refused_even_if_listed(self):
        for target in ("server/node", "server/storage"):
            ring = arrows.Module(frozenset({"common", target}), frozenset())
            found = arrows.check({}, {**MODULES, "server/ring": ring})
            self.assertEqual([f.path for f in found], ["server/ring/CMakeLists.txt"], target)

    def test_a_module_within_a_module_may_use_the_one_around_it_but_not_the_reverse(self):
        self.assertEqual(breaches("server/storage/rocks/rocks_store.h", "server/storage/log.h"), [])
        found = breaches("server/storage/log.h", "server/storage/rocks/rocks_store.h")
        self.assertEqual(len(found), 1)

    def test_the_client_never_sees_the_server(self):
        self.assertIn("client sees only", breaches("client/api/client.cc", "server/ring/ring.h")[0])
        self.assertEqual(breaches("client/kvctl/put.cc", "client/client.h", "common/types.h"), [])
        self.assertEqual(len(breaches("client/client.h", "client/kvctl/put.h")), 1)

    def test_kvctl_uses_the_load_but_neither_the_library_nor_the_load_uses_what_is_above_it(self):
        self.assertEqual(breaches("client/kvctl/bench.cc", "client/load/run.h"), [])
        self.assertEqual(breaches("client/load/run.cc", "client/client.h"), [])
        self.assertEqual(len(breaches("client/api/client.cc", "client/load/run.h")), 1)
        self.assertEqual(len(breaches("client/load/run.cc", "client/kvctl/bench.h")), 1)

    def test_bare_names_tests_and_homeless_files_are_refused(self):
        self.assertIn("bare name", breaches("server/ring/ring.cc", "ring.h")[0])
        self.assertIn("a test's header", breaches("server/ring/ring.cc", "tests/support/x.h")[0])
        self.assertIn("belongs to no module", breaches("server/attic/x.cc")[0])

    def test_the_folders_of_a_module_include_each_other_one_way(self):
        sources = {"server/node/node.h": '#include "server/node/scan/scan.h"\n',
                   "server/node/scan/scan.h": '#include "server/node/core/core.h"\n',
                   "server/node/core/core.h": '#include "server/node/core/more.h"\n'}
        self.assertEqual(arrows.check(sources, MODULES), [])
        sources["server/node/core/core.cc"] = '#include "server/node/node.h"\n'
        (found,) = arrows.check(sources, MODULES)
        self.assertIn("folders must not include each other", found.message)

    def test_a_module_without_a_layer_is_refused(self):
        modules = {**MODULES, "server/attic": arrows.Module(frozenset({"common"}), frozenset())}
        self.assertIn("has no layer", arrows.check({}, modules)[0].message)

    def test_two_modules_of_one_name_are_refused(self):
        with self.assertRaises(ValueError):
            arrows.parse_modules("server/ring: |\nclient/ring: |\n")


if __name__ == "__main__":
    unittest.main()
