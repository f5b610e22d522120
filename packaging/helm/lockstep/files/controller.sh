#!/bin/sh
# Brings the cluster to the chart's values: its members, the number and the revision of its pods, and its users.
#
# Kubernetes cannot be told to wait before it stops a pod, so the StatefulSet stops none by itself: the chart gives it
# no number of replicas, and it updates a pod only when that is deleted. Each pass here looks at the present state and
# takes one step, so the script may be killed at any time. Its pod is ready when nothing is left to do.
set -fu
# shellcheck source=packaging/helm/lockstep/files/common.sh
. /chart/common.sh

SET=/apis/apps/v1/namespaces/$NAMESPACE/statefulsets/$NAME
PODS=/api/v1/namespaces/$NAMESPACE/pods
# A set of permissions that allows nothing. It tells the chart's users from those that were made by hand.
MARK='(~managed-by-helm'
fitted='' applied='' told=''

# A step that is not done returns 1 through this.
waits() {
    [ "$*" = "$told" ] || echo "$*"
    told=$*
    return 1
}

has() {
    printf '%s\n' "$2" | grep -q "$1"
}

is_ready() {
    has '"type":"Ready",[^}]*"status":"True"' "$1"
}

scale() {
    api PATCH "$SET/scale" application/merge-patch+json "{\"spec\":{\"replicas\":$1}}" >/dev/null &&
        waits "changed the number of pods from $pods to $1"
}

# ---- members ----

look_at_cluster() {
    nodes=$(pod_nodes "$LOCKSTEP_CLI_ADDRESS")
    answered=$?
    last=$(echo "$nodes" | awk -v last=$FOUNDERS '$1 > last { last = $1 } END { print last }')
}

# The nodes leave all their groups before their pods go. The list may be out of date, but a removed node is never ready.
shrink() {
    leavers=$(echo "$nodes" | awk -v replicas="$REPLICAS" '$1 > replicas { print $2 }' | tail -n 16)
    [ -n "$leavers" ] || [ "$pods" -gt "$last" ] || return 0
    # shellcheck disable=SC2086
    lockstep member fit $leavers || waits "cannot remove nodes yet, so their pods stay" || return
    look_at_cluster
    [ $answered = 0 ] && [ "$pods" -gt "$last" ] || return
    for pod in $(seq $((last + 1)) "$pods"); do
        ! is_ready "$(api GET "$PODS/$NAME-$pod")" || waits "waiting until $NAME-$pod gets no more clients" || return
    done
    scale "$last"
}

# Pods are added one at a time. The first N are then spread evenly over the zones, whichever N the cluster shrinks to.
grow() {
    for pod in $(seq "$REPLICAS"); do
        if [ -z "$(id_of "$pod" "$nodes")" ]; then
            lockstep member invite "$(host "$pod"):17001"
            return 1
        fi
        has "^$pod .* yes" "$nodes" || waits "waiting until the node of $NAME-$pod is up" || return
    done
    [ "$fitted" = "$nodes" ] || lockstep member fit || return
    fitted=$nodes
}

# ---- rolling updates ----

# Deletes the outdated pods in which no node runs, and chooses the next of the others, preferring one that is not ready.
look_at_pods() {
    next='' next_is_ready='' awaited=''
    [ "$(number updatedReplicas "$set")" != "$pods" ] || return 0
    for pod in $(seq "$pods" -1 1); do
        json=$(api GET "$PODS/$NAME-$pod" 2>/dev/null)
        if [ -z "$json" ] || has '"deletionTimestamp"' "$json"; then
            awaited=$pod
        elif [ "$(field controller-revision-hash "$json")" = "$(field updateRevision "$set")" ]; then
            is_ready "$json" || awaited=$pod
        elif [ "$MAINTENANCE" = true ] || has '"MAINTENANCE","value":"true"' "$json" ||
            ! has '"state":{"running"' "$json"; then
            api DELETE "$PODS/$NAME-$pod" >/dev/null && echo "deleted $NAME-$pod to update it"
            awaited=$pod
        elif ! is_ready "$json"; then
            next=$pod next_is_ready=''
        elif [ -z "$next" ]; then
            next=$pod next_is_ready=yes
        fi
    done
}

# An eviction respects the disruption budget, so it does not coincide with the drain of a machine.
roll() {
    [ -z "$awaited" ] || waits "waiting until $NAME-$awaited is ready" || return
    [ -n "$next" ] || return 0
    id=$(id_of "$next" "$nodes")
    if [ -n "$id$next_is_ready" ]; then
        verdict=$(lockstep status --can-stop "$id" 2>&1) || waits "$NAME-$next is not updated yet: $verdict" || return
    fi
    api POST "$PODS/$NAME-$next/eviction" application/json \
        "{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"$NAME-$next\"}}" >/dev/null &&
        waits "evicted $NAME-$next to update it"
}

# ---- users ----

ask() {
    [ "$LOCKSTEP_CLI_TLS" = no ] || set -- --tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key "$@"
    timeout 30 redis-cli -e -h "$NAME.$NAMESPACE.svc" -p "$PORT" "$@"
}

# USERS has a line "NAME RULE..." for each user, and /users/NAME its password.
set_users() {
    for user in $(printf '%s\n' "$USERS" | cut -d ' ' -f 1); do
        grep -q . "/users/$user" || waits "cannot set the user $user, because its Secret's password is empty" || return
    done
    wanted=$(printf '%s\n' "$USERS" | while read -r user rules; do
        [ -n "$user" ] || continue
        printf '%s reset on #%s %s\n' "$user" "$(sha256sum <"/users/$user" | cut -c 1-64)" "$rules"
    done)
    [ "$applied" != "users $wanted" ] || return 0
    present=$(ask ACL LIST) || return
    for user in $(printf '%s\n' "$present" | grep -F "$MARK" | cut -d ' ' -f 2); do
        printf '%s\n' "$wanted" | cut -d ' ' -f 1 | grep -qxF "$user" && continue
        ask ACL DELUSER "$user" >/dev/null && echo "deleted the user $user" || return
    done
    printf '%s\n' "$wanted" | while read -r user words; do
        # shellcheck disable=SC2086
        [ -z "$user" ] || ask ACL SETUSER "$user" $words "$MARK)" >/dev/null ||
            waits "cannot set the user $user; check users.$user.rules" || exit
    done && applied="users $wanted"
}

# ---- all of it ----

pass() {
    set=$(api GET "$SET") || return
    pods=$(number 'spec":{"replicas' "$set")
    has "$CHECKSUM" "$set" && [ "$(number observedGeneration "$set")" = "$(number generation "$set")" ] ||
        waits "waiting until the StatefulSet is up to date" || return
    [ "$pods" -ge $FOUNDERS ] || scale $FOUNDERS || return
    look_at_pods
    if [ "$MAINTENANCE" = true ]; then
        [ "$(number updatedReplicas "$set")" = "$pods" ] || return
    else
        look_at_cluster
        [ $answered = 0 ] || waits "waiting until a node answers" || return
        [ "$pods" -ge "$last" ] || scale "$last" || return
        set_users
        users_status=$?
        shrink && roll && grow && [ $users_status = 0 ] || return
    fi
    [ "$(number readyReplicas "$set")" = "$pods" ] || waits "waiting until all pods are ready"
}

rm -f /tmp/settled
while :; do
    if pass; then
        waits "the cluster is as the chart's values say"
        touch /tmp/settled
        pause 5
    else
        rm -f /tmp/settled
        pause 1
    fi
done
