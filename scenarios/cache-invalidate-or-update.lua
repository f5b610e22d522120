-- A writes a key that B has cached. The server completes the write when B has dropped its copy, or has replaced it. So
-- B's next read is a miss under invalidation, and a hit under updates (Tanenbaum and van Steen, section 7.5). A
-- read-only cache does not keep even its own write.
-- Keywords: server-initiated invalidation, data modified at the server
scenario "cache coherence by invalidation and by update"
chapter "replication"
covers "REP-5"
picture { names = { "server", "A", "B" }, hide = "cache,times" }

local function story(title, protocol, writes, hits)
    group { protocol = protocol, nodes = 3, with = "writes=" .. writes, title = title }
    wait "100ms"
    ask(2, "SET x a"):answers "OK"
    ask(3, "GET x"):answers "a"
    picture { from = "here" }
    ask(2, "SET x b"):answers "OK"
    ask(3, "GET x"):answers "b"
    ask(2, "GET x"):answers "b"
    expect("any notes hit", hits)
end

story("invalidation, read-only", "cache-invalidation", "read-only", 0)
story("invalidation, write-through", "cache-invalidation", "through", 1)
story("update, write-through", "cache-update", "through", 2)
