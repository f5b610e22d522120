-- P1 and P4 send two messages each. P2 is nearer to P1, P3 nearer to P4. FIFO order keeps each sender's pair, and lets
-- the two receivers disagree on who was first; no atomic version does (van Steen and Tanenbaum, "Distributed systems").
-- Keywords: total-ordered delivery
scenario "two senders: FIFO order lets receivers differ, a total order does not"
chapter "multicast"
covers "MC-7"
picture { runs = { 1, 3 }, hide = "clients,faults,NAK,ORDER" }

-- The origins of what P2 and P3 deliver first.
local function first_delivered()
    wait { "P2 has view=1", "P3 has view=1", "P4 has view=1" }
    slow_link(1, 3, "1s", "5ms")
    slow_link(4, 2, "1s", "5ms")
    for _, pair in ipairs { { "m1", "m3" }, { "m2", "m4" } } do
        ask("P1", "PUBLISH news " .. pair[1])
        ask("P4", "PUBLISH news " .. pair[2])
        wait "6ms"
    end
    wait { "P2 has delivered=4", "P3 has delivered=4" }
    local function first(node)
        return count(node .. " delivers with index=1 origin=1") == 1 and 1 or 4
    end
    return first("P2"), first("P3")
end

group { protocol = "fifo-multicast", nodes = 4, title = "FIFO" }
local at_p2, at_p3 = first_delivered()
expect(at_p2 == 1 and at_p3 == 4, "P2 begins with m1, and P3 with m3")

local function agree()
    at_p2, at_p3 = first_delivered()
    expect(at_p2 == at_p3, "P2 and P3 begin with the same")
end

group { protocol = "atomic-multicast", nodes = 4, title = "total order" }
agree()
group { protocol = "fifo-atomic-multicast", nodes = 4, title = "FIFO and total order" }
agree()
group { protocol = "causal-atomic-multicast", nodes = 4, title = "causal and total order" }
agree()
