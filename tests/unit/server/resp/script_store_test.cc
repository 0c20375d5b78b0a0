// Two nodes of one cluster. `session_` is connected to the first, and `far_` to the second.

#include "server/resp/session/script_store.h"

#include <memory>
#include <optional>
#include <string>

#include "tests/unit/server/resp/talking.h"

namespace kvd::resp {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;
using ::testing::StartsWith;

class ScriptStoreTest : public Talking {
 protected:
  ~ScriptStoreTest() override { sessions_.clear(); }

  Session& ConnectFar(Client client = {}) {
    return *sessions_.emplace_back(std::make_shared<Session>(std::move(client), second_, [] {}));
  }

  void TickBoth() {
    backend_.Pass(ScriptStore::kRefreshEvery);
    for (Commons* each : {&commons_, &second_}) each->server.script_store.Tick();
    Settle();
  }

  void BeginOutage() {
    backend_.before = [](const node::Operation&) { return Refusal{Reason::kNoMajority, "down"}; };
  }

  Commons second_{backend_};
  Session& far_ = ConnectFar();
  const std::string source_ = "return redis.call('incr', 'k')";
  const std::string sha1_ = Sha1Of(source_);
  const std::string load_ = "SCRIPT LOAD \"" + source_ + "\"";
  const std::string run_ = "EVALSHA " + sha1_ + " 1 k";
};

TEST_F(ScriptStoreTest, ALoadedScriptRunsAtAnotherNodeInTheOrderOfItsPipeline) {
  EXPECT_THAT(Say(far_, run_), StartsWith("-NOSCRIPT"));
  EXPECT_EQ(Say(load_), "$40 " + sha1_);
  EXPECT_EQ(Say(far_, "SCRIPT EXISTS " + sha1_ + " other"), "*2 :1 :0");
  EXPECT_EQ(Say(far_, "SET k 5\n" + run_ + "\nINCR k\nDBSIZE"), "+OK :6 :7 :1");
}

TEST_F(ScriptStoreTest, ATransactionFetchesItsScriptOrIsAborted) {
  const std::string multi = "MULTI\nINCR k\n" + run_ + "\nEXEC";
  EXPECT_THAT(Say(far_, multi), HasSubstr("-EXECABORT"));
  Say(load_);
  EXPECT_THAT(Say(far_, multi), EndsWith("+QUEUED *2 :1 :2"));
}

TEST_F(ScriptStoreTest, ATransactionWhoseScriptWasAnsweredWithAnOutageIsAborted) {
  Say(load_);
  BeginOutage();
  Say(far_, "GET k\nMULTI\nINCR k\n" + run_);
  backend_.before = nullptr;
  EXPECT_THAT(Say(far_, "EXEC"), StartsWith("-EXECABORT"));
}

TEST_F(ScriptStoreTest, AQueuedScriptDoesNotRunIfItsConnectionClosesDuringTheFetch) {
  Say(load_);
  Send(far_, "MULTI\n" + run_);
  far_.Close();
  Settle();
  EXPECT_FALSE(backend_.keys.contains("k"));
}

TEST_F(ScriptStoreTest, NodesThatLoadAtOnceLoseNothingAndLoadingAgainOnlyReads) {
  Send(far_, "SCRIPT LOAD return");
  Say(load_);
  EXPECT_EQ(Say("EVALSHA " + Sha1Of("return") + " 0"), "$-1");
  EXPECT_THAT(Say(far_, run_), EndsWith(" :1"));
  backend_.served.clear();
  Say(load_);
  EXPECT_THAT(backend_.served, ::testing::ElementsAre("get"));
}

TEST_F(ScriptStoreTest, AFlushReachesTheCacheOfAnotherNode) {
  Say(load_);
  EXPECT_EQ(Say(far_, run_ + "\nDEL k"), ":1 :1");
  EXPECT_EQ(Say("SCRIPT FLUSH"), "+OK");
  EXPECT_THAT(backend_.keys, SizeIs(1));  // The catalog.
  TickBoth();
  EXPECT_THAT(Say(far_, run_), StartsWith("-NOSCRIPT"));
}

TEST_F(ScriptStoreTest, AScriptThatIsSaidToExistRunsEverywhere) {
  EXPECT_EQ(Say("EVAL \"" + source_ + "\" 0\nSCRIPT EXISTS " + sha1_), ":1 *1 :1");
  EXPECT_EQ(Say(far_, run_), ":2");
}

TEST_F(ScriptStoreTest, AReaderRunsLoadedScriptsByItsOwnRightsAndCannotFlushThem) {
  const std::string uri = "kvd://test/client/a";
  backend_.rules = {{uri, {config::Permission::kRead}, ""}};
  Session& reader =
      ConnectFar({.certified = security::Identity{config::IdentityRole::kClient, "a", uri}});
  Say(load_ + "\nSCRIPT LOAD \"#!lua flags=no-writes\\nreturn 7\"");
  EXPECT_THAT(Say(reader, run_), StartsWith("-NOPERM"));
  EXPECT_EQ(Say(reader, "EVALSHA " + Sha1Of("#!lua flags=no-writes\nreturn 7") + " 1 k"), ":7");
  EXPECT_THAT(Say(reader, load_ + "\nSCRIPT FLUSH"), EndsWith("+OK"));
  EXPECT_EQ(Say(far_, run_), ":1");
}

TEST_F(ScriptStoreTest, AScriptIsStoredOnceTheNodeKnowsItsCluster) {
  backend_.knows_cluster = false;
  EXPECT_EQ(Say(load_), "$40 " + sha1_);
  TickBoth();
  EXPECT_THAT(backend_.served, IsEmpty());
  backend_.knows_cluster = true;
  TickBoth();
  EXPECT_EQ(Say(far_, run_), ":1");
}

TEST_F(ScriptStoreTest, ALoadDuringAnOutageIsLoggedAndStoredAfterIt) {
  BeginOutage();
  EXPECT_EQ(Say(load_), "$40 " + sha1_);
  EXPECT_THAT(backend_.logged, SizeIs(1));
  EXPECT_THAT(Say(far_, run_ + "\n" + run_), StartsWith("-NOSCRIPT"));
  EXPECT_THAT(backend_.served, SizeIs(2));  // One for each node.
  EXPECT_THAT(Say(far_, "SCRIPT FLUSH"), HasSubstr("flush again"));
  backend_.before = nullptr;
  TickBoth();
  EXPECT_EQ(Say(far_, run_), ":1");
}

TEST_F(ScriptStoreTest, AnEvictedScriptLeavesTheClusterButNotTheCache) {
  backend_.in_effect.limits.max_value_bytes = 200;  // A catalog of three scripts.
  Say(load_);
  for (int i = 0; i < 5; ++i) Say("SCRIPT LOAD --" + std::to_string(i));
  EXPECT_THAT(backend_.keys, SizeIs(4));
  EXPECT_THAT(Say(far_, run_), StartsWith("-NOSCRIPT"));
  EXPECT_EQ(Say(run_), ":1");
}

TEST_F(ScriptStoreTest, AnOldScriptThatIsLoadedAgainIsNotTheNextToBeEvicted) {
  const auto load_large = [this](int number) {
    const std::string source = std::string(255U << 10U, '-') + std::to_string(number);
    commons_.server.script_store.Load(
        ScriptOwnerOf(std::nullopt),
        std::make_shared<const ScriptText>(ScriptText{Sha1Of(source), source}));
    Settle();
  };
  Say(load_);
  for (int i = 0; i < 64; ++i) load_large(i);
  Say(load_);
  load_large(64);
  EXPECT_THAT(backend_.keys, SizeIs(66));  // With the catalog, so one script was evicted.
  EXPECT_EQ(Say(far_, run_), ":1");
}

TEST(ScriptCatalogTest, OwnersThatExceedTheBudgetLoseOnlyTheirOwnOldestScripts) {
  ScriptCatalog catalog;
  const auto add = [&catalog](const std::string& owner, int scripts) {
    for (int i = 0; i < scripts; ++i)
      catalog.Add(owner, {Sha1Of(owner + std::to_string(i)), ""}, 1U << 20U);
  };
  add("modest", 1);
  add("a", 1025);
  EXPECT_FALSE(catalog.Has(Sha1Of("a0")));
  EXPECT_TRUE(catalog.Has(Sha1Of("a1")));
  for (const char* owner : {"b", "c", "d", "e"}) add(owner, 1000);
  EXPECT_EQ(catalog.ScriptsNotIn(ScriptCatalog()).size(), ScriptCatalog::kMaxEntries);
  EXPECT_TRUE(catalog.Has(Sha1Of("modest0")));
}

TEST(ScriptCatalogTest, ItDecodesOnlyWholeEntriesOfItsFormat) {
  ScriptCatalog catalog;
  catalog.Add("a", {Sha1Of(""), ""}, 1000);
  const std::string bytes = catalog.Encode();
  EXPECT_TRUE(ScriptCatalog::Decode(bytes).value().IsRecent("a", Sha1Of("")));
  EXPECT_FALSE(ScriptCatalog::Decode(bytes.substr(0, bytes.size() - 1)).has_value());
  EXPECT_FALSE(ScriptCatalog::Decode("\x02" + bytes.substr(1)).has_value());
}

}  // namespace
}  // namespace kvd::resp
