#include "tests/bench/versus/load/library_load.h"

#include <chrono>
#include <mutex>
#include <optional>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/pipeline.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/turn.h"

namespace kvd::bench {
namespace {

constexpr int kKeysOfEveryNode = 100;

// One operation of the workload, as a row of calls.
struct Flight {
  enum class Call : uint8_t { kGet, kPut, kScan, kNone };

  void Begin(Turn& turn, Turn::Time now) {
    operation = turn.Next();
    key = KeyAt(PositionOf(operation.record));
    value = RandomValue(turn.random());
    asked_at = now;
    failure.clear();
    const bool writes =
        operation.kind == load::Kind::kUpdate || operation.kind == load::Kind::kInsert;
    next = writes ? Call::kPut : Call::kGet;
    if (operation.kind != load::Kind::kScan) return;
    next = Call::kScan;
    range = {.start = key, .end = KeyAt(turn.EndOf(operation))};
    page = {.limit = operation.length};
  }

  template <typename Answer>
  void Take(const client::Result<Answer>& result, const Turn& turn) {
    next = Call::kNone;
    if (result.ok()) return OnAnswer(*result, turn);
    failure = result.error().message;
  }

  void OnAnswer(const client::PutAnswer& /*put*/, const Turn& /*turn*/) {}

  void OnAnswer(const client::GetAnswer& get, const Turn& /*turn*/) {
    if (!get.entry) failure = kMissingRecord;
    if (operation.kind == load::Kind::kReadModifyWrite) next = Call::kPut;
  }

  void OnAnswer(const client::ScanPage& found, const Turn& turn) {
    page.limit -= static_cast<uint32_t>(found.entries.size());
    page.after = found.next;
    if (page.limit > 0 && !page.after.empty()) {
      next = Call::kScan;
    } else if (!turn.IsComplete(operation, operation.length - page.limit)) {
      failure = kMissingRecord;
    }
  }

  load::LoadOperation operation;
  Turn::Time asked_at;
  Call next = Call::kNone;
  std::string key;
  std::string_view value;
  std::string failure;
  client::KeyRange range;
  client::ScanOptions page;
};

// The callers all run on the pipeline's thread, so they need no lock.
class CallbackLoad {
 public:
  explicit CallbackLoad(const LoadOptions& options)
      : options_(options),
        flights_(options.outstanding),
        pipeline_(*client::Pipeline::Open({.endpoints = options.endpoints},
                                          {.max_underway = flights_.size()})) {}

  LoadResult Run() {
    // Connects to all nodes before anything is measured.
    for (int i = 0; i < kKeysOfEveryNode; ++i) pipeline_.Exists(KeyOf(i), [](const auto&) {});
    pipeline_.AwaitAll();
    pipeline_.Exists(KeyOf(0), [this](const auto&) {
      turn_.emplace(options_.work);
      for (Flight& flight : flights_) {
        flight.Begin(*turn_, turn_->Tick());
        GoOn(flight);
      }
    });
    pipeline_.AwaitAll();
    return turn_->Result();
  }

 private:
  // The callback is small enough to need no allocation.
  void GoOn(Flight& flight) {
    if (flight.next == Flight::Call::kNone) {
      const Turn::Time now = turn_->Tick();
      turn_->Ended(flight.operation, flight.asked_at, flight.failure);
      if (turn_->is_over()) return;
      flight.Begin(*turn_, now);
    }
    const auto done = [this, &flight](const auto& result) {
      flight.Take(result, *turn_);
      GoOn(flight);
    };
    if (flight.next == Flight::Call::kGet) return pipeline_.Get(flight.key, done);
    if (flight.next == Flight::Call::kPut) return pipeline_.Put(flight.key, flight.value, done);
    pipeline_.Scan(flight.range, done, flight.page);
  }

  const LoadOptions& options_;
  std::optional<Turn> turn_;
  std::vector<Flight> flights_;
  client::Pipeline pipeline_;
};

void RunBlocking(const client::Client& client, const Turn& turn, Flight& flight) {
  if (flight.next == Flight::Call::kGet) flight.Take(client.Get(flight.key), turn);
  if (flight.next == Flight::Call::kPut) flight.Take(client.Put(flight.key, flight.value), turn);
  while (flight.next == Flight::Call::kScan)
    flight.Take(client.Scan(flight.range, flight.page), turn);
}

}  // namespace

LoadResult RunCallbackLoad(const LoadOptions& options) {
  return CallbackLoad(options).Run();
}

LoadResult RunThreadLoad(const LoadOptions& options) {
  const client::Client client = *client::Client::Open({.endpoints = options.endpoints});
  (void)client.Exists(KeyOf(0));
  std::mutex mu;
  Turn turn(options.work);
  const auto work = [&] {
    Flight flight;
    std::unique_lock lock(mu);
    for (Turn::Time now = turn.Tick(); !turn.is_over();) {
      flight.Begin(turn, now);
      lock.unlock();
      RunBlocking(client, turn, flight);
      lock.lock();
      now = turn.Tick();
      turn.Ended(flight.operation, flight.asked_at, flight.failure);
    }
  };
  std::vector<std::jthread> callers(options.outstanding);
  for (std::jthread& caller : callers) caller = std::jthread(work);
  callers.clear();
  return turn.Result();
}

LoadResult RunCallers(int callers, double seconds, const BlockingCall& call) {
  std::mutex mu;
  std::vector<double> latencies_ms;
  std::vector<std::string> failures;
  const auto began = std::chrono::steady_clock::now();
  const auto work = [&] {
    for (Random random(std::random_device{}()); SecondsSince(began) < seconds;) {
      const auto asked_at = std::chrono::steady_clock::now();
      std::string failure = call(random);
      const double latency_ms = 1000 * SecondsSince(asked_at);
      const std::scoped_lock lock(mu);
      if (failure.empty()) {
        latencies_ms.push_back(latency_ms);
      } else {
        failures.push_back(std::move(failure));
      }
    }
  };
  std::vector<std::jthread> threads(callers);
  for (std::jthread& thread : threads) thread = std::jthread(work);
  threads.clear();
  LoadResult result = Summarise(std::move(latencies_ms), SecondsSince(began));
  result.failed = failures.size();
  if (!failures.empty()) result.first_failure = failures.front();
  return result;
}

}  // namespace kvd::bench
