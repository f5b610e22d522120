-- A client holds a lock, reads a balance, and pauses beyond its lease. Another gets the lock and adds to the balance.
-- The first goes on as if it still held the lock: its plain write undoes the other's, and one under GUARD is refused.
-- A lease alone excludes nobody who is late; the resource must check a token (Burrows 2006: sequencers).
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7002 LOCK.ACQUIRE account TTL 1000 > old-token
-- On real nodes: redis-cli -p 7003 LOCK.ACQUIRE account TTL 60000 WAIT 0 > new-token
-- On real nodes: redis-cli -p 7003 GUARD account $(cat new-token) SET balance 120  # prints OK
-- On real nodes: redis-cli -p 7002 GUARD account $(cat old-token) SET balance 103  # prints STALE
scenario "a holder that paused writes late: without fencing an update is lost"
chapter "clocks"
picture { names = { "S1", "old holder", "new holder" }, hide = "messages,S1" }

local function late_write(guarded)
    group { protocol = "raft", nodes = 3, title = guarded and "with a fencing token" or "without fencing" }
    local function write(node, token, value)
        return ask(node, (guarded and "GUARD account " .. token .. " " or "") .. "SET balance " .. value)
    end

    wait "3 follows 1"
    ask(1, "SET balance 100"):answers "OK"
    picture { from = "here" }
    local old = ask(2, "LOCK.ACQUIRE account TTL 1000"):answer()
    ask(2, "GET balance"):answers "100"
    print "the holder pauses beyond its lease"

    local waiter = ask(3, "LOCK.ACQUIRE account TTL 1000 WAIT 0")
    wait "900ms"
    waiter:is_open()
    local new = waiter:answer()
    expect(new > old, "the next holder has a higher token")
    ask(3, "GET balance"):answers "100"
    write(3, new, 100 + 20):answers "OK"

    wait "5ms"
    return write(2, old, 100 + 3)
end

late_write(false):answers "OK"
ask(3, "GET balance"):answers "103"

late_write(true):fails "STALE"
ask(3, "GET balance"):answers "120"
