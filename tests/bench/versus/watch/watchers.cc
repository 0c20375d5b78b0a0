#include "tests/bench/versus/watch/watchers.h"

#include <chrono>

#include "common/check.h"
#include "tests/bench/versus/load/channel.h"
#include "tests/support/eventually.h"

namespace kvd::bench {
namespace {

constexpr size_t kStreamsPerConnection = 1000;  // kvd takes 1024.
constexpr size_t kMaxOpening = 64;

// Equally many to each endpoint, in turn.
std::vector<std::shared_ptr<grpc::Channel>> ConnectWatchers(const WatchersOptions& options) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  while (channels.size() * kStreamsPerConnection < options.count) {
    for (const std::string& endpoint : options.endpoints) {
      channels.push_back(ConnectedChannel(endpoint, arguments));
    }
  }
  return channels;
}

}  // namespace

Watchers::Watchers(const WatchersOptions& options) {
  const auto channels = ConnectWatchers(options);
  for (size_t number = 0; number < options.count; ++number) {
    streams_.push_back(WatcherStream::Open(options.api, options.subject,
                                           channels[number % channels.size()], queue_));
    AwaitEstablished(kMaxOpening - 1);
  }
  AwaitEstablished(0);
  reader_ = std::thread([this] {
    while (!is_stopped_) Poll();
  });
}

Watchers::~Watchers() {
  static_cast<void>(Stop());
  for (const auto& stream : streams_) stream->Cancel();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

const Arrivals& Watchers::Stop() {
  is_stopped_ = true;
  if (reader_.joinable()) reader_.join();
  return arrivals_;
}

void Watchers::AwaitEstablished(size_t opening) {
  const auto give_up = std::chrono::steady_clock::now() + testing::kTimeout;
  while (streams_.size() - arrivals_.established > opening) {
    Poll();
    KVD_CHECK(arrivals_.ended == 0, arrivals_.first_end);
    KVD_CHECK(std::chrono::steady_clock::now() < give_up, "a watch is not established");
  }
}

void Watchers::Poll() {
  void* tag = nullptr;
  bool ok = false;
  const auto until = std::chrono::system_clock::now() + std::chrono::milliseconds(50);
  if (queue_.AsyncNext(&tag, &ok, until) != grpc::CompletionQueue::GOT_EVENT) return;
  static_cast<WatcherStream*>(tag)->OnCompleted(ok, arrivals_);
}

}  // namespace kvd::bench
