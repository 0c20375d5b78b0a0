// The properties of commands.
//
// Pure values.
#pragma once

#include <cstdint>

namespace kvd::resp {

using Flags = uint32_t;
enum Flag : Flags {
  kReadsHeads = 1U << 0U,  // Its keys are read before it runs. A head is all but the value.
  kReads = 1U << 1U,       // Its keys are read with their values.
  kWrites = 1U << 2U,
  kNoAuth = 1U << 3U,       // A client may send it before it has authenticated.
  kNoMulti = 1U << 4U,      // MULTI refuses it.
  kNoScript = 1U << 5U,     // A script may not call it.
  kBarrier = 1U << 6U,      // It waits for a connection's earlier tasks, and later ones for it.
  kCountsKeys = 1U << 7U,   // It treats each key by itself and answers with a count, as DEL does.
  kAdds = 1U << 8U,         // The key's owner can run it as an increment.
  kSubtracts = 1U << 9U,    // The same, with a negative step.
  kScripting = 1U << 10U,   // It needs the right to use scripts.
  kRunsScript = 1U << 11U,  // Its first argument is a script, or names one.
  kSelects = 1U << 12U,     // Its first argument is the database that the client wants.
  kFlushes = 1U << 13U,     // It is refused after a refused SELECT.
  kUnwatches = 1U << 14U,   // Outside of MULTI, it ends all watching.
  kWalks = 1U << 15U,       // It scans the cluster.
  kFindsKeys = 1U << 16U,   // It may use other keys than those of its row.
  kBlocks = 1U << 17U,      // It may call Workspace::Await().
  kPublishes = 1U << 18U,   // It may call Workspace::Publish().
  kInTurn = 1U << 19U,      // Its function is an InTurn. Later requests are not read until it ends.
  kWhileSubscribed = 1U << 20U,  // A subscriber may send it in RESP2.
  kPings = 1U << 21U,            // The same, but its reply then has the form of a message.
  kTellsTime = 1U << 22U,        // Outside of a script, each call gets a microsecond of its own.
  kNeedsItsKeys = 1U << 23U,     // It stops waiting when one of its keys is deleted.
  kOfSentinel = 1U << 24U,       // The port at sentinel_listen has it too.
  kStoresArguments = 1U << 25U,  // It may store the words after its key as elements.
  kPops = 1U << 26U,  // It takes an element out of a queue. Commands with kBlocks may do so too.

  // A full disk takes it if the port has enough credit from pops; see rounds/pop_credit.h.
  kSpendsPopCredit = 1U << 27U,
};
inline constexpr Flags kOverwrites = kWrites;
inline constexpr Flags kWritesByHeads = kReadsHeads | kWrites;
inline constexpr Flags kRewrites = kReads | kWrites;
inline constexpr Flags kAddsElements = kRewrites | kStoresArguments;
inline constexpr Flags kRunsInTurn = kInTurn | kBarrier | kNoMulti | kNoScript;

// What such a command touches, or when, is known only as it runs. So its rights are judged then.
inline constexpr Flags kOpenEnded = kRunsScript | kFindsKeys | kBlocks | kPublishes;

}  // namespace kvd::resp
