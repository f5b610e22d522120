-- A traitor need not lie: it can say nothing at all. The loyal generals can tell that a message is missing only because
-- each round ends at a known time, and they then go on without it (Lamport, Shostak and Pease 1982, assumption A3).
-- Disagrees with --break wait-for-all: notes decided
scenario "oral messages need a timeout, or a silent traitor stops everybody"
chapter "agreement"
covers "AG-8 FM-7"
picture { hide = "clients", show = "vector" }

group { protocol = "oral-messages", nodes = 4 }
wait "250ms"
crash(4) -- to the others, that is a traitor who says nothing
for general = 1, 3 do
    ask(general, "PROPOSE " .. general)
end
wait { "1 notes decided", "2 notes decided", "3 notes decided" }
expect("4 sends RELAY", 0)
for general = 1, 3 do
    expect(state(general).vector == "1,2,3,UNKNOWN", "general " .. general .. " knows the loyal values alone")
end
