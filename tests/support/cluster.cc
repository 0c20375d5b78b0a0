#include "tests/support/cluster.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <utility>

#include "common/check.h"
#include "tests/support/binaries.h"
#include "tests/support/eventually.h"

namespace kvd::testing {

Cluster::Cluster(const Options& options)
    : founders_(options.founders == 0 ? options.nodes : options.founders),
      partitions_(options.partitions),
      divided_(options.divided),
      aged_(options.aged),
      shards_(options.shards),
      http_listen_(options.http ? "127.0.0.1:0" : ""),
      tls_(options.tls),
      nodes_(static_cast<size_t>(options.nodes)) {
  WriteWholeFile(file(), FileText(options.settings));
  WriteWholeFile(file_of_joiners(), ListOf(size(), options.settings));
  if (!options.start) return;
  aged_ ? StartAged(options.settings) : StartAll();
  AwaitReady();
  AwaitPreferredOwners();
}

// n1 founds the cluster alone, and the other founders join it.
void Cluster::StartAged(const std::string& settings) {
  WriteWholeFile(file(), ListOf(1, settings));
  Start(1);
  AwaitReady();
  WriteWholeFile(file(), FileText(settings));
  for (int node = 2; node <= founders_; ++node) Start(node);
  const Finished grown =
      KvctlAt(1, {"wait", "--ready", "--nodes", std::to_string(founders_), "--timeout", "60s"});
  EXPECT_EQ(grown.code, 0) << grown;

  constexpr int kKeys = 110;  // Enough for a dozen flushes.
  const client::Client client = ClientOf(1);
  const std::string value(128U << 10U, 'v');
  for (int i = 0; i < kKeys; ++i) EXPECT_TRUE(client.Put(fmt::format("old{}", i), value).ok());
  for (int i = 0; i < kKeys; ++i) EXPECT_TRUE(client.Delete(fmt::format("old{}", i)).ok());
}

Cluster::~Cluster() {
  if (!::testing::Test::HasFailure()) return;
  for (int node = 1; node <= size(); ++node) {
    std::cout << "---- log of " << NodeName(node) << "\n" << log(node);
  }
}

void Cluster::Start(int node, const std::vector<std::string>& environment) {
  At(node).process = std::make_unique<Process>(Process::Options{
      .command = Command(node), .environment = environment, .log_file = log_path(node).string()});
}

void Cluster::StartAll() {
  for (int node = 1; node <= founders_; ++node) Start(node);
}

void Cluster::Kill(int node) {
  At(node).process->Signal(SIGKILL);
  EXPECT_EQ(At(node).process->Wait(kTimeout), 128 + SIGKILL) << NodeName(node);
  At(node).process.reset();
}

int Cluster::Stop(int node) {
  At(node).process->Signal(SIGTERM);
  return AwaitEnd(node);
}

int Cluster::AwaitEnd(int node) {
  const auto code = At(node).process->Wait(kTimeout);
  EXPECT_TRUE(code.has_value()) << NodeName(node) << " does not stop";
  At(node).process.reset();
  return code.value_or(-1);
}

void Cluster::Freeze(int node) {
  At(node).process->Signal(SIGSTOP);
}

void Cluster::Thaw(int node) {
  At(node).process->Signal(SIGCONT);
}

bool Cluster::AllSeenAsTheyAre() const {
  for (int observer = 1; observer <= size(); ++observer) {
    if (At(observer).process == nullptr) continue;
    const auto status = ClientOf(observer).GetStatus();
    if (!status.ok() || !status->waiting_for.empty() || status->settling) return false;
    for (const auto& seen : status->nodes) {
      const int node = std::stoi(seen.name.substr(1));
      const bool runs = At(node).process != nullptr;
      if (runs != (seen.state == client::NodeState::kUp)) return false;
    }
  }
  return true;
}

void Cluster::AwaitReady() {
  bool ended = false;
  const bool settled = Eventually([&] {
    ended = std::ranges::any_of(nodes_, [](const Node& node) {
      return node.process != nullptr && node.process->Wait(Duration::zero()).has_value();
    });
    return ended || AllSeenAsTheyAre();
  });
  EXPECT_TRUE(settled && !ended) << (ended ? "a node has ended" : "the cluster is not ready");
}

void Cluster::ExpectStable(int asked) const {
  const Finished doctor = KvctlAt(asked, {"doctor", "-o", "json"});
  EXPECT_NE(doctor.out.find(R"("subject":"nodes")"), std::string::npos) << doctor;
  for (const char* subject : {R"("subject":"stability")", R"("subject":"network")"}) {
    EXPECT_EQ(doctor.out.find(subject), std::string::npos) << doctor;
  }
}

bool Cluster::AllOwnedAsPreferred() const {
  for (int node = 1; node <= size(); ++node) {
    if (At(node).process == nullptr) continue;
    const auto ring = ClientOf(node).GetRing();
    if (!ring.ok()) return false;
    for (const auto& partition : ring->partitions) {
      if (partition.leaderless || partition.owner != partition.replicas.front()) return false;
    }
  }
  return true;
}

void Cluster::AwaitPreferredOwners() const {
  EXPECT_TRUE(Eventually([&] { return AllOwnedAsPreferred(); })) << "some node owns too little";
}

void Cluster::Prefer(int node) const {
  const Finished preferred = Kvctl({"prefer", NodeName(node)});
  EXPECT_EQ(preferred.code, 0) << preferred.err;
}

client::NodeState Cluster::StateOf(int of, int as_seen_by) const {
  const auto status = ClientOf(as_seen_by).GetStatus();
  if (!status.ok()) return client::NodeState::kUnknown;
  const auto it = std::ranges::find(status->nodes, NodeName(of), &client::NodeStatus::name);
  return it == status->nodes.end() ? client::NodeState::kUnknown : it->state;
}

client::Client Cluster::ClientOf(int node) const {
  return ClientAt(address(node), tls_);
}

Finished Cluster::KvctlOf(const std::string& endpoints, std::vector<std::string> words,
                          const std::string& in) const {
  words.insert(words.begin(), {"-e", endpoints});
  if (tls_) {
    words.insert(words.begin(),
                 {"--cacert", tls_->ca_file, "--cert", tls_->cert_file, "--key", tls_->key_file});
  }
  auto options = KvctlCommand(std::move(words));
  options.in = in;
  return RunToEnd(options);
}

Finished Cluster::Kvctl(std::vector<std::string> words, const std::string& in) const {
  return KvctlOf(endpoints(), std::move(words), in);
}

Finished Cluster::KvctlAt(int node, std::vector<std::string> words, const std::string& in) const {
  return KvctlOf(address(node), std::move(words), in);
}

std::string Cluster::http_address(int node) const {
  constexpr std::string_view kField = " http_address=";
  std::string text;
  (void)Eventually([&] { return (text = log(node)).find(" serves ") != std::string::npos; });
  const size_t at = text.rfind(kField);
  if (at == std::string::npos) return {};
  const size_t begin = at + kField.size();
  return text.substr(begin, text.find_first_of(" \n", begin) - begin);
}

std::string Cluster::endpoints() const {
  std::string all;
  for (int node = 1; node <= size(); ++node) {
    all += fmt::format("{}{}", node == 1 ? "" : ",", address(node));
  }
  return all;
}

std::filesystem::path Cluster::data_dir(int node) const {
  return folder() / NodeName(node);
}

std::filesystem::path Cluster::log_path(int node) const {
  return folder() / (NodeName(node) + ".log");
}

std::string Cluster::log(int node) const {
  return ReadWholeFile(log_path(node));
}

std::string Cluster::FileText(const std::string& settings) const {
  return ListOf(founders_, settings);
}

std::string Cluster::ListOf(int nodes, const std::string& settings) const {
  std::string more = partitions_ == 0 ? "" : fmt::format(", partitions: {}", partitions_);
  // A partition treats request ids of before its first index as forgotten.
  if (aged_) more += ", first_index: 1000000";
  std::string text = fmt::format("version: 1\ncluster: {{ name: demo{} }}\nnodes:\n", more);
  for (int node = 1; node <= nodes; ++node) {
    const std::string shards = divided_ ? fmt::format(", shards: {}", node) : "";
    text += fmt::format("  - {{ name: {}, address: \"{}\", peer_address: \"{}\"{} }}\n",
                        NodeName(node), address(node), peer_address(node), shards);
  }
  text += fmt::format("defaults: {{ data_dir: '{}/${{node}}', http_listen: \"{}\", shards: {} }}\n",
                      folder().string(), http_listen_, shards_);
  if (aged_) text += "storage: { write_buffer: 1MiB }\n";
  return text + settings;
}

std::vector<std::string> Cluster::Command(int node) const {
  const auto& list = node > founders_ ? file_of_joiners() : file();
  return {KvdBinary(), "--config", list.string(), "--node", NodeName(node), "--log-format", "text"};
}

std::string NodeName(int node) {
  return fmt::format("n{}", node);
}

client::Client ClientAt(const std::string& endpoint, const std::optional<client::Tls>& tls) {
  auto client = client::Client::Open(
      {.endpoints = {endpoint}, .timeout = std::chrono::seconds(25), .tls = tls});
  KVD_CHECK(client.ok(), "open a client of " + endpoint);
  return *std::move(client);
}

Process::Options KvctlCommand(std::vector<std::string> words) {
  words.insert(words.begin(), {KvctlBinary(), "--timeout", "25s"});
  return {.command = std::move(words)};
}

}  // namespace kvd::testing
