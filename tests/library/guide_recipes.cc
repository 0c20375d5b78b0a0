// Runs the C++ recipes of client/README.md against the node at argv[1]. guide_test.py starts it.
#include <atomic>
#include <cstdlib>
#include <future>
#include <iostream>
#include <set>
#include <string_view>
#include <thread>
#include <vector>

#include "guide_recipes.inc"  // The page's blocks of C++, written by CMakeLists.txt.

namespace {

void Expect(bool holds, std::string_view rule) {
  if (holds) return;
  std::cerr << "client/README.md: not true: " << rule << "\n";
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

void CheckSettings(const Client& client) {
  const auto publish = [&](const std::string& name) {
    Expect(client.Transact({{"settings/user", name}, {"settings/host", name}}).ok(), "it is set");
  };
  publish("0");
  std::atomic<int> updates = 0;
  const auto settings = OpenSettings(client, [&](const kvd::client::MirrorChanges& changes) {
    Expect(changes.size() == 2, "an update has a whole change");
    ++updates;
  });
  Expect(updates == 1 && DatabaseOf(*settings) == "0@0", "the start has the settings");
  for (const std::string name : {"1", "2", "3", "4", "5"}) {
    publish(name);
    Await([&] {
      const std::string database = DatabaseOf(*settings);
      Expect(database.front() == database.back(), "settings change together");
      return database.starts_with(name);
    });
  }
}

void CheckServiceDiscovery(const Client& client) {
  const auto services = Mirror::Open(client, "services/");
  Expect(!LeaderOf(*services), "at first there is no leader");
  std::atomic<int> leading = 0;
  const auto serve = [&](const std::string& address) {
    return *Serve(client, address, [&](kvd::Version /*token*/) {
      Expect(++leading == 1, "there is one leader at a time");
      Await([&] { return LeaderOf(*services) == address; });
      Await([&] { return services->Get("services/http/" + address).has_value(); });
      --leading;
      return false;
    });
  };
  auto other = std::async(std::launch::async, serve, "host b");
  Expect(serve("host a") && other.get(), "each instance leads in its turn");
  Expect(*client.Count({.prefix = "services/"}) == 0, "an instance that ends is gone at once");
}

void CheckTenants(const Client& client) {
  const auto add = [&](const std::string& id) { return *AddUser(client, "acme", 21, id, id); };
  for (int id = 10; id < 30; ++id) Expect(add(std::to_string(id)), "a free seat is taken");
  Expect(!*AddUser(client, "acme", 21, "new", "10"), "an email has one user");
  Expect(!*AddUser(client, "acme", 21, "10", "new"), "an id has one user");
  auto other = std::async(std::launch::async, add, "first");
  Expect(add("second") != other.get(), "the last seat is taken once");
  Expect(*AddUser(client, "acme2", 1, "10", "10"), "another tenant has its own seats and index");

  const auto first = UsersOf(client, "acme", "");
  const auto last = UsersOf(client, "acme", first->next);
  Expect(first->entries.size() == 20 && last->entries.size() == 1, "the pages have all users");
  Expect(DeleteTenant(client, "acme").ok(), "a tenant is deleted");
  Expect(*client.Count({.prefix = "acme"}) == 2, "only the keys of the other tenant are left");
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
}

std::string ValueOf(const Client& client, const std::string& key) {
  return client.Get(key)->entry.value_or(kvd::client::Entry{}).value;
}

std::vector<std::string> EventsOf(const Client& client, const std::string& log) {
  std::vector<std::string> values;
  kvd::client::EventIterator events(client, log);
  while (const auto event = *events.Next()) values.push_back(event->value);
  return values;
}

void CheckOutbox(const Client& client) {
  const auto consume_through = [&](const std::string& last) {
    return !SumUpSales(client, [&] { return ValueOf(client, "revenue/position") != last; });
  };
  auto first = std::async(std::launch::async, consume_through, "20");
  auto second = std::async(std::launch::async, consume_through, "20");
  for (int id = 1; id <= 20; ++id) {
    Expect(Sell(client, std::to_string(id), id).ok(), "a sale is stored");
    Expect(Sell(client, std::to_string(id), id)->positions.empty(), "a repetition has no event");
  }
  Expect(first.get() && second.get(), "two copies of the consumer reach the end");
  Expect(ValueOf(client, "revenue/total") == "210", "each event counts once");

  Expect(*client.Trim(kOutbox, 20) == 20, "the handled events are trimmed");
  Expect(Sell(client, "21", 21)->positions.at(kOutbox) == 21, "a trim keeps the positions");
  Expect(consume_through("21"), "a new consumer goes on at the saved position");
  Expect(ValueOf(client, "revenue/total") == "231", "it counts only the new event");
}

void CheckHistory(const Client& client) {
  for (const char* value : {"8", "800", "800"}) {
    Expect(client.Transact([&](Transaction& txn) { Change(txn, "workers", value); }).ok(),
           "a key is changed");
  }
  Expect(!*RollBack(client, "workers", 1), "a change that was overwritten is not undone");
  Expect(*RollBack(client, "workers", 2) && ValueOf(client, "workers") == "8", "the last one is");
  Expect(*RollBack(client, "workers", 1) && !client.Get("workers")->entry, "so is the creation");
  Expect(!*RollBack(client, "workers", 5), "the history has an end");
  const std::vector<std::string> changes = {"\n8", "8\n800", "800\n8", "8\n"};
  Expect(EventsOf(client, HistoryOf("workers")) == changes, "the history has every change");
}

void CheckSeveralLogs(const Client& client) {
  for (const int degrees : {60, 62}) Expect(Record(client, "boiler", degrees).ok(), "it is stored");
  const std::vector<std::string> readings = {"boiler 60", "boiler 62"};
  Expect(EventsOf(client, LogOf("boiler")) == readings, "a device's events keep their order");
  std::set<std::string> logs;
  for (int device = 0; device < 100; ++device) logs.insert(LogOf(std::to_string(device)));
  Expect(logs.size() == 8, "the devices are spread over all logs");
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
  CheckSettings(*client);
  CheckServiceDiscovery(*client);
  CheckTenants(*client);
  CheckCompareAndSet(*client);
  CheckTransfer(*client);
  CheckGuardedWrite(*client);
  CheckOrders(*client);
  CheckOutbox(*client);
  CheckHistory(*client);
  CheckSeveralLogs(*client);
  CheckTracing(argv[1]);
}
