-- The textbook's two histories of causal consistency (Tanenbaum and van Steen, "Distributed Systems", after Hutto and
-- Ahamad 1990). Two concurrent writes may be seen in different orders, which sequential consistency forbids. If P2 has
-- read a before it writes b, then a may have caused b, and P3 holds b back until it has a.
-- Keywords: causally related
-- Disagrees with --break no-hold-back: CAU-2
scenario "causal consistency: only concurrent writes may be seen in different orders"
chapter "replication"
covers "REP-10"
picture { hide = "ACK", show = "held" }

local function write_a(title)
    group { protocol = "causal-memory", nodes = 4, title = title }
    wait "100ms"
    delay("1 sends UPDATE to 3", "20ms")
    ask(1, "SET x a"):answers "OK"
end

write_a "concurrent writes may be read in either order"
delay("2 sends UPDATE to 4", "10ms")
ask(2, "SET x b"):answers "OK"
wait "3ms"
ask(3, "GET x"):answers "b"
ask(4, "GET x"):answers "a"
wait "20ms"
ask(3, "GET x"):answers "a"
ask(4, "GET x"):answers "b"

write_a "b follows a read of a, so nobody reads b first"
wait "2ms"
ask(2, "GET x"):answers "a"
ask(2, "SET x b"):answers "OK"
wait "3ms"
ask(3, "GET x"):answers "nil"
expect "3 has held=1"
wait "20ms"
ask(3, "GET x"):answers "b"
