#!/bin/sh
# test: long unsanitized
# A campaign that is run in parts, one after another or side by side, has the report of one that is run whole.
set -eu
program=${LOCKSTEP_PROGRAM:-build/lockstep}
jobs=$(nproc)

# Interrupted and resumed: by kill -9 again and again, by SIGINT; the report is that of one uninterrupted run.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
fail() {
    echo "campaign: $1" >&2
    exit 1
}
sums() { sed 's/, [0-9]* events\/s$//' "$1"; }
rule='--break sessions-not-kept --seeds 1..200'
# shellcheck disable=SC2086
"$program" sim raft $rule >"$work/whole" || true
for _ in 1 2 3; do
    # shellcheck disable=SC2086
    "$program" sim raft $rule --resume "$work/journal" >/dev/null 2>&1 &
    victim=$!
    sleep 1
    kill -9 "$victim" 2>/dev/null || true
    wait "$victim" 2>/dev/null || true
done
status=0
# shellcheck disable=SC2086
timeout --foreground -s INT 1 "$program" sim raft $rule --jobs 2 --resume "$work/journal" >"$work/interrupted" || status=$?
tail -1 "$work/interrupted" | grep -Eq '^[0-9]+ runs, ' || fail "an interrupted campaign does not say what it did"
# shellcheck disable=SC2086
"$program" sim raft $rule --jobs "$jobs" --resume "$work/journal" >"$work/resumed" || true
sums "$work/whole" >"$work/a"
sums "$work/resumed" >"$work/b"
diff "$work/a" "$work/b" || fail "a resumed campaign has another report"
status=0
error=$("$program" sim raft --seeds 1..200 --resume "$work/journal" 2>&1) || status=$?
[ "$status" -eq 1 ] || fail "a journal of other options ended with $status"
case $error in *"other options"*) ;; *) fail "a journal of other options is not refused: $error" ;; esac

# The seeds dealt out over ranks: the report of one process.
if ! command -v mpirun >/dev/null; then
    echo "skipped: mpirun is not installed, so the ranks of an MPI job were not tried"
    exit 0
fi
rule='--break sessions-not-kept --seeds 1..40 --hash'
# shellcheck disable=SC2086
"$program" sim raft $rule >"$work/alone" || true
mpi() { OMPI_MCA_rmaps_base_oversubscribe=1 mpirun --oversubscribe --allow-run-as-root -n 2 "$@" 2>"$work/error"; }
# shellcheck disable=SC2086
mpi "$program" sim raft $rule >"$work/ranks" || true
sums "$work/alone" >"$work/a"
sums "$work/ranks" >"$work/b"
diff "$work/a" "$work/b" || fail "the ranks' report is another one: $(cat "$work/error")"
# Without its plugin the program says what is missing.
cp "$program-lab" "$work/lonely"
mpi "$work/lonely" sim raft --seeds 1..2 >/dev/null && fail "a program without its plugin ran under mpirun"
grep -q 'the plugin for Open MPI is neither' "$work/error" || fail "what is missing is not said: $(cat "$work/error")"
echo "campaigns go on, and ranks agree with one process"
