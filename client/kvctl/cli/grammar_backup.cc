#include "client/kvctl/cli/grammar_backup.h"

#include <string>

#include "client/kvctl/cli/grammar_data.h"

namespace kvd::kvctl {

std::vector<CommandSpec> BackupCommands() {
  static const std::string rate =
      "create: per second, default " + std::string(kDefaultBackupRate) + "; 0: no limit";
  return {
      {.name = "backup",
       .alias = "",
       .usage = "create|list|verify|prune|pin|unpin DIR",
       .text = "back up a running cluster, and manage the backups",
       .more = "create adds a whole backup to DIR, and stores only values that DIR lacks. It has\n"
               "every write that was acknowledged before the command began. Each partition is\n"
               "exact at one moment, but the moments differ: of two writes during the backup, it\n"
               "may have only the later one. A batch is never split. After an interruption, run\n"
               "it again. It needs the right to read the whole prefix. - is a pipe.\n"
               "\n"
               "The others need no cluster. verify names every damaged file: rc 11. prune keeps\n"
               "the latest N backups of each cluster and prefix, those of --keep-within, and\n"
               "those that are pinned or renamed. It verifies them first. There is no time limit\n"
               "unless --timeout is given: rc 12 if it is over.",
       .examples = {"kvctl backup create backups", "kvctl backup list backups",
                    "kvctl backup verify backups", "kvctl backup prune backups --keep 7",
                    "kvctl backup prune backups --keep-within 30d", "kvctl backup pin backups",
                    "kvctl backup create - --prefix user: --rate 50MiB"},
       .min_arguments = 2,
       .max_arguments = 2,
       .choices = "create|list|verify|prune|pin|unpin FILE",
       .options = {{.name = "prefix",
                    .value = "PREFIX",
                    .text = "create: only the keys that begin with PREFIX",
                    .choices = "KEY",
                    .once = true},
                   {"rate", 0, "SIZE", "", rate},
                   {"metrics-file", 0, "FILE", "", "create: metrics of a success, for Prometheus"},
                   {"backup", 0, "NAME", "", "verify, pin, unpin: this backup"},
                   {"keep", 0, "N", "", "prune: how many backups stay, 1 or more"},
                   {"keep-within", 0, "TIME", "", "prune: keep those of TIME before the latest"},
                   kKeyEncoding}},
      {.name = "restore",
       .alias = "",
       .usage = "DIR|- [--backup NAME] [--prefix P] [--overwrite] [--plan]",
       .text = "put the keys of a backup into any cluster",
       .more = "Keys that exist are kept, keys that have expired are left out, and both are\n"
               "counted. No key is deleted. After an interruption, run it again. Each partition\n"
               "of the backup is exact at its own moment, see kvctl help backup.\n"
               "\n"
               "--overwrite asks first if the backup is of another cluster and there are keys\n"
               "to overwrite; --yes answers. With an empty prefix it needs --confirm.\n"
               "\n"
               "Keys get new versions. Found a new cluster with the cluster.first_index that\n"
               "--plan prints, so that no old version matches by accident.\n"
               "\n"
               "Damage in DIR is rc 11, and a cluster that is too small rc 9, with nothing\n"
               "written. A pipe is checked while it is restored; --plan checks it beforehand.\n"
               "There is no time limit unless --timeout is given: rc 12 if it is over.",
       .examples = {"kvctl restore backups", "kvctl restore backups --plan",
                    "kvctl restore backups --prefix user: --overwrite",
                    "cat all.kvd | kvctl restore -"},
       .min_arguments = 1,
       .max_arguments = 1,
       .choices = "FILE",
       .options = {{"backup", 0, "NAME", "", "this backup instead of the latest"},
                   {.name = "prefix",
                    .value = "P",
                    .text = "only the keys that begin with P",
                    .once = true},
                   {"overwrite", 0, "", "", "replace keys that exist"},
                   {"confirm", 0, "CLUSTER", "", "its name, to overwrite if P is empty"},
                   {"plan", 0, "", "", "check, and write nothing; needs no cluster"},
                   kKeyEncoding}},
  };
}

}  // namespace kvd::kvctl
