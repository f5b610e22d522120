-- The textbook's figure of a conit with x and y (Tanenbaum and van Steen, "Distributed Systems", after Yu and Vahdat
-- 2002). A has got B's first write and committed it, and has three tentative writes of its own. B has two tentative
-- writes, and has seen none of A's. conits_test.c repeats this with the figure's times and numerical deviations.
-- Keywords: pending operations
-- Disagrees with --break commits-early: CON-C
scenario "conits: two replicas with order deviations of 3 and 2"
chapter "replication"
covers "REP-8"

group { protocol = "conits", nodes = 2, with = "numerical=100 order=10 staleness=1000", title = "far from all bounds" }
picture { names = { "A", "B" }, show = "tentative,vector", hide = "ACK" }
wait "100ms"

ask(2, "ADD x 2"):answers "OK"
ask(1, "GET x"):answers "2"
wait "5ms"
ask(1, "ADD y 2"):answers "OK"
ask(2, "ADD y 5"):answers "OK"
ask(1, "ADD y 1"):answers "OK"
ask(1, "MULTIPLY x y 2"):answers "OK"
ask(1, "GET x"):answers "6"
expect "1 has copies=[x:2] tentative=3 vector=[5,1]"
expect "2 has copies=[] tentative=2 vector=[0,3]"
