// Prepares a commit that exceeds one write: it reserves the keys, checks that none has changed, and
// sends the pages ahead into drafts. No client can see any of that.
//
// Pure. Threading: confined to the port's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "server/resp/rounds/drafts.h"
#include "server/resp/rounds/key_reader.h"
#include "server/resp/rounds/reservation.h"

namespace kvd::resp {

class Staging {
 public:
  struct Fits {};
  struct NeedsDrafts {
    uint64_t page_bytes = 0;
  };
  struct Conflict {
    std::string_view key;
  };
  using Items = std::vector<node::KeyWrite>;

  // The items are those of the commit, which attaches the drafts.
  using Outcome = std::variant<Items, Conflict, Refusal>;
  using Done = absl::AnyInvocable<void(Outcome)>;

  Staging(Backend& backend, KeyTable& table, KeyReader& reader, Reservation& reservation)
      : backend_(backend), table_(table), reader_(reader), reservation_(reservation) {}

  // For NeedsDrafts it takes `items`, and the pages that go ahead from `trees`. Call Run() then.
  [[nodiscard]] std::variant<Fits, NeedsDrafts> Plan(Items& items,
                                                     std::vector<KeyTable::Tree>& trees);

  // The first two arguments are as in node::Command. `done` must keep this object alive.
  void Run(uint32_t access_revision, bool uses_reserve, Done done);

  // Frees the drafts, if there are any. REQUIRES: their commit has not happened.
  void Discard();

 private:
  void OnReserved(node::Result result, Done done);
  void BeginDrafts(Done done);
  void WriteDraft(Done done);
  void OnDraftWritten(const node::Result& result, Done done);

  Backend& backend_;
  KeyTable& table_;
  KeyReader& reader_;
  Reservation& reservation_;
  uint32_t attempts_ = 0;  // That have written drafts.
  uint32_t access_revision_ = 0;
  bool uses_reserve_ = false;
  std::unique_ptr<Drafts> drafts_;
  std::vector<std::string_view> checked_;  // The keys that are reserved for the drafts.
};

}  // namespace kvd::resp
