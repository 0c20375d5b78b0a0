// A wire to a port of this machine on which every byte takes its time, as to another continent. It
// carries any number of connections.
//
// Threading: confined to the test's main thread; a thread of its own carries.
#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <thread>

#include "common/clock.h"

namespace kvd::rpc {

class FarWire {
 public:
  // `to`: 127.0.0.1:port; `delay`: one way.
  FarWire(const std::string& to, Duration delay);
  ~FarWire();
  FarWire(const FarWire&) = delete;
  FarWire& operator=(const FarWire&) = delete;

  // Whoever connects here is connected with the other end.
  [[nodiscard]] const std::string& address() const { return address_; }

  // Connections so far.
  [[nodiscard]] int accepted() const { return accepted_; }
  [[nodiscard]] int closed() const { return closed_; }

 private:
  using Time = std::chrono::steady_clock::time_point;
  struct Underway {
    Time arrives;
    int to = -1;
    std::string bytes;  // None: the end.
  };

  void Carry();
  void Accept();
  void TakeFrom(int end);
  void Deliver(const Underway& item);
  void Close(int end, int other);
  [[nodiscard]] int Wait() const;

  const int port_;
  const Duration delay_;
  int listener_ = -1;
  std::string address_;
  std::map<int, int> ends_;  // Of each connection both, by one another.
  std::set<int> ended_;      // Nothing more comes from these.
  std::deque<Underway> underway_;
  std::atomic<int> accepted_ = 0;
  std::atomic<int> closed_ = 0;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
};

}  // namespace kvd::rpc
