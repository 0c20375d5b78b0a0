#include "client/kvctl/shell/grouped_puts.h"

#include <algorithm>
#include <future>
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

Result<> GroupedPuts::Send(Session& session, ShellState& shell) {
  const std::vector<formats::Command> puts = std::exchange(puts_, {});
  keys_.clear();
  bytes_ = 0;
  shell.script_line = puts.front().line;
  KVD_ASSIGN_OR_RETURN(client::Pipeline* const pipeline, session.OpenPipeline());

  std::vector<std::future<client::Result<client::PutAnswer>>> answers;
  answers.reserve(puts.size());
  for (const formats::Command& put : puts) {
    if (&put == &puts.back()) std::ranges::for_each(answers, [](auto& one) { one.wait(); });
    answers.push_back(pipeline->Put(put.words[1], put.words[2]));
  }
  ExitCode last = ExitCode::kDone;
  for (size_t i = 0; i < puts.size(); ++i) {
    shell.script_line = puts[i].line;
    last = session.Report(ReportPut(session, puts[i].words[1], answers[i].get()));
  }
  return ExitWith(last);
}

}  // namespace kvd::kvctl
