# shellcheck shell=sh
# restic init takes every failed read for a missing repository. It would then replace the master key, and no
# snapshot could be read any more. So it runs only if the store has said that there is no repository.
if ! restic cat config --no-lock >/dev/null 2>/tmp/why; then
  if ! grep -Eq 'The specified (key|bucket) does not exist' /tmp/why || ! restic init; then
    cat /tmp/why >&2
    echo "The backup is only on its volume. Check backup.restic.repository, the Secret and the store." >&2
    echo "If the repository is new, and the store does not say so, run restic init yourself." >&2
    exit 1
  fi
fi
key=$(kvctl keys --limit 1 -o json)
if [ -z "$key" ]; then
  echo "The cluster has no keys, so nothing is uploaded."
  exit
fi
# The cluster's id is restic's host, so a new cluster never expires the snapshots of an old one.
id=$(kvctl ping -o json | sed -n 's/.*"cluster_id":"\([^"]*\)".*/\1/p' | head -n 1)
cd /backup/kvd || exit

# An evicted pod leaves its lock in the repository, where restic respects it for 30 minutes. This file lists
# the pods whose upload has not finished. They have ended once this pod gets the file's flock.
exec 9>>/backup/uploaders
flock 9
restic unlock  # Only stale locks.
locks=$(restic list locks --no-lock --quiet)
abandoned=$locks
for lock in $locks; do
  holder=$(restic cat lock "$lock" --no-lock | sed -n 's/.*"hostname": *"\([^"]*\)".*/\1/p')
  grep -qxF -e "$holder" /backup/uploaders || abandoned=
done
[ -z "$abandoned" ] || restic unlock --remove-all
uname -n >&9

flock --shared . restic backup --host "${id:?the cluster did not answer}" --tag "kvd,$RELEASE" .
# --remove-all may have hit a backup that another cluster had just begun. The next Job prunes instead.
[ -n "$abandoned" ] || restic forget --host "$id" --group-by host --tag kvd --keep-daily "$KEEP_DAYS" --prune
restic check
: >/backup/uploaders
