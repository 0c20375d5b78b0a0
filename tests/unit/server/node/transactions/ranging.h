// The world of transacting.h with the range "r/", in which n1 owns the key ra and n2 owns rb.
//
// Threading: confined to the test.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "tests/unit/server/node/transactions/transacting.h"

namespace kvd::node {

class Ranging : public Transacting {
 protected:
  explicit Ranging(const World::Options& options = {}) : Transacting(options) {}

  // The `n`th key with the prefix whose partition that node serves.
  [[nodiscard]] std::string KeyAt(NodeId node, const std::string& prefix, int n = 0) const {
    for (int i = 0;; ++i) {
      std::string key = prefix + std::to_string(i);
      if (world_.ServerOf(world_.PartitionOfKey(key)) == node && n-- == 0) return key;
    }
  }

  void PutNow(const std::string& key, const std::string& value = "v") {
    ExpectWritten(world_.Put(kN3, key, value));
  }
  void PutWithTtl(const std::string& key, uint64_t ms) {
    ExpectWritten(Transact({{.key = key, .lifetime = {partition::Lifetime::Kind::kTtl, ms}}}));
  }

  CallId AskForSnapshot(const std::vector<std::string>& prefixes = {"r/"}, NodeId node = kN3) {
    RangeRead read;
    for (const std::string& prefix : prefixes) read.ranges.push_back({KeyRange::OfPrefix(prefix)});
    return world_.Call(node, read);
  }
  std::string TokenOf(CallId call) {
    EXPECT_EQ(world_.InTime(call), "snapshot");
    const auto* read = std::get_if<RangesRead>(&world_.ResultOf(call));
    return read != nullptr ? read->token : "none";
  }
  std::string TakeSnapshot(const std::string& prefix = "r/") {
    return TokenOf(AskForSnapshot({prefix}));
  }

  std::string Renew(const std::string& bytes) {
    const SnapshotToken token = DecodeSnapshotToken(bytes).value();
    const RangeRead read{.ranges = {{token.ranges.front(), {}, token.cluster}}, .renew = token.id};
    return world_.InTime(world_.Call(kN3, read));
  }

  void HandAllOverTo(NodeId node) {
    world_.Pass(std::chrono::seconds(1));
    const SetPreference prefer{{.node = world_.topology().Find(node)->card.name}};
    ExpectWritten(world_.Call(node, Administer{prefer}));
    (void)world_.PassUntil(
        [&] { return world_.CountServedBy(node) == world_.topology().partitions(); });
  }

  // The page, or the refusal.
  Result ScanNow(const ScanRequest& request, NodeId node = kN3) {
    auto scan = MakeScan(request);
    if (auto* refusal = std::get_if<Refusal>(&scan)) return *refusal;
    const CallId call = world_.Call(node, std::get<Scan>(std::move(scan)));
    (void)world_.Await(call);
    return world_.ResultOf(call);
  }

  // The values of a page, each behind a space, or the refusal.
  std::string ValuesOf(const ScanRequest& request, NodeId node = kN3) {
    const Result result = ScanNow(request, node);
    const auto* page = std::get_if<ScanPage>(&result);
    if (page == nullptr) return Show(result);
    std::string values;
    for (const ScanEntry& entry : page->entries) values += " " + entry.value;
    return values;
  }
  std::string ValuesIn(const std::string& token, const std::string& prefix = "r/") {
    return ValuesOf({.prefix = prefix, .snapshot_token = token});
  }

  RangeCheck Unchanged(ScanRequest request = {.prefix = "r/"}) {
    request.wants_stamp = true;
    return DecodeStamp(std::get<ScanPage>(ScanNow(request)).stamp).value();
  }
  static RangeCheck Empty(const std::string& prefix) { return {KeyRange::OfPrefix(prefix)}; }

  CallId TransactIf(std::vector<RangeCheck> checks, std::vector<KeyWrite> items,
                    std::optional<RequestId> id = std::nullopt, NodeId node = kN3) {
    return world_.Call(node, Command{.id = id,
                                     .mutation = Mutation(std::move(items)),
                                     .is_transaction = true,
                                     .ranges = std::move(checks)});
  }
  std::string Check(std::vector<RangeCheck> checks) {
    return world_.InTime(world_.Call(kN3, RangeRead{HoldPurpose::kCheck, std::move(checks)}));
  }

  // From now on, the errands with this step from `from` to `to` wait for SendDelayed().
  template <typename Step>
  void Delay(NodeId from, NodeId to) {
    world_.SetFilter([=, this](World::Sent& sent) {
      std::erase_if(sent.frame.forwards, [&](const Forward& forward) {
        const auto* errand = std::get_if<Errand>(&forward.operation);
        const bool waits = sent.from == from && sent.to == to && errand != nullptr &&
                           std::holds_alternative<Step>(errand->step);
        if (waits) delayed_.push_back(forward);
        return waits;
      });
      return true;
    });
  }
  void SendDelayed(NodeId from, NodeId to) {
    LoseNothing();
    Frame late;
    late.forwards = std::exchange(delayed_, {});
    world_.Deliver(from, to, late);
  }

  const std::string ra_ = KeyAt(kN1, "r/a");
  const std::string rb_ = KeyAt(kN2, "r/b");
  std::vector<Forward> delayed_;
};

}  // namespace kvd::node
