// cert init, cert issue, cert show.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "client/kvctl/cert/bundle.h"
#include "client/kvctl/cert/cert_options.h"
#include "client/kvctl/cert/commands.h"
#include "client/kvctl/cert/render_cert.h"
#include "client/kvctl/cert/renewal.h"
#include "client/kvctl/cli/contexts.h"
#include "client/kvctl/cli/session.h"
#include "client/kvctl/term/layout.h"
#include "common/bytes.h"
#include "config/access_rules.h"
#include "config/node_settings.h"

namespace kvd::kvctl {
namespace {

bool IsTaken(const std::filesystem::path& path) {
  std::error_code ignored;
  return std::filesystem::exists(std::filesystem::symlink_status(path, ignored));
}

Failure WouldOverwrite(const std::filesystem::path& path, std::string_view advice) {
  return {.exit_code = ExitCode::kNotWritten,
          .reason = "FILE_EXISTS",
          .message = fmt::format("{} exists, so nothing was changed; {}", path.string(), advice)};
}

Result<> PrintCertificate(Session& session, const std::string& path,
                          const CertificateFacts& facts) {
  return session.Print(session.json()
                           ? CertificateJson(path, facts)
                           : RenderCertificate(path, facts, std::chrono::system_clock::now()));
}

// A host that has run may have newer files than the folder: kvd recover writes into its cluster
// file, and a change of the authority into its ca_file.
void NoteHowToCopy(Session& session, const std::filesystem::path& folder,
                   const config::ClusterFile& file, size_t node, bool is_renewal = false) {
  const config::NodeSettings settings = config::Resolve(file, node);
  const std::string from = folder / "node" / settings.name;
  if (!FitsEtcKvd(file.tls)) {
    return session.Note(fmt::format("next: copy {} of {} to where tls: names them",
                                    is_renewal ? "only the certificate and the key" : "the files",
                                    from));
  }
  const std::string ca = std::filesystem::path(settings.ca_file).filename();
  const std::string excluded = is_renewal ? " --exclude=cluster.yaml --exclude=" + ca : "";
  const std::string address = settings.address.ToString();
  session.Note(fmt::format("next: rsync -a --chown=root:kvd{} {}/ root@{}:/etc/kvd", excluded, from,
                           address.substr(0, address.rfind(':'))));
  if (is_renewal) session.Note("a new host needs all files: leave out --exclude");
}

class CertInit {
 public:
  CertInit(Session& session, CertOptions options, ClusterText cluster, std::string admin)
      : session_(session),
        options_(std::move(options)),
        cluster_(std::move(cluster)),
        admin_(std::move(admin)) {}

  Result<> Run() {
    for (const char* name : {"ca.key", "ca.pem"}) {
      if (!IsTaken(options_.folder / name)) continue;
      return WouldOverwrite(
          options_.folder / name,
          "kvctl cert issue uses this authority, and a new one needs a new --dir");
    }
    KVD_ASSIGN_OR_RETURN(const std::vector<Bundle> bundles, MakeBundles());
    std::vector<NewFile> all;
    for (const Bundle& each : bundles) all.insert(all.end(), each.files.begin(), each.files.end());
    if (!IsTaken(options_.folder)) all.push_back({".gitignore", "*\n"});
    KVD_RETURN_IF_ERROR(FromLocal(CreateFiles(options_.folder, all)));
    const auto saved = SaveContext();
    KVD_RETURN_IF_ERROR(session_.PrintUnlessQuiet(Summary(bundles), "the files were made"));
    saved.ok() ? session_.Note(*saved)
               : session_.Warn("LOCAL_FILE", "no context was saved: " + saved.status().message +
                                                 "; kvctl help context says how to add one");
    for (size_t node = 0; node < cluster_.file.nodes.size(); ++node) {
      NoteHowToCopy(session_, options_.folder, cluster_.file, node);
    }
    return Ok();
  }

