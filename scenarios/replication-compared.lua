-- The stronger the consistency, the longer a write waits. A quorum register waits for two round trips, a primary for
-- one or two, and a causal memory for none. Each protocol runs with 3, 5 and 8 members, and its messages are counted.
-- Keywords: performance and scalability, weak and strict consistency
scenario "what a write and a read cost under each way to replicate"
chapter "replication"
covers "REP-1 REP-2 REP-3 REP-4 REP-5"

local costs = lockstep "measure replication":exits(0)
costs:says "weighted-quorums write 8 16 28 4n - 4 4 4"
costs:says "primary-backup write at a backup 6 10 16 2n 4 4"
costs:says "causal-memory write 4 8 14 2n - 2 0 0"
