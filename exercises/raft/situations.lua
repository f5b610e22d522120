-- The situations of the term project. `lockstep sim --workload raft` sets them up one after another, as far as --stage
-- goes. Raft's rules and the clients' results are checked all the while, and each ends with a time without faults.
--
-- A stalled node handles messages, but its timers wait. That is how a script decides who stands for election. A stalled
-- leader may never step down, so no election here needs its vote.
local nodes

local function begin(first_stage, title, count)
    if stage < first_stage then return false end
    nodes = count or 3
    group { workload = "raft", title = title, nodes = nodes, latency = "2ms", latency_dist = "constant" }
    return true
end

local function only(node)
    for other = 1, nodes do
        if other == node then resume(other) else stall(other) end
    end
end

local function term_of(node)
    local messages = sent { src = node, type = "append_entries" }
    return #messages > 0 and messages[#messages].term or 0
end

-- The node that sends append_entries in a term above that one within the time, or nil.
local function leader_after(term, milliseconds, among)
    local deadline = now() + milliseconds
    while now() < deadline do
        local message = wait({ src = among, type = "append_entries" }, (deadline - now()) .. "ms")
        if message and message.term > term then return message.src end
    end
end

local function elect(node)
    only(node)
    expect(leader_after(term_of(node), 5000, node),
           "n" .. node .. " has not become the leader within 5 s, although no other node stands. By now its log should be " ..
           "as up to date as those of a majority.")
end

local function lead(node)
    elect(node)
    wait "10ms"
end

local function append(key) return { type = "append", key = key or "x" } end
local function get(key) return { type = "get", key = key or "x" } end

local function serve(node, request, client)
    local reply = answer(ask(node, request, client), "3s")
    expect(reply and reply.type ~= "error", "A client's " .. request.type .. " has not been served within 3 s.")
end

---- 1: elections ----

