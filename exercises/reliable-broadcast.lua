-- Checks reliable-broadcast.c or reliable-broadcast.protocol.lua, which states the task.
-- The first line with NO says what is wrong.
scenario "exercise: reliable broadcast"

-- This judges each run below, and each of `lockstep sim`, by its requests, answers and messages.
local function judge(run)
    local on, last_sent = {}, 0
    local got, delivered = {}, {} -- by node and value: when it was asked or sent that value; it has said so
    for node = 1, run.nodes do got[node], delivered[node] = {}, {} end

    -- A node that is up and got the value before that time.
    local function holder(value, time)
        for node = 1, run.nodes do
            if run.is_up(node) and got[node][value] and got[node][value] <= time then return node end
        end
    end

    function on.asked(node, request, value)
        if request == "BROADCAST" then got[node][value] = got[node][value] or run.now() end
    end

    function on.sent(from, to, message)
        last_sent = run.now()
        run.require(message.type ~= "DATA" or got[from][message.value],
                    "INVENTED node %d sends %d, which it has got from nobody", from, message.value)
    end

    function on.received(from, to, message)
        if message.type == "DATA" then got[to][message.value] = got[to][message.value] or run.now() end
    end

    function on.answered(node, request, value, times)
        if request ~= "DELIVERED" then return end
        run.require(times == 0 or times == 1, "ONCE node %d has delivered %d %s times", node, value, times)
        if times == 1 then
            run.require(got[node][value], "INVENTED node %d has delivered %d, which it has got from nobody",
                        node, value)
            delivered[node][value] = true
            return
        end
        run.require(not delivered[node][value], "ONCE node %d takes the delivery of %d back", node, value)
        local long_ago = run.now() - 4000
        local other = run.healed() and run.healed() <= long_ago and holder(value, long_ago)
        run.require(not other, "ALL node %s has %d, but node %d does not deliver it", other, value, node)
    end

    function on.ended()
        local all_up = true
        for node = 1, run.nodes do
            all_up = all_up and run.is_up(node)
            for value = 1, 5 do
                local other = run.is_up(node) and holder(value, run.now())
                run.require(not other or got[node][value], "ALL node %s has %d, but node %d never receives it",
                            other, value, node)
            end
        end
        run.require(not all_up or last_sent < run.now() - 1000,
                    "SILENCE nodes still send messages, long after the last fault and request")
    end

    return on
end

exercise {
    messages = { "DATA value", "ACK value" },
    requests = { "BROADCAST value", "DELIVERED value" },
    faults = "loss,duplicate,reorder,partition,omission",
    dead = 1,
    judge = judge,
}

local function begin(title)
    group { protocol = "./reliable-broadcast", nodes = 4, title = title }
    wait "10ms"
    print(title)
end

local function delivered(nodes, values)
    wait "2s"
    for _, node in ipairs(nodes) do
        for _, value in ipairs(values) do ask(node, "DELIVERED " .. value):answers "1" end
    end
end

local function silent()
    never "any sends DATA"
    never "any sends ACK"
    wait "2s"
end

local all = { 1, 2, 3, 4 }

begin "nothing fails"
ask(1, "BROADCAST 1"):answers "1"
delivered(all, { 1 })
ask(2, "DELIVERED 2"):answers "0"
silent()

begin "several senders, and every message arrives twice"
duplicate "any sends DATA"
duplicate "any sends ACK"
ask(1, "BROADCAST 2")
ask(2, "BROADCAST 5")
ask(3, "BROADCAST 2")
wait "100ms"
ask(4, "BROADCAST 5")
delivered(all, { 2, 5 })
silent()

begin "a node is cut off for a long time"
ask(1, "BROADCAST 1")
wait "1s"
cut { 4 }
ask(1, "BROADCAST 2")
ask(1, "BROADCAST 3")
wait "20s"
heal()
delivered(all, { 1, 2, 3 })
silent()

begin "one value is lost, and the next gets through"
lose "any sends DATA to 4 with value=1"
ask(1, "BROADCAST 1")
wait "1s"
ask(1, "BROADCAST 2")
wait "1s"
heal()
delivered(all, { 1, 2 })
silent()

begin "acknowledgements are lost"
lose "any sends ACK"
ask(2, "BROADCAST 4")
wait "1s"
heal()
delivered(all, { 4 })
silent()

begin "the sender crashes when only one node has the value"
lose "any sends DATA to 3"
lose "any sends DATA to 4"
ask(1, "BROADCAST 3")
wait "2 receives DATA"
crash(1)
wait "1s"
heal()
delivered({ 2, 3, 4 }, { 3 })

begin "the node that passes it on crashes too"
lose "1 sends DATA to 3"
lose "any sends DATA to 4"
ask(1, "BROADCAST 3")
wait "2 receives DATA"
crash(1)
wait "3 receives DATA"
crash(2)
wait "100ms"
heal()
delivered({ 3, 4 }, { 3 })
