// Transaction functions against a fake node, which tells what it was asked.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>

#include "client/lock.h"
#include "client/pipeline.h"
#include "client/transaction.h"
#include "tests/unit/client/fake_kvd.h"

namespace kvd::client {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class ClientTransactionTest : public ::testing::Test {
 protected:
  // Another writer changes `key`, during the first `runs` runs.
  void Interfere(const std::string& key, int runs = 1) {
    if (++runs_ > runs) return;
    EXPECT_TRUE(client_.Put(key, "theirs").ok());
  }

  // Reads a and then b, and writes b. Returns what the node was asked.
  std::vector<std::string> Copy(int conflicts) {
    runs_ = 0;
    const auto copy = [&](Transaction& txn) {
      const std::string a = txn.Get("a")->value_or("");
      txn.Put("b", a + txn.Get("b")->value_or(""));
      Interfere("a", conflicts);
    };
    EXPECT_TRUE(client_.Transact(copy).ok());
    return node_.TakeSteps();
  }

  // Reads a, scans the prefix k, and writes b. Returns what the node was asked.
  std::vector<std::string> ScanAndPut(int conflicts) {
    runs_ = 0;
    const auto function = [&](Transaction& txn) {
      (void)txn.Get("a");
      (void)txn.Scan({.prefix = "k"});
      txn.Put("b", "mine");
      Interfere("k1", conflicts);
    };
    EXPECT_TRUE(client_.Transact(function).ok());
    return node_.TakeSteps();
  }

  // The error of a transaction whose commit the node has not applied, and not answered.
  Error Unanswered() {
    const auto function = [&](Transaction& txn) {
      (void)txn.Get("a");
      txn.Increment("n");
      node_.RefuseNext(1, {Reason::kOutcomeUnknown, "unknown"});
    };
    const auto stop = [&](const AttemptInfo& attempt) {
      if (attempt.error && attempt.number == 1) node_.RefuseNext(1, {Reason::kDiskFull, "full"});
    };
    Options options = options_;
    options.on_attempt = stop;
    return Client::Open(options)->Transact(function).error();
  }

  std::string Stored(const std::string& key) {
    return client_.Get(key)->entry.value_or(Entry{"absent"}).value;
  }

