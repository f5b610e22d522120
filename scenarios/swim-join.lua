-- SWIM needs no messages for joining. P4 pings the one member that it knows, and the news that it is alive rides on the
-- pings and answers that are sent anyway. P4 learns of the others in the same way (Das, Gupta and Motivala 2002).
scenario "a newcomer pings one member, and the news rides on pings"
chapter "detectors"
covers "FD-6 GRP-3"
picture { hide = "timeouts", show = "news" }

group { protocol = "swim", nodes = 4, with = "founders=1" }

local away = lose "P4 sends PING"
wait { "P1 has members=1,2,3", "P2 has members=1,2,3", "P3 has members=1,2,3" }
expect "P4 has members=4"
expect("any sends PING to P4", 0)
wait "P4 sends PING"
wait "40ms"
away:stop()

picture { from = "here" }
wait "P1 notes adds with value=4"
expect "P2 has members=1,2,3"
expect("P4 sends PING to P2", 0)
wait({ "P2 has members=1,2,3,4", "P3 has members=1,2,3,4", "P4 has members=1,2,3,4" }, "1s")
