// A program over what this release added to the C++ library: preferred owners, the times of jobs,
// further fields of the status, and concurrent calls that share a stream. It must compile, and do
// the same, with every later release:
//   program ENDPOINT   prints "ok".
#include <cstdio>
#include <cstdlib>
#include <string>
#include <thread>
#include <vector>

#include "client/admin.h"
#include "client/client.h"

using namespace kvd::client;
using namespace std::chrono_literals;

#define MUST(what) ((what) ? void() : (std::printf("line %d: %s\n", __LINE__, #what), std::exit(1)))

int main(int argc, char** argv) {
  const std::string endpoint = argc > 1 ? argv[1] : "127.0.0.1:7400";
  const Client client = *Client::Open({.endpoints = {endpoint}, .timeout = 20s});
  const Admin admin(client);
  MUST(client.WaitReady({.timeout = 30s}).ok());
  const ClusterStatus status = *client.GetStatus();
  const NodeStatus& node = status.nodes.at(0);
  MUST(!status.awaits_admission && !status.preference.is_set() && node.feature_level >= 9);
  MUST(node.load->stall_cause.empty() && !node.load->started_by.empty());
  MUST(Job().started_at == 0 && Job().ended_at == 0);

  const kvd::OwnerPreference here = {.node = node.name};
  const kvd::OwnerPreference nowhere = {.zone = "nowhere"};
  MUST(here.Matches(node) && !nowhere.Matches(node) && nowhere.ToString() == "zone nowhere");
  MUST(!admin.ValidatePreference(nowhere).ok() && !admin.SetPreference(nowhere).ok());
  MUST(admin.ValidatePreference(here).ok() && !client.GetRing()->preference.is_set());
  for (const kvd::OwnerPreference& wanted : {here, kvd::OwnerPreference()}) {
    MUST(admin.SetPreference(wanted, {.timeout = 20s}).ok());
    for (int tries = 0; client.GetStatus()->preference != wanted; ++tries) {
      MUST(tries < 2000);
      std::this_thread::sleep_for(10ms);
    }
    MUST(client.GetRing()->preference == wanted);
  }

  std::vector<std::thread> callers;
  for (int caller = 0; caller < 8; ++caller) {
    callers.emplace_back([&client, key = "cc4/" + std::to_string(caller)] {
      for (int round = 0; round < 20; ++round) {
        const std::string value = std::to_string(round);
        MUST(client.Put(key, value).ok() && client.Get(key)->entry->value == value);
      }
    });
  }
  for (std::thread& caller : callers) caller.join();
  std::puts("ok");
}
