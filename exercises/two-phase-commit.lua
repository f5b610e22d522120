-- Checks two-phase-commit.c or two-phase-commit.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: two-phase commit"

-- This judges each run below, and each of `lockstep sim`, by its requests, answers and messages.
local function judge(run)
    local on, n, first = {}, run.nodes, {} -- by outcome, 0 or 1: how it was first made known
    local prepared, failed, agreed, told = {}, {}, {}, {} -- by node
    local ready, committed = {}, nil -- since when
    for node = 1, n do told[node] = {} end

    local function claims(node, outcome, how)
        run.require(outcome == 0 or outcome == 1, "OUTCOME node %d %s, which is neither 0 nor 1", node, how)
        first[outcome] = first[outcome] or "node " .. node .. " " .. how
        run.require(not first[1 - outcome], "AGREEMENT %s, but node %d %s", first[1 - outcome], node, how)
        if node ~= 1 then
            run.require(told[node][outcome] or (outcome == 0 and not ready[node]),
                        "ALONE node %d %s, but has not been told that outcome", node, how)
        elseif outcome == 1 then
            run.require(prepared[1], "VOTES node 1 %s, but no client has asked it to commit", how)
            for other = 2, n do
                run.require(agreed[other], "VOTES node 1 %s without a vote for it from node %d", how, other)
            end
            committed = committed or run.now()
        end
    end

    function on.asked(node, request)
        if request == "COMMIT" and node == 1 then prepared[1] = true end
    end

    function on.sent(from, to, message)
        if message.type == "DECISION" then
            claims(from, message.commit, "sends DECISION commit=" .. message.commit)
        elseif message.type == "VOTE" and message.yes ~= 0 and from ~= 1 then
            run.require(not failed[from], "VOTES node %d votes yes, although its work has failed", from)
            ready[from] = ready[from] or run.now()
        end
    end

    function on.received(from, to, message)
        if message.type == "DECISION" then
            told[to][message.commit] = true
        elseif message.type == "PREPARE" then
            prepared[to] = prepared[to] or to ~= 1
        elseif message.type == "VOTE" and message.yes == 0 then
            told[to][0] = true
        elseif to == 1 then -- only a READY node needs to ASK, so that may count as its vote
            agreed[from] = true
        end
    end

    function on.answered(node, request, value, answer)
        if request == "WORK" and (answer == 0 or (value == 1 and not prepared[node])) then
            claims(node, 0, "has aborted, since its work failed")
            failed[node] = true
        elseif request == "COMMIT" and (node == 1 or answer ~= -1) then
            claims(node, answer, "answers COMMIT with " .. tostring(answer))
        elseif request == "COMMIT" and run.healed() and run.is_up(1) then
            local since = committed or ready[node]
            run.require(not since or run.now() < math.max(since, run.healed()) + 4000,
                        "BLOCKED node %d does not know the outcome, long after the last fault", node)
        end
    end

    function on.ended()
        for node = 2, n do
            local waits = (ready[node] or committed) and not told[node][0] and not told[node][1]
            run.require(not (waits and run.is_up(1) and run.is_up(node)), "BLOCKED node %d is never told the outcome",
                        node)
        end
    end

    return on
end

exercise {
    messages = { "PREPARE", "VOTE yes", "DECISION commit", "ASK" },
    requests = { "COMMIT", "WORK value" },
    faults = "crash,loss,duplicate,reorder,partition,timing",
    judge = judge,
}

local function begin(title)
    group { protocol = "./two-phase-commit", nodes = 3, title = title }
    wait "10ms"
    print(title)
end

local function committed()
    wait "2s"
    for node = 1, 3 do ask(node, "COMMIT"):answers "1" end
end

local function aborted()
    wait "2s"
    for node = 3, 1, -1 do
        local request = ask(node, "COMMIT")
        local unconcerned = node ~= 1 and count(node .. " sends VOTE with yes=1") == 0
        if not unconcerned or request:answer() ~= -1 then request:answers "0" end
    end
end

begin "nothing fails"
wait "5s"
ask(1, "COMMIT"):answers "1"
committed()

for _, node in ipairs { 3, 1 } do
    begin("the work of node " .. node .. " fails")
    ask(node, "WORK 1"):answers "0"
    ask(1, "COMMIT"):answers "0"
    aborted()
end

begin "a node has aborted, crashes, and is asked for its vote"
ask(2, "WORK 1"):answer()
crash(2, "10ms")
wait "100ms"
ask(1, "COMMIT"):answers "0"
aborted()

begin "one vote is lost, and another arrives twice"
lose "3 sends VOTE"
local unheard = lose "3 sends ASK" -- only a READY node asks, so that could count as its vote
duplicate "2 sends VOTE"
local request, answer = ask(1, "COMMIT"), nil
when("1 sends PREPARE to 2", function() answer = request:answer() end)
wait "1010ms"
expect(answer == 0, "node 1 has answered COMMIT with 0 after a second")
unheard:stop()
aborted()

-- Either outcome is right, but all nodes must come to the same.
for _, late in ipairs { "90ms", "240ms", "390ms", "590ms", "790ms", "990ms", "1500ms" } do
    begin("one vote takes " .. late .. ", and the node that gave the other restarts meanwhile")
    delay("3 sends VOTE", late)
    request = ask(1, "COMMIT")
    wait "1 receives VOTE from 2"
    crash(2, "10ms")
    if request:answer() == 1 then committed() else aborted() end
end

begin "the decision is lost"
lose "any sends DECISION to 3"
ask(1, "COMMIT"):answers "1"
wait "5s"
heal()
committed()

begin "a disk is slow, and the vote waits for it"
disk_stall(2, "50ms")
local early = never "2 sends VOTE with yes=1"
ask(1, "COMMIT")
wait "2 receives PREPARE"
wait "10ms"
early:stop()
wait "2 sends VOTE with yes=1"

begin "a disk is slow, and the decision waits for it"
ask(1, "COMMIT")
wait "2 receives PREPARE"
wait "500us"
disk_stall(1, "150ms")
early = never "1 sends DECISION with commit=1"
wait "100ms"
early:stop()
committed()

begin "a node crashes after it has voted"
ask(1, "COMMIT")
wait "1 receives VOTE from 3"
crash(3)
wait "5s"
restart(3)
committed()

begin "the coordinator crashes before anybody hears its decision"
lose "1 sends DECISION"
ask(1, "COMMIT"):answers "1"
crash(1)
wait "10s"
ask(2, "COMMIT"):answers "-1"
ask(3, "COMMIT"):answers "-1"
heal()
restart(1)
committed()

begin "the coordinator crashes before it has all votes"
ask(3, "WORK 1"):answer()
lose "3 sends VOTE"
lose "3 sends DECISION"
ask(1, "COMMIT")
wait "1 receives VOTE from 2"
crash(1)
wait "1s"
heal()
restart(1)
aborted()

begin "a PREPARE arrives after the decision"
delay("1 sends PREPARE to 3", "1500ms")
ask(1, "COMMIT"):answers "0"
wait "2s"
aborted()
