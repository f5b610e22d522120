-- Pessimistic logging pays a write to disk on each hop, and after a crash only one process goes back. Optimistic
-- logging pays nothing on the way, and a crash here rolls back all four. Causal logging has the advantages of both, and
-- pays with larger messages (Alvisi and Marzullo 1998).
-- Keywords: pessimistic protocol
scenario "pessimistic, optimistic and causal logging: pay on each message, or after a crash"
chapter "recovery"
covers "REC-6"

local costs = lockstep "measure logging --quick":exits(0)
costs:says "pessimistic receiver 2.10"
costs:says "optimistic receiver 0.10"
costs:says "causal receiver 0.10"

local PIGGYBACK, GO_BACK = 5, 9
local pessimistic, optimistic = costs:numbers "pessimistic receiver", costs:numbers "optimistic receiver"
local causal = costs:numbers "causal receiver"
expect(pessimistic[GO_BACK] == 1 and causal[GO_BACK] == 1, "pessimistic and causal: only the crashed one goes back")
expect(optimistic[GO_BACK] == 4, "optimistic: all four go back")
expect(causal[PIGGYBACK] > math.max(pessimistic[PIGGYBACK], optimistic[PIGGYBACK]), "causal has the largest messages")
