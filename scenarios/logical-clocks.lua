-- Three clocks tick by 6, 8 and 10 (Tanenbaum and van Steen, 2nd edition, 6.2). Each message carries its sender's time,
-- and a receiver whose clock is behind sets it past that (Lamport 1978). So a cause has a lower time than its effect,
-- but a lower time proves nothing: m1 arrives at 16, m2 leaves at 20, and their vectors show that they are concurrent.
-- Keywords: timestamp, happened-before relationship, causally precedes, partial ordering of events
scenario "Lamport times follow causality, and only vectors reveal it"
chapter "clocks"
covers "CLK-4 CLK-5"
local TICKS = { 6, 8, 10 }
picture { hide = "clients,delivers", ticks = TICKS, clocks = "lamport" }

-- Stamps each sending and each receipt of the run by Lamport's rules, and with a vector.
local function stamp()
    local sent, received, clocks, began_ns = {}, {}, {}, nil
    local function event(seen, cause)
        began_ns = began_ns or seen.at_ns
        local last = clocks[seen.node] or { tick = 0, time = 0, vector = { 0, 0, 0 } }
        local this = { node = seen.node, tick = 1 + (seen.at_ns - began_ns) // 1000000, vector = {} }
        this.own = last.time + math.max(1, TICKS[seen.node] * (this.tick - last.tick))
        this.time = math.max(this.own, cause and cause.time + 1 or 0)
        for node = 1, 3 do
            this.vector[node] = math.max(last.vector[node], cause and cause.vector[node] or 0)
        end
        this.vector[seen.node] = this.vector[seen.node] + 1
        clocks[seen.node] = this
        return this
    end
    when("any sends MESSAGE", function(seen) sent[#sent + 1] = event(seen) end)
    -- All links are equally fast, so messages arrive in the order in which they were sent.
    when("any receives MESSAGE", function(seen) received[#received + 1] = event(seen, sent[#received + 1]) end)
    return sent, received
end

local function precedes(one, other)
    return one.vector[one.node] <= other.vector[one.node]
end

-- Each letter is { tick, sender, receiver }. A tick is one millisecond, and so is a message's flight.
local function exchange(letters)
    local tick, sent, received = 1, stamp()
    for _, letter in ipairs(letters) do
        local at, from, to = table.unpack(letter)
        if at > tick then
            wait(at - tick .. "ms")
        end
        tick = at
        ask(from, "SEND " .. to)
    end
    wait "2ms"
    expect("any notes delivers m#", #letters)
    return sent, received
end

group { protocol = "independent-checkpoints", nodes = 3, title = "clocks that are behind are set forward" }
wait "100ms"
local sent, received = exchange { { 1, 1, 2 }, { 3, 2, 3 }, { 6, 3, 2 }, { 8, 2, 1 } }
local jumps = {}
for _, event in ipairs(received) do
    if event.time > event.own then
        jumps[#jumps + 1] = ("P%d from %d to %d"):format(event.node, event.own, event.time)
    end
end
print(table.concat(jumps, ", "))
expect(table.concat(jumps, ", ") == "P2 from 56 to 61, P1 from 54 to 70", "two clocks jump, as in the textbook")

group { protocol = "independent-checkpoints", nodes = 3, title = "the same clocks, and vectors" }
picture { clocks = "lamport,vector" }
wait "100ms"
sent, received = exchange { { 1, 1, 2 }, { 2, 3, 2 }, { 4, 2, 3 }, { 6, 3, 2 }, { 8, 2, 1 } }
local one, other = received[1], sent[2]
local concurrent = not precedes(one, other) and not precedes(other, one)
print(("m1 arrives at %d [%s] and m2 leaves at %d [%s]: %s"):format(one.time, table.concat(one.vector, " "),
    other.time, table.concat(other.vector, " "), concurrent and "concurrent" or "causally related"))
expect(one.time < other.time and concurrent, "the event with the lower time is no cause of the other")
