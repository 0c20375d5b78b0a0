// Gives each process a Redis port, and runs its clients. They send pipelines, subscribe, read
// slowly, hang up and reset their connections. RedisChecker checks what they get.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/redis/checker.h"
#include "tests/simulation/redis/consumers.h"
#include "tests/simulation/redis/port.h"
#include "tests/simulation/redis/workload.h"
#include "tests/support/fake_note_memory.h"

namespace kvd::simulation {

class RedisClients {
 public:
  RedisClients(const Surroundings& around, const std::vector<std::unique_ptr<Machine>>& machines,
               uint64_t seed);

  void Start();
  void Stop() { stopped_ = true; }

  // Waits until the ports are idle, and accounts for all jobs and messages. REQUIRES: Stop() was
  // called, and the cluster is whole.
  void Finish();

  [[nodiscard]] uint32_t popped() const { return checker_.popped(); }

 private:
  struct Server {
    const Machine& machine;
    std::unique_ptr<RedisPort> port;
    std::vector<RedisRequest> in_doubt = {};  // Got UNKNOWN or no reply since a port was idle.
  };

  // What a port leaves to the next one on its machine.
  struct Leftovers {
    resp::FakeNoteMemory notes;
    std::vector<RedisRequest> in_doubt;
  };

  struct Client {
    Server& server;
    std::string name;
    bool subscribes = false;
    PortSocket socket = {};
    std::string received = {};
    std::deque<RedisRequest> unanswered = {};
    uint32_t errors = 0;
    RedisChecker::Subscription subscription = {};
  };

  void FollowProcesses();
  [[nodiscard]] Client* Connect(bool subscribes);
  void ActLater(Client* client, bool subscribes);
  void Act(Client& client);
  void Send(Client& client, const RedisRequest& request);
  void Disturb(Client& client);
  void OnOutput(Client& client, std::string_view bytes);
  void OnReply(Client& client, const RedisReply& reply);
  void AwaitIdle();
  void FinishConsumers(const StreamConsumers& consumers);
  void AskUntilAnswered(const RedisRequest& request);

  const Surroundings& around_;
  World& world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  Random random_;
  RedisWorkload workload_;
  RedisChecker checker_;
  std::optional<StreamConsumers> consumers_;    // In every fourth run.
  std::map<std::string, Leftovers> leftovers_;  // By machine.
  std::list<Server> servers_;                   // Of all processes so far.
  std::vector<Server*> running_;
  std::list<Client> clients_;
  const uint32_t disturbed_ppm_;
  const Duration think_max_;
  bool stopped_ = false;
};

}  // namespace kvd::simulation
