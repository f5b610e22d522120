-- One branch of a bank deposits while the other adds interest: the balance depends on the order. Both messages have the
-- same logical time, so the lower process goes first, and nobody delivers before it has heard that time from everybody
-- (Lamport 1978).
-- Keywords: breaking ties
-- Disagrees with --break clocks-unheard: ORD-T
scenario "concurrent updates are ordered by logical time, and ties by process"
chapter "multicast"
covers "MC-5 MC-7 CLK-4"
picture { layers = { "application", "middleware: stamps each message and adjusts its clock", "network" } }

group { protocol = "lamport-multicast", nodes = 3 }

wait { "P2 has view=1", "P3 has view=1" }
ask("P3", "PUBLISH account interest")
ask("P1", "PUBLISH account deposit")
wait { "P1 sends DATA with time=1", "P3 sends DATA with time=1" }
wait "P2 sends CLOCK"
wait { "P1 has delivered=2", "P2 has delivered=2", "P3 has delivered=2" }
expect("any delivers with index=1 origin=1", 3)