 private:
  // The authority's key comes first, so that of two commands at once only one creates anything.
  Result<std::vector<Bundle>> MakeBundles() const {
    const std::string prefix = config::UriPrefixOf(cluster_.file);
    const std::string name = "kvd " + cluster_.file.cluster.name;
    KVD_ASSIGN_OR_RETURN(const auto authority, MakeAuthority({name, prefix, {}, kAuthorityDays}));
    KVD_ASSIGN_OR_RETURN(const auto facts, ParseCertificates(authority.certificate, name));
    std::vector<Bundle> bundles;
    bundles.push_back(
        {"", facts.front(), {{"ca.key", authority.key, 0600}, {"ca.pem", authority.certificate}}});
    const Issuer issuer{authority, prefix, options_.days, options_.hosts};
    for (size_t node = 0; node < cluster_.file.nodes.size(); ++node) {
      KVD_ASSIGN_OR_RETURN(bundles.emplace_back(), issuer.ForNode(cluster_, node));
    }
    KVD_ASSIGN_OR_RETURN(bundles.emplace_back(), issuer.ForUser(admin_));
    return bundles;
  }

  [[nodiscard]] std::string Summary(const std::vector<Bundle>& bundles) const {
    std::string json;
    Table table;
    table.AddColumns({"FOLDER", "FOR", "EXPIRES"});
    for (const Bundle& bundle : bundles) {
      const CertificateFacts& facts = bundle.certificate;
      const std::string folder = options_.folder / bundle.identity;
      json += CertificateJson(folder, facts);
      table.AddRow({{folder},
                    {facts.is_authority ? "the authority; keep ca.key secret" : facts.uris.front()},
                    {ExpiryDateOf(facts)}});
    }
    return session_.json() ? json : table.Render(session_.settings().out_colour);
  }

  // Returns what to tell the user. Scripts may rely on the current context, so that one stays.
  Result<std::string> SaveContext() const {
    const std::string& file = session_.settings().contexts_file;
    const std::string& name = cluster_.file.cluster.name;
    const std::string own = std::filesystem::absolute(options_.folder / admin_).lexically_normal();
    if (file.empty()) return UsageFailure("HOME is not set");
    if (!IsUtf8(own)) return UsageFailure("the folder's path is not UTF-8");
    auto contexts = LoadContexts(file);
    if (!contexts.ok()) return LocalFailure(contexts.status());
    std::vector<std::string> endpoints;
    for (const auto& node : cluster_.file.nodes) endpoints.push_back(node.address.ToString());
    const Contexts::Options wanted = {{"endpoints", fmt::format("{}", fmt::join(endpoints, ","))},
                                      {"cacert", own + "/ca.pem"},
                                      {"cert", own + "/cert.pem"},
                                      {"key", own + "/key.pem"}};
    if (contexts->saved.try_emplace(name, wanted).first->second != wanted) {
      return UsageFailure("another one has the name " + name);
    }
    if (contexts->current.empty()) contexts->current = name;
    KVD_RETURN_IF_ERROR(FromLocal(SaveContexts(file, *contexts)));
    if (contexts->current == name) return fmt::format("kvctl now asks {}, as {}", name, admin_);
    return fmt::format("kvctl still asks {}; kvctl context use {} changes that", contexts->current,
                       name);
  }

