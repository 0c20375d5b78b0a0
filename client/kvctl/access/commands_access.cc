// access: who may do what.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/access/commands.h"
#include "client/kvctl/access/password.h"
#include "client/kvctl/access/policy_editor.h"
#include "client/kvctl/access/policy_restore.h"
#include "client/kvctl/access/policy_rollout.h"
#include "client/kvctl/access/render_access.h"
#include "client/kvctl/bulk/bulk.h"
#include "client/kvctl/bulk/impact.h"
#include "client/kvctl/cert/bundle.h"
#include "client/kvctl/cert/x509.h"
#include "client/kvctl/cli/arguments.h"
#include "client/kvctl/keys/other_databases.h"
#include "client/kvctl/term/escape.h"
#include "client/kvctl/term/interrupt.h"
#include "common/bytes.h"
#include "config/access_rules.h"
#include "config/load.h"
#include "config/parse.h"
#include "config/print.h"
#include "config/units.h"

namespace kvd::kvctl {
namespace {

struct PolicyChange {
  // What becomes of rules and users that are still in the files.
  enum class Files : uint8_t { kStay, kAdoptedIfEmpty, kAdopted };

  Files files = Files::kAdoptedIfEmpty;
  std::function<Result<>(PolicyEditor&)> edit = [](PolicyEditor&) { return Ok(); };
  std::string drawn_password = {};  // Printed as soon as it is valid anywhere.
};

Result<> CheckAccessRevision(const CommandLine& line, uint32_t revision) {
  KVD_ASSIGN_OR_RETURN(const uint64_t wanted, PositiveNumberOf(line, "if-revision", revision));
  if (wanted == revision) return Ok();
  return Failure{
      .exit_code = ExitCode::kNotWritten,
      .reason = "CONDITION_FAILED",
      .message = fmt::format("access not changed: it is at revision {}, not {}", revision, wanted)};
}

Result<> AdoptFor(const PolicyChange& change, Session& session, const client::NodeAccess& access,
                  PolicyEditor& editor) {
  if (access.policy.is_adopted || change.files == PolicyChange::Files::kStay) return Ok();
  if (access.file_has_access && change.files != PolicyChange::Files::kAdopted) {
    return FromReason(Reason::kUnsafeChange,
                      "access not changed: the rules and users are in the cluster files; move "
                      "them into the cluster first: kvctl access adopt");
  }
  editor.Adopt();
  return CheckFilesAgree(session, access);
}

Result<> PrintPolicyChange(Session& session, const config::AccessPolicy& before,
                           const PolicyEditor& editor, uint32_t revision,
                           const std::string& password) {
  constexpr std::string_view kDone = "the access was changed";
  std::vector<std::string> changes = config::DescribeChanges(before, editor.policy());
  std::ranges::transform(changes, changes.begin(), Visible);
  if (changes.empty()) session.Note("nothing to change");
  for (const std::string& change : changes) session.Note(change);
  for (const std::string& remark : editor.remarks()) session.Note(Visible(remark));
  for (const std::string& warning : editor.warnings()) session.Warn("RULE_CAVEAT", warning);
  if (!session.json()) return password.empty() ? Ok() : session.Print(password + "\n", kDone);
  nlohmann::ordered_json out = {{"revision", revision}, {"changes", changes}};
  if (!password.empty()) out["password"] = password;
  return session.Print(out.dump() + "\n", kDone);
}

std::string OwnCertificateFile(const Session& session) {
  return session.settings().client.tls.value_or(client::Tls{}).cert_file;
}

// A change without effect is sent too: the answering node may be behind.
Result<> ChangePolicy(Session& session, const CommandLine& line, const PolicyChange& change) {
  session.StartClock();
  KVD_ASSIGN_OR_RETURN(const client::NodeAccess access, FetchAccess(session));
  KVD_RETURN_IF_ERROR(CheckAccessRevision(line, access.revision));
  PolicyEditor editor(access.policy, access.uri_prefix, IssuedBeside(OwnCertificateFile(session)));
  KVD_RETURN_IF_ERROR(change.edit(editor));
  KVD_RETURN_IF_ERROR(AdoptFor(change, session, access, editor));

  const LastWords words(
      InterruptedText(session, "the change may take effect; see kvctl access show"));
  KVD_ASSIGN_OR_RETURN(const uint32_t revision,
                       CommitPolicy(session, editor.policy(), access.revision));
  KVD_RETURN_IF_ERROR(
      PrintPolicyChange(session, access.policy, editor, revision, change.drawn_password));
  KVD_RETURN_IF_ERROR(AwaitEnforced(session, revision));
  session.Note(fmt::format("all nodes enforce revision {}", revision));
  return Ok();
}

Result<std::string> TypedRulePrefixOf(const CommandLine& line) {
  const std::string* prefix = line.Value("prefix");
  if ((prefix != nullptr) == line.Has("all-keys")) {
    return UsageFailure("access: which keys? Give either --prefix PREFIX or --all-keys");
  }
  if (prefix == nullptr) return std::string();
  if (prefix->empty())
    return UsageFailure("--prefix is empty; if all keys are meant, write --all-keys");
  if (!IsUtf8(*prefix)) return UsageFailure("--prefix: a rule's prefix must be UTF-8");
  // An import may have stored such a rule, so it can be removed.
  if (prefix->ends_with('*') && line.arguments[0] != "remove")
    return UsageFailure("--prefix: a prefix is no pattern; leave out the *");
  return *prefix;
}

Result<std::string> RulePrefixOf(const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::string typed, TypedRulePrefixOf(line));
  return PrefixInDatabaseOf(typed, line);
}

using KnownCertificates = std::map<std::string, CertificateFacts>;

// Other tools print the hash of a whole certificate, which looks like that of its key, and which
// the nodes do not compare. Returns the hash of the key that either kind stands for, if it is
// known.
std::optional<std::string> KnownKeyOf(const std::string& hash, const KnownCertificates& known) {
  for (const auto& [file, facts] : known) {
    if (facts.key == hash || facts.fingerprint == hash) return facts.key;
  }
  return std::nullopt;
}

Surprise UnknownKey(const std::string& hash) {
  return Surprise{
      "KEY_UNKNOWN",
      fmt::format("kvctl knows no client or admin with the key {}, and the fingerprint of a "
                  "certificate or a node's key would stop nobody; compare it with the key that "
                  "kvctl cert show FILE prints, or run kvctl access revoke --certificate FILE",
                  hash),
      "add --unlisted"};
}

// The cluster explains what is wrong with a malformed hash.
bool IsWellFormedHash(std::string_view name) {
  constexpr size_t kDigits = 64;
  return name.starts_with(config::kKeyHashPrefix) &&
         name.size() == config::kKeyHashPrefix.size() + kDigits &&
         name.find_first_not_of("0123456789abcdef", config::kKeyHashPrefix.size()) == name.npos;
}

struct RevokedName {
  std::string name;        // An identity, or the hash of a key.
  std::string owner = {};  // Of the key, if its certificate was given.
};

Result<RevokedName> RevokedNameOf(const CommandLine& line, const std::string& uri_prefix) {
  const std::string* file = line.Value("certificate");
  if ((file != nullptr) == (line.arguments.size() == 2)) {
    return UsageFailure("access: give either an identity, or sha256:HEX, or --certificate FILE");
  }
  if (file == nullptr) return RevokedName{line.arguments[1]};
  KVD_ASSIGN_OR_RETURN(const CertificateFacts facts, ReadCertificate(*file));
  const auto is_of_client = [&](const std::string& uri) {
    return !uri.starts_with(uri_prefix + "node/") && ParseIdentityPattern(uri, uri_prefix).ok();
  };
  const auto owner = std::ranges::find_if(facts.uris, is_of_client);
  if (facts.is_authority || owner == facts.uris.end()) {
    return UsageFailure(
        fmt::format("{} is of no client or admin of this cluster; a stolen key of a node or an "
                    "authority needs a new authority",
                    *file));
  }
  return RevokedName{facts.key, *owner};
}

Result<config::AccessPolicy> LoadPolicy(const std::string& file) {
  KVD_ASSIGN_OR_RETURN(const std::string path,
                       file == "-" ? FromLocal(FileOfStandardInput()) : file);
  KVD_ASSIGN_OR_RETURN(const std::string text, FromLocal(config::Load(path)));
  config::ParsedPolicy parsed = config::ParsePolicy(text);
  if (parsed.policy) return *std::move(parsed.policy);
  const config::Diagnostic& first = parsed.diagnostics.front();
  return UsageFailure(
      fmt::format("{}:{}:{}: {}", NameOfInput(file), first.line, first.column, first.message));
}

Result<> AccessShow(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const client::NodeAccess access, FetchAccess(session));
  std::string only;
  if (line.arguments.size() == 2) {
    KVD_ASSIGN_OR_RETURN(only, ParseIdentityPattern(line.arguments[1], access.uri_prefix));
  }
  return session.Print(session.json() ? AccessJson(access, only)
                                      : AccessText(access, only, session.settings().out_colour));
}

