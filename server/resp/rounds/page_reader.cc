#include "server/resp/rounds/page_reader.h"

#include <variant>

namespace kvd::resp {

void PageReader::Read(KeyTable& table, bool asks_owner, Done done) {
  const auto job = std::make_shared<Job>(Job{table, std::move(done)});
  for (const auto& [key, pages] : table.pages()->keys()) {
    job->open += pages.wanted().size();
    for (const auto& [number, wanted] : pages.wanted()) Add({job, key, wanted, asks_owner});
  }
}

void PageReader::Add(Request request) {
  constexpr uint64_t kBatchBytes = uint64_t{1} << 20U;
  constexpr size_t kBatchPages = 1024;
  if (unsent_.empty()) {
    backend_.After(Duration::zero(), [this] {
      for (auto& [key, batch] : std::exchange(unsent_, {})) Send(std::move(batch));
    });
  }
  Batch& batch = unsent_[{std::string(request.key), request.asks_owner}];
  if (batch.bytes >= kBatchBytes || batch.requests.size() == kBatchPages) {
    Send(std::exchange(batch, {}));
  }
  std::vector<Request>& of_page = batch.requests[request.wanted.link.number];
  if (of_page.empty()) batch.bytes += request.wanted.link.page_bytes();
  of_page.push_back(std::move(request));
}

void PageReader::Send(Batch batch) {
  const Request& any = batch.requests.begin()->second.front();
  node::GetParts read{.key = std::string(any.key), .stale = !any.asks_owner};
  for (const auto& [number, requests] : batch.requests) read.numbers.push_back(number);
  backend_.Ask(std::nullopt, std::move(read),
               [this, batch = std::move(batch)](node::Result result) mutable {
                 OnAnswer(std::move(batch), std::move(result));
               });
}

void PageReader::OnAnswer(Batch batch, node::Result result) {
  if (auto* found = std::get_if<node::FoundParts>(&result)) {
    for (auto& [number, value] : found->parts) {
      const PartBytes part = std::make_shared<const std::string>(std::move(value).value_or(""));
      for (Request& request : std::exchange(batch.requests[number], {})) {
        OnPart(std::move(request), part, found->version);
      }
    }
  }
  // An answer that would be too large has only the first parts.
  const auto* refusal = std::get_if<Refusal>(&result);
  for (auto& [number, requests] : batch.requests) {
    for (Request& request : requests) {
      refusal != nullptr ? OnRefused(std::move(request), *refusal) : Add(std::move(request));
    }
  }
}

void PageReader::OnPart(Request request, const PartBytes& part, Version version) {
  const auto [link, is_needed] = request.wanted;
  if (HasStampOf(link, *part)) backend_.page_cache().Put(request.key, link.number, part);
  if (!is_needed) return Finish(request);
  KeyTable& table = request.job->table;
  PageTable::OfKey& pages = table.pages()->Of(request.key);
  if (auto page = DecodePage(part); page && page->link == link) {
    pages.Load(*std::move(page));
  } else if (!request.asks_owner) {
    return AskOwner(std::move(request));
  } else if (version != table.At(request.key).version) {
    request.job->outcome.changed_key = request.key;
  } else {
    pages.Load({link, nullptr, nullptr});
    backend_.Log("damaged page", {LogLevel::kError,
                                  "resp",
                                  "a page of a collection is missing or wrong; restore or delete "
                                  "the key",
                                  {LogField::StoredKey("key", std::string(request.key)),
                                   {"page", std::to_string(link.number)}}});
  }
  Finish(request);
}

void PageReader::OnRefused(Request request, const Refusal& refusal) {
  if (!request.wanted.is_needed) return Finish(request);
  if (!request.asks_owner) return AskOwner(std::move(request));
  request.job->outcome.refusal = refusal;
  Finish(request);
}

void PageReader::AskOwner(Request request) {
  request.asks_owner = true;
  Add(std::move(request));
}

void PageReader::Finish(const Request& request) {
  Job& job = *request.job;
  if (--job.open == 0) job.done(job.outcome);
}

}  // namespace kvd::resp
