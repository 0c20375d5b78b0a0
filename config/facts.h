// A cluster file as a flat list of keys and values. Founding nodes compare these lists, a node
// compares them when it reads the file again, and --print-config prints them.
//
// Pure. Threading: no shared state.
#pragma once

#include <string>
#include <vector>

#include "config/cluster_file.h"

namespace kvd::config {

// One key and its value in the file's syntax. Names, paths and addresses are in double quotes. An
// omitted key without a default has no Fact.
struct Fact {
  std::string key;  // The full path of the key, such as "cluster.partitions".
  std::string value;
};

// Every key, built-in defaults included. Nodes are listed by name ("nodes.n1.address"), rules by
// number from 0 ("auth.rules[0].identity"). They follow the other keys, which are in file order.
[[nodiscard]] std::vector<Fact> Facts(const ClusterFile& file);

// A key whose value differs between two files. If a file lacks the key, its value is "not given".
struct SettingChange {
  std::string key;
  std::string before;
  std::string after;

  friend bool operator==(const SettingChange&, const SettingChange&) = default;
};

// Returns the changes sorted by key; empty if and only if the files are equivalent.
[[nodiscard]] std::vector<SettingChange> Compare(const ClusterFile& before,
                                                 const ClusterFile& after);

// The keys and values of one node, rule or user, without the path prefix.
[[nodiscard]] std::vector<Fact> FactsOf(const NodeEntry& node);
[[nodiscard]] std::vector<Fact> FactsOf(const AuthRule& rule);
[[nodiscard]] std::vector<Fact> FactsOf(const RespUser& user);

}  // namespace kvd::config