  FakeKvd node_;
  const Options options_{.endpoints = {node_.address()}, .timeout = 60s, .try_timeout = 0s};
  const Client client_ = *Client::Open(options_);
  int runs_ = 0;
};

TEST_F(ClientTransactionTest, OnlyTheExceptionOfARunWithoutTornReadsReachesTheCaller) {
  const auto function = [&](Transaction& txn) {
    (void)txn.Get("a");
    Interfere("a");
    txn.Put("b", txn.Get("b")->value_or("mine"));
    throw std::out_of_range("no");
  };
  EXPECT_THROW((void)client_.Transact(function), std::out_of_range);
  EXPECT_EQ(runs_, 2);
  EXPECT_EQ(Stored("b"), "absent");
}

TEST_F(ClientTransactionTest, AnExceptionArrivesAlthoughAKeyChangesDuringEveryRun) {
  const auto function = [&](Transaction& txn) {
    (void)txn.Get("a");
    Interfere("a", 10);
    (void)txn.Get("b");
    throw std::out_of_range("sold out");
  };
  EXPECT_THROW((void)client_.Transact(function), std::out_of_range);
  EXPECT_THAT(node_.TakeSteps(), ElementsAre("read a", "read b", "versions a b", "read a b"));
}

TEST_F(ClientTransactionTest, ReadsThatAreTornTwiceAreReserved) {
  const auto function = [&](Transaction& txn) {
    (void)txn.Get("a");
    Interfere("a", 2);
    (void)txn.Get("b" + std::to_string(runs_));
  };
  EXPECT_TRUE(client_.Transact(function).ok());
  EXPECT_THAT(node_.TakeSteps(), ::testing::Contains("reserve a b2"));
}

TEST_F(ClientTransactionTest, ABadKeyMadeOfTornReadsIsAConflict) {
  const auto function = [&](Transaction& txn) {
    const std::string name = txn.Get("name")->value_or("");
    Interfere("name");
    (void)txn.Get("b");
    (void)txn.Get(name);
  };
  EXPECT_TRUE(client_.Transact(function).ok());
}

TEST_F(ClientTransactionTest, AFailedConfirmationHasTheExceptionAsItsCause) {
  const auto done = client_.Transact([&](Transaction& txn) {
    (void)txn.Get("a");
    (void)txn.Get("b");
    node_.Refuse({Reason::kDataDamaged, "damaged"});
    throw std::out_of_range("no record");
  });
  EXPECT_EQ(done.error().reason, Reason::kDataDamaged);
  EXPECT_EQ(done.error().metadata.at("cause"), "no record");
}

TEST_F(ClientTransactionTest, KeysAreReservedFromAConflictUntilNobodyElseWantsThem) {
  EXPECT_THAT(Copy(2), ElementsAre("read a", "read b", "commit b a", "reserve a b", "commit b a T",
                                   "reserve a b T", "commit b a T"));
  node_.SetReserving(FakeKvd::Reserving::kAlone);
  EXPECT_THAT(Copy(0), ElementsAre("reserve a", "reserve b T", "commit b a T"));
  EXPECT_THAT(Copy(0), ElementsAre("read a", "read b", "commit b a"));
}

TEST_F(ClientTransactionTest, ARunThatDoesNotCommitReleasesItsKeys) {
  Copy(1);
  EXPECT_TRUE(client_.Transact([](Transaction& txn) { (void)txn.Get("a"); }).ok());
  EXPECT_THAT(node_.TakeSteps(), ElementsAre("reserve a", "versions a T"));
}

TEST_F(ClientTransactionTest, TheCommitReleasesKeysThatOnlyTheRunBeforeHasRead) {
  const auto function = [&](Transaction& txn) {
    if (runs_ == 0) (void)txn.Get("a");
    txn.Put("b", "mine");
    Interfere("a");
  };
  EXPECT_TRUE(client_.Transact(function).ok());
  EXPECT_EQ(node_.TakeSteps().back(), "commit b a T");
}

TEST_F(ClientTransactionTest, ItCommitsWhereReservingIsDenied) {
  node_.SetReserving(FakeKvd::Reserving::kDenied);
  EXPECT_THAT(Copy(2), ElementsAre("read a", "read b", "commit b a", "reserve a b", "read a b",
                                   "commit b a", "read a", "read b", "commit b a"));
}

TEST_F(ClientTransactionTest, RangesAreReservedFromAConflictUntilNobodyElseWantsThem) {
  EXPECT_THAT(ScanAndPut(2),
              ElementsAre("read a", "commit b a range", "reserve a k*", "commit b a range T",
                          "reserve a k* ! T", "commit b a range T"));
  node_.SetReserving(FakeKvd::Reserving::kAlone);
  EXPECT_THAT(ScanAndPut(0), ElementsAre("reserve a", "reserve k* T", "commit b a range T"));
  EXPECT_THAT(ScanAndPut(0), ElementsAre("read a", "commit b a range"));
}

TEST_F(ClientTransactionTest, ARangeIsReleasedUnlessAWrittenCommitHasCheckedIt) {
  ScanAndPut(1);
  EXPECT_TRUE(client_.Transact([](Transaction& txn) { (void)txn.Scan({.prefix = "k"}); }).ok());
  EXPECT_THAT(node_.TakeSteps(), ElementsAre("reserve k*", "commit range", "versions k* T"));

  runs_ = 0;
  const auto scans_only_once = [&](Transaction& txn) {
    if (runs_ == 0) (void)txn.Scan({.prefix = "other"});
    txn.Put("b", "mine");
    Interfere("other1");
  };
  EXPECT_TRUE(client_.Transact(scans_only_once).ok());
  EXPECT_THAT(node_.TakeSteps(),
              ElementsAre("commit b range", "reserve other*", "commit b T", "versions other* T"));
}

TEST_F(ClientTransactionTest, ItCommitsWhereReservingARangeIsDenied) {
  node_.SetReserving(FakeKvd::Reserving::kDenied);
  EXPECT_THAT(ScanAndPut(2),
              ElementsAre("read a", "commit b a range", "reserve a k*", "reserve a", "read a",
                          "commit b a range", "read a", "commit b a range"));
}

TEST_F(ClientTransactionTest, ARenewalIsNoConflictButAnotherValueIs) {
  for (const bool writes : {true, false}) {
    for (const std::string value : {"first", "second"}) {
      const WriteOptions expiring{.expiry = Expiry::Ttl(1h)};
      ASSERT_TRUE(client_.Put("member", "first", expiring).ok());
      runs_ = 0;
      const auto function = [&](Transaction& txn) {
        (void)txn.Get("member");
        if (++runs_ == 1) (void)client_.Put("member", value, expiring);
        (void)txn.Get("b");
        if (writes) txn.Put("b", "mine");
      };
      EXPECT_TRUE(client_.Transact(function).ok());
      EXPECT_EQ(runs_, value == "first" ? 1 : 2) << "writes: " << writes;
    }
  }
}

TEST_F(ClientTransactionTest, ARenewalIsNoConflictIfTheValuesExceedOneRead) {
  ASSERT_TRUE(client_.Put("member", "first", {.expiry = Expiry::Ttl(1h)}).ok());
  for (const char* key : {"a", "b"}) ASSERT_TRUE(client_.Put(key, std::string(3 << 20, 'v')).ok());
  const auto function = [&](Transaction& txn) {
    for (const char* key : {"member", "a", "b"}) (void)txn.Get(key);
    if (++runs_ == 1) (void)client_.Touch("member", {.expiry = Expiry::Ttl(1h)});
  };
  EXPECT_TRUE(client_.Transact(function).ok());
  EXPECT_EQ(runs_, 1);
}

TEST_F(ClientTransactionTest, DiscardDropsAppends) {
  const auto function = [](Transaction& txn) {
    txn.Append("{t}/log", "event");
    txn.Discard();
  };
  EXPECT_TRUE(client_.Transact(function).ok());
  EXPECT_EQ(node_.calls(), 0);
}

TEST_F(ClientTransactionTest, IncrementsAddUpAndReadOnlyForAGet) {
  ASSERT_TRUE(client_.Batch({{"blind", "10"}, {"got", "20"}, {"deleted", "30"}}).ok());
  const auto function = [&](Transaction& txn) {
    txn.Delete("deleted");
    txn.Put("put", "40");
    for (const char* key : {"blind", "blind", "got", "deleted", "put", "replaced"})
      txn.Increment(key, 2);
    txn.Put("replaced", "text");
    EXPECT_THAT(*txn.GetMany({"got", "deleted", "put"}), ElementsAre("22", "2", "42"));
  };
  EXPECT_TRUE(client_.Transact(function).ok());
  EXPECT_EQ(node_.TakeSteps().front(), "read got");
  EXPECT_EQ(Stored("blind"), "14");
  EXPECT_EQ(Stored("got"), "22");
  EXPECT_EQ(Stored("replaced"), "text");
}

TEST_F(ClientTransactionTest, AnIncrementOfTextOrBeyond64BitsWritesNothing) {
  for (const char* value : {"", "7 ", "9223372036854775807"}) {
    const auto done = client_.Transact([&](Transaction& txn) {
      txn.Put("n", value);
      txn.Increment("n");
    });
    EXPECT_EQ(done.error().reason, Reason::kBadRequest);
  }
  EXPECT_EQ(node_.calls(), 0);
}

TEST_F(ClientTransactionTest, ARenewalIsNoLossEvenIfTheLocksKeyWasRead) {
  const Lock lock = (*Lock::Acquire(client_, "lock", {.ttl = 1h})).value();
  const auto function = [&](Transaction& txn) {
    txn.Require(lock);
    txn.Put("holder", txn.Get("lock")->value_or(""));
    if (++runs_ == 1) (void)client_.Touch("lock", {.expiry = Expiry::Ttl(1h)});
  };
  EXPECT_TRUE(client_.Transact(function).ok());
}

TEST_F(ClientTransactionTest, ALostLockEndsItAfterOneRunWithOrWithoutWrites) {
  const Lock lock = (*Lock::Acquire(client_, "lock", {.ttl = 1h})).value();
  node_.AdvanceClock(2h);
  for (const bool writes : {true, false}) {
    const auto done = client_.Transact([&](Transaction& txn) {
      ++runs_;
      txn.Require(lock);
      if (writes) txn.Put("a", "mine");
    });
    EXPECT_EQ(done.error().kind, ErrorKind::kRefused);
    EXPECT_TRUE(IsLockLost(done.error()));
    EXPECT_FALSE(IsOutage(done.error()));
  }
  EXPECT_EQ(runs_, 2);
  EXPECT_EQ(Stored("a"), "absent");
}

TEST_F(ClientTransactionTest, SettlingCommitsOnceHoweverOftenItIsTried) {
  const Error unknown = Unanswered();
  EXPECT_THAT(unknown.message, HasSubstr("Settle()"));
  node_.RefuseNext(1, {Reason::kDiskFull, "full"});
  const Error still = client_.Settle(unknown).error();
  EXPECT_EQ(still.kind, ErrorKind::kOutcomeUnknown);
  EXPECT_TRUE(*client_.Settle(still));
  EXPECT_TRUE(*client_.Settle(unknown));
  EXPECT_EQ(Stored("n"), "1");
}

TEST_F(ClientTransactionTest, SettlingDoesNotCommitOverALaterWrite) {
  const Error unknown = Unanswered();
  Interfere("a");
  EXPECT_FALSE(*client_.Settle(unknown));
  EXPECT_EQ(client_.Settle({}).error().kind, ErrorKind::kBadRequest);
}

TEST_F(ClientTransactionTest, AnAtomicReadTakesNoKeyOrOneTwice) {
  auto pipeline = Pipeline::Open(options_);
  EXPECT_TRUE(client_.Read({})->empty());
  EXPECT_TRUE(pipeline->Read({}).get()->empty());
  Interfere("a");
  for (const auto& read : {client_.Read({"a", "b", "a"}), pipeline->Read({"a", "b", "a"}).get()}) {
    EXPECT_FALSE(read->at(1).entry);
    EXPECT_EQ(read->at(2).entry.value().value, "theirs");
  }
  EXPECT_THAT(node_.TakeSteps(), ElementsAre("read a b", "read a b"));
}

}  // namespace
}  // namespace kvd::client
