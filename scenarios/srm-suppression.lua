-- Four receivers miss one message and plan a request each. The first to ask suppresses the others, and one repair
-- serves all (Floyd et al. 1997; Tanenbaum and van Steen, 2nd edition, 8.4.2). Two whose timers are closer than the
-- network's delay both ask, so the delay is small here against the wait. Then the sender dies, and another member
-- repairs.
-- Disagrees with --break sender-alone-repairs: 5 has delivered=3
scenario "one request speaks for all who miss a message, and anybody who has it repairs"
chapter "multicast"
covers "MC-3"

group { protocol = "srm", nodes = 5, latency = "1us" }

wait "50ms"
lose("1 sends DATA", 4)
ask(1, "PUBLISH news one"):answers "OK"
ask(1, "PUBLISH news two"):answers "OK"
wait { "2 has delivered=2", "3 has delivered=2", "4 has delivered=2", "5 has delivered=2" }
expect(count "any sends REQUEST to 1" <= 2, "at most two of the four ask")
expect("any sends REPAIR to 5", 1)

wait "1ms"
lose "1 sends SESSION"
lose("1 sends DATA to 5", 1)
ask(1, "PUBLISH news three"):answers "OK"
wait "2 has delivered=3"
crash(1)
wait "5 has delivered=3"
expect(count "any sends REPAIR to 5" > 1 and count "1 sends REPAIR to 5" == 1, "another member has repaired it")
