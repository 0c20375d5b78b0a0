// Any file that is given to kvctl import. The first byte of the input chooses the format, or lets
// the content tell it.
//
// What must hold: the reading ends; a flaw is readable; what is read as JSON without a flaw is JSON
// to another parser, too; and every record survives an export as a table.
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <variant>

#include "client/formats/import_input.h"
#include "client/formats/json.h"
#include "client/formats/table.h"
#include "common/bytes.h"
#include "common/check.h"

namespace kvd::formats {
namespace {

void RequireRoundTrip(const Record& record) {
  ImportInput table(SourceOf(ExportHeader(',') + ExportRow(record.key, record.value, 0, ',')), {});
  const Record again = std::get<Record>(*table.Next());
  KVD_CHECK(again.key == record.key && again.value == record.value, Quoted(record.key));
}

void CompareJson(const std::string& text) {
  Cursor in(SourceOf(text));
  JsonReader json(in);
  json.SkipValue();
  const bool is_json = json.Peek() == Cursor::kEnd && !json.flaw();
  // The two differ in marks, in numbers beyond a double, in NUL and in depth.
  if (text.find_first_of(std::string("\xEF"
                                     "eE\0",
                                     4)) != std::string::npos ||
      text.size() > 128)
    return;
  KVD_CHECK(is_json == nlohmann::json::accept(text), Quoted(text, text.size()));
}

void Try(uint8_t choice, const std::string& text) {
  ImportInput::Options options{.now = 1'800'000'000'000};
  if (choice % 16 < 8) options.format = static_cast<FileFormat>(choice % 16);
  ImportInput input(SourceOf(text), options);
  for (Item item = *input.Next(); !std::holds_alternative<End>(item); item = *input.Next()) {
    if (const auto* record = std::get_if<Record>(&item)) {
      KVD_CHECK(record->line > 0 && record->next_line >= record->line, Quoted(text));
      RequireRoundTrip(*record);
    } else {
      KVD_CHECK(IsUtf8(std::get<Flaw>(item).ToString()), Quoted(text));
    }
  }
  CompareJson(text);
}

}  // namespace
}  // namespace kvd::formats

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  kvd::formats::Try(data[0], {reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
