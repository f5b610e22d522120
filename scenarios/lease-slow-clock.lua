-- A leader that holds a lease answers reads without asking anybody (Gray and Cheriton 1989; Ongaro 2014, 6.4.1). That
-- is safe while no clock is more than 10% off. A clock at half speed stretches the lease beyond the followers'
-- promises: they elect another leader, and the old one still answers from its own state.
scenario "a leased read is stale when the leader's clock is slower than the bound"
chapter "clocks"
covers "CLK-1"
picture { hide = "YES,ACK,APPEND,deliveries,timeouts,waits,CANDIDATE,chart", show = "lease" }

local function read_after_failover(percent)
    local title = ("S1's clock is %d%% slow"):format(percent)
    group { protocol = "raft", with = "lease=1000", elections = { "3s", "100ms", "100ms" }, title = title }
    local rivals = { lose "S2 sends VOTE", lose "S3 sends VOTE" }
    wait "S1 has lease=held"
    for _, rival in ipairs(rivals) do
        rival:stop()
    end
    ask("S1", "SET x old"):answers "OK"

    wait "S1 receives LEASE_ACK from S3"
    wait "5ms"
    picture { from = "here" }
    clock_drift(1, -percent * 10000000)
    cut { "S1" }
    local began_ns = wait("S1 is up").at_ns
    ask("S1", "GET x"):answers "old"

    -- The time line: milliseconds pass, and the script looks at the members after each.
    local now, lease_end, promise_end = 0, 0, 0
    local function pass()
        wait "1ms"
        now = now + 1
        lease_end = state(1).lease == "held" and now or lease_end
    end
    local new
    while not new and now < 5000 do
        pass()
        for node = 2, 3 do
            promise_end = state(node).lease == "promised" and promise_end == now - 1 and now or promise_end
            new = state(node).role == "leader" and node or new
        end
    end
    expect(new ~= nil, "the others elect a leader")
    local elected = now
    ask(new, "SET x new"):answers "OK"
    wait "5ms"
    local asked = (wait("S1 is up").at_ns - began_ns) // 1000000
    local read = ask("S1", "GET x")
    local leased = state(1).lease == "held"
    now = asked
    while state(1).lease == "held" and now < 5000 do
        pass()
    end
    picture { to = "here" }
    local answer = read:answer()
    draw { title = title, unit = "ms", marks = {
        { "S1, cut off", 0, lease_end, "its lease: it answers reads alone", colour = leased and "red" or "green" },
        { "the others", 0, promise_end, "their promise: no election", colour = "amber" },
        { "the others", elected, math.max(1600, now), "S" .. new .. " leads; x=new", colour = "blue" },
        { "a client of S1", asked, asked + 10, "GET x ⇒ " .. (answer == "old" and answer or "an error"),
            colour = answer == "old" and "red" or "green" },
    } }
    return read
end

read_after_failover(10):fails "CLUSTERDOWN"
read_after_failover(50):answers "old"
violates "RAFT-8"
