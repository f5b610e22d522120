-- Seven members watch each other along a tree. P2 crashes: the group of all fails, and everybody is told although every
-- notification is lost. For the pair of P5 and P3 it was only a delegate, so they repair their group and are told
-- nothing (Dunagan et al. 2004).
-- Keywords: group failure notification
-- Disagrees with --break no-repair: never any notes is notified with value=5
scenario "one member's crash is the whole group's; a delegate's is nobody's"
chapter "detectors"
covers "FD-7"
picture { hide = "SOFT,timeouts" }

group {
    protocol = "fuse", nodes = 7,
    elections = { "100ms", "100ms", "100ms", "100ms", "100ms", "100ms", "100ms" },
}

wait "200ms"
expect "P2 has group1=tree group5=delegate"
never "any notes is notified with value=5"
lose "any sends SOFT"
lose "any sends HARD"
crash("P2")
wait "P2 crashes"
wait "1600ms"
expect("any notes is notified with value=1", 6)
expect(count "any receives SOFT" + count "any receives HARD" == 0, "no notification has arrived")
expect "P5 has group5=star"
expect "P3 has group5=star"
print "group 1 had all seven; group 5, of P5 and P3, had P2 only as a delegate, and goes on"
