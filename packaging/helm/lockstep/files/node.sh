#!/bin/sh
# Starts a pod's node. The pod never changes the cluster's members: it is a founder, or it waits until the controller
# has invited its address. So it needs to know neither `replicas` nor why it was stopped.
set -eu
# shellcheck source=packaging/helm/lockstep/files/common.sh
. /chart/common.sh

if [ "$MAINTENANCE" = true ]; then
    echo "the node does not run, because the chart's value maintenance is true"
    pause infinity
fi

if [ -z "$LOCKSTEP_REQUIREPASS" ]; then
    echo "the node does not start, because the password in the Secret of auth.existingSecret is empty; set one" >&2
    exit 2
fi

# Only the node writes this file, once the cluster has removed it for good. It goes last, in case the pod dies here.
if [ -e /data/removed ]; then
    echo "this volume's node was removed from the cluster, so its data is deleted"
    find /data -mindepth 1 -maxdepth 1 ! -name removed ! -name lost+found -exec rm -rf {} +
    sync /data
    rm /data/removed
    sync /data
fi

pod=${POD##*-}
# The Service leads only to ready nodes. The two pods after the founders also answer when the cluster has no quorum.
contacts=$NAME.$NAMESPACE.svc:$PORT,$(host $((FOUNDERS + 1))):$PORT,$(host $((FOUNDERS + 2))):$PORT
peers=$(for each in $(seq $FOUNDERS); do echo "$each=$(host "$each"):17001"; done | paste -s -d ,)
set -- server --config /chart/lockstep.conf --advertise "$(host "$pod"):7001"
[ ! -e /zone/name ] || set -- "$@" --zone "$(cat /zone/name)"

[ ! -e /data/joined ] || exec lockstep "$@" --join "$contacts"

# There is a cluster if a contact answers, or if a pod after the founders exists, since the controller adds those only
# to a cluster that runs.
has_cluster() {
    for each in $((FOUNDERS + 1)) $((FOUNDERS + 2)); do
        ! getent hosts "$(host "$each")" >/dev/null || return 0
    done
    pod_nodes "$contacts" >/dev/null 2>&1
}

# --init founds one only when the volumes of all founders are empty.
if [ "$pod" -le $FOUNDERS ] && { [ -e /data/identity ] || [ -e /data/inventory ] || ! has_cluster; }; then
    exec lockstep "$@" --id "$pod" --peers "$peers" --init
fi

# The volume is empty, so the pod is new to the cluster, or has lost its disk and gets its former id back.
until id=$(id_of "$pod" "$(pod_nodes "$contacts")") && [ -n "$id" ]; do
    echo "waiting until the cluster at $contacts lists this pod"
    pause 2
done
exec lockstep "$@" --join "$contacts" --id "$id"
