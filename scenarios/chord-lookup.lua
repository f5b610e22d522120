-- Nine members join a ring of 5 bits and find their fingers. Key 26 is then resolved from member 1 by way of 18, 20 and
-- 21, and key 12 from member 28 by way of 4, 9 and 11 (Tanenbaum and van Steen, section 5.2).
-- Keywords: structured P2P
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --nodes 9  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL chord SERVICE overlay MEMBERS 1,2,3,4,5,6,7,8,9 \
-- On real nodes:     WITH bits 5 WITH ids 1,4,9,11,14,18,20,21,28
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LOOKUP 26  # prints 9, which is member 28's node, and the hops
scenario "Chord: two lookups by finger tables"
chapter "naming"
covers "NM-4"
local IDS = "1,4,9,11,14,18,20,21,28"
picture { names = IDS, hide = "chart,clients,timeouts,STABILIZE,STATE,NOTIFY,SEEN,FIX,FINGER,PROBE" }

-- The ring with the lookups since the last drawing. These members have their fingers beside them.
local function show(title, key)
    local nodes = {}
    for node = 1, 9 do
        nodes[node] = { node, at = tonumber(state(node).id) }
        if count(node .. " sends LOOKUP with key=" .. key) > 0 then
            nodes[node].note, nodes[node].colour = state(node).fingers, "amber"
        end
    end
    draw { title = title, ring = 32, nodes = nodes, messages = "LOOKUP", remarks = { "beside a member: its fingers" } }
end

group { protocol = "chord", nodes = 9, with = "bits=5 ids=" .. IDS }
wait "2s"
expect "1 has fingers=4,4,9,9,18"
expect "2 has fingers=9,9,9,14,20"
expect "6 has fingers=20,20,28,28,4"
expect "9 has fingers=1,1,1,4,14"

picture { from = "here" }
ask(1, "LOOKUP 26"):answers "[9, 4]" -- the ninth node, after four hops
show("the first lookup", 26)
ask(9, "LOOKUP 12"):answers "[5, 4]"
show("the second lookup", 12)
for _, hop in ipairs { { 1, 6, 26 }, { 6, 7, 26 }, { 7, 8, 26 }, { 8, 9, 26 }, { 9, 2, 12 }, { 2, 3, 12 } } do
    expect(string.format("%d sends LOOKUP to %d with key=%d", table.unpack(hop)), 1)
end

-- Disagrees with --break no-notify: fingers=4,4,9,9,18
