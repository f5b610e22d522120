-- "The topology does not change." First a link fails and the leader is another, then a new machine takes the place of
-- the old leader. A client that has kept its one address is left behind. The nodes find each other again, so a client
-- that stays with a member, or knows several, goes on (the fourth of Deutsch's fallacies).
scenario "the topology changes: links fail, leaders move and machines are replaced"
chapter "architecture"
picture { hide = "YES,ACK,PRE-VOTE" }

group { protocol = "raft", nodes = 4, founders = 3 }
wait "S3 has commit=1"
ask("S1", "INCR n"):answers "1"

picture { from = "here" }
cut { "S1" }
wait "any leads with term>1"
ask("S1", "INCR n"):fails "CLUSTERDOWN"
picture { to = "here" }
ask("S2", "INCR n"):answers "2"

crash("S1")
heal()
admit("S4")
wait "500ms"
members({ 2, 3, 4 }, 4)
wait "S4 leads"
crash("S3")
print "of the three first machines only S2 is left"
ask("S2", "INCR n"):answers "3"
expect(state(1) == nil and state(3) == nil, "S2 and S4 have answered without S1 and S3")
ask("S4", "GET n"):answers "3"
