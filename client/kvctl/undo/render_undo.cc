#include "client/kvctl/undo/render_undo.h"

#include <fmt/format.h>

#include "client/files/file.h"
#include "client/kvctl/cli/render_entry.h"
#include "client/kvctl/term/escape.h"
#include "common/bytes.h"
#include "common/text.h"

namespace kvd::kvctl {
namespace {

std::string UndoRecordState(const UndoRecord& record) {
  if (!record.damage.ok()) return "damaged";
  if (record.is_undone) return "undone";
  if (record.is_partial) return "partial";
  return record.is_finished ? "finished" : "unfinished";
}

}  // namespace

Table UndoRecordTable(const std::vector<UndoRecord>& records) {
  Table table;
  table.AddColumns({"RECORD", "CLUSTER", "STATE"});
  table.AddColumns({"SIZE"}, Table::Align::kRight);
  table.AddColumns({"PREFIX", "COMMAND"});
  for (const UndoRecord& record : records) {
    const RecordedRun& run = record.run;
    table.AddRow({{Visible(record.name)},
                  {record.damage.ok() ? run.cluster.ToString() : ""},
                  {UndoRecordState(record)},
                  {FormatBytes(files::SizeOfFile(record.journal()))},
                  {run.prefix.empty() ? "" : ShowKey(run.prefix)},
                  {Visible(run.command)}});
  }
  return table;
}

std::string UndoRecordJson(const UndoRecord& record) {
  nlohmann::ordered_json object{{"name", Visible(record.name)},
                                {"state", UndoRecordState(record)},
                                {"began_at_ms", record.began_at},
                                {"bytes", files::SizeOfFile(record.journal())},
                                {"path", Visible(record.path())}};
  if (record.damage.ok()) {
    object["command"] = Visible(record.run.command);
    object["cluster"] = Visible(record.run.cluster.name);
    object["cluster_id"] = record.run.cluster.id.ToString();
    object["prefix"] = KeyObject(record.run.prefix);
  }
  return object.dump() + "\n";
}

nlohmann::ordered_json ReversalObject(const UndoRecord& record, const ReversalTotals& totals) {
  auto left = nlohmann::ordered_json::array();
  for (const std::string& key : totals.left.named) left.push_back(KeyObject(key));
  return {{"name", Visible(record.name)}, {"put_back", totals.added + totals.overwritten},
          {"deleted", totals.deleted},    {"unchanged", totals.unchanged},
          {"left", totals.left.count},    {"left_keys", left}};
}

std::string ReversalText(const ReversalTotals& totals) {
  std::string text = fmt::format("put back {}, deleted {}",
                                 Plural(totals.added + totals.overwritten, "key"), totals.deleted);
  if (totals.unchanged > 0) text += fmt::format(", found {} as before", totals.unchanged);
  if (totals.left.count > 0) text += fmt::format(", left {} written since", totals.left.count);
  return text;
}

}  // namespace kvd::kvctl
