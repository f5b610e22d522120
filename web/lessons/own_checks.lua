-- Your checks. Each group begins a run, in which the script sends requests, causes faults and says what must happen.
group { protocol = "mine.protocol.lua", nodes = 3, title = "a lost message is sent again" }
lose("1 sends VALUE to 3", 1)
ask(1, "OFFER 7"):answers "7"
expect "3 has highest=7"

group { protocol = "mine.protocol.lua", nodes = 3, title = "a value outlasts a crash" }
ask(1, "OFFER 7"):answers "7"
crash(2, "10ms")
wait "2 starts"
ask(2, "OFFER 5"):answers "7"
