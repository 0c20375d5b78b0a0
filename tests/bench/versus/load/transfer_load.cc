#include "tests/bench/versus/load/transfer_load.h"

#include <grpcpp/grpcpp.h>

#include <array>
#include <chrono>
#include <list>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <utility>

#include "client/pipeline.h"
#include "common/check.h"
#include "common/random.h"
#include "etcd.grpc.pb.h"
#include "kvd/v1/kv.grpc.pb.h"
#include "tests/bench/versus/figure.h"
#include "tests/bench/versus/load/channel.h"
#include "tests/bench/versus/load/routes.h"

namespace kvd::bench {
namespace {

struct Account {
  std::string key;
  int64_t balance = 0;
  std::optional<uint64_t> version = {};
};
using Pair = std::array<Account, 2>;

struct KvdTransfers {
  using Service = v1::KV;
  using ReadResponse = v1::ReadResponse;
  using WriteResponse = v1::TransactResponse;
  static constexpr auto kRoutes = Routes::ToOwners;
  static constexpr auto kRead = &Service::Stub::AsyncRead;
  static constexpr auto kWrite = &Service::Stub::AsyncTransact;

  // Reserves as the transaction function of a client does. All callers share its hot keys.
  v1::ReadRequest ReadOf(const Pair& pair, const ReadResponse& earlier) const {
    v1::ReadRequest request;
    for (const Account& account : pair) request.add_keys(account.key);
    request.set_reserve(hot.contains(pair[0].key) || hot.contains(pair[1].key));
    request.set_reservation(earlier.reservation());
    return request;
  }
  void OnRead(const Pair& pair, const ReadResponse& response) {
    if (response.reservation().empty()) return;
    for (const Account& account : pair)
      response.contended() ? (void)hot.insert(account.key) : (void)hot.erase(account.key);
  }
  void OnConflict(const Pair& pair) { hot.insert({pair[0].key, pair[1].key}); }
  static void Take(const ReadResponse& response, int i, Account& account) {
    account.balance = std::stoll(response.values(i).value());
    account.version = response.values(i).version();
  }
  static v1::TransactRequest WriteOf(const Pair& pair, const ReadResponse& read) {
    v1::TransactRequest request;
    request.set_reservation(read.reservation());
    for (const Account& account : pair) {
      v1::BatchItem& item = *request.add_items();
      item.set_key(account.key);
      item.mutable_put()->set_value(std::to_string(account.balance));
      if (account.version) item.set_if_version(*account.version);
    }
    return request;
  }
  static bool IsWritten(const WriteResponse& response) { return response.written(); }

  std::set<std::string> hot;
};

struct EtcdTransfers {
  using Service = etcdserverpb::KV;
  using ReadResponse = etcdserverpb::TxnResponse;
  using WriteResponse = etcdserverpb::TxnResponse;
  static constexpr auto kRoutes = Routes::InTurn;
  static constexpr auto kRead = &Service::Stub::AsyncTxn;
  static constexpr auto kWrite = kRead;

  static void OnRead(const Pair& /*pair*/, const ReadResponse& /*response*/) {}
  static void OnConflict(const Pair& /*pair*/) {}
  static etcdserverpb::TxnRequest ReadOf(const Pair& pair, const ReadResponse& /*earlier*/) {
    etcdserverpb::TxnRequest request;
    for (const Account& account : pair) {
      request.add_success()->mutable_request_range()->set_key(account.key);
    }
    return request;
  }
  static void Take(const ReadResponse& response, int i, Account& account) {
    const etcdserverpb::KeyValue& found = response.responses(i).response_range().kvs(0);
    account.balance = std::stoll(found.value());
    account.version = found.mod_revision();
  }
  static etcdserverpb::TxnRequest WriteOf(const Pair& pair, const ReadResponse& /*read*/) {
    etcdserverpb::TxnRequest request;
    for (const Account& account : pair) {
      etcdserverpb::PutRequest& put = *request.add_success()->mutable_request_put();
      put.set_key(account.key);
      put.set_value(std::to_string(account.balance));
      if (!account.version) continue;
      etcdserverpb::Compare& compare = *request.add_compare();
      compare.set_target(etcdserverpb::Compare::MOD);
      compare.set_key(account.key);
      compare.set_mod_revision(static_cast<int64_t>(*account.version));
    }
    return request;
  }
  static bool IsWritten(const WriteResponse& response) { return response.succeeded(); }
};

Pair DrawAccounts(Random& random, uint64_t accounts) {
  const uint64_t from = random.Below(accounts);
  const uint64_t to = (from + random.Between(1, accounts - 1)) % accounts;
  return {Account{EmptyAccount(from).key}, Account{EmptyAccount(to).key}};
}

// The same by the callbacks of a client::Pipeline, which reserves nothing. All run on its thread.
class CallbackTransfers {
 public:
  explicit CallbackTransfers(const TransferOptions& options)
      : options_(options), pipeline_(*client::Pipeline::Open({.endpoints = options.endpoints})) {}

  LoadResult Run() {
    pipeline_.Exists(KeyOf(0), [this](const auto&) {
      began_ = std::chrono::steady_clock::now();
      for (int i = 0; i < options_.callers; ++i) Begin();
    });
    pipeline_.AwaitAll();
    return Summarise(std::move(latencies_ms_), options_.seconds);
  }