  Session& session_;
  const CertOptions options_;
  const ClusterText cluster_;
  const std::string admin_;
};

Result<> InitCertificates(Session& session, const CommandLine& line, const CertOptions& options) {
  const std::string& user = session.settings().asked_by;
  const std::string admin =
      "admin/" + (line.Has("admin") ? *line.Value("admin") : user.substr(0, user.find('@')));
  if (const auto checked = CheckNewIdentity(admin); !checked.ok()) {
    return WithSuffix(checked.status(), "; give --admin NAME");
  }
  KVD_ASSIGN_OR_RETURN(ClusterText cluster, LoadClusterWithTls(line.arguments[1]));
  return CertInit(session, options, std::move(cluster), admin).Run();
}

// An authority of `cert init` names the prefix of its cluster. Others need the cluster file.
Result<Issuer> OpenIssuer(const CertOptions& options, const std::optional<ClusterText>& cluster) {
  const std::string file = options.folder / "ca.pem";
  auto pem = ReadPem(file);
  if (!pem.ok()) {
    return WithSuffix(pem.status(), "; name the authority's folder with --dir, or run cert init");
  }
  KVD_ASSIGN_OR_RETURN(const auto facts, ParseCertificates(*pem, file));
  KVD_ASSIGN_OR_RETURN(const std::string key, ReadPem(options.folder / "ca.key"));
  const auto& uris = facts.front().uris;
  const bool names_prefix = !uris.empty() && uris.front().ends_with('/');
  if (!names_prefix && !cluster) {
    return UsageFailure(file + " does not name its cluster; add --config CLUSTER-FILE");
  }
  const std::string prefix = cluster ? config::UriPrefixOf(cluster->file) : uris.front();
  if (names_prefix && uris.front() != prefix) {
    return UsageFailure(fmt::format("{} is the authority of {}, not of {}; name another --dir",
                                    file, uris.front(), prefix));
  }
  return Issuer{{*std::move(pem), key}, prefix, options.days, options.hosts};
}

Result<size_t> FindListedNode(const std::string& name, const std::optional<ClusterText>& cluster) {
  if (!cluster) return UsageFailure("cert: a node needs --config CLUSTER-FILE, for its addresses");
  const auto& nodes = cluster->file.nodes;
  const auto node = std::ranges::find(nodes, name, &config::NodeEntry::name);
  if (node != nodes.end()) return static_cast<size_t>(node - nodes.begin());
  return UsageFailure(fmt::format("cert: the cluster file has no node {}; add it first", name));
}

// The old certificate is kept, because it is needed to revoke it. No identity has a '~'.
Result<> RenewBundle(Session& session, const std::filesystem::path& root, const Bundle& bundle,
                     const BundleFacts& before, bool has_days) {
  const std::string folder = root / bundle.identity;
  std::string old = folder;
  for (int number = 1; IsTaken(old); ++number) old = fmt::format("{}~{}", folder, number);
  std::error_code error;
  std::filesystem::rename(folder, old, error);
  if (error) return BadCertificate(fmt::format("cannot renew {}: {}", folder, error.message()));
  if (const Status created = CreateFiles(root, bundle.files); !created.ok()) {
    std::filesystem::rename(old, folder, error);
    return LocalFailure(created);
  }
  session.Note(fmt::format("the old files are in {}, and still valid", old));
  const BundleFacts after = ReadBundleFacts(folder, bundle.certificate.uris.front());
  for (const std::string& loss : LossesOfRenewal(before, after, has_days)) {
    session.Warn("NOT_KEPT", loss);
  }
  return Ok();
}

Result<> IssueBundle(Session& session, const CommandLine& line, const CertOptions& options) {
  const std::string& identity = line.arguments[1];
  KVD_RETURN_IF_ERROR(CheckNewIdentity(identity));
  std::optional<ClusterText> cluster;
  if (const std::string* file = line.Value("config")) {
    KVD_ASSIGN_OR_RETURN(cluster, LoadClusterWithTls(*file));
  }
  std::optional<size_t> node;
  if (identity.starts_with("node/")) {
    KVD_ASSIGN_OR_RETURN(node, FindListedNode(identity.substr(identity.find('/') + 1), cluster));
  } else if (line.Has("host")) {
    return UsageFailure("cert: --host is only for nodes; leave it out");
  }
  const std::string folder = options.folder / identity;
  if (IsTaken(folder) && !line.Has("renew")) {
    return WouldOverwrite(folder, "--renew makes a new key and certificate, and keeps these");
  }
  KVD_ASSIGN_OR_RETURN(Issuer issuer, OpenIssuer(options, cluster));
  const BundleFacts before = ReadBundleFacts(folder, issuer.uri_prefix + identity);
  if (before.own && !line.Has("host")) issuer.more_hosts = before.own->hosts;
  // A shorter lifetime is not inherited: it would end before the next run of a yearly script.
  if (before.own && !line.Has("days")) {
    issuer.days = std::max(issuer.days, DaysOfIssue(*before.own));
  }
  KVD_ASSIGN_OR_RETURN(const Bundle bundle,
                       node ? issuer.ForNode(*cluster, *node) : issuer.ForUser(identity));
  KVD_RETURN_IF_ERROR(line.Has("renew")
                          ? RenewBundle(session, options.folder, bundle, before, line.Has("days"))
                          : FromLocal(CreateFiles(options.folder, bundle.files)));
  if (session.settings().quiet) return Ok();
  KVD_RETURN_IF_ERROR(PrintCertificate(session, folder, bundle.certificate));
  if (node) NoteHowToCopy(session, options.folder, cluster->file, *node, line.Has("renew"));
  if (identity.starts_with("client/") && !line.Has("renew")) {
    session.Note(config::HowToGrant(identity));
  }
  return Ok();
}

Result<> ShowCertificates(Session& session, const std::string& file) {
  KVD_ASSIGN_OR_RETURN(const std::string pem, ReadPem(file == "-" ? "/dev/stdin" : file));
  KVD_ASSIGN_OR_RETURN(const auto all, ParseCertificates(pem, file));
  for (const CertificateFacts& facts : all) {
    if (&facts != &all.front() && !session.json()) KVD_RETURN_IF_ERROR(session.Print("\n"));
    KVD_RETURN_IF_ERROR(PrintCertificate(session, file, facts));
  }
  return Ok();
}

Result<> Cert(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const CertOptions options, CertOptionsOf(line, session.settings().home));
  if (line.arguments[0] == "init") return InitCertificates(session, line, options);
  if (line.arguments[0] == "issue") return IssueBundle(session, line, options);
  return ShowCertificates(session, line.arguments[1]);
}

}  // namespace

