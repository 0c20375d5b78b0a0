# shellcheck shell=sh disable=SC2153  # templates/check.yaml sets the variables.
# Runs before an install, upgrade or rollback. The variables have the new values, and /etc/kvd the present
# ones. It needs the cluster's answer only for risky changes, so that an upgrade can mend a cluster that is down.
refuse() {
  [ ! -e /etc/kvd/founded ] || set -- "$@" "If this was a rollback, Helm takes it to be in progress until:" "  $UNBLOCK"
  printf ' %s \n' "$@" "Nothing has changed." >&2  # The blanks are for Helm 4, which shows this as one line.
  exit 1
}

# No node runs if DNS works, and has no address for the nodes.
nodes_may_run() {
  getent hosts "$NAME-nodes.$NAMESPACE.svc" >/dev/null || ! getent hosts kubernetes.default.svc >/dev/null
}

refuse_until_stopped() {
  refuse "$@" "To stop all nodes and keep their volumes:" "  kubectl -n $NAMESPACE delete statefulset $NAME --cascade=foreground" \
    "Then wait a minute for DNS, and apply the new values again."
}

printf '%s\n' "$FILE" >/tmp/cluster.yaml
kvd --config /tmp/cluster.yaml --check-config || refuse "Correct the values, usually those below settings or env."
if [ -n "$OWN_SECRET" ]; then
  for i in $(seq 0 $((NODES - 1))); do
    kvd --config /tmp/cluster.yaml --check-config --node "$NAME-$i" --data-dir /tmp/data >/dev/null ||
      refuse "$NAME-$i cannot start with the Secret $OWN_SECRET. Give it what values.yaml lists for tls.secrets."
  done
  [ -e /etc/kvd-admin/tls.key ] || refuse "The Secret of tls.secrets.admin is missing, or has no tls.key. Create it."
fi
[ -n "${ZONE-not asked for}" ] ||
  refuse "Pods get no label topology.kubernetes.io/zone here. See zones in values.yaml, or add --set zones=false"

# A rollout would stop at its first pod, which cannot talk with nodes that are too old. If that pod were told
# that all nodes are stopped, it could not go back either.
if [ "$NODES" -gt 1 ] && nodes_may_run && ! KVCTL_CLUSTER_FILE=/tmp/cluster.yaml kvctl ping -t 10s -o json >/tmp/ping 2>&1; then
  ! grep -q NODE_TOO_OLD /tmp/ping ||
    refuse_until_stopped "The nodes are too old for a rolling upgrade to this image. Upgrade to 0.13.0 first, and finish that upgrade." \
      "Or stop all nodes, and add --set env.KVD_ALL_NODES_STOPPED=1, after which there is no way back."
  [ -z "$KVD_ALL_NODES_STOPPED" ] ||
    refuse_until_stopped "env.KVD_ALL_NODES_STOPPED is set, but pods exist that may run an older release. Remove it, or stop them."
fi

[ -e /etc/kvd/founded ] || exit 0
founded=$(cat /etc/kvd/founded) nodes=$(cat /etc/kvd/nodes) replicas=$(cat /etc/kvd/replicas)
[ "$FOUNDED" = "$founded" ] || refuse "The cluster cannot change to $FOUNDED. Add --set $founded"

# Helm refuses this switch by itself, but a tool that only renders the chart cannot see the nodes.
plaintext='^tls: { mode: disabled'
if [ "$(grep -c "$plaintext" /etc/kvd/cluster.yaml)" != "$(grep -c "$plaintext" /tmp/cluster.yaml)" ] && nodes_may_run; then
  refuse_until_stopped "tls.plaintext cannot change while nodes run, because nodes with and without TLS do not talk."
fi
[ "$NODES" -lt "$nodes" ] || [ "$REPLICAS" != "$replicas" ] || exit 0

# A node that is cut off may have an old list of members.
if ! kvctl status -t 20s -o json | tee /tmp/status | grep -q '"partitions_unavailable":0[,}]' ||
  grep -q '"state":"founding"\|"awaits_admission":true' /tmp/status ||
  ! kvctl nodes -t 20s -o json >/tmp/members; then
  refuse "The cluster does not serve, so its members are unknown. Add --set nodes=$nodes,replicas=$replicas" \
    "and see: $KVCTL status" \
    "If it was never founded, or its volumes are gone, see manual/kubernetes.md#uninstall"
fi
grep -q "\"replication_wished\":${REPLICAS}[,}]" /tmp/status || [ "$REPLICAS" = "$replicas" ] ||
  refuse "Helm does not change the replicas. Upgrade with --set replicas=$replicas, or first run:" \
    "  $KVCTL replicas $REPLICAS --yes --wait"

set --
for i in $(seq $((nodes - 1)) -1 "$NODES"); do
  case $(grep "\"name\":\"$NAME-$i\"" /tmp/members) in
    "") continue ;;
    *'"state":"down"'*) set -- "$@" "$NAME-$i is down, but has not left. If it is lost for good:" \
      "  $KVCTL remove $NAME-$i --confirm $NAME-$i --wait" "Otherwise start it, and run:" ;;
    *) set -- "$@" "$NAME-$i has not left the cluster. Run:" ;;
  esac
  set -- "$@" "  $KVCTL leave $NAME-$i --yes --wait"
done
[ $# = 0 ] || refuse "$@" "To keep all nodes instead, upgrade with --set nodes=$nodes"
