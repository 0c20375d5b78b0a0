// Clusters whose nodes and clients have certificates, made as SECURITY.md says: who gets in, who
// does not and what he is told, what rules allow, and what happens while certificates are replaced.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <string>
#include <vector>

#include "client/pipeline.h"
#include "client/watch.h"
#include "kvd/peer/v1/peer.grpc.pb.h"
#include "tests/integration/support/logs.h"
#include "tests/integration/support/traffic.h"
#include "tests/support/authority.h"
#include "tests/support/cluster.h"
#include "tests/support/eventually.h"
#include "tests/support/http.h"

namespace kvd::testing {
namespace {

namespace peer = ::kvd::peer::v1;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

constexpr int kNodes = 4;

// For the tests that change the rules by a reload, which a grant would end.
constexpr const char* kOpenRules =
    "auth:\n  rules:\n"
    "    - { identity: 'kvd://demo/client/*', allow: [read, write] }\n"
    "    - { identity: 'kvd://demo/admin/*', allow: [read, write, admin] }\n";

class TlsTest : public ::testing::Test {
 protected:
  TlsTest() {
    for (int node = 1; node <= kNodes; ++node) IssueFor(node);
    ours_.Issue("admin", "root");
    ours_.Issue("client", "alice");
  }

  void IssueFor(int node) const { ours_.Issue("node", NodeName(node), "IP:127.0.0.1"); }

  [[nodiscard]] std::string Settings(const std::string& mode, const std::string& more = "") const {
    const std::string folder = (folder_.path() / "ours").string();
    return fmt::format(
        "{0}tls: {{ mode: {1}, ca_file: {2}/ca.pem, cert_file: '{2}/${{node}}.pem', "
        "key_file: '{2}/${{node}}.key' }}\n{3}",
        Cluster::kQuickStop, mode, folder, more);
  }

  [[nodiscard]] client::Tls FilesOf(const std::string& who) const {
    return {.ca_file = ours_.ca(), .cert_file = ours_.certificate(who), .key_file = ours_.key(who)};
  }

  static void GrantAllKeysToAlice(const Cluster& cluster) {
    const Finished granted =
        cluster.Kvctl({"access", "grant", "client/alice", "read,write", "--all-keys"});
    ASSERT_EQ(granted.code, 0) << granted;
  }

  const TempFolder folder_;
  const Authority ours_{folder_.path() / "ours"};
};

Finished KvctlWith(const client::Tls& tls, const std::string& at, std::vector<std::string> words) {
  std::vector<std::string> all = {"-e", at};
  for (const auto& [flag, file] :
       {std::pair{"--cacert", tls.ca_file}, std::pair{"--cert", tls.cert_file},
        std::pair{"--key", tls.key_file}}) {
    if (!file.empty()) all.insert(all.end(), {flag, file});
  }
  all.insert(all.end(), words.begin(), words.end());
  return RunToEnd(KvctlCommand(all));
}

// What the port for nodes says to whoever has these files and calls himself `name`.
struct AtPeerPort {
  AtPeerPort(const std::string& address, const client::Tls& tls, const std::string& name) {
    const grpc::SslCredentialsOptions files{.pem_root_certs = ReadWholeFile(tls.ca_file),
                                            .pem_private_key = ReadWholeFile(tls.key_file),
                                            .pem_cert_chain = ReadWholeFile(tls.cert_file)};
    const auto stub =
        peer::Peer::NewStub(grpc::CreateChannel(address, grpc::SslCredentials(files)));
    peer::HelloRequest request;
    const std::string uuid(16, 'x');
    request.mutable_envelope()->set_from_uuid(uuid);
    request.mutable_from()->set_uuid(uuid);
    request.mutable_from()->set_name(name);
    request.mutable_from()->set_address("127.0.0.1:1");
    request.mutable_from()->set_peer_address("127.0.0.1:2");
    peer::HelloResponse response;
    grpc::ClientContext greeting;
    hello = stub->Hello(&greeting, request, &response);
    grpc::ClientContext dialling;
    const auto stream = stub->Link(&dialling);
    peer::Frame frame;
    while (stream->Read(&frame)) continue;
    link = stream->Finish();
  }