CommandSpec CertCommand() {
  return {
      .name = "cert",
      .run = Cert,
      .usage = "init CLUSTER-FILE | issue ROLE/NAME | show FILE",
      .text = "create and inspect the TLS certificates of a cluster",
      .more =
          "\"init\" creates a certificate authority (CA), and one directory for each node,\n"
          "which you copy to /etc/kvd on that node. It also creates an admin certificate\n"
          "and a context for you.\n"
          "\n"
          "\"issue\" creates a directory with one more certificate, for client/NAME,\n"
          "admin/NAME or node/NAME.\n"
          "\n"
          "\"show\" prints whom a certificate identifies, and when it expires.\n"
          "\n"
          "None of these subcommands contacts the cluster or overwrites a file.",
      .examples = {"kvctl cert init cluster.yaml", "kvctl cert issue client/billing",
                   "kvctl cert issue node/n1 --config cluster.yaml --renew",
                   "kvctl cert show kvd-certs/client/billing/cert.pem"},
      .min_arguments = 2,
      .max_arguments = 2,
      .choices = "init|issue|show FILE",
      .options = {{"dir", 0, "DIR", "", "the CA's directory (default kvd-certs)", false, "FILE"},
                  {"days", 0, "N", "", "days that certificates are valid (default 365)"},
                  {"host", 0, "HOST[,..]", "", "extra host names, such as a load balancer's", true},
                  {"admin", 0, "NAME", "", "init: your name as admin (default $USER)"},
                  {"config", 0, "FILE", "", "issue: the cluster file, required for a node"},
                  {"renew", 0, "", "", "issue: move the old files aside, reuse their hosts"}}};
}

}  // namespace kvd::kvctl