Result<> AccessGrant(Session& session, const CommandLine& line) {
  config::AuthRule rule{line.arguments[1], {}, ""};
  KVD_ASSIGN_OR_RETURN(rule.allow, ParseRights(line.arguments[2]));
  KVD_ASSIGN_OR_RETURN(rule.prefix, RulePrefixOf(line));
  const auto grant = [&](PolicyEditor& editor) -> Result<> {
    KVD_RETURN_IF_ERROR(editor.Grant(rule, line.Has("unlisted")));
    if (!line.Has("db")) editor.WarnOfOpenDatabase(rule);
    return Ok();
  };
  return ChangePolicy(session, line, {.edit = grant});
}

Result<> AccessRemove(Session& session, const CommandLine& line) {
  KVD_ASSIGN_OR_RETURN(const std::string prefix, RulePrefixOf(line));
  const auto remove = [&](PolicyEditor& editor) {
    return editor.Remove(line.arguments[1], prefix);
  };
  return ChangePolicy(session, line, {.edit = remove});
}

Result<> AccessRevoke(Session& session, const CommandLine& line) {
  const auto revoke = [&](PolicyEditor& editor) -> Result<> {
    KVD_ASSIGN_OR_RETURN(RevokedName revoked, RevokedNameOf(line, editor.uri_prefix()));
    if (revoked.owner.empty() && IsWellFormedHash(revoked.name)) {
      const auto key = KnownKeyOf(revoked.name, CertificatesBeside(OwnCertificateFile(session)));
      if (!key && !line.Has("unlisted")) {
        return WithPrefix("access not changed: ", RefusalFor(UnknownKey(revoked.name)));
      }
      revoked.name = key.value_or(revoked.name);
    }
    editor.RemarkOnPassword(revoked.owner);
    return editor.Revoke(revoked.name, line.Has("unlisted"));
  };
  return ChangePolicy(session, line, {.files = PolicyChange::Files::kStay, .edit = revoke});
}

