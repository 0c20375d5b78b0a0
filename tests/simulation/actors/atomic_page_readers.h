// Reads atomic pages and counts at any node. Each must show the state that its range had at one
// moment of its call (moments.h), which makes it strictly serializable.
//
// Threading: one world, one thread.
#pragma once

#include <cstdint>
#include <string>

#include "common/random.h"
#include "tests/simulation/actors/transaction_calls.h"

namespace kvd::simulation {

class AtomicPageReaders {
 public:
  using Then = TransactionCalls::Then;

  AtomicPageReaders(const Surroundings& around, TransactionCalls& calls, Random& random)
      : around_(around), calls_(calls), random_(random) {}

  // Reads one page of the prefix, with any limit, direction and content.
  void Read(const std::string& prefix, const Then& then);

  // Has a few clients read a prefix of this class while others write it in all possible ways.
  // Some of the reads name its keys instead.
  void ReadBesideWriters(const Then& then);

  // Judges a page that was asked for at step `began`, if it claims to be atomic.
  void Judge(const node::ScanRequest& request, Truth::Step began, const node::ScanPage& page);

  [[nodiscard]] uint32_t judged() const { return judged_; }

 private:
  void ReadRepeatedly(uint64_t times, const Then& then);
  void WriteRepeatedly(uint64_t times, uint64_t kind);
  [[nodiscard]] node::KeyWrite DrawWrite(uint64_t key, uint64_t kind);

  const Surroundings& around_;
  TransactionCalls& calls_;
  Random& random_;
  uint32_t judged_ = 0;
};

}  // namespace kvd::simulation
