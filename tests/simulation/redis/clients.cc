#include "tests/simulation/redis/clients.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/hash.h"

namespace kvd::simulation {
namespace {

constexpr Duration kLookAtPortsEvery = std::chrono::milliseconds(50);
constexpr Duration kPortsMustRecoverWithin = std::chrono::minutes(2);

// A client that hangs up after it has waited has timed out, and reads no more.
bool MustGoBack(const RedisRequest& request, const PortSocket& socket) {
  constexpr Duration kShortestTimeout = std::chrono::milliseconds(120);
  if (request.pops == 0 || !request.is_reversible || !socket.hang_up_seen_at) return false;
  return request.blocks || *socket.hang_up_seen_at - socket.read_at >= kShortestTimeout;
}

}  // namespace

RedisClients::RedisClients(const Surroundings& around,
                           const std::vector<std::unique_ptr<Machine>>& machines, uint64_t seed)
    : around_(around),
      world_(around.world),
      machines_(machines),
      random_(seed ^ Hash64("redis")),
      workload_(random_.Next(), /*has_large_values=*/seed % 2 == 1),
      checker_(around, workload_.mixes_lists()),
      disturbed_ppm_(static_cast<uint32_t>(random_.Below(4)) * 100'000),
      think_max_(around.swarm.safety_phase / static_cast<int64_t>(random_.Between(30, 120))) {
  if (seed % 4 == 0) consumers_.emplace(world_, random_.Next());
}

void RedisClients::Start() {
  FollowProcesses();
  for (auto count = random_.Between(4, 10); count > 0; --count)
    ActLater(nullptr, /*subscribes=*/false);
  for (auto count = random_.Below(4); count > 0; --count) ActLater(nullptr, /*subscribes=*/true);
}

void RedisClients::FollowProcesses() {
  world_.After(kLookAtPortsEvery, [this] { FollowProcesses(); });
  std::erase_if(running_, [this](Server* server) {
    const bool is_idle = server->port->IsIdle();
    if (!server->port->is_alive()) server->port->OnProcessEnded();
    if (is_idle) server->in_doubt.clear();
    if (server->port->is_alive()) return false;
    leftovers_[server->machine.name()].in_doubt = std::move(server->in_doubt);
    return true;
  });
  for (const auto& machine : machines_) {
    const auto is_its = [&](const Server* server) { return &server->machine == machine.get(); };
    if (!machine->runs() || std::ranges::any_of(running_, is_its)) continue;
    if (machine->node().topology() == nullptr) continue;
    Leftovers& left = leftovers_[machine->name()];
    if (servers_.size() % 5 == 0) ++left.notes.found_in.boot;  // The whole machine has restarted.
    auto port = std::make_unique<RedisPort>(around_, *machine, left.notes,
                                            [this](const LogLine& line) { checker_.OnLog(line); });
    running_.push_back(&servers_.emplace_back(
        Server{*machine, std::move(port), std::exchange(left.in_doubt, {})}));
  }
}

// Returns nullptr if the connection is refused.
RedisClients::Client* RedisClients::Connect(bool subscribes) {
  if (running_.empty()) return nullptr;
  Server& server = *running_[random_.Below(running_.size())];
  if (!server.port->is_alive()) return nullptr;
  const std::string name = fmt::format("r{}@{}", clients_.size(), server.machine.name());
  Client& client = clients_.emplace_back(Client{server, name, subscribes});
  client.socket.on_output = [this, &client](std::string_view bytes) { OnOutput(client, bytes); };
  client.socket.on_closed = [this, &client] {
    world_.Trace(client.name, "is closed");
    for (const auto& request : std::exchange(client.unanswered, {}))
      client.server.in_doubt.push_back(request);
  };
  server.port->Accept(client.socket);
  return &client;
}

void RedisClients::ActLater(Client* client, bool subscribes) {
  world_.After(world_.Between({}, think_max_), [this, client, subscribes]() mutable {
    if (stopped_) return;
    if (client == nullptr || client->socket.is_closed || client->socket.has_hung_up) {
      client = Connect(subscribes);
    }
    if (client != nullptr) Act(*client);
    ActLater(client, subscribes);
  });
}

void RedisClients::Act(Client& client) {
  if (!client.unanswered.empty()) {
    if (random_.Chance(10'000 + disturbed_ppm_ / 4)) Disturb(client);
    return;
  }
  if (client.subscribes) {
    if (client.subscription.since == Duration::max()) Send(client, RedisWorkload::Subscribe());
    return;
  }
  for (int count = random_.Below(4) == 0 ? 3 : 1; count > 0; --count) {
    if (consumers_ && random_.Below(3) != 0) {
      Send(client, consumers_->Draw());
    } else {
      for (const RedisRequest& request : workload_.Draw()) Send(client, request);
    }
  }
  if (!random_.Chance(disturbed_ppm_)) return;
  const Duration commit_time = 6 * (around_.swarm.delay_max + around_.swarm.distance);
  world_.After(world_.Between({}, commit_time), [this, &client] { Disturb(client); });
}

void RedisClients::Send(Client& client, const RedisRequest& request) {
  world_.Trace(client.name, request.line);
  checker_.OnSent(request);
  client.socket.input += request.line + "\r\n";
  client.unanswered.push_back(request);
  client.server.port->Wake();
}

void RedisClients::Disturb(Client& client) {
  const uint64_t dice = random_.Below(3);
  if (dice == 0) {
    world_.Trace(client.name, "hangs up");
    client.socket.has_hung_up = true;
    return client.server.port->Wake();
  }
  const Duration time = random_.Below(2) == 0 ? Duration() : world_.Between({}, think_max_);
  const bool resets = dice == 1;
  world_.Trace(client.name,
               "does not read for " + ForPeople(time) + (resets ? ", and resets" : ""));
  client.socket.full_until = world_.now() + time;
  world_.After(time, [&client, resets] {
    client.socket.is_reset = client.socket.is_reset || resets;
    client.server.port->Wake();
  });
}

void RedisClients::OnOutput(Client& client, std::string_view bytes) {
  client.received += bytes;
  while (const auto reply = RedisReply::Take(client.received)) {
    world_.Trace(client.name,
                 fmt::format("gets {}{}", reply->error, fmt::join(reply->values, " ")));
    if (client.subscription.since != Duration::max()) {
      checker_.OnMessage(client.subscription, reply->values.at(2));
    } else {
      OnReply(client, *reply);
    }
  }
}

void RedisClients::OnReply(Client& client, const RedisReply& reply) {
  if (client.unanswered.empty()) {
    return world_.Fail(FailureKind::kWrong, client.name + " gets a reply to no request");
  }
  const RedisRequest request = std::move(client.unanswered.front());
  client.unanswered.pop_front();
  checker_.OnReply(request, reply);
  if (consumers_) consumers_->OnReply(request, reply);
  if (reply.is_unknown()) client.server.in_doubt.push_back(request);
  if (!reply.error.empty()) {
    ++client.errors;
  } else if (request.kind == RedisRequest::Kind::kSubscribe) {
    client.subscription.since = world_.now();
  }
  if (MustGoBack(request, client.socket) && !reply.values.empty()) {
    world_.Fail(FailureKind::kWrong,
                client.name + " has left, and is sent the job of " + request.line);
  }
}

// Timeouts, watches that reopen and late writes of unknown outcome all take their time.
void RedisClients::AwaitIdle() {
  constexpr Duration kIdleFor = std::chrono::seconds(5);
  const Duration deadline = world_.now() + kPortsMustRecoverWithin;
  const auto is_idle = [](const Server* server) { return server->port->IsIdle(); };
  for (Duration since = world_.now(); !world_.failure() && world_.now() < since + kIdleFor;) {
    world_.RunFor(kLookAtPortsEvery);
    if (!std::ranges::all_of(running_, is_idle)) since = world_.now();
    if (since > deadline)
      world_.Fail(FailureKind::kNoProgress, "after healing, a Redis port stays busy");
  }
}

void RedisClients::AskUntilAnswered(const RedisRequest& request) {
  const Duration deadline = world_.now() + kPortsMustRecoverWithin;
  for (Client* client = nullptr; !world_.failure(); world_.RunFor(kLookAtPortsEvery)) {
    if (world_.now() > deadline) return checker_.CheckWaiter(request);
    if (client == nullptr || client->errors > 0 || client->socket.is_closed) {
      client = Connect(/*subscribes=*/false);
      if (client != nullptr) Send(*client, request);
    } else if (client->unanswered.empty()) {
      return;
    }
  }
}

void RedisClients::FinishConsumers(const StreamConsumers& consumers) {
  const size_t delivered = consumers.delivered();
  const bool has_waiter = std::ranges::any_of(clients_, [](const Client& client) {
    return !client.unanswered.empty() &&
           client.unanswered.front().kind == RedisRequest::Kind::kReadNew;
  });
  for (const RedisRequest& request : StreamConsumers::Inventory()) AskUntilAnswered(request);
  if (has_waiter && consumers.delivered() > delivered) {
    world_.Fail(FailureKind::kNoProgress, "after healing, a consumer waits beside new entries");
  }
}

void RedisClients::Finish() {
  AwaitIdle();
  for (const RedisRequest& request : RedisWorkload::Inventory()) AskUntilAnswered(request);
  if (consumers_) FinishConsumers(*consumers_);
  if (world_.failure()) return;
  for (const auto& [machine, left] : leftovers_) {
    for (const RedisRequest& request : left.in_doubt) checker_.Excuse(request.key, request.pops);
  }
  checker_.CheckJobs();
  for (const Client& client : clients_) {
    if (!client.unanswered.empty()) checker_.CheckWaiter(client.unanswered.front());
    if (client.subscribes)
      checker_.CheckSubscription(client.subscription, !client.socket.is_closed);
  }
}

}  // namespace kvd::simulation