  grpc::Status hello;
  grpc::Status link;
};

TEST_F(TlsTest, WhoIsOfTheClusterGetsInAndNobodyElse) {
  Cluster cluster({.nodes = kNodes,
                   .founders = 3,
                   .partitions = 16,
                   .settings = Settings("mutual"),
                   .tls = FilesOf("root")});
  const std::string at = cluster.address(1);
  EXPECT_EQ(cluster.Kvctl({"put", "greeting", "hello"}).code, 0);
  EXPECT_EQ(KvctlWith(FilesOf("alice"), at, {"get", "greeting"}).code, 8);
  GrantAllKeysToAlice(cluster);
  EXPECT_EQ(KvctlWith(FilesOf("alice"), at, {"get", "greeting"}).out, "hello");

  // Nodes find each other again, and take new ones in.
  EXPECT_EQ(cluster.Stop(2), 0);
  cluster.Start(2);
  cluster.Start(4);
  cluster.AwaitReady();
  EXPECT_EQ(cluster.KvctlAt(4, {"get", "greeting"}).out, "hello");

  // Each is told what is missing.
  const Authority theirs(folder_.path() / "theirs");
  theirs.Issue("admin", "root");
  ours_.Issue("client", "late");
  ours_.Expire("late");
  struct Stranger {
    client::Tls tls;
    int code;
    std::string said;
  };
  const std::vector<Stranger> strangers = {
      {{}, 5, "wants TLS, and a client certificate; give --cacert, --cert and --key"},
      {{.ca_file = ours_.ca()}, 8, "wants a client certificate; give one with --cert and --key"},
      {{ours_.ca(), theirs.certificate("root"), theirs.key("root")},
       8,
       "does not accept the client certificate"},
      {FilesOf("late"), 8, "wants a client certificate, and the one given (--cert) has expired"},
      {{theirs.ca(), ours_.certificate("root"), ours_.key("root")},
       5,
       "has a certificate that the CA given (--cacert) did not sign"}};
  for (const Stranger& stranger : strangers) {
    const Finished refused = KvctlWith(stranger.tls, at, {"get", "greeting"});
    EXPECT_EQ(refused.code, stranger.code) << refused;
    EXPECT_THAT(refused.err, HasSubstr(at + " " + stranger.said));
    // A program with a pipeline is told the same.
    const auto tls = stranger.tls.ca_file.empty() ? std::nullopt : std::optional(stranger.tls);
    auto pipeline = client::Pipeline::Open({.endpoints = {at}, .tls = tls});
    ASSERT_TRUE(pipeline.ok());
    const auto got = pipeline->Get("greeting").get();
    EXPECT_THAT("kvctl: " + got.error().message, StartsWith(refused.err.substr(0, 40)));
    EXPECT_THAT(got.error().message, HasSubstr(at + " " + stranger.said));
  }

  const auto is_logged = [&](const std::string& text) {
    return Eventually([&] { return cluster.log(1).find(text) != std::string::npos; });
  };
  for (const char* why : {"it does not speak TLS", "peer did not return a certificate",
                          "certificate has expired", "unable to get local issuer certificate"}) {
    EXPECT_TRUE(
        is_logged(fmt::format("a stranger was refused: handshake failed: {}  port=clients "
                              "from=127.0.0.1",
                              why)))
        << why;
  }

  // The nodes' port is for nodes, and each speaks for itself.
  const AtPeerPort client(cluster.peer_address(1), FilesOf("alice"), "n2");
  EXPECT_EQ(client.hello.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_EQ(client.link.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  const AtPeerPort other(cluster.peer_address(1), FilesOf("n3"), "n2");
  EXPECT_EQ(other.hello.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_NE(other.link.error_code(), grpc::StatusCode::PERMISSION_DENIED);
  EXPECT_TRUE(is_logged("takes the certificate of a node; it has that of kvd://demo/client/alice"));
  const AtPeerPort itself(cluster.peer_address(1), FilesOf("n3"), "n3");
  EXPECT_TRUE(itself.hello.ok()) << itself.hello.error_message();
}

TEST_F(TlsTest, CertificatesAreReplacedUnderLoadAndABrokenOneDoesNoHarm) {
  Cluster cluster({.partitions = 16, .settings = Settings("mutual"), .tls = FilesOf("root")});
  Traffic traffic(cluster);
  traffic.Await(20);
  const auto all_say = [&](const std::string& text) {
    return Eventually([&] {
      for (int node = 1; node <= cluster.size(); ++node) {
        if (cluster.log(node).find(text) == std::string::npos) return false;
      }
      return true;
    });
  };
  for (int node = 1; node <= cluster.size(); ++node) IssueFor(node);
  EXPECT_TRUE(all_say("new certificate in use"));
  const Finished shown = RunToEnd(
      {.command = {"openssl", "s_client", "-connect", cluster.address(1), "-cert",
                   ours_.certificate("root"), "-key", ours_.key("root"), "-CAfile", ours_.ca()}});
  EXPECT_THAT(shown.out, HasSubstr(ReadWholeFile(ours_.certificate("n1"))));

  // Expired, and damaged: new connections are as good as before.
  ours_.Expire("n1");
  WriteWholeFile(ours_.certificate("n2"), "nonsense");
  WriteWholeFile(ours_.key("n3"), "nonsense");
  EXPECT_TRUE(all_say("new certificate not used, the old one stays: "));
  EXPECT_EQ(cluster.Kvctl({"put", "greeting", "hello"}).code, 0);
  for (int node = 1; node <= cluster.size(); ++node) {
    EXPECT_EQ(cluster.KvctlAt(node, {"get", "greeting"}).out, "hello");
  }
  traffic.Await(20);
  traffic.Stop();
  EXPECT_THAT(traffic.failures(), IsEmpty());
  EXPECT_THAT(traffic.anomalies(), IsEmpty());

  // It would not start with them.
  EXPECT_EQ(cluster.Stop(1), 0);
  const Finished expired = RunToEnd({.command = cluster.Command(1)});
  EXPECT_EQ(expired.code, 78) << expired;
  EXPECT_THAT(expired.err, AllOf(HasSubstr("kvd: tls.cert_file: " + ours_.certificate("n1")),
                                 HasSubstr(": expired at ")));
}

TEST_F(TlsTest, NewRulesEndTheWatchesThatTheyDoNotAllow) {
  Cluster cluster({.nodes = 1,
                   .partitions = 16,
                   .settings = Settings("mutual", kOpenRules),
                   .tls = FilesOf("root")});
  const auto alice = ClientAt(cluster.address(1), FilesOf("alice"));
  client::Watcher of_app(alice, {.prefix = "app/"});
  client::Watcher of_all(alice, {.prefix = "a"});
  ASSERT_TRUE(of_app.Next().ok() && of_all.Next().ok());
  const std::string rules =
      "auth:\n  rules:\n"
      "    - { identity: 'kvd://demo/client/*', allow: [read, write], prefix: 'app/' }\n";
  WriteWholeFile(cluster.file(), cluster.FileText(Settings("mutual", rules)));
  cluster.process(1).Signal(SIGHUP);
  EXPECT_TRUE(Eventually([&] { return !of_all.Next().ok(); }));
  EXPECT_THAT(of_all.Next().error().message, HasSubstr("client 'alice' may not watch"));
  ASSERT_TRUE(alice.Put("app/k", "v").ok());
  EXPECT_TRUE(Eventually([&] { return !of_app.Next()->events.empty(); }));
}

TEST_F(TlsTest, ARevocationEndsTheWatchesAndStopsThePipelinesOfAnotherNode) {
  const Cluster cluster({.nodes = 2,
                         .partitions = 16,
                         .divided = true,
                         .settings = Settings("mutual"),
                         .tls = FilesOf("root")});
  GrantAllKeysToAlice(cluster);
  auto pipeline =
      *client::Pipeline::Open({.endpoints = {cluster.address(2)}, .tls = FilesOf("alice")});
  const auto alice = ClientAt(cluster.address(2), FilesOf("alice"));
  client::Watcher watcher(alice, {.prefix = "app/"});
  ASSERT_TRUE(pipeline.Put("k", "v").get().ok() && watcher.Next().ok());

  const Finished revoked =
      cluster.KvctlAt(1, {"access", "revoke", "--certificate", ours_.certificate("alice")});
  ASSERT_EQ(revoked.code, 0) << revoked;
  const auto late = pipeline.Put("k", "late").get();
  EXPECT_TRUE(!late.ok() && late.error().reason == Reason::kPermissionDenied);
  EXPECT_TRUE(Eventually([&] { return !watcher.Next().ok(); }));
  ours_.Issue("client", "alice");
  EXPECT_EQ(KvctlWith(FilesOf("alice"), cluster.address(2), {"get", "k"}).out, "v");
}

TEST_F(TlsTest, StatusNamesANodeThatHasMissedNewRulesOrFailedToReload) {
  Cluster cluster(
      {.partitions = 16, .settings = Settings("mutual"), .tls = FilesOf("root"), .http = true});
  const auto reload = [&](int node, const std::string& allow) {
    const std::string rules = "auth: { rules: [ { identity: '*', allow: " + allow + " } ] }\n";
    WriteWholeFile(cluster.file(), cluster.FileText(Settings("mutual", rules)));
    cluster.process(node).Signal(SIGHUP);
  };
  const auto status_says = [&](int code, const std::string& text) {
    return Eventually([&] {
      const Finished status = cluster.KvctlAt(1, {"status"});
      return status.code == code && status.out.find(text) != std::string::npos;
    });
  };
  reload(1, "[read, admin]");
  ASSERT_TRUE(status_says(12, "n1 has other access rules than n2 and n3"));
  reload(2, "[admin,  read]");
  ASSERT_TRUE(status_says(12, "n3 has other access rules than n1 and n2"));
  EXPECT_EQ(cluster.Kvctl({"wait", "--ready"}).code, 0) << "a rolling restart goes on";

  reload(3, "[raed]");
  ASSERT_TRUE(status_says(12, "n3 could not reload its cluster file"));
  EXPECT_TRUE(Eventually([&] {
    return ::testing::Value(HttpGet(cluster.http_address(3), "/metrics").body,
                            AllOf(HasSubstr("\nkvd_node_access_differs 1\n"),
                                  HasSubstr("\nkvd_node_reload_failed 1\n")));
  }));
  reload(3, "[read, admin]");
  ASSERT_TRUE(status_says(0, "healthy"));

  WriteWholeFile(ours_.certificate("n3"), "nonsense");
  cluster.process(3).Signal(SIGHUP);
  ASSERT_TRUE(status_says(12, "n3 could not reload its cluster file or certificate"));
  IssueFor(3);
  EXPECT_TRUE(status_says(0, "healthy")) << "a renewal needs no reload";
}

TEST_F(TlsTest, RulesSayWhatAClientMayDo) {
  const std::string rules =
      "auth:\n  rules:\n"
      "    - { identity: 'kvd://demo/client/*', allow: [read, write], prefix: 'app/' }\n"
      "    - { identity: 'kvd://demo/admin/*', allow: [read, write, admin] }\n";
  Cluster cluster({.nodes = 1,
                   .partitions = 16,
                   .settings = Settings("mutual", kOpenRules),
                   .tls = FilesOf("root"),
                   .http = true});
  const auto alice = [&](std::vector<std::string> words) {
    return KvctlWith(FilesOf("alice"), cluster.address(1), std::move(words));
  };
  const auto pipeline =
      client::Pipeline::Open({.endpoints = {cluster.address(1)}, .tls = FilesOf("alice")});
  ASSERT_TRUE(pipeline.ok());
  EXPECT_EQ(KvctlWith(FilesOf("n1"), cluster.address(1), {"get", "other"}).code, 8);
  const auto may_put = [&](const std::string& key) {
    return const_cast<client::Pipeline&>(*pipeline).Put(key, "v").get().ok();
  };
  EXPECT_TRUE(may_put("other"));
  EXPECT_EQ(alice({"put", "other", "v"}).code, 0);
  EXPECT_THAT(alice({"rebalance", "--yes"}).err,
              HasSubstr("permission denied: client 'alice' may not "));

  WriteWholeFile(cluster.file(), cluster.FileText(Settings("mutual", rules)));
  cluster.process(1).Signal(SIGHUP);
  EXPECT_TRUE(Eventually([&] { return !may_put("other"); }));
  EXPECT_TRUE(may_put("app/k"));
  EXPECT_EQ(alice({"put", "app/k", "1"}).code, 0);
  EXPECT_EQ(alice({"incr", "app/k"}).out, "2\n");
  EXPECT_EQ(alice({"ring"}).code, 0);
  EXPECT_EQ(alice({"status"}).code, 0);
  for (const std::vector<std::string>& words : {std::vector<std::string>{"get", "other"},
                                                {"put", "other", "w"},
                                                {"del", "other"},
                                                {"incr", "other"},
                                                {"log-level", "n1", "debug"},
                                                {"leave", "n1", "--yes"}}) {
    const Finished refused = alice(words);
    EXPECT_EQ(refused.code, 8) << words[0] << refused;
    EXPECT_THAT(refused.err, StartsWith("kvctl: permission denied: client 'alice' may not "));
  }
  const std::string metrics = HttpGet(cluster.http_address(1), "/metrics").body;
  for (const char* op : {"get", "delete", "increment", "admin"}) {
    EXPECT_THAT(metrics,
                Not(HasSubstr(fmt::format("{{op=\"{}\",reason=\"PERMISSION_DENIED\"}} 0\n", op))));
  }
  const auto client = ClientAt(cluster.address(1), FilesOf("alice"));
  const auto batch = client.Batch({{.key = "app/k", .value = "3"}, {.key = "other", .value = "3"}});
  EXPECT_EQ(batch.error().reason, Reason::kPermissionDenied);
  EXPECT_EQ(cluster.Kvctl({"log-level", "n1", "debug"}).code, 0);
  EXPECT_TRUE(Logs(cluster, 1, "asked_by=\"admin 'root'\""));
  EXPECT_EQ(cluster.Kvctl({"get", "other"}).out, "v");
  EXPECT_EQ(cluster.Kvctl({"get", "app/k"}).out, "2");
}

TEST_F(TlsTest, AClientConnectsWithTheCertificateThatReplacedItsExpiredOne) {
  const Cluster cluster(
      {.nodes = 1, .partitions = 16, .settings = Settings("mutual"), .tls = FilesOf("root")});
  GrantAllKeysToAlice(cluster);
  ours_.Expire("alice");
  const client::Options options{.endpoints = {cluster.address(1)}, .tls = FilesOf("alice")};
  const auto client = *client::Client::Open(options);
  auto pipeline = *client::Pipeline::Open(options);
  EXPECT_FALSE(client.Get("k").ok());
  EXPECT_FALSE(pipeline.Get("k").get().ok());
  ours_.Issue("client", "alice");
  EXPECT_TRUE(Eventually([&] { return client.Get("k").ok() && pipeline.Get("k").get().ok(); }));
}

TEST_F(TlsTest, WithServerTlsClientsNeedNoCertificateAndNodesDo) {
  Cluster cluster({.nodes = 2,
                   .partitions = 16,
                   .settings = Settings("server"),
                   .tls = client::Tls{.ca_file = ours_.ca()}});
  EXPECT_TRUE(cluster.ClientOf(1).Put("k", "v").ok());
  EXPECT_EQ(cluster.ClientOf(2).Get("k")->entry->value, "v");
  EXPECT_EQ(KvctlWith({}, cluster.address(1), {"get", "k"}).code, 5);
  const Finished peer = KvctlWith({.ca_file = ours_.ca()}, cluster.peer_address(1), {"get", "k"});
  EXPECT_EQ(peer.code, 8) << peer;
}

TEST_F(TlsTest, ANodeWithoutTlsStaysOutside) {
  Cluster cluster({.nodes = 2,
                   .founders = 1,
                   .partitions = 16,
                   .settings = Settings("mutual"),
                   .tls = FilesOf("root")});
  std::string file = ReadWholeFile(cluster.file_of_joiners());
  const std::string with = "mode: mutual";
  file.replace(file.find(with), with.size(), "mode: disabled");
  WriteWholeFile(cluster.file_of_joiners(), file);
  cluster.Start(2);
  EXPECT_TRUE(Eventually([&] {
    return cluster.log(1).find("it does not speak TLS  port=peers") != std::string::npos;
  }));
  EXPECT_THAT(cluster.KvctlAt(1, {"nodes"}).out, Not(HasSubstr("n2")));
}

TEST_F(TlsTest, FilesThatWillNotDoAreRefusedAtTheStartAndByTheCheck) {
  Cluster cluster({.nodes = 1, .settings = Settings("mutual"), .start = false});
  const auto run = [&](const std::vector<std::string>& more) {
    auto command = cluster.Command(1);
    command.insert(command.end(), more.begin(), more.end());
    return RunToEnd({.command = command});
  };
  EXPECT_EQ(run({"--check-config"}).code, 0);
  std::filesystem::permissions(ours_.key("n1"), std::filesystem::perms(0644));
  const Finished open = run({});
  EXPECT_EQ(open.code, 77) << open;
  EXPECT_THAT(open.err, AllOf(HasSubstr(ours_.key("n1")), HasSubstr("chmod 600")));
  EXPECT_EQ(run({"--check-config"}).code, 78);
  std::filesystem::remove(ours_.key("n1"));  // Else a new one has its rights.
  ours_.Issue("node", "n1");                 // Without the host.
  EXPECT_THAT(run({"--check-config"}).err, HasSubstr("clients that dial 127.0.0.1 will refuse"));
  EXPECT_FALSE(std::filesystem::exists(cluster.data_dir(1)));
}

TEST_F(TlsTest, AClientThatMayOnlyWriteReleasesItsLock) {
  const std::string rules =
      "auth: { rules: [ { identity: 'kvd://demo/client/*', allow: [write] },\n"
      "                 { identity: '*', allow: [read] } ] }\n";
  const Cluster cluster({.nodes = 1,
                         .partitions = 16,
                         .settings = Settings("mutual", rules),
                         .tls = FilesOf("root")});
  for (int round = 0; round < 2; ++round) {
    const Finished locked = KvctlWith(FilesOf("alice"), cluster.address(1),
                                      {"lock", "job", "--ttl", "1h", "--", "true"});
    EXPECT_EQ(locked.code, 0) << locked;
  }
}

}  // namespace
}  // namespace kvd::testing