 private:
  using Time = std::chrono::steady_clock::time_point;

  void Begin() { Read(DrawAccounts(random_, options_.accounts), std::chrono::steady_clock::now()); }

  void Read(const Pair& pair, Time began) {
    pipeline_.Read({pair[0].key, pair[1].key},
                   [=, this](const client::Result<std::vector<client::GetAnswer>>& read) {
                     Write(pair, *read, began);
                   });
  }

  void Write(const Pair& pair, const std::vector<client::GetAnswer>& read, Time began) {
    const auto item = [&](size_t i, int by) {
      return client::BatchItem{.key = pair.at(i).key,
                               .value = std::to_string(std::stoll(read[i].entry->value) + by),
                               .if_version = read[i].entry->version};
    };
    pipeline_.Transact({item(0, -1), item(1, 1)},
                       [=, this](const client::Result<client::TransactAnswer>& answer) {
                         if (SecondsSince(began_) >= options_.seconds) return;
                         if (!answer->written()) return Read(pair, began);
                         latencies_ms_.push_back(1000 * SecondsSince(began));
                         Begin();
                       });
  }

  const TransferOptions& options_;
  Time began_;
  Random random_{std::random_device()()};
  std::vector<double> latencies_ms_;
  client::Pipeline pipeline_;
};

template <typename Store>
class TransferLoad {
 public:
  explicit TransferLoad(const TransferOptions& options)
      : options_(options), routes_(Store::kRoutes(options.endpoints)) {
    for (const std::string& endpoint : options.endpoints) {
      stubs_.push_back(Store::Service::NewStub(ConnectedChannel(endpoint)));
    }
  }

  LoadResult Run() {
    const auto began = std::chrono::steady_clock::now();
    std::list<Teller> tellers(static_cast<size_t>(options_.callers));
    for (Teller& teller : tellers) Begin(teller);
    void* tag = nullptr;
    bool ok = false;
    for (size_t busy = tellers.size(); busy > 0 && queue_.Next(&tag, &ok);) {
      Teller& teller = *static_cast<Teller*>(tag);
      KVD_CHECK(teller.status.ok(), "a transfer: " + teller.status.error_message());
      const bool is_done = teller.is_writing && Store::IsWritten(teller.written);
      if (is_done && SecondsSince(began) < options_.seconds)
        latencies_ms_.push_back(1000 * SecondsSince(teller.began));
      // A transfer that was given up would leave its reservation, so all are completed, uncounted.
      if (is_done && SecondsSince(began) >= options_.seconds) {
        --busy;
      } else if (is_done) {
        Begin(teller);
      } else if (teller.is_writing) {
        store_.OnConflict(teller.pair);
        Read(teller);
      } else {
        Move(teller);
      }
    }
    queue_.Shutdown();
    return Summarise(std::move(latencies_ms_), options_.seconds);
  }

 private:
  struct Teller {
    Pair pair;
    std::chrono::steady_clock::time_point began;
    bool is_writing = false;
    std::optional<grpc::ClientContext> context;
    grpc::Status status;
    typename Store::ReadResponse read;
    typename Store::WriteResponse written;
  };

  void Begin(Teller& teller) {
    teller.pair = DrawAccounts(random_, options_.accounts);
    teller.began = std::chrono::steady_clock::now();
    teller.read.Clear();
    options_.only_writes ? Write(teller) : Read(teller);
  }

  void Read(Teller& teller) {
    teller.is_writing = false;
    Send(teller, Store::kRead, store_.ReadOf(teller.pair, teller.read), teller.read);
  }

  void Move(Teller& teller) {
    store_.OnRead(teller.pair, teller.read);
    Store::Take(teller.read, 0, teller.pair[0]);
    Store::Take(teller.read, 1, teller.pair[1]);
    --teller.pair[0].balance;
    ++teller.pair[1].balance;
    Write(teller);
  }

  void Write(Teller& teller) {
    teller.is_writing = true;
    Send(teller, Store::kWrite, Store::WriteOf(teller.pair, teller.read), teller.written);
  }

  void Send(Teller& teller, auto method, const auto& request, auto& response) {
    auto& stub = *stubs_[routes_.Of(teller.pair[0].key)];
    teller.context.emplace();
    teller.context->set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(10));
    (stub.*method)(&*teller.context, request, &queue_)->Finish(&response, &teller.status, &teller);
  }

  const TransferOptions& options_;
  Store store_;
  Routes routes_;
  std::vector<std::unique_ptr<typename Store::Service::Stub>> stubs_;
  grpc::CompletionQueue queue_;
  Random random_{std::random_device()()};
  std::vector<double> latencies_ms_;
};

}  // namespace

client::BatchItem EmptyAccount(uint64_t number) {
  return {KeyAt(PositionOf(number)), "0"};
}

LoadResult RunTransfers(const TransferOptions& options) {
  if (options.api == Api::kKvdPipeline) return CallbackTransfers(options).Run();
  if (options.api == Api::kEtcd) return TransferLoad<EtcdTransfers>(options).Run();
  return TransferLoad<KvdTransfers>(options).Run();
}

}  // namespace kvd::bench
