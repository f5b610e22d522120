-- Six members are at two sites, A and B, with a slow link between them. A tree that ignores this sends acknowledgements
-- and repairs to and fro across that link. With a subgroup for each site, one acknowledgement crosses it, and the
-- coordinator B1 repairs its neighbour's loss (Tanenbaum and van Steen, 2nd edition, 8.4.2).
scenario "subgroups that follow the network keep feedback off the slow link"
chapter "multicast"
covers "MC-4"
picture { names = { "A1", "A2", "A3", "B1", "B2", "B3" }, hide = "clients,faults,deliveries,timeouts,times" }

local function each_far_pair(act)
    for a = 1, 3 do
        for b = 4, 6 do
            act(a, b)
            act(b, a)
        end
    end
end

-- Returns how many messages other than the data itself have crossed the link.
local function one_loss()
    each_far_pair(function(from, to) slow_link(from, to, "10s", "10ms") end)
    wait "50ms"
    picture { from = "here" }
    lose("1 sends DATA to 6", 1)
    ask(1, "PUBLISH news one"):answers "OK"
    wait { "6 has delivered=1", "1 has first1=2" }
    local crossed = 0
    each_far_pair(function(from, to)
        for _, name in ipairs { "ACK", "NAK", "REPAIR" } do
            crossed = crossed + count(from .. " sends " .. name .. " to " .. to)
        end
    end)
    print("ACKs and repairs between A and B: " .. crossed)
    local nodes, lines = {}, {}
    for node = 1, 6 do
        nodes[node] = { node, colour = node <= 3 and "blue" or "green" }
        local parent = node > 1 and tonumber(state(node).parent1)
        lines[#lines + 1] = parent and { parent, node, colour = (parent <= 3) ~= (node <= 3) and "red" or nil } or nil
    end
    draw { title = "crossings: " .. crossed, nodes = nodes, lines = lines, remarks = { "red: the slow link" } }
    return crossed
end

group { protocol = "hierarchical-multicast", nodes = 6, title = "a tree by the members' numbers" }
expect(one_loss() == 4, "three acknowledgements and the repair cross the link")

group { protocol = "hierarchical-multicast", nodes = 6, with = "sites=aaabbb", title = "a subgroup for each site" }
expect(one_loss() == 1, "one acknowledgement crosses the link")
expect "4 sends REPAIR to 6"
expect "6 has parent1=4"
expect "4 has parent1=1 children1=2"

-- Disagrees with --break no-resend: 6 has delivered=1
