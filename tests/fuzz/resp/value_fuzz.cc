// Bytes that the Redis port finds in a value or gives to a script. The first byte picks the
// decoder: JSON, MessagePack, struct, a pattern, the root of a collection, a root with pages, or
// published messages.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "common/check.h"
#include "server/resp/codec/message.h"
#include "server/resp/collections/members.h"
#include "server/resp/scripts/lua_stack.h"
#include "server/resp/scripts/sandbox.h"

namespace kvd::resp {
namespace {

constexpr char kChecks[] = R"(
  local input, open_string = ...
  local kind, bytes = input:sub(1, 1), input:sub(2)
  local line, rest = bytes:match('^([^\n]*)\n?(.*)')
  local function outcome(ok, ...) return ok and table.concat({...}, '|') end

  if kind == 'j' then
    cjson.encode_invalid_numbers(true)
    local ok, value = pcall(cjson.decode, bytes)
    if ok then assert(type(cjson.decode(cjson.encode(value))) == type(value)) end
    assert(cjson.decode(cjson.encode(bytes)) == bytes)
  elseif kind == 'm' then
    local ok, value = pcall(cmsgpack.unpack, bytes)
    if ok then assert(#cmsgpack.pack(value) <= 2 * #input) end
    assert(cmsgpack.unpack(cmsgpack.pack(bytes)) == bytes)
  elseif kind == 's' then
    local values, has_size, size = {pcall(struct.unpack, line, rest)}, pcall(struct.size, line)
    if values[1] and has_size then
      assert(values[#values] == size + 1 and #struct.pack(line, unpack(values, 2)) == size)
    end
  else
    local function results()
      return outcome(pcall(string.find, rest, line)),
             outcome(pcall(string.gsub, rest, line, '<%1>'))
    end
    local found, replaced = results()
    open_string()  -- Lua's own matcher.
    local theirs = {results()}
    assert(#line > 1000 or found == theirs[1] and replaced == theirs[2])
  end
)";

int RunChecks(lua_State* lua) {
  KVD_CHECK_OP(==, luaL_loadstring(lua, kChecks), 0);
  PushText(lua, *static_cast<std::string_view*>(Sandbox::Of(lua).context()));
  lua_pushcfunction(lua, luaopen_string);
  lua_call(lua, 2, 0);
  return 0;
}

Duration Tick() {
  static Duration now;
  return now += std::chrono::milliseconds(1);
}

void CheckInScript(std::string_view input) {
  static Sandbox sandbox(Tick, Tick);
  sandbox.Allow(std::chrono::seconds(1));
  const auto error = sandbox.Run(RunChecks, &input);
  KVD_CHECK(!error || sandbox.is_out_of_time(), *error);
}

class FuzzedPages final : public PageSource {
 public:
  void Add(std::string_view part) {
    const auto stored = DecodePage(std::make_shared<const std::string>(part));
    if (!stored) return;
    PageWriter writer{stored->link.stamp};
    const PageLink link = writer.Write({stored->link, {}, std::make_shared<Page>(*stored->page)});
    const auto again = DecodePage(writer.writes.at(0).part);
    KVD_CHECK(again && again->link == link && again->page->records == stored->page->records,
              "a page keeps its records");
    pages_[link.number] = *stored;
  }

  const Page* Find(const PageLink& link) override {
    return IsDamaged(link) ? nullptr : pages_.at(link.number).page.get();
  }
  const Page* FindWhole(const PageLink& leaf) override { return Find(leaf); }
  [[nodiscard]] bool IsDamaged(const PageLink& link) const override {
    return !pages_.contains(link.number) || pages_.at(link.number).link != link;
  }
  void Prefetch(const PageLink& /*link*/) override {}
  [[nodiscard]] uint64_t read_ahead() const override { return 256; }

 private:
  std::map<PartNumber, StoredPage> pages_;
};

// A root and its parts, each with a u32 length. Whatever they say, using them is safe.
void CheckTree(ByteReader in) {
  auto tree = Collection::Decode(std::make_shared<const std::string>(in.String().value_or("")));
  FuzzedPages pages;
  while (const auto part = in.String()) pages.Add(*part);
  if (!tree.ok() || !tree->is_paged()) return;
  tree->UsePages(pages);
  tree->Sweep(100, pages);
  if (tree->bytes() < 100'000) (void)tree->Rebuilt(/*page_bytes=*/0, /*seed=*/1);
  if (tree->type() == CollectionType::kSortedSet) RemoveRanked(*tree, {0, 3});
  Sequence& elements = tree->elements;
  for (const Element& element : elements.Read({0, 20})) {
    elements.Remove(element.key);
    elements.Insert(elements.size() / 2, element);
  }
  elements.Erase({1, elements.size() / 2});
  (void)tree->Seal(/*stamp=*/1);
}

void CheckStored(std::string_view value) {
  if (value.starts_with('t')) return CheckTree(ByteReader(value.substr(1)));
  if (const auto messages = DecodeMessages(value)) {
    KVD_CHECK(DecodeMessages(EncodeMessages(*messages)) == messages, "messages stay the same");
  }
  const auto decoded = Collection::Decode(std::make_shared<const std::string>(value));
  if (!decoded.ok() || decoded->is_paged()) return;
  const std::string encoded = decoded->Encode();
  KVD_CHECK_OP(==, encoded.size(), decoded->bytes());
  const auto again = collection::DecodeRoot(encoded);
  KVD_CHECK(again.ok() && RowsOf(*again) == RowsOf(*collection::DecodeRoot(value)),
            "a collection keeps its elements");
}

}  // namespace
}  // namespace kvd::resp

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  input.find_first_of("jmsp") == 0 ? kvd::resp::CheckInScript(input)
                                   : kvd::resp::CheckStored(input);
  return 0;
}
