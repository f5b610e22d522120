-- The same network under all six versions of reliable multicast. P1 sends m1, which is slow on its way to P3. P2 sends
-- m2 and m3, and m2 is slow on its way to P1. P3 answers m3 with m4. FIFO order puts m2 before m3, causal order puts m4
-- behind both, and a total order makes all members agree (Hadzilacos and Toueg 1993).
-- Keywords: causal-ordered delivery
scenario "six versions of reliable multicast, side by side"
chapter "multicast"
covers "MC-5 MC-7"
picture { runs = { 1, 2, 3, 4, 5, 6 }, hide = "clients,faults,NAK,ORDER,timeouts,deliveries,times" }

local NAMES = { "origin=1 number=1", "origin=2 number=1", "origin=2 number=2", "origin=3 number=1" }

local function order_at(node)
    local order = {}
    for index = 1, 4 do
        for m, name in ipairs(NAMES) do
            if count(node .. " delivers with index=" .. index .. " " .. name) == 1 then
                order[index] = "m" .. m
            end
        end
    end
    return table.concat(order, " ")
end

local function delivers(at_p1, at_p3)
    wait { "P1 has view=1", "P2 has view=1", "P3 has view=1" }
    lose "any sends NAK"
    delay("P1 sends DATA to P3", "15ms")
    delay("P2 sends DATA to P1 with number=1", "30ms")
    ask("P1", "PUBLISH news m1")
    wait "P1 sends DATA"
    ask("P2", "PUBLISH news m2")
    wait "3ms"
    ask("P2", "PUBLISH news m3")
    wait("P3 delivers with " .. NAMES[3])
    ask("P3", "PUBLISH news m4")
    wait { "P1 has delivered=4", "P2 has delivered=4", "P3 has delivered=4" }
    wait "1ms"
    print("P1 delivers " .. order_at "P1")
    print("P3 delivers " .. order_at "P3")
    expect(order_at "P1" == at_p1, "P1 delivers " .. at_p1)
    expect(order_at "P3" == at_p3, "P3 delivers " .. at_p3)
end

group { protocol = "reliable-multicast", title = "reliable" }
delivers("m1 m3 m4 m2", "m2 m3 m4 m1")
group { protocol = "fifo-multicast", title = "FIFO" }
delivers("m1 m4 m2 m3", "m2 m3 m4 m1")
group { protocol = "causal-multicast", title = "causal" }
delivers("m1 m2 m3 m4", "m2 m1 m3 m4")
group { protocol = "atomic-multicast", title = "atomic" }
delivers("m1 m3 m4 m2", "m1 m3 m4 m2")
-- With one sequencer, FIFO order brings causal order with it: an answer is sent only after its cause has its place.
group { protocol = "fifo-atomic-multicast", title = "FIFO atomic" }
delivers("m1 m2 m3 m4", "m1 m2 m3 m4")
group { protocol = "causal-atomic-multicast", title = "causal atomic" }
delivers("m1 m2 m3 m4", "m1 m2 m3 m4")
