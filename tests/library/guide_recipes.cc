// Runs the C++ recipes of client/guide.md against the node at argv[1]. guide_test.py starts it.
#include <atomic>
#include <cstdlib>
#include <future>
#include <iostream>
#include <string_view>
#include <thread>
#include <vector>

#include "guide_recipes.inc"  // The page's blocks of C++, written by CMakeLists.txt.

namespace {

void Expect(bool holds, std::string_view rule) {
  if (holds) return;
  std::cerr << "client/guide.md: not true: " << rule << "\n";
  std::_Exit(1);
}

// Zero if the key does not expire.
std::chrono::milliseconds TimeLeft(const Client& client, const std::string& key) {
  return client.Get(key)->expires.value_or(kvd::client::Expires{}).in;
}

void CheckCache(const Client& client) {
  Expect(Cached(client, "page", [] { return "first"; }) == "first", "a miss computes the value");
  Expect(Cached(client, "page", [] { return "second"; }) == "first", "a hit does not");
  Expect(TimeLeft(client, "page") > 0ms, "a cached value expires");
}

void CheckSession(const Client& client) {
  Expect(*LogIn(client, "s1", "alice"), "a session begins");
  Expect(!*LogIn(client, "s1", "bob"), "an id has one session");
  Expect(client.Touch("session:s1", {.expiry = Expiry::Ttl(10min)}).ok(), "a session ages");
  Expect(*UserOf(client, "s1") == "alice", "a session has its user");
  Expect(TimeLeft(client, "session:s1") > 10min, "its use prolongs a session");
  Expect(client.Touch("session:s1", {.expiry = Expiry::At(1)}).ok(), "a session expires");
  Expect(!UserOf(client, "s1")->has_value(), "an expired session is not revived");
}

void CheckCounter(const Client& client) {
  Expect(*CountOne(client, "count") == 1, "an absent key counts as 0");
  Expect(*CountOne(client, "count") == 2, "a counter counts");
  Expect(client.Put("count", "many").ok(), "a counter is a value like any other");
  Expect(!CountOne(client, "count").ok(), "text is not counted");
}

void CheckRateLimit(const Client& client) {
  Expect(*IsAllowed(client, "bob", 2), "the first request passes");
  Expect(TimeLeft(client, "hits:bob") > 0ms, "the first request opens a window");
  Expect(client.Touch("hits:bob", {.expiry = Expiry::Ttl(1h)}).ok(), "a window can be moved");
  Expect(*IsAllowed(client, "bob", 2), "the last request within the limit passes");
  Expect(!*IsAllowed(client, "bob", 2), "a request above the limit does not");
  Expect(TimeLeft(client, "hits:bob") > 1min, "later requests leave the window as it is");
}

void CheckLock(const Client& client) {
  std::vector<kvd::Version> tokens;
  const auto step = [&](kvd::Version token) {
    tokens.push_back(token);
    Expect(!*RunAlone(client, "lock", [](kvd::Version) { return true; }), "a lock has one holder");
    return true;
  };
  Expect(*RunAlone(client, "lock", step), "a free lock is taken");
  Expect(*RunAlone(client, "lock", step), "a lock is released");
  Expect(tokens.at(0) < tokens.at(1), "a later holder has a higher token");
}

// The test's time limit ends a wait in vain.
void Await(const std::function<bool()>& holds) {
  while (!holds()) std::this_thread::sleep_for(1ms);
}

void CheckLiveConfiguration(const Client& client) {
  Expect(client.Put("settings/colour", "red").ok(), "a setting is a key");
  std::atomic<int> changes = 0;
  const auto settings = OpenSettings(client, [&](const std::string& /*key*/) { ++changes; });
  Expect(changes == 1 && Setting(*settings, "colour", "") == "red", "the start has the settings");
  Expect(client.Delete("settings/colour").ok(), "a setting is removed");
  Await([&] { return changes == 2; });
  Expect(Setting(*settings, "colour", "grey") == "grey", "an absent setting has its default");
}

void CheckLeaderElection(const Client& client) {
  const auto election = Mirror::Open(client, "election/");
  Expect(!LeaderOf(*election), "at first there is no leader");
  std::atomic<int> leading = 0;
  const auto campaign = [&](const std::string& address) {
    return *Campaign(client, address, [&](kvd::Version /*token*/) {
      Expect(++leading == 1, "there is one leader at a time");
      Await([&] { return LeaderOf(*election) == address; });
      --leading;
      return false;
    });
  };
  auto other = std::async(std::launch::async, campaign, "host b");
  Expect(campaign("host a") && other.get(), "each candidate leads in its turn");
}

void CheckCompareAndSet(const Client& client) {
  const auto append_and_interfere = [&](const std::string& old) {
    if (old.size() < 2) Expect(client.Put("list", old + "a").ok(), "another writer comes first");
    return old + "b";
  };
  Expect(*Update(client, "list", append_and_interfere) == "aab", "no write is overlooked");
  Expect(client.Get("list")->entry.value_or(kvd::client::Entry{}).value == "aab", "it is stored");
}

void CheckTransfer(const Client& client) {
  Expect(client.Put("payer", "100").ok(), "the payer has money");
  const auto pay = [&](const std::string& to) { return *Transfer(client, "payer", to, 60); };
  auto other = std::async(std::launch::async, pay, "first payee");
  Expect(pay("second payee") != other.get(), "the money is spent once");
  Expect(client.Get("payer")->entry.value_or(kvd::client::Entry{}).value == "40", "it is gone");
}

void CheckGuardedWrite(const Client& client) {
  Lock lock = (*Lock::Acquire(client, "publisher", {.ttl = 1h})).value();
  Expect(*Publish(client, lock, "first"), "the holder writes");
  Expect(*lock.Release() && !*Publish(client, lock, "late"), "a former holder does not");
}

void CheckOrders(const Client& client) {
  for (const char* id : {"1", "2", "3", "3"})
    Expect(!PlaceOrder(client, id, "book"), "it is placed");
  Expect(client.Increment("order-count", 0)->value == 3, "each order is counted once");
  const auto first = NewestOrders(client, 2, "");
  Expect(first->entries.at(0).key == "orders/3", "the newest order comes first");
  Expect(NewestOrders(client, 2, first->next)->entries.at(0).key == "orders/1", "a cursor goes on");
}

void CheckTracing(const std::string& endpoint) {
  std::vector<std::string> spans;
  const auto client = Connect(endpoint, [&](const std::string& parent, const auto& attempt) {
    spans.push_back(parent + "/" + std::string(attempt.operation));
  });
  current_span = "checkout";
  Expect(client->GetMany({"cart"}).at(0).ok(), "a ready cluster answers");
  Expect(spans.back() == "checkout/get", "an attempt on another thread has its caller's span");
}

}  // namespace

int main(int argc, char** argv) {
  Expect(argc == 2, "the argument is HOST:PORT");
  const auto client = Client::Open({.endpoints = {argv[1]}, .timeout = 60s});
  CheckCache(*client);
  CheckSession(*client);
  CheckCounter(*client);
  CheckRateLimit(*client);
  CheckLock(*client);
  CheckLiveConfiguration(*client);
  CheckLeaderElection(*client);
  CheckCompareAndSet(*client);
  CheckTransfer(*client);
  CheckGuardedWrite(*client);
  CheckOrders(*client);
  CheckTracing(argv[1]);
}
