#!/bin/sh
# test: long computes unsanitized timeout=900
# The reliable multicasts from outside: their feedback agrees with theory, explorations are complete, and what each
# claims to mask is tight. Campaigns and missing rules are in mutants_test.sh.
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# says STATUS TEXT ARGUMENT...
says() {
    wanted=$1 text=$2 status=0
    shift 2
    "$LOCKSTEP_PROGRAM" "$@" >"$work/out" 2>&1 || status=$?
    [ "$status" -eq "$wanted" ] && grep -q "$text" "$work/out" && return
    echo "multicast: '$*' ended with $status, or does not say '$text':" >&2
    cat "$work/out" >&2
    exit 1
}

says 0 "leaves  *srm  *100 " measure feedback --quick --plot "$work/one.svg"
says 0 "| sender | srm | 100 |" measure feedback --quick --markdown --plot "$work/other.svg"
cmp "$work/one.svg" "$work/other.svg"
python3 -c 'import sys, xml.dom.minidom; xml.dom.minidom.parse(sys.argv[1])' "$work/one.svg"
says 2 "no measurement 'feeback'" measure feeback
says 2 "name one measurement" measure
for name in crc logging; do
    says 1 "nothing to draw" measure "$name" --plot "$work/one.svg"
done
cmp "$work/one.svg" "$work/other.svg"
says 1 "nothing to draw" measure logging --plot "$work/none.svg"
test ! -e "$work/none.svg"
says 1 "cannot write the plot" measure feedback --plot "$work/no/such.svg"

says 0 " 0 differ" explore ack-multicast --requests 1 --crashes 1 --audit
says 0 " 0 differ" explore nak-multicast --requests 1 --crashes 1 --audit
says 0 " 0 differ" explore srm --crashes 1 --audit
says 0 " 0 differ" explore hierarchical-multicast --timers resend=3 --crashes 1 --no-restart --audit
says 0 "complete: no violation" explore ack-multicast --requests 1 --timers resend=any --losses 2 --progress
says 0 "complete: no violation" explore nak-multicast --nodes 2 --request-at 1 --timers session=any --losses 2 --progress
says 1 "NAK-1" explore nak-multicast --nodes 2 --timers session=any --losses 1 --progress --break no-session

says 1 "PROGRESS a history buffer is still full" sim ack-multicast --dead 1 --faults none --seeds 1..2 --time 1s
for protocol in nak-multicast srm hierarchical-multicast; do
    says 0 " 0 violations" sim "$protocol" --nodes 7 --dead 3 --seeds 1..5 --time 5s
done
says 1 "outside the contract: byzantine" sim srm --nodes 5 --k 1 --faults byzantine --seeds 1..8 --time 10s
