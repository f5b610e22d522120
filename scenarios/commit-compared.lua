-- Each commit protocol runs one transaction, and its messages, forced writes and delays are counted. Presuming an
-- outcome saves the acknowledgements for it. Not to block costs more: two delays in three-phase commit, and one in
-- commit by consensus (Mohan, Lindsay and Obermarck 1986; Gray and Lamport 2006).
scenario "what a transaction costs under each commit protocol"
chapter "commit"
covers "DC-1 DC-2 DC-4 DC-5"

local costs = lockstep "measure commit --quick":exits(0)
costs:says "two-phase-commit commit 5 20 16 4 2 12 3 equal"
costs:says "presumed-commit commit 5 15 12 3 1 7 3 equal"
costs:says "three-phase-commit commit 5 27 24 3 3 15 5 equal"
costs:says "paxos-commit commit 5 23 22 2 2 8 4 equal"
