#include "client/kvctl/cli/grammar_data.h"

#include <utility>

namespace kvd::kvctl {
namespace {

constexpr OptionSpec kRequestId{
    .name = "request-id", .value = "ID", .text = "repeat a write of unknown outcome (rc 7)"};

constexpr OptionSpec kIfAbsent{.name = "if-absent", .text = "only if the key does not exist"};
constexpr OptionSpec kIfExists{.name = "if-exists", .text = "only if the key exists"};
constexpr OptionSpec kIfVersion{
    .name = "if-version", .value = "N", .text = "only if the key is at version N; 0: absent"};
constexpr OptionSpec kIfValue{
    .name = "if-value", .value = "TEXT", .text = "only if the key has this value"};
constexpr OptionSpec kIfEnd{.name = "if-end",
                            .value = "HOW",
                            .text = "only if its end is: none set before after",
                            .choices = "none|set|before|after"};

constexpr OptionSpec kTtl{
    .name = "ttl", .value = "TTL", .text = "the key expires after 500ms, 30s, 1h30m, 7d, 1y"};
constexpr OptionSpec kTtlIfNew{
    .name = "ttl-if-new", .value = "TTL", .text = "as --ttl for a new key, else as --keep-ttl"};
constexpr OptionSpec kKeepTtl{.name = "keep-ttl", .text = "the key keeps the end that it has"};
constexpr OptionSpec kExpiresAt{
    .name = "expires-at", .value = "TIME", .text = "the key expires at 2030-01-31T12:00:00Z"};
constexpr OptionSpec kSetTtl{
    .name = "set", .value = "TTL", .text = "the key expires after 500ms, 30s, 1h30m, 7d, 1y"};
constexpr OptionSpec kClearTtl{.name = "clear", .text = "the key does not expire"};

constexpr OptionSpec kKeyPrefix{.name = "prefix",
                                .value = "PREFIX",
                                .text = "the keys that begin with PREFIX",
                                .choices = "KEY",
                                .once = true};
constexpr OptionSpec kFromKey{.name = "from", .value = "KEY", .text = "this key and later ones"};
constexpr OptionSpec kToKey{.name = "to", .value = "KEY", .text = "the keys before this one"};
constexpr OptionSpec kKeyLimit{.name = "limit", .value = "N", .text = "stop after N keys"};
constexpr OptionSpec kAfterToken{
    .name = "after", .value = "TOKEN", .text = "continue an earlier run over the same range"};
constexpr OptionSpec kConsistency{.name = "consistency",
                                  .value = "HOW",
                                  .text = "linearizable, or stale: any replica answers",
                                  .choices = "linearizable|stale"};

CommandSpec ItemCommand(std::string_view name, std::string_view usage, size_t max_arguments,
                        std::vector<OptionSpec> options) {
  options.insert(options.end(), {kIfAbsent, kIfExists, kIfVersion, kIfValue, kKeyEncoding});
  return {.name = name,
          .alias = "",
          .usage = usage,
          .text = "",
          .more = "",
          .examples = {},
          .min_arguments = 1,
          .max_arguments = max_arguments,
          .takes_numbers = true,
          .options = std::move(options)};
}

}  // namespace

std::vector<CommandSpec> DataCommands() {
  return {
      {.name = "put",
       .alias = "set",
       .usage = "KEY VALUE | KEY - | KEY --file FILE | KEY --empty",
       .text = "write a value",
       .more = "The value is the argument, standard input (-), a file, or empty. Standard\n"
               "input is never read unless asked. A key or value that begins with a dash\n"
               "goes after --. Prints OK once the write is durable; rc 4 if a condition did\n"
               "not hold, rc 7 if it is not known whether the value was written: --request-id\n"
               "with the id that is then printed writes it at most once. Without an option for\n"
               "expiry the key does not expire, whatever was set before.",
       .examples = {"kvctl put greeting \"hello world\"", "kvctl put photo:1 --file cat.jpg",
                    "date | kvctl put now -", "kvctl put lock me --if-absent",
                    "kvctl put session:7 alice --ttl 30m"},
       .min_arguments = 1,
       .max_arguments = 2,
       .choices = "KEY VALUE",
       .options = {{"file", 0, "FILE", "", "the value is the file's content; -: stdin"},
                   {"empty", 0, "", "", "the value has 0 bytes"},
                   kTtl,
                   kTtlIfNew,
                   kKeepTtl,
                   kExpiresAt,
                   kIfAbsent,
                   kIfExists,
                   kIfVersion,
                   kIfValue,
                   {"print-version", 0, "", "", "print the version written, not OK"},
                   kRequestId,
                   kKeyEncoding}},
      {.name = "get",
       .alias = "",
       .usage = "KEY...",
       .text = "read values",
       .more = "Writes exactly the bytes that were put, and a newline only on a terminal. What\n"
               "is not text is not written to a terminal, and control characters are escaped\n"
               "there. rc 3 if a key does not exist.\n"
               "Of several keys, and in a shell, each value ends in a newline; not with -o raw.\n"
               "A key that does not exist has no line, unless there is a --default.",
       .examples = {"kvctl get greeting", "kvctl get a b c", "kvctl get photo:1 --out cat.jpg",
                    "kvctl get greeting --with-meta", "kvctl get colour --default blue",
                    "kvctl get greeting --consistency stale"},
       .min_arguments = 1,
       .max_arguments = CommandSpec::kAnyNumber,
       .choices = "KEY",
       .options = {{"out", 0, "FILE", "", "write the value to a file; -: to stdout"},
                   {"with-meta", 0, "", "", "version, expiry, partition and owner as well"},
                   {"default", 0, "TEXT", "", "the value of a key that does not exist"},
                   kConsistency,
                   kKeyEncoding}},
      {.name = "del",
       .alias = "rm",
       .usage = "KEY... | --prefix PREFIX",
       .text = "delete keys",
       .more = "rc 3 if a key does not exist; the others are deleted. A condition or a request\n"
               "id goes with one KEY; rc 4 if the condition did not hold.\n"
               "\n"
               "--prefix asks first, or needs --yes. It deletes each key at the version that it\n"
               "saw, so a key that is written in between stays. It has no time limit unless\n"
               "--timeout is given: rc 12 if it is over. Run it again to continue.",
       .examples = {"kvctl del greeting", "kvctl del a b c --missing-ok",
                    "kvctl del lock --if-version 17", "kvctl del lock --if-value me",
                    "kvctl del --prefix cache/"},
       .min_arguments = 1,
       .max_arguments = CommandSpec::kAnyNumber,
       .instead_of_arguments = "prefix",
       .choices = "KEY",
       .options = {{"missing-ok", 0, "", "", "an absent key is no error"},
                   {"if-version", 0, "N", "", "only if the key is at version N"},
                   kIfValue,
                   kIfExists,
                   kKeyPrefix,
                   {"confirm", 0, "CLUSTER", "", "its name, if PREFIX is empty: all keys go"},
                   kRequestId,
                   kKeyEncoding}},
      {.name = "incr",
       .alias = "",
       .usage = "KEY [BY]",
       .text = "add to a number",
       .more = "Adds 1, or BY, to a value that is a decimal 64-bit integer, and prints the sum.\n"
               "A key that does not exist counts as 0. rc 2 if the value is no number or the\n"
               "sum does not fit; nothing is written then. The key keeps its end, unless an\n"
               "option sets one. rc 4 if a condition did not hold.",
       .examples = {"kvctl incr visits", "kvctl incr stock:42 -5",
                    "kvctl incr requests:alice --ttl-if-new 60s"},
       .min_arguments = 1,
       .max_arguments = 2,
       .takes_numbers = true,
       .choices = "KEY BY",
       .options = {kTtl, kTtlIfNew, kKeepTtl, kExpiresAt, kIfAbsent, kIfExists, kIfVersion,
                   kIfValue, kRequestId, kKeyEncoding}},
      {.name = "exists",
       .alias = "",
       .usage = "KEY...",
       .text = "rc 0 if every key exists, else rc 3",
       .more = "Prints nothing, unless -o json: then an object per key.",
       .examples = {"kvctl exists greeting && echo yes"},
       .min_arguments = 1,
       .max_arguments = CommandSpec::kAnyNumber,
       .choices = "KEY",
       .options = {kKeyEncoding}},
      {.name = "ttl",
       .alias = "",
       .usage = "KEY [--set TTL | --expires-at TIME | --clear]",
       .text = "show or change when a key expires",
       .more = "Prints how long the key has left, or \"none\". -o json has milliseconds. A change\n"
               "keeps the value and gives the key a new version. --if-end before only prolongs,\n"
               "--if-end after only shortens. A TTL is 1ms to 100y. A TIME in the past deletes\n"
               "the key. rc 3 if the key does not exist, 4 if a condition did not hold.",
       .examples = {"kvctl ttl session:7", "kvctl ttl session:7 --set 10m",
                    "kvctl ttl session:7 --clear"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kSetTtl, kExpiresAt, kClearTtl, kIfVersion, kIfValue, kIfEnd, kRequestId,
                   kKeyEncoding}},
  };
}

std::vector<CommandSpec> CoordinationCommands() {
  return {
      {.name = "batch",
       .alias = "",
       .usage = "ITEM... | - | --file FILE",
       .text = "write several keys, all or none",
       .more = "Each argument, or each line of the file or of standard input (-), is one item:\n"
               "  put KEY VALUE       or --file, --empty; conditions and expiry as of kvctl put\n"
               "  del KEY             with conditions; an absent key is no error\n"
               "  ttl KEY --set TTL   or --expires-at, --clear; the key must exist\n"
               "  check KEY           writes nothing; its conditions must hold\n"
               "Conditions are --if-absent, --if-exists, --if-version N and --if-value TEXT.\n"
               "Quotes and comments are those of shells.\n"
               "\n"
               "A batch has up to 1000 different keys of one partition. Keys share a partition\n"
               "if they have the same tag in braces. rc 4 if a condition did not hold: then\n"
               "nothing is written.",
       .examples = {"kvctl batch \"put {u7}:cart book\" \"put {u7}:total 12\"",
                    "kvctl batch \"check {u7}:state --if-value paid\" \"del {u7}:cart\"",
                    R"(kvctl batch "put {u7}:cart '{\"item\": \"book\"}'")",
                    "kvctl batch --file order.txt"},
       .max_arguments = CommandSpec::kAnyNumber,
       .options = {{"file", 0, "FILE", "", "an item per line; -: stdin"},
                   {"print-version", 0, "", "", "print the version written, not OK"},
                   kRequestId,
                   kKeyEncoding}},
      {.name = "lock",
       .alias = "",
       .usage = "NAME [--wait] [--ttl TTL] -- COMMAND [ARGUMENT...]",
       .text = "run a command while holding a lock",
       .more = "The lock is the key NAME. kvctl renews it while COMMAND runs, forwards signals,\n"
               "and deletes the key afterwards. KVCTL_LOCK_TOKEN gives COMMAND the fencing\n"
               "token, a number that is higher for every later holder.\n"
               "\n"
               "If the lock is lost, --timeout is over, or kvctl is killed, COMMAND and its\n"
               "children get SIGTERM, and SIGKILL a twentieth of the TTL later. There is no time\n"
               "limit unless --timeout is given. rc is that of COMMAND; 4 if somebody else holds\n"
               "the lock, 12 if it was lost or time ran out, 126 or 127 if COMMAND cannot run.\n"
               "KVCTL_TIMEOUT limits neither the wait nor COMMAND. After Ctrl-C, kvctl releases\n"
               "the lock and dies of that signal, so that a script around it stops.",
       .examples = {"kvctl lock locks/report -- ./report.sh",
                    "kvctl lock locks/deploy --wait --ttl 1m -- make deploy",
                    "kvctl lock locks/report --wait-timeout 10s -E 0 -- ./report.sh"},
       .min_arguments = 2,
       .max_arguments = CommandSpec::kAnyNumber,
       .runs_command = true,
       .choices = "KEY FILE",
       .options = {{"wait", 0, "", "", "wait for the lock, and through outages"},
                   {"wait-timeout", 0, "DUR", "", "as --wait, for so long; COMMAND has no limit"},
                   {"conflict-exit-code", 'E', "N", "", "rc if the lock is held; default 4"},
                   {"wait-for-children", 0, "", "",
                    "hold it until all that COMMAND began has ended"},
                   {"ttl", 0, "TTL", "", "how long it outlives a dead kvctl; default 10s"},
                   kKeyEncoding}},
  };
}

std::vector<CommandSpec> RangeCommands() {
  return {
      {.name = "keys",
       .alias = "ls",
       .usage = "[PREFIX] [--from KEY] [--to KEY] [--limit N]",
       .text = "list keys, in order",
       .more = "The same as scan --keys-only. PREFIX is plain bytes, not a pattern.",
       .examples = {"kvctl keys user:", "kvctl keys --limit 20",
                    "kvctl keys user: -0 | xargs -0 kvctl get --"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyPrefix,
                   kFromKey,
                   kToKey,
                   kKeyLimit,
                   kAfterToken,
                   {"null", '0', "", "", "exact bytes, each ending in NUL: for xargs -0"},
                   kConsistency,
                   kKeyEncoding}},
      {.name = "scan",
       .alias = "",
       .usage = "[PREFIX] [--from KEY] [--to KEY] [--limit N] [--keys-only]",
       .text = "list keys with their values, in order",
       .more = "Prints a line per key: the key, a tab, the value. Control characters and bytes\n"
               "that are not text are escaped; -o json, hex, base64 and raw are exact. A key\n"
               "that exists throughout comes exactly once. If --limit or an error ends the scan,\n"
               "standard error has the token for --after. There is no time limit unless\n"
               "--timeout is given: rc 12 if it is over.",
       .examples = {"kvctl scan user:", "kvctl scan --from log:2030-01 --to log:2030-02 -o json"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyPrefix,
                   kFromKey,
                   kToKey,
                   kKeyLimit,
                   kAfterToken,
                   {"keys-only", 0, "", "", "without the values"},
                   kConsistency,
                   kKeyEncoding}},
      {.name = "count",
       .alias = "",
       .usage = "[PREFIX] [--from KEY] [--to KEY]",
       .text = "count keys",
       .more = "There is no time limit unless --timeout is given: rc 12 if it is over.",
       .examples = {"kvctl count user:"},
       .max_arguments = 1,
       .choices = "KEY",
       .options = {kKeyPrefix, kFromKey, kToKey, kConsistency, kKeyEncoding}},
      {.name = "export",
       .alias = "",
       .usage = "[FILE|-] [--prefix PREFIX] [--format FORMAT] [--resume]",
       .text = "write keys and values to a file",
       .more = "Writes a line per key, in no order, to FILE or standard output: CSV or TSV if\n"
               "FILE ends in .csv or .tsv, else JSON lines. A further .gz compresses it. A key\n"
               "that exists throughout comes exactly once, but an export is no snapshot.\n"
               "\n"
               "FILE appears when it is complete, and only you may read it. Until then there are\n"
               "FILE.partial and FILE.resume, from which --resume continues after any\n"
               "interruption. There is no time limit unless --timeout is given: rc 12 if it is\n"
               "over.",
       .examples = {"kvctl export all.jsonl", "kvctl export all.jsonl --resume",
                    "kvctl export --prefix user: -", "kvctl export users.csv.gz --prefix user:"},
       .max_arguments = 1,
       .choices = "FILE",
       .options = {kKeyPrefix,
                   kFromKey,
                   kToKey,
                   {"format", 0, "FORMAT", "", "jsonl csv tsv; default by the name of FILE", false,
                    "jsonl|csv|tsv"},
                   {"resume", 0, "", "", "continue an interrupted export to FILE"},
                   kConsistency,
                   kKeyEncoding}},
      {.name = "import",
       .alias = "",
       .usage = "FILE|- [--format FORMAT] [--if-absent] [--dry-run]",
       .text = "put the keys of a file: JSON, CSV, .env, etcd, Consul",
       .more = "Tells the format from the name and the content, also of a gzipped file:\n"
               "  jsonl   {\"key\":\"a\",\"value\":\"1\"}, one after the other, as export writes\n"
               "  json    the same, in an array\n"
               "  object  {\"a\":\"1\",\"b\":2}\n"
               "  csv tsv rows of a key and a value, or a header with the names of the fields\n"
               "  env     NAME=VALUE\n"
               "  etcd    the output of etcdctl get --prefix -w json\n"
               "  consul  the output of consul kv export\n"
               "Further fields are ttl_ms or expires_at_ms, and encoding (utf-8 or base64).\n"
               "Of several lines with one key the last wins, with --if-absent the first. Lines\n"
               "that have expired by the cluster's clock are left out and counted. If the last\n"
               "line of a key has expired, the key keeps the value of the earlier line.\n"
               "\n"
               "A file is checked first, and a bad line means rc 11 with nothing written. A pipe\n"
               "is imported up to its first bad line. An import that stops names the line for\n"
               "--from-line. There is no time limit unless --timeout is given: rc 12 if it is\n"
               "over. A cluster's lower limits on keys and values show only while writing.",
       .examples = {"kvctl import all.jsonl", "zcat all.jsonl.gz | kvctl import -",
                    "kvctl import users.csv.gz --dry-run"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "FILE",
       .options = {{"format", 0, "FORMAT", "", "one of those above", false,
                    "jsonl|json|object|csv|tsv|env|etcd|consul"},
                   {"delimiter", 0, "SIGN", "", "of a table; default: comma, semicolon or tab"},
                   {"header", 0, "", "", "the first row of a table is no key"},
                   {"no-header", 0, "", "", "the first row of a table is a key"},
                   {"if-absent", 0, "", "", "leave keys that exist as they are"},
                   {"dry-run", 0, "", "", "check the lines, and write nothing"},
                   {"from-line", 0, "N", "", "skip the lines before line N"}}},
  };
}

std::span<const CommandSpec> BatchItemCommands() {
  static const std::vector<CommandSpec> commands = {
      ItemCommand("put", "KEY VALUE", 2,
                  {{"file", 0, "FILE"}, {"empty"}, kTtl, kTtlIfNew, kKeepTtl, kExpiresAt}),
      ItemCommand("del", "KEY", 1, {}),
      ItemCommand("ttl", "KEY --set TTL", 1, {kSetTtl, kExpiresAt, kClearTtl, kIfEnd}),
      ItemCommand("check", "KEY CONDITION", 1, {}),
  };
  return commands;
}

}  // namespace kvd::kvctl
