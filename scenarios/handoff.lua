-- The front end accepts a connection, and chooses a back end by the request's first bytes (Tanenbaum and van Steen,
-- section 3.4.2). It holds later segments back until the connection is adopted. It never sees a response.
-- Keywords: bottleneck, request handling, three different tiers
-- Disagrees with --break bytes-dropped: HO-2
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --nodes 4  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL tcp-handoff SERVICE shapes MEMBERS 1,2,3,4
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo GET books  # prints 4, the back end
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo GET art  # prints 4
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CLOSE
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo GET art  # prints 3
scenario "TCP handoff: requests pass the front end, and responses do not"
chapter "architecture"
covers "AR-6"
picture { names = { "client", "front", "back 3", "back 4" } }
picture { layers = {
    "clients",
    "first tier: the front end",
    "second tier: back 3|second tier: back 4",
    "third tier: files or a database",
} }

group { protocol = "tcp-handoff", nodes = 4 }
wait "100ms"
ask(1, "GET books"):answers "4"
expect("2 notes holds back a segment", 1)
ask(1, "GET art"):answers "4" -- the connection stays where it is
expect("4 sends RESPONSE to 1", 2)
expect("2 sends RESPONSE", 0)
picture { to = "here" }
ask(1, "CLOSE"):answers "OK"
wait "4 has adopted=0"
ask(1, "GET art"):answers "3"
