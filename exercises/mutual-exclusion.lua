-- Checks mutual-exclusion.c or mutual-exclusion.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: mutual exclusion"

-- This judges each run below, and each of `lockstep sim`, by its requests, answers and messages.
-- A node holds the lock from its last REPLY until it answers its client.
local function judge(run)
    local on, n, holder = {}, run.nodes, nil
    local wishes, entries = {}, {} -- by node
    local requested, replied = {}, {} -- by sender and receiver: how many have been sent
    local requests, replies, earlier = {}, {}, {} -- by receiver and sender: how many have arrived, and had at the wish
    for node = 1, n do
        wishes[node], entries[node] = 0, 0
        for _, counts in ipairs { requested, replied, requests, replies, earlier } do
            counts[node] = {}
            for other = 1, n do counts[node][other] = 0 end
        end
    end

    local function begins_to_want(node)
        for other = 1, n do earlier[node][other] = requests[node][other] end
    end

    local function lacks(node)
        for other = 1, n do
            if other ~= node and replies[node][other] <= entries[node] then return other end
        end
    end

    function on.asked(node)
        if wishes[node] == entries[node] then begins_to_want(node) end
        wishes[node] = wishes[node] + 1
    end

    function on.sent(from, to, message)
        if message.type == "REQUEST" then
            requested[from][to] = requested[from][to] + 1
            run.require(requested[from][to] <= math.min(wishes[from], entries[from] + 1),
                        "COST node %d sends node %d more than one REQUEST for an entry", from, to)
        else
            replied[from][to] = replied[from][to] + 1
            run.require(replied[from][to] <= requests[from][to],
                        "COST node %d sends node %d a REPLY that it has not been asked for", from, to)
        end
    end

    function on.received(from, to, message)
        local counts = message.type == "REQUEST" and requests[to] or replies[to]
        counts[from] = counts[from] + 1
        if message.type == "REQUEST" or lacks(to) then return end
        run.require(not holder, "EXCLUSION node %d has all replies while node %s holds the lock", to, holder)
        holder = to
        for other = 1, n do
            run.require(earlier[to][other] <= entries[other],
                        "ORDER node %d enters before node %d, whose REQUEST it had before it asked", to, other)
        end
    end

    function on.answered(node)
        run.require(not lacks(node), "EXCLUSION node %d has been inside without a REPLY from node %s",
                    node, lacks(node))
        holder, entries[node] = nil, entries[node] + 1
        begins_to_want(node)
    end

    return on
end

exercise {
    messages = { "REQUEST time", "REPLY" },
    requests = { "LOCK" },
    faults = "reorder,timing",
    judge = judge,
}

local nodes, asked

local function begin(title, size)
    group { protocol = "./mutual-exclusion", nodes = size, title = title, clients = 32 }
    nodes, asked = size, {}
    wait "10ms"
    print(title)
end

local function lock(node)
    asked[#asked + 1] = ask(node, "LOCK")
end

local function finish()
    for _, request in ipairs(asked) do request:answers "1" end
    wait "200ms"
    expect("any sends REQUEST", #asked * (nodes - 1))
    expect("any sends REPLY", #asked * (nodes - 1))
end

local function enters(node)
    wait(node .. " receives REPLY", nodes - 1)
end

begin("one node wants the lock, and has it for 10 ms", 3)
delay("3 sends REPLY", "30ms")
lock(2)
enters(2)
wait "9ms"
asked[1]:is_open()
finish()

begin("all want it at the same time", 3)
for node = 1, 3 do lock(node) end
finish()

begin("a node wants it while another is inside", 3)
lock(3)
enters(3)
lock(1)
finish()

for _, pair in ipairs { { 2, 3 }, { 3, 2 } } do
    local first, second = pair[1], pair[2]
    begin("node " .. first .. " has had the lock often, and asks before node " .. second, 3)
    for _ = 1, 3 do lock(first) end
    wait "200ms"
    lock(1)
    enters(1)
    lock(first)
    wait(second .. " receives REQUEST from " .. first)
    wait "1ms"
    lock(second)
    finish()
end

begin("one request is slow", 3)
delay("1 sends REQUEST to 3", 1, "50ms")
lock(1)
wait "5ms"
lock(3)
lock(2)
finish()

begin("five nodes keep asking over uneven links", 5)
delay("2 sends REQUEST", "7ms")
delay("any sends REPLY to 4", "13ms")
delay("5 sends REQUEST to 1", "29ms")
for turn = 1, 20 do
    lock(turn * 3 % 5 + 1)
    wait(turn % 4 * 3 + 1 .. "ms")
end
finish()

begin("a node is alone", 1)
lock(1)
finish()
