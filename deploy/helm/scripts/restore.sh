# shellcheck shell=sh disable=SC2086  # OPTIONS has several words.
# manual/reference/kubernetes.md describes SNAPSHOT, OPTIONS, CONFIRM and UNDO.
set -f
export XDG_STATE_HOME=/backup/state  # The records of kvctl undo outlive the Job.
refuse() {
  echo "Nothing was restored. $1" >&2
  echo "manual/reference/kubernetes.md shows how to give the Job a variable." >&2
  exit 1
}

[ "$UNDO" != yes ] || exec kvctl undo --yes $OPTIONS
case " $OPTIONS " in
  *" --plan "* | *" --dry-run "*) ;;
  *)
    key=$(kvctl keys --limit 1 -o json -t 5m)
    [ -z "$key" ] || [ "$CONFIRM" = "$RELEASE" ] ||
      refuse "The cluster has keys. To restore into it, or to continue, set CONFIRM=$RELEASE"
    ;;
esac

folder=/backup/kvd
if [ -n "$RESTIC_REPOSITORY" ] && [ "$SNAPSHOT" != volume ]; then
  if [ -z "$SNAPSHOT" ]; then
    restic snapshots --no-lock --tag kvd
    clusters=$(restic snapshots --no-lock --tag kvd --json |
      grep -o '"hostname":"[^"]*"' | sort -u | wc -l)
    [ "$clusters" = 1 ] ||
      refuse "The snapshots are of $clusters clusters. Set SNAPSHOT to an ID above, or to volume."
  fi
  folder=/download/kvd
  restic restore "${SNAPSHOT:-latest}" --no-lock --tag kvd --target "$folder"
fi
kvctl backup list "$folder"
exec kvctl restore "$folder" $OPTIONS
