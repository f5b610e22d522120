#!/bin/sh
# What the chart's scripts share. NAME is the StatefulSet's name, and pod N is called NAME-N.

# The first process of a container gets no signal for which it has no handler.
trap 'exit 143' TERM

# Pods 1 to 3 found the cluster, and no value of `replicas` takes them away.
export FOUNDERS=3

# The name of pod $1 in DNS.
host() {
    echo "$NAME-$1.$NAME-nodes.$NAMESPACE.svc"
}

# Prints "POD ID UP" for each pod that is a node of the cluster and is not leaving it. Ids are never reused, so a pod's
# number and its node's id differ once it has left and come back. It asks at the addresses $1.
pod_nodes() {
    listing=$(lockstep member list --address "$1") || return
    printf '%s\n' "$listing" | awk -v name="$NAME" '$3 ~ "^" name "-[0-9]+[.]" name "-nodes[.:]" && $4 != "leaving" {
        print substr($3, length(name) + 2) + 0, $1, $5 }' | sort -n
}

# Prints the id of pod $1 in the list $2 from pod_nodes, or nothing.
id_of() {
    echo "$2" | awk -v pod="$1" '$1 == pod { id = $2 } END { print id }'
}

# api METHOD PATH [TYPE BODY] prints the API server's reply, which is one line of JSON.
api() {
    account=/var/run/secrets/kubernetes.io/serviceaccount
    reply=$(echo "Authorization: Bearer $(cat $account/token)" | curl --silent --show-error --fail-with-body \
        --max-time 20 --noproxy '*' --cacert $account/ca.crt --header @- --request "$1" \
        ${3:+--header "Content-Type: $3" --data "$4"} \
        "https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT$2?pretty=false" 2>&1) && printf '%s\n' "$reply" && return
    echo "$1 $2 failed: $reply" >&2
    return 1
}

# Prints the string that follows the key $1 in the JSON $2.
field() {
    printf '%s\n' "$2" | sed -n 's|.*"'"$1"'":"\([^"]*\).*|\1|p'
}

# The same for a number. A label or an annotation with that key does not match, since its value is a string.
number() {
    printf '%s\n' "$2" | sed -n 's|.*"'"$1"'":\([0-9]\{1,\}\).*|\1|p'
}

# Unlike a plain sleep, this lets the handler of SIGTERM run.
pause() {
    sleep "$1" &
    wait $!
}
