-- P1 takes two peers, so it promotes P2, and the two serve the other four (Tanenbaum and van Steen, figure 2-12). A
-- search goes by way of both. When P2 fails, its peers attach elsewhere, and their keys are indexed and found again.
-- Keywords: superpeer network
-- Disagrees with --break no-reattach: peers=1
scenario "superpeers: a search, and the failure of a superpeer"
chapter "naming"
covers "NM-6"
picture { hide = "timeouts,SEEN,HELLO,ATTACH,ACCEPT,REDIRECT,chart" }

-- Who is attached to whom, and the messages since the last drawing.
local function show(title)
    local nodes, lines = {}, {}
    for node = 1, 6 do
        local superpeer = state(node) and tonumber(state(node).superpeer)
        nodes[node] = { node, colour = superpeer == node and "amber" or nil }
        lines[#lines + 1] = superpeer and superpeer ~= node and { superpeer, node } or nil
    end
    local legend = "amber: a superpeer"
    draw { title = title, nodes = nodes, lines = lines, messages = "LOOKUP,GET,ANSWER", remarks = { legend } }
end

group { protocol = "superpeers", nodes = 6, with = "capacity=2" }
wait "500ms"
expect "1 has superpeer=1 peers=2"
expect "2 has superpeer=2 peers=2"
ask(6, "PUT song 7"):answers "OK"
wait "2 has indexed=1"

picture { from = "here" }
ask(4, "LOOKUP song"):answers "[6, 3]" -- P6 has it, three hops away
show "a search"
crash(2)
wait("3 has superpeer=3 peers=1 indexed=1", "2s")
ask(4, "GET song"):answers "7"
show "after the crash"
