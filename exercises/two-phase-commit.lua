-- Checks two-phase-commit.c or two-phase-commit.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: two-phase commit"

local function begin(title)
    group { protocol = "./two-phase-commit", nodes = 3, title = title }
    wait "10ms"
    print(title)
end

local function committed()
    wait "2s"
    for node = 1, 3 do expect(node .. " has phase=COMMITTED") end
end

local function aborted()
    wait "2s"
    for node = 1, 3 do
        local phase = state(node).phase
        expect(phase == "ABORTED" or phase == "INIT", "node " .. node .. " is ABORTED or INIT; it is " .. phase)
    end
end

begin "nothing fails"
wait "5s"
ask(1, "COMMIT"):answers "1"
committed()

for _, node in ipairs { 3, 1 } do
    begin("the work of node " .. node .. " fails")
    ask(node, "WORK 1"):answer()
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
local request = ask(1, "COMMIT")
wait "1010ms"
expect "1 has phase=ABORTED"
request:answers "0"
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
expect "2 has phase=READY"
expect "3 has phase=READY"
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
