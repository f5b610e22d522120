-- A new view decides every number that an earlier one may have committed (Castro and Liskov 2002, 3.2.4). S3 lacks the
-- request of number 2, so it cannot accept what view 2 has decided there, and a restart makes it forget that offer. The
-- lying primary S2 then offers it a null request. If S3 accepted that, it would be the one correct witness that the
-- liar needs in the next view change, and the null request would replace a write that was acknowledged.
-- Disagrees with --break decided-offered-again: PBFT-2
scenario "a lying primary cannot offer another request at a number that its view has decided"
chapter "agreement"
covers "AG-9"
picture { hide = "S1,clients,faults,timeouts,executed,REQUEST,PREPARE,COMMIT,PRE-PREPARE 1 null,PRE-PREPARE 3" }

group { protocol = "pbft", nodes = 4, elections = { "200ms", "200ms", "200ms", "200ms" } }

wait { "S1 starts", "S2 starts", "S3 starts", "S4 starts" }
wait "20ms"
ask("S4", "SET x first"):answers "OK"
wait { "S2 has executed=1", "S3 has executed=1", "S4 has executed=1" }

-- Number 2 is committed without S3.
local lacks = { lose "any sends BODY to S3", lose "S1 sends STATUS" }
lose("S4 sends REQUEST to S3", 1)
ask("S4", "SET x second"):answers "OK"
wait "S2 has executed=2"
expect "S3 has executed=1"

-- S1 is cut off, and S2 becomes the primary.
picture { from = "here" }
print "number 2 is committed, but S3 lacks its request"
cut { 1 }
attack("S2", "replace-decided")
ask("S4", "SET y 1")
wait "S3 notes NEW VIEW"
wait "10ms"
crash("S3", "10ms")
wait "S3 starts"
wait "S3 receives PRE_PREPARE from S2 with view=2 number=2 digest0=0"
wait "10ms"
print "S3 does not accept: view 2 has decided number 2"
picture { to = "here" }

-- In view 3 the liar claims that the null request has prepared. That decides nothing until S1 is back.
wait "S3 receives VIEW_CHANGE from S2 with view=3"
wait "100ms"
expect("any stores ACCEPTED with number=2 digest0=0", 0)
undo("attack", 2)
heal()
wait("S3 has executed>=3", "20s")
ask("S3", "GET x"):answers "second"
