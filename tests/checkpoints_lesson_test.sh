#!/bin/sh
# test: long computes
# The lessons on checkpoints from outside: a checkpoint costs what theory says, and only the rule that asks the
# receivers leaves orphans. In every ordering of a small run, nobody stays blocked and every order of coffee ends.
set -eu

tables=$("$LOCKSTEP_PROGRAM" measure checkpoints --quick)
echo "$tables"
echo "$tables" | grep -Eq '^restricted-checkpoints +8 +3 +6 +4 '
echo "$tables" | grep -Eq '^the same, asking receivers .* [1-9][0-9]* %$'

"$LOCKSTEP_PROGRAM" explore independent-checkpoints --timers announce=any --progress --audit
"$LOCKSTEP_PROGRAM" explore restricted-checkpoints --timers announce=any,give-up=any,ask=any --progress --audit
"$LOCKSTEP_PROGRAM" explore coffee-shop --timers repeat=any --progress --audit

# Here the first message reaches a member in its first state, so both have the number 0, which the audit must get right.
"$LOCKSTEP_PROGRAM" explore coordinated-checkpoints --audit
