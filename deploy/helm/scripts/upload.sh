# shellcheck shell=sh
# init never overwrites a repository.
if ! restic cat config --no-lock >/dev/null 2>/tmp/why && ! restic init; then
  cat /tmp/why >&2
  echo "The backup is only on its volume. Check backup.restic.repository and the Secret." >&2
  exit 1
fi
key=$(kvctl keys --limit 1 -o json)
if [ -z "$key" ]; then
  echo "The cluster has no keys, so nothing is uploaded."
  exit
fi
# The cluster's id is restic's host, so a new cluster never expires the snapshots of an old one.
id=$(kvctl ping -o json | sed -n 's/.*"cluster_id":"\([^"]*\)".*/\1/p' | head -n 1)
cd /backup/kvd || exit
restic unlock  # Only stale locks, such as that of a Job that was ended.
flock --shared . restic backup --host "${id:?the cluster did not answer}" --tag "kvd,$RELEASE" .
restic forget --host "$id" --group-by host --tag kvd --keep-daily "$KEEP_DAYS" --prune
restic check
