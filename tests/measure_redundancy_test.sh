#!/bin/sh
# test: long computes
# The lessons in redundancy do what theory says, since `lockstep measure` ends with 1 otherwise, and show their point.
set -eu

shows() {
    tables=$("$LOCKSTEP_PROGRAM" measure "$1" --quick)
    shift
    for line in "$@"; do
        echo "$tables" | grep -Eq "$line" || { printf '%s\nmeasure: no line matches %s\n' "$tables" "$line"; exit 1; }
    done
}

shows secded '^\(72,64\) +1 +72 +72 +0 ' '^\(72,64\) +2 +2556 +0 +2556 ' '^\(8,4\) +4 +70 +0 +56 +14 \(14\)'
shows crc '^a CRC +1000 +0 +1000 ' '^a MAC +1000 +0 +0 +0 +0'
shows erasure '^ *6\+5 +462 +0 \(0\) +[1-9]' 'wrong data and no error'
shows retries '^backoff +[0-9.]+ \([0-9.]+\) +120 \(120\)' '^backoff with jitter +[0-9.]+ \([0-9.]+\) +(99.|1000) '
shows raid '^ *5 +5 +2 \+ 2 +6 \(6\) +0 \(0\) +0 \(0\) +[1-9][0-9]* of 720 +0$' '^ *10 +3 +0 \+ 2 +6 \(6\) +12 \(12\) '
shows stable '^stable storage +30 +12 +18 +0 ' '^both copies at once +30 +12 +12 +6 '