if begin(1, "a leader is elected, and stays") then
    expect(leader_after(0, 3000), "No leader has been elected within 3 s. A leader shows itself by append_entries.")
    wait "500ms"
    local before, elections = #sent {}, #sent { type = "request_vote" }
    wait "2s"
    expect(#sent { type = "request_vote" } == elections, "There are elections although nothing has gone wrong. " ..
           "A leader must send heartbeats, and a follower that gets one must set its timer anew.")
    expect(#sent {} - before <= 400, "An idle cluster has sent more than 200 messages a second.")
end

if begin(1, "the leader is cut off, and comes back") then
    lead(1)
    resume(2)
    cut { 1 }
    expect(leader_after(term_of(1), 3000), "The other nodes have not elected a new leader within 3 s.")
    wait "10ms"
    heal()
    local late = cut({ 1 }, { 2 })
    wait "200ms"
    heal(late)
end

if begin(1, "all nodes begin at once, and their votes are split", 4) then
    delay({}, "20ms")
    expect(leader_after(0, 5000), "No leader has been elected within 5 s. Each timeout must be drawn at random.")
end

if begin(1, "half of the nodes are no majority", 4) then
    only(1)
    cut { 1, 2 }
    wait "1s"
end

if begin(1, "a vote arrives twice", 5) then
    only(1)
    cut { 1, 2 }
    duplicate({ type = "request_vote_reply" }, "5ms")
    wait "1s"
end

if begin(1, "a vote arrives when its term is over") then
    only(1)
    cut { 3 }
    local late = delay({ type = "request_vote_reply" }, "700ms")
    wait { type = "request_vote_reply" }
    heal(late)
    lose { type = "request_vote" }
    wait "1s"
end

-- Node 1 gets the vote of node 2. Then the request of node 3 for the same term arrives there.
local function rival_candidates(between)
    only(3)
    local late = delay({ src = 3, type = "request_vote" }, "1500ms")
    lose { src = 3, dest = 1, type = "request_vote" }
    wait { src = 3, type = "request_vote" }
    local asked = now()
    heal(late)
    only(1)
    cut({ 1 }, { 3 })
    wait { src = 2, type = "request_vote_reply" }
    between()
    wait(math.max(asked + 1520 - now(), 1) .. "ms")
end

if begin(1, "two candidates ask the same node, which has heard from the winner") then
    rival_candidates(function() end)
end

if begin(1, "two candidates ask the same node, which has not") then
    lose { type = "append_entries" }
    rival_candidates(function() stall(1) end)
end

---- 2: replication ----

if begin(2, "requests are served, also without one node") then
    lead(1)
    serve(1, append())
    serve(2, get())
    cut { 3 }
    serve(1, append())
    serve(1, get())
end

if begin(2, "a leader without a majority serves nothing", 4) then
    lead(1)
    serve(1, append())
    cut { 1, 2 }
    local reply = answer(ask_once(1, append()))
    expect(not reply or reply.type == "error",
           "n1 has acknowledged an append while it could reach only one of the three other nodes.")
end

if begin(2, "a deposed leader is asked for a value") then
    lead(1)
    serve(1, append())
    cut { 1 }
    lead(2)
    serve(2, append())
    answer(ask_once(1, get()))
end

if begin(2, "a node with a short log stands for election") then
    lead(1)
    cut { 3 }
    serve(1, append())
    heal()
    cut { 1 }
    only(3)
    wait "1s"
    lead(2)
end

-- Leaves node 1 cut off with entries that nobody else has, while node 2 commits others in their places.
local function diverge(stale, fresh)
    lead(1)
    serve(1, append())
    cut { 1 }
    for _ = 1, stale do ask_once(1, append()) end
    wait "10ms"
    lead(2)
    for _ = 1, fresh do serve(2, append "y") end
end

if begin(2, "a node with a long log of an old term stands for election") then
    diverge(4, 1)
    heal()
    cut { 2 }
    only(1)
    wait "1s"
    lead(3)
end

for _, sizes in ipairs { { 3, 1 }, { 2, 3 } } do
    if begin(2, "a deposed leader's " .. sizes[1] .. " entries give way to " .. sizes[2] .. ", and it leads again", 5) then
        diverge(sizes[1], sizes[2])
        stall(2)
        lead(3)
        heal()
        wait "300ms"
        serve(3, append "y")
        wait "200ms"
        lead(1)
        serve(1, get())
        serve(1, get "y")
    end
end

local function figure_8(count)
    lead(1)
    cut { 1, 2 }
    for _ = 1, count do ask_once(1, append()) end
    wait "10ms"
    lose { src = 5, type = "append_entries" }
    elect(5)
    ask_once(5, append "y")
    wait "5ms"
    heal()
    cut { 4, 5 }
    elect(1)
    wait "200ms"
    stall(1)
    heal()
    cut { 1 }
    resume(5)
    wait "1s"
end

if begin(2, "Figure 8: an entry of an old term reaches a majority", 5) then figure_8(1) end
if begin(2, "Figure 8: entries of an old term reach a majority a few at a time", 5) then figure_8(12) end

if begin(2, "an old append_entries arrives after a newer one") then
    lead(1)
    cut { 3 }
    local twice = duplicate({ type = "append_entries", dest = 2 }, "30ms")
    serve(1, append())
    heal(twice)
    serve(1, append())
    lose { src = 1 }
    wait "40ms"
    heal()
    cut { 1 }
    lead(2)
    serve(2, get())
end

if begin(2, "an acknowledgement arrives when more entries have been added") then
    lead(1)
    cut { 3 }
    delay({ type = "append_entries_reply" }, "20ms")
    ask_once(1, append())
    wait { type = "append_entries_reply" }
    lose { type = "append_entries" }
    ask_once(1, append())
    wait "150ms"
end

if begin(2, "an acknowledgement arrives when its entries have been replaced", 5) then
    lead(1)
    cut { 1, 2 }
    local late, sent_at = delay({ src = 2, type = "append_entries_reply" }, "5s"), now()
    for _ = 1, 6 do ask_once(1, append()) end
    wait "20ms"
    heal(late)
    lead(3)
    serve(3, append "y")
    heal()
    wait "200ms"
    lead(1)
    lose { src = 1, dest = { 2, 4, 5 } }
    for _ = 1, 6 do ask_once(1, append()) end
    wait(math.max(sent_at + 5100 - now(), 1) .. "ms")
end

if begin(2, "a follower matches less than the leader has committed, and has more", 5) then
    lead(1)
    local deaf = lose { type = "append_entries_reply" }
    ask_once(1, append())
    wait "200ms"
    cut { 1 }
    heal(deaf)
    for _ = 1, 2 do ask_once(1, append()) end
    wait "10ms"
    lead(2)
    for _ = 1, 3 do serve(2, append "y") end
    wait "200ms"
    lead(3)
    serve(3, append "y")
    heal()
    wait "1s"
    lead(1)
    serve(1, get())
    serve(1, get "y")
end

---- 3: crashes ----

if begin(3, "a node crashes right after it has voted") then
    lose { type = "append_entries" }
    crash_after({ src = 2, type = "request_vote_reply" }, "5ms")
    rival_candidates(function() stall(1) end)
end

if begin(3, "a candidate crashes right after it has asked for votes") then
    lose { type = "request_vote" }
    only(1)
    wait { type = "request_vote" }
    wait "5ms"
    crash_after({ type = "request_vote" }, "5ms")
    wait { type = "request_vote" }
    heal()
    lead(2)
end

if begin(3, "a follower crashes right after it has acknowledged an entry") then
    lead(1)
    cut { 3 }
    local request = ask(1, append())
    crash_after({ src = 2, type = "append_entries_reply" }, "5ms")
    answer(request, "3s")
    crash(1)
    heal()
    only(3)
    wait "1s"
    lead(2)
    serve(2, get())
end

if begin(3, "the leader crashes right after it has answered") then
    lead(1)
    cut { 3 }
    crash_after({ dest = "client", type = "append_ok" }, "5ms")
    serve(1, append())
    crash(2)
    heal()
    only(3)
    wait "1s"
    lead(1)
    serve(1, get())
end

if begin(3, "a follower crashes after its entries have been replaced") then
    diverge(3, 0)
    heal()
    cut { 3 }
    serve(2, append "y")
    crash(2)
    crash(1, "5ms")
    wait "10ms"
    heal()
    only(3)
    wait "1s"
    lead(1)
    serve(1, get "y")
end

if begin(3, "all nodes crash") then
    lead(1)
    serve(1, append())
    serve(1, append())
    for node = 1, 3 do crash(node, "10ms") end
    wait "20ms"
    lead(2)
    serve(2, get())
end

---- 4: requests that execute once ----

if begin(4, "a reply is lost, and the client asks again") then
    lead(1)
    lose({ dest = "client" }, "100ms")
    serve(1, append())
    serve(1, get())
end

if begin(4, "a request arrives twice before it is committed") then
    lead(1)
    duplicate({ src = "client" }, "1ms", "1ms")
    serve(1, append())
    wait "20ms"
    serve(1, get())
end

if begin(4, "the client asks again at a new leader") then
    lead(1)
    lose { src = 1, dest = "client" }
    local request = ask(1, append())
    wait "100ms"
    crash(1)
    lead(2)
    answer(request)
    serve(2, get())
end

if begin(4, "a request arrives again after its client's next one") then
    lead(1)
    duplicate({ src = "client" }, "100ms", "1ms")
    serve(1, append(), 1)
    serve(1, append(), 1)
    wait "150ms"
    serve(1, get(), 2)
end

if begin(4, "the reply to a get is lost") then
    lead(1)
    serve(1, append())
    lose({ dest = "client" }, "100ms")
    serve(1, get())
end

---- 5: snapshots ----

local function fill(leader)
    for request = 1, 120 do serve(leader, append(request % 2 == 0 and "y" or "z"), 1) end
    wait "200ms"
end

if begin(5, "the log stays short") then
    lead(1)
    resume(2)
    resume(3)
    fill(1)
    fill(1)
    for node = 1, 3 do
        expect(stored(node) <= 8000, "n" .. node .. " has stored " .. stored(node) .. " bytes after 240 requests, and " ..
               "may store 8000. A snapshot takes the place of the entries that it covers.")
    end
    for node = 1, 3 do crash(node, "10ms") end
    wait "20ms"
    lead(2)
    serve(2, get "y")
end

if begin(5, "a node that was away gets a snapshot, restarts and leads") then
    lead(1)
    crash(3)
    fill(1)
    restart(3)
    wait "1s"
    expect(#sent { type = "install_snapshot" } > 0, "n3 has got no install_snapshot, although it had missed 120 entries.")
    crash(1)
    crash(3, "5ms")
    wait "10ms"
    lead(3)
    serve(3, get "y")
end

if begin(5, "a snapshot arrives again, when its receiver is further on") then
    lead(1)
    crash(3)
    fill(1)
    duplicate({ type = "install_snapshot" }, "500ms")
    restart(3)
    wait "200ms"
    cut { 2 }
    serve(1, append())
    stall(1)
    wait "500ms"
    heal()
    crash(1)
    lead(3)
    serve(3, get())
end

if begin(5, "a request arrives again when only a snapshot knows of it") then
    lead(1)
    crash(3)
    local late = delay({ src = "client" }, "5s")
    local request = ask(3, append(), 2)
    local asked = now()
    heal(late)
    answer(request)
    fill(1)
    restart(3)
    wait "300ms"
    stall(1)
    lead(3)
    wait(math.max(asked + 5050 - now(), 1) .. "ms")
    serve(3, get())
end
