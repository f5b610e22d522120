-- A DNS query is a linearizable read. A leader that is cut off still has the old value, but cannot confirm that it
-- leads (Ongaro 2014, 6.4), so it answers SERVFAIL and a resolver goes on to another node.
-- Disagrees with --break read-without-round: SERVFAIL
scenario "DNS never answers with a value that has been overwritten"

group { protocol = "raft", fronts = "dns,dns-prefix=dns:" }
wait "S1 leads"
ask("S1", "SET dns:primary old"):answers "OK"
ask("S1", "dns/udp TXT primary.lockstep"):answers "old"

picture { from = "here" }
cut { 1 }
local stale = ask("S1", "dns/udp TXT primary.lockstep")
local leader = wait("any leads").node
ask(leader, "SET dns:primary new"):answers "OK"
ask("S3", "dns/udp TXT primary.lockstep"):answers "new"
stale:fails "SERVFAIL"

-- When the node dies, a connection breaks, and a datagram just gets no answer.
picture { to = "here" }
local stream, datagram = ask("S1", "dns/tcp TXT primary.lockstep"), ask("S1", "dns/udp TXT primary.lockstep")
wait "5ms"
crash("S1")
stream:is_lost()
heal()
restart("S1")
wait "S1 has role=follower term=2"
ask("S1", "dns/tcp TXT primary.lockstep"):answers "new"
datagram:is_open()
