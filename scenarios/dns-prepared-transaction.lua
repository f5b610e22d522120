-- A transaction over two groups is prepared in one, and the other is slow to decide. A DNS query for a key of that
-- transaction can know neither the old value nor the new one, so it waits, as a GET does.
scenario "a DNS query waits for the outcome of a prepared transaction"
picture { hide = "STEP" }

group { protocol = "raft", nodes = 5, service = "kv+groups", fronts = "dns,dns-prefix=dns:" }
wait "S1 leads"
ask("S1", "GROUP.CREATE home PROTOCOL raft MEMBERS 1,4,5 PREFIX home:"):answers "OK"
ask("S1", "GROUP.CREATE names PROTOCOL raft MEMBERS 1,2,3 PREFIX dns:"):answers "OK"
wait "2s"
ask("S1", "SET dns:primary old"):answers "OK"
ask("S2", "dns/udp TXT primary.lockstep"):answers "old"
ask("S4", "dns/udp TXT primary.lockstep"):fails "SERVFAIL" -- it has no member of that group

ask("S1", "TX.BEGIN", 15):answers "OK"
ask("S1", "INCR home:changes", 15):answers "1"
ask("S1", "SET dns:primary new", 15):answers "OK"
picture { from = "here" }
pause("S4", "150ms")
pause("S5", "150ms")
local commit = ask("S1", "TX.COMMIT", 15)
wait "50ms"
local query = ask("S2", "dns/udp TXT primary.lockstep")
wait "50ms"
query:is_open()
commit:answers "OK"
query:answers "new"
