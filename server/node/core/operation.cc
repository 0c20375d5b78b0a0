#include "server/node/core/operation.h"

namespace kvd::node {
namespace {

struct FitsTo {
  const Result& result;

  bool operator()(const Command& command) const { return std::visit(*this, command.mutation); }

  template <typename Operation>
  bool operator()(const Operation&) const {
    return Operation::Outcomes::Includes(result);
  }

  bool operator()(const ScanPart& part) const {
    const auto* page = std::get_if<ScanPage>(&result);
    return page != nullptr && IsPageOf(part, *page);
  }

  bool operator()(const Administer& asked) const {
    if (std::holds_alternative<PlanChange>(asked.request)) {
      return std::holds_alternative<PlanView>(result);
    }
    if (const auto* list = std::get_if<ListGroups>(&asked.request)) {
      const auto* groups = std::get_if<Groups>(&result);
      return groups != nullptr && (!list->partition || groups->groups.size() == 1);
    }
    const auto* jobs = std::get_if<Jobs>(&result);
    if (jobs == nullptr) return false;
    const auto* list = std::get_if<ListJobs>(&asked.request);
    return (list != nullptr && !list->job) || jobs->jobs.size() == 1;
  }
};

}  // namespace

size_t KindOf(const Operation& operation) {
  if (std::holds_alternative<Get>(operation)) return 0;
  const auto* command = std::get_if<Command>(&operation);
  if (command != nullptr) return 1 + command->mutation.index();
  return std::holds_alternative<Administer>(operation) ? kAdministerKind : kScanKind;
}

partition::KeyUses KeysOf(const Operation& operation) {
  if (const auto* get = std::get_if<Get>(&operation)) return {{.key = get->key}};
  if (const auto* command = std::get_if<Command>(&operation)) return KeysOf(command->mutation);
  return {};
}

std::string_view KeyOf(const Operation& operation) {
  const partition::KeyUses keys = KeysOf(operation);
  return keys.empty() ? std::string_view() : keys.front().key;
}

bool Fits(const Operation& operation, const Result& result) {
  return std::holds_alternative<Refusal>(result) || std::visit(FitsTo{result}, operation);
}

}  // namespace kvd::node
