-- B has cached x and is cut off, so its invalidation is lost. With a lease the server waits until that has ended, and B
-- stops answering by itself (Gray and Cheriton 1989). Without one the write waits for ever; or the server goes on, and
-- B is stale for ever.
-- Disagrees with --break ack-early: SET x b
scenario "a lease bounds the wait for a cache that does not answer"
chapter "replication"
covers "REP-5"
picture { names = { "server", "A", "B" }, hide = "timeouts,cache", runs = { 1, 2 } }

local function story(title, lease_ms, breaks)
    group { protocol = "cache-invalidation", nodes = 3, with = "lease=" .. lease_ms, breaks = breaks, title = title }
    wait "100ms"
    ask(2, "SET x a"):answers "OK"
    ask(3, "GET x"):answers "a"
    picture { from = "here" }
    print("B has cached " .. state(3).cache)
    cut { 3 }
    return ask(2, "SET x b")
end

local LEASE_MS = 200
local write = story(("a lease of %d ms"):format(LEASE_MS), LEASE_MS)
wait "190ms"
write:is_open()
wait("2 receives WRITE_ACK", "120ms")
local read = ask(3, "GET x")
wait "3ms"
picture { to = "here" }
read:fails "CLUSTERDOWN"

story("no lease: the write waits", 0):is_lost()

story("no lease, and no waiting", 0, { "ack-early" }):answers "OK"
wait "5s"
ask(3, "GET x")
violates "CCH-1"
