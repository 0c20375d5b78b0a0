#include "client/parts.h"

#include <chrono>
#include <utility>

#include "client/codec/op.h"
#include "client/codec/own_errors.h"
#include "client/core/core.h"
#include "common/check.h"

namespace kvd::client {
namespace {

// Larger writes would hold up the other clients of the partition.
constexpr uint64_t kDraftWriteBytes = uint64_t{1} << 20U;

// What a write takes beside its key, root and parts, at most.
constexpr uint64_t kEditOverheadBytes = 256;

constexpr Duration kDiscardTimeout = std::chrono::seconds(2);

void PartToProto(const Part& part, v1::Part& out) {
  out.set_number(part.number);
  if (part.value) out.set_value(*part.value);
}

PartsPage TakePartsPage(v1::ReadPartsResponse& response) {
  PartsPage page{.root = {.version = response.entry().version(),
                          .value = response.entry().value(),
                          .expires_at = response.entry().expires_at_ms(),
                          .parts = response.total_parts()},
                 .is_last = response.next().empty(),
                 .is_difference = response.is_difference()};
  for (v1::Part& sent : *response.mutable_parts()) {
    Part& part = page.parts.emplace_back(Part{.number = sent.number()});
    if (sent.has_value()) part.value = std::move(*sent.mutable_value());
  }
  return page;
}

}  // namespace

PartsReader::PartsReader(const Client& client, std::string key, PartsReadOptions options)
    : core_(client.core_), key_(std::move(key)), options_(std::move(options)) {}

Result<PartsPage> PartsReader::NextPage() {
  v1::ReadPartsRequest request;
  request.set_key(key_);
  request.set_since(options_.since);
  request.set_after(after_);
  request.set_max_bytes(options_.max_bytes);
  request.set_cut(options_.cut);
  if (options_.cut.empty()) request.set_index(options_.index);
  auto reply = core_->Call(&v1::KV::Stub::ReadParts, request,
                           {.persistent = true, .timeout = options_.timeout, .scans = true});
  if (!reply.ok()) return reply.error();

  PartsPage page = TakePartsPage(reply->response);
  page.is_first = after_.empty();
  if (page.is_first) root_ = page.root;
  page.root = root_;
  const bool moves_on = page.is_first || reply->response.next() != after_;
  if (!moves_on || !Continues(page)) return Nonsense("a page of parts", reply->answered.endpoint);
  after_ = reply->response.next();
  parts_read_ += page.parts.size();
  if (!page.parts.empty()) last_number_ = page.parts.back().number;
  return page;
}

bool PartsReader::Continues(const PartsPage& page) const {
  std::optional<PartNumber> before = last_number_;
  for (const Part& part : page.parts) {
    if (before >= part.number || (!part.value && !page.is_difference)) return false;
    before = part.number;
  }
  if (page.is_difference) return options_.since != 0;
  return !page.is_last || parts_read_ + page.parts.size() == page.root.parts;
}

bool IsDraftLost(const Error& error) {
  const auto field = error.metadata.find("field");
  return field != error.metadata.end() && field->second == "draft";
}

struct PartsWriter::Draft {
  // A write without parts discards a draft. If that fails, the draft lapses.
  ~Draft() {
    if (is_attached) return;
    v1::KeyWrite write;
    write.mutable_draft()->set_id(id);
    (void)core->Execute<PutAnswer>(Op::Write(key, std::move(write), {.timeout = kDiscardTimeout}));
  }

  std::shared_ptr<Core> core;
  std::string key;
  uint64_t id = 0;
  bool is_attached = false;
};

PartsWriter::PartsWriter(const Client& client, std::string key)
    : core_(client.core_), key_(std::move(key)) {}

void PartsWriter::Add(Part part) {
  const auto [place, is_new] = buffer_.try_emplace(part.number);
  if (!is_new) buffered_bytes_ -= place->second.bytes();
  buffered_bytes_ += part.bytes();
  place->second = std::move(part);
}

bool PartsWriter::is_full() const {
  return buffered_bytes_ > kDraftWriteBytes;
}

bool PartsWriter::CanUpdate(std::string_view root) const {
  return !has_draft() &&
         kEditOverheadBytes + key_.size() + root.size() + buffered_bytes_ <= kMaxBatchBytes;
}

Result<uint64_t> PartsWriter::Spill(CallOptions options) {
  if (auto error = SpillDownTo(kDraftWriteBytes, options.timeout)) return *std::move(error);
  return buffer_.size();
}

Result<PutAnswer> PartsWriter::Replace(std::string_view root, const WriteOptions& options) {
  const uint64_t room = root.size() > kDraftWriteBytes ? 0 : kDraftWriteBytes;
  if (auto error = SpillDownTo(room, options.timeout)) return *std::move(error);
  return Edit(root, /*keeps_parts=*/false, options);
}

Result<PutAnswer> PartsWriter::Update(std::string_view root, const WriteOptions& options) {
  KVD_CHECK(CanUpdate(root), "the parts of an update exceed one write");
  return Edit(root, /*keeps_parts=*/true, options);
}

std::optional<Error> PartsWriter::SpillDownTo(uint64_t bytes, std::optional<Duration> timeout) {
  while (buffered_bytes_ > bytes) {
    v1::KeyWrite write;
    write.mutable_draft()->set_id(has_draft() ? draft_->id : 0);
    uint64_t taken = 0;
    auto end = buffer_.begin();
    do {
      PartToProto(end->second, *write.mutable_draft()->add_parts());
      taken += end->second.bytes();
    } while (++end != buffer_.end() && taken + end->second.bytes() <= kDraftWriteBytes);
    const auto written = Send(Op::Write(key_, std::move(write), {.timeout = timeout}));
    if (!written.ok()) return written.error();
    if (!has_draft()) {
      draft_ = std::make_shared<Draft>();
      draft_->core = core_;
      draft_->key = key_;
      draft_->id = written->version;
    }
    buffer_.erase(buffer_.begin(), end);
    buffered_bytes_ -= taken;
  }
  return std::nullopt;
}

Result<PutAnswer> PartsWriter::Edit(std::string_view root, bool keeps_parts,
                                    const WriteOptions& options) {
  v1::KeyWrite write;
  v1::KeyWrite::Edit& edit = *write.mutable_edit();
  edit.set_value(std::string(root));
  if (keeps_parts) edit.set_keep_parts(true);
  if (has_draft()) edit.set_draft(draft_->id);
  for (const auto& [number, part] : buffer_) PartToProto(part, *edit.add_parts());
  auto answer = Send(Op::Write(key_, std::move(write), options));
  if (has_draft() && answer.ok() && answer->written()) draft_->is_attached = true;
  return answer;
}

Result<PutAnswer> PartsWriter::Send(Result<Op> op) {
  if (op.ok() && unsettled_) op->options.request_id = unsettled_;
  auto answer = core_->Execute<PutAnswer>(op);
  unsettled_ = answer.ok() ? std::nullopt : IdForRetry(answer.error(), unsettled_);
  return answer;
}

}  // namespace kvd::client
