-- e has moved next to the caller for good, but each lookup still crosses the distance to its home. The remedy is to
-- move the home too, and to enter it in a name service (Tanenbaum and van Steen, section 5.2.2). Here the name /e leads
-- to the home, which holds e's address. The name stays the same, and the old home is needed no more.
scenario "after a permanent move, the home follows by way of a name service"
chapter "naming"
covers "NM-3"
picture { names = { "name service", "caller", "new home", "old home" }, hide = "faults,timeouts,chart" }

group { protocol = "iterative-resolution", nodes = 4, with = "ttl=0" }
slow_link(2, 4, "60s", "15ms")
slow_link(4, 2, "60s", "15ms")
wait "100ms"
ask(1, "MOUNT /e 4"):answers "OK"
ask(4, "BIND /address nearby"):answers "OK"

local function lookup_ms(title)
    local request = ask(2, "RESOLVE address.e")
    local begun = wait "2 sends RESOLVE to 1"
    wait "2 receives ANSWER from 1"
    local ended = wait "2 receives ANSWER"
    request:answers "nearby"
    local ms = (ended.at_ns - begun.at_ns) // 1000000
    local nodes = { { 1, at = 11 }, { 2, at = 9 }, { 3, at = 7 }, { 4, at = 3, note = "far away" } }
    nodes[ended.other].colour = "amber"
    draw { title = ("%s: the lookup takes %d ms"):format(title, ms), circle = 12, nodes = nodes,
        messages = "RESOLVE,ANSWER", remarks = { "#<e>: where the home of e is", "#<address>: where e itself is" } }
    return ms
end

picture { from = "here" }
expect(lookup_ms "before" == 34, "a lookup by way of the old home takes 34 ms")
ask(3, "BIND /address nearby"):answers "OK"
ask(1, "UNLINK /e"):answers "OK"
ask(1, "MOUNT /e 3"):answers "OK"
crash(4)
expect(lookup_ms "after" == 4, "by way of the new home it takes 4 ms")
expect "4 is down"