Result<> AccessUnrevoke(Session& session, const CommandLine& line) {
  const auto unrevoke = [&](PolicyEditor& editor) -> Result<> {
    KVD_ASSIGN_OR_RETURN(const RevokedName revoked, RevokedNameOf(line, editor.uri_prefix()));
    const bool is_stored = std::ranges::contains(editor.policy().revoked, revoked.name);
    const auto key = KnownKeyOf(revoked.name, CertificatesBeside(OwnCertificateFile(session)));
    return editor.Unrevoke(key && !is_stored ? *key : revoked.name);
  };
  return ChangePolicy(session, line, {.files = PolicyChange::Files::kStay, .edit = unrevoke});
}

Result<> AccessUser(Session& session, const CommandLine& line) {
  const std::string& user = line.arguments[1];
  const std::string* file = line.Value("password-file");
  if (line.Has("remove")) {
    if (file != nullptr || line.Has("keep-old")) {
      return UsageFailure(
          "access user: --remove removes all passwords of the user, and takes none");
    }
    const auto remove = [&](PolicyEditor& editor) { return editor.RemoveUser(user); };
    return ChangePolicy(session, line, {.edit = remove});
  }
  KVD_ASSIGN_OR_RETURN(const std::string password,
                       file != nullptr ? ReadPassword(session, *file) : DrawPassword());
  const auto set = [&](PolicyEditor& editor) {
    return editor.SetUser(user, HashPassword(password), line.Has("keep-old"));
  };
  return ChangePolicy(session, line,
                      {.edit = set, .drawn_password = file != nullptr ? "" : password});
}

