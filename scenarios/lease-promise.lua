-- S1 holds its lease through the promise of S2 alone, since it cannot reach S3. Then it is cut off from S2 as well. S3
-- wants an election at once, but S2 neither votes nor campaigns until its promise has ended, even if it restarts. S1
-- counts on less than it was promised, so the lease ends first, even with late answers and the worst clocks allowed.
-- Disagrees with --break votes-despite-promise: lease=held
-- Disagrees with --break campaigns-despite-promise: lease=held
-- Disagrees with --break start-forgets-promise: lease=held
-- Disagrees with --break counted-from-answer: lease=held
-- Disagrees with --break drift-ignored: lease=held
scenario "no leader is elected before the old leader's lease has ended"
chapter "clocks"
covers "CLK-1"
picture { hide = "YES,ACK,APPEND,ACCEPT,ACCEPTED,deliveries,CANDIDATE", show = "lease", runs = { 1, 2 } }

local function failover(protocol, title, before, after)
    group { protocol = protocol, with = "lease=1000", elections = { "3s", "100ms", "100ms" }, title = title }
    local request = protocol == "raft" and "VOTE" or "PREPARE"
    local rivals = { lose("S2 sends " .. request), lose("S3 sends " .. request) }
    wait "S1 has lease=held"
    for _, rival in ipairs(rivals) do
        rival:stop()
    end
    ask("S1", "SET x old"):answers "OK"
    wait "100ms"

    cut_link(1, 3)
    cut_link(3, 1)
    before()
    wait "1500ms"
    wait "S2 receives LEASE"
    picture { from = "here" }
    cut({ "S1" }, 1)
    after()
    ask("S1", "GET x"):answers "old"

    local new = wait("any leads").node
    expect "S1 has lease=none"
    ask(new, "SET x new"):answers "OK"
    picture { to = "here" }
    ask("S1", "GET x"):fails "CLUSTERDOWN"
end

local function nothing() end

for _, protocol in ipairs { "raft", "paxos" } do
    failover(protocol, "S2 keeps its promise", nothing, nothing)
    failover(protocol, "a follower restarts", nothing, function()
        crash("S2", "10ms")
    end)
    failover(protocol, "answers are late", function()
        delay("S2 sends LEASE_ACK", "600ms")
    end, nothing)
    failover(protocol, "S1's clock is slow, and the others' are fast", function()
        clock_drift(1, -100000000)
        clock_drift(2, 100000000)
        clock_drift(3, 100000000)
    end, nothing)
end
