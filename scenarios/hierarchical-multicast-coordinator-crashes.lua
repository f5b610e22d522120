-- The sender's children are 2 and 3, which coordinate 4, 5 and 6, 7 (Tanenbaum and van Steen, 2nd edition, 8.4.2). A
-- coordinator repairs for its subgroup and acknowledges for all of it. When it dies before it could repair, the sender
-- still has the message, and adopts the subgroup.
-- Disagrees with --break ack-for-itself: 1 has first1=2
-- Disagrees with --break no-adoption: 4 has delivered=2
scenario "a coordinator repairs for its subgroup; when it dies, its parent does"
chapter "multicast"
covers "MC-4"
picture { hide = "P3,P6,P7,clients" }

group { protocol = "hierarchical-multicast", nodes = 7 }

wait "50ms"
lose("1 sends DATA to 4", 1)
ask(1, "PUBLISH news one"):answers "OK"
wait "2 sends REPAIR to 4"
wait "1 has first1=2"
expect("any sends ACK to 1", 2)
expect("1 sends REPAIR", 0)

lose("1 sends DATA to 4", 1)
ask(1, "PUBLISH news two"):answers "OK"
wait "10ms"
expect "1 has first1=2"
local nodes, lines = { { 1 } }, {}
for node = 2, 7 do
    nodes[node] = { node }
    lines[node - 1] = { tonumber(state(node).parent1), node }
    nodes[lines[node - 1][1]].colour = "amber"
end
draw { title = "the tree before the crash", nodes = nodes, lines = lines, remarks = { "amber: a coordinator" } }
crash(2)
wait "1 notes takes for silent with value=2"
wait "4 has delivered=2 parent1=1"
picture { to = "here" }

restart(2)
wait "1 has first1=3 children1=2"
expect "4 has parent1=2"