Result<> AccessAdopt(Session& session, const CommandLine& line) {
  return ChangePolicy(session, line, {.files = PolicyChange::Files::kAdopted});
}

Result<> AccessWait(Session& session, const CommandLine& line) {
  return ChangePolicy(session, line, {.files = PolicyChange::Files::kStay});
}

Result<> AccessExport(Session& session, const CommandLine& /*line*/) {
  KVD_ASSIGN_OR_RETURN(const client::NodeAccess access, FetchAccess(session));
  KVD_RETURN_IF_ERROR(
      session.Print(fmt::format("# kvctl access import --file FILE --if-revision {}\n{}",
                                access.revision, config::PrintPolicy(access.policy))));
  return FromLocal(session.console().FinishOut());
}

Result<> AccessImport(Session& session, const CommandLine& line) {
  const std::string* file = line.Value("file");
  if (file == nullptr) return UsageFailure("access import: from where? Give --file FILE");
  KVD_ASSIGN_OR_RETURN(config::AccessPolicy imported, LoadPolicy(*file));
  const auto replace = [&](PolicyEditor& editor) {
    if (const auto other = TranslateIdentities(imported, editor.uri_prefix()); !other.empty()) {
      session.Note(fmt::format("the file is of another cluster, so {} becomes {}", Visible(other),
                               Visible(editor.uri_prefix())));
    }
    // An export may name keys whose certificates are elsewhere, so those are only warned of.
    const auto known = CertificatesBeside(OwnCertificateFile(session));
    for (std::string& name : imported.revoked) {
      if (!IsWellFormedHash(name) || std::ranges::contains(editor.policy().revoked, name)) continue;
      const auto key = KnownKeyOf(name, known);
      if (!key) session.Warn("KEY_UNKNOWN", UnknownKey(name).message);
      name = key.value_or(name);
    }
    return editor.Import(imported);
  };
  return ChangePolicy(session, line, {.edit = replace});
}

struct AccessVerb {
  std::string_view name;
  Result<> (*run)(Session&, const CommandLine&);
  size_t min_arguments;
  size_t max_arguments;
  std::string_view usage;  // It names all options that the verb takes.
};

constexpr std::array kAccessVerbs = {
    AccessVerb{"show", AccessShow, 0, 1, " [IDENTITY]"},
    AccessVerb{"grant", AccessGrant, 2, 2,
               " IDENTITY RIGHTS --prefix PREFIX|--all-keys [--db N] [--unlisted]"},
    AccessVerb{"remove", AccessRemove, 1, 1, " IDENTITY --prefix PREFIX|--all-keys [--db N]"},
    AccessVerb{"revoke", AccessRevoke, 0, 1,
               " IDENTITY|sha256:HEX [--unlisted] | --certificate FILE"},
    AccessVerb{"unrevoke", AccessUnrevoke, 0, 1, " IDENTITY | sha256:HEX | --certificate FILE"},
    AccessVerb{"user", AccessUser, 1, 1,
               " IDENTITY [--password-file FILE] [--keep-old] | IDENTITY --remove"},
    AccessVerb{"adopt", AccessAdopt, 0, 0, ""},
    AccessVerb{"wait", AccessWait, 0, 0, ""},
    AccessVerb{"export", AccessExport, 0, 0, " > FILE"},
    AccessVerb{"import", AccessImport, 0, 0, " --file FILE [--if-revision N]"},
};

// An ignored option could do harm: `revoke --prefix` would take far more than was meant.
bool FitsAccessVerb(const CommandLine& line, const AccessVerb& verb) {
  const size_t arguments = line.arguments.size() - 1;
  const auto is_foreign = [&](std::string_view option) {
    return line.Has(option) &&
           verb.usage.find(fmt::format("--{}", option)) == std::string_view::npos;
  };
  return arguments >= verb.min_arguments && arguments <= verb.max_arguments && !is_foreign("db") &&
         std::ranges::none_of(line.command->options, is_foreign, &OptionSpec::name);
}

