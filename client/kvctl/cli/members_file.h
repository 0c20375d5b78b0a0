// The file that keeps KnownMembers from one run of kvctl to the next, and when to refresh it.
//
// It is only a cache. A file that is damaged, or was written for other endpoints, counts as absent.
// It is replaced atomically, and if two processes write it at once, either result is right.
//
// Threading: confined to the main thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/answers.h"
#include "client/kvctl/cli/known_members.h"
#include "common/clock.h"
#include "common/status.h"

namespace kvd::kvctl {

class MembersFile {
 public:
  // Reads the file, if it exists. `endpoints` are those that the user has saved.
  MembersFile(std::string path, std::vector<std::string> endpoints);

  [[nodiscard]] const std::string& path() const { return path_; }
  [[nodiscard]] const KnownMembers& known() const { return known_; }

  // Looks for signs of a change in the answer to an operation on a key, which costs nothing.
  // `first_endpoint` is the one that the client tries first.
  void Observe(const client::Served& served, const std::string& first_endpoint);

  // Whether the file is absent or old, or an answer has suggested that the members have changed.
  [[nodiscard]] bool IsDue() const;

  // Creates the file's folder, and fails if the file could not be written there.
  [[nodiscard]] Status CheckWritable() const;

  // Writes the members of `status` if they have changed, and otherwise only renews the file's time.
  // Does nothing if the cluster is not founded yet.
  [[nodiscard]] Status Save(const client::ClusterStatus& status);

 private:
  std::string path_;
  KnownMembers known_;
  std::optional<Duration> age_;  // When the file was read or saved; nullopt if it is absent.
  bool suspects_change_ = false;
};

}  // namespace kvd::kvctl
