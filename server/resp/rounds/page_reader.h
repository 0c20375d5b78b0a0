// Reads the pages that passes have lacked. Rounds that want pages of one key at the same time share
// their reads. The nearest replica is asked first, and the owner for what that does not have.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/commands/key_table.h"
#include "server/resp/tasks/backend.h"

namespace kvd::resp {

class PageReader {
 public:
  // If neither is set, each needed page is in the table, or is marked there as damaged.
  struct Outcome {
    std::optional<Refusal> refusal = {};
    std::optional<std::string_view> changed_key = {};  // A write has replaced a page.
  };
  using Done = absl::AnyInvocable<void(const Outcome&)>;

  explicit PageReader(Backend& backend) : backend_(backend) {}

  // `table` must stay as it is until `done` is called. REQUIRES: it lacks pages.
  void Read(KeyTable& table, bool asks_owner, Done done);

 private:
  struct Job {
    KeyTable& table;
    Done done;
    size_t open = 0;  // Its requests.
    Outcome outcome = {};
  };

  struct Request {
    std::shared_ptr<Job> job;
    std::string_view key;
    PageTable::Wanted wanted;
    bool asks_owner = false;
  };

  // Requests that differ only in their job and page.
  struct Batch {
    std::map<PartNumber, std::vector<Request>> requests;
    uint64_t bytes = 0;
  };

  void Add(Request request);
  void Send(Batch batch);
  void OnAnswer(Batch batch, node::Result result);
  void OnPart(Request request, const PartBytes& part, Version version);
  void OnRefused(Request request, const Refusal& refusal);
  void AskOwner(Request request);
  static void Finish(const Request& request);

  Backend& backend_;
  std::map<std::pair<std::string, bool>, Batch> unsent_;  // By key and `asks_owner`.
};

}  // namespace kvd::resp