Result<> ManageAccess(Session& session, const CommandLine& line) {
  for (const char* option : {"file", "password-file"}) {
    if (line.Has(option) && *line.Value(option) == "-") session.TakeInput();
  }
  const std::string& word = line.arguments[0];
  const auto* verb = std::ranges::find(kAccessVerbs, word, &AccessVerb::name);
  if (verb == kAccessVerbs.end()) {
    return UsageFailure(
        fmt::format("access: {} is not known; see kvctl help access", config::InQuotes(word)));
  }
  if (FitsAccessVerb(line, *verb)) return verb->run(session, line);
  return UsageFailure(fmt::format("usage: kvctl access {}{}", verb->name, verb->usage));
}

constexpr std::string_view kAccessHelpText =
    "Manages the access policy, which decides what each client may do. This command\n"
    "requires mutual TLS and the admin right.\n"
    "  show [IDENTITY]         list the rules, Redis users and revocations\n"
    "  grant IDENTITY RIGHTS   set the identity's rights on --prefix or --all-keys\n"
    "  remove IDENTITY         delete the identity's rule for --prefix or --all-keys\n"
    "  revoke IDENTITY         deny the identity all access\n"
    "  unrevoke IDENTITY       cancel a revocation\n"
    "  user IDENTITY           create and print a new password for the Redis port\n"
    "  adopt                   move auth.rules and resp.users into the cluster\n"
    "  export                  print the whole policy as YAML\n"
    "  import                  replace the rules and users with those in --file\n"
    "  wait                    wait until all nodes enforce the latest change\n"
    "\n"
    "IDENTITY is client/NAME, admin/NAME or a URI. In a rule, it may end with the\n"
    "wildcard *. To revoke a single private key instead of a whole identity, give\n"
    "sha256:HEX or --certificate. RIGHTS is none, or a comma-separated list of read,\n"
    "write and admin. A client has only the rights that it was granted, and removing\n"
    "a grant never adds a right.\n"
    "\n"
    "A rule for a prefix grants rights in one Redis database, which is database 0\n"
    "unless you give --db. Without --db, the rule also limits the rights that\n"
    "broader rules grant on that prefix in the other databases.\n"
    "\n"
    "Exit code 0 means that all nodes enforce the change, even on open connections.\n"
    "Exit code 12 means that the change is committed, but the nodes named in the\n"
    "error have not confirmed it yet.";

}  // namespace

CommandSpec AccessCommand() {
  return {.name = "access",
          .run = ManageAccess,
          .usage = "show | grant | revoke | user | ... [IDENTITY [RIGHTS]]",
          .text = "show or change access rules, users and revocations",
          .more = kAccessHelpText,
          .examples = {"kvctl access grant client/billing read,write --prefix billing/",
                       "kvctl access revoke client/billing", "kvctl access show"},
          .min_arguments = 1,
          .max_arguments = 3,
          .choices =
              "show|grant|remove|revoke|unrevoke|user|adopt|export|import|wait IDENTITY "
              "read|write|read,write|read,write,admin|none",
          .options = {
              kKeyPrefix,
              {"all-keys", 0, "", "", "apply the rule to all keys"},
              {.name = "certificate",
               .value = "FILE",
               .text = "revoke: revoke the key of this certificate",
               .once = true},
              {"unlisted", 0, "", "", "grant, revoke: accept an unknown identity or key"},
              {"password-file", 0, "FILE", "", "user: read the password from FILE or stdin (-)"},
              {"keep-old", 0, "", "", "user: keep the old passwords valid"},
              {"remove", 0, "", "", "user: delete the user"},
              {.name = "file",
               .value = "FILE",
               .text = "import: read from FILE or stdin (-)",
               .once = true},
              {"if-revision", 0, "N", "", "import: only if the policy is at revision N"}}};
}

}  // namespace kvd::kvctl
