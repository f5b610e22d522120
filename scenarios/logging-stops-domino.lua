-- Two processes send to each other in turn, as in checkpoints-domino, and one crashes. Each delivery is in a log, so
-- the one that crashed replays its messages in the old order and arrives at the state that it had. The other one rolls
-- nothing back (Elnozahy et al. 2002, section 4).
-- Keywords: piecewise deterministic model, piece-wise, state intervals, nondeterministic event, receiver-based logging,
-- Keywords: recovery lines
scenario "message logging: a replay rebuilds the crashed process, and there is no domino effect"
chapter "recovery"
covers "REC-6 REC-2"
picture { names = { "P", "Q" }, hide = "STATUS,RECOVERY,LOG,clients" }

group { protocol = "pessimistic-logging", nodes = 2, with = "at=receiver" }
wait "300ms"
ask(1, "RELAY 2121")
wait { "1 has delivered=2", "2 has delivered=2" }
wait "3ms"
crash(2, "5ms")
wait("2 notes replays m#", 2)
wait "5ms"
expect "2 has delivered=2"
expect "1 has delivered=2 rollbacks=0"
