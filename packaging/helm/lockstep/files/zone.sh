#!/bin/sh
# Looks up the zone of the pod's machine, for node.sh. Kubernetes tells a pod only the name of its machine.
set -eu
# shellcheck source=packaging/helm/lockstep/files/common.sh
. /chart/common.sh

json=$(api GET "/api/v1/nodes/$MACHINE")
field "$ZONE_LABEL" "$json" >/zone/name
if ! grep -q . /zone/name; then
    echo "the machine $MACHINE has no label $ZONE_LABEL; label it, or change zones.label" >&2
    exit 1
fi
