-- Checks mutual-exclusion.c or mutual-exclusion.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: mutual exclusion"

local nodes, order, asked

local function begin(title, size)
    group { protocol = "./mutual-exclusion", nodes = size, title = title, clients = 32 }
    nodes, order, asked = size, {}, {}
    local inside
    when("any enters INSIDE", function(seen)
        if inside then expect(false, "node " .. seen.node .. " waits until node " .. inside .. " has left") end
        inside = seen.node
        order[#order + 1] = seen.node
    end)
    when("any leaves INSIDE", function() inside = nil end)
    wait "10ms"
    print(title)
end

local function lock(node)
    asked[#asked + 1] = ask(node, "LOCK")
end

local function finish()
    for _, request in ipairs(asked) do request:answers "1" end
    wait "200ms"
    expect("any enters INSIDE", #asked)
    expect("any sends REQUEST", #asked * (nodes - 1))
    expect("any sends REPLY", #asked * (nodes - 1))
end

begin("one node wants the lock", 3)
lock(2)
finish()

begin("all want it at the same time", 3)
for node = 1, 3 do lock(node) end
finish()

begin("a node wants it while another is inside", 3)
lock(3)
wait "3 enters INSIDE"
lock(1)
finish()

for _, pair in ipairs { { 2, 3 }, { 3, 2 } } do
    local first, second = pair[1], pair[2]
    begin("node " .. first .. " has had the lock often, and asks before node " .. second, 3)
    for _ = 1, 3 do lock(first) end
    wait "200ms"
    lock(1)
    wait "1 enters INSIDE"
    lock(first)
    wait(second .. " receives REQUEST from " .. first)
    wait "1ms"
    lock(second)
    finish()
    expect(order[5] == first, "node " .. first .. " enters before node " .. second)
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
