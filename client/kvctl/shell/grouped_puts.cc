#include "client/kvctl/shell/grouped_puts.h"

#include <future>
#include <span>
#include <utility>

#include "client/kvctl/keys/commands.h"

namespace kvd::kvctl {
namespace {

constexpr size_t kMaxGroupPuts = 1000;
constexpr size_t kMaxGroupBytes = size_t{4} << 20U;

}  // namespace

bool GroupedPuts::Takes(const Words& words) {
  return words.size() == 3 && (words[0] == "put" || words[0] == "set") &&
         !words[1].starts_with('-') && !words[2].starts_with('-');
}

bool GroupedPuts::HasCapacityFor(const Words& put) const {
  return puts_.size() < kMaxGroupPuts && bytes_ < kMaxGroupBytes && !keys_.contains(put[1]);
}

void GroupedPuts::Add(formats::Command put) {
  keys_.insert(put.words[1]);
  bytes_ += put.words[2].size();
  puts_.push_back(std::move(put));
}

Result<> GroupedPuts::Send(Session& session, ShellState& shell, bool keeps_going) {
  const std::vector<formats::Command> puts = std::exchange(puts_, {});
  keys_.clear();
  bytes_ = 0;
  shell.script_line = puts.front().line;
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session.OpenPipeline());

  ExitCode first_error = ExitCode::kDone;
  const auto send = [&](std::span<const formats::Command> some) {
    std::vector<std::future<client::Result<client::PutAnswer>>> answers;
    answers.reserve(some.size());
    for (const auto& put : some) answers.push_back(pipeline->Put(put.words[1], put.words[2]));
    for (size_t i = 0; i < some.size(); ++i) {
      shell.script_line = some[i].line;
      const ExitCode code = session.Report(ReportPut(session, some[i].words[1], answers[i].get()));
      if (first_error == ExitCode::kDone) first_error = code;
    }
  };
  send(std::span(puts).first(puts.size() - 1));
  if (keeps_going || first_error == ExitCode::kDone) send(std::span(puts).last(1));
  return ExitWith(first_error);
}

}  // namespace kvd::kvctl
