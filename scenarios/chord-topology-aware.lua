-- Twelve members stand at three sites, with slow links between those. Hashed identifiers mix the sites on the ring, so
-- any hop of a lookup may be a far one. With topology-aware node assignment each site gets an arc of its own, and the
-- short hops stay inside it. The gain is modest, since a lookup still goes one way round. And neighbours on the ring
-- now fail together: a key is kept by its owner and the next two members, so a site can take all its copies with it.
scenario "Chord: identifiers that follow the network save far hops, and put all copies of a key in one place"
chapter "naming"
covers "NM-4"
picture { hide = "clients,faults,timeouts,STABILIZE,STATE,NOTIFY,SEEN,FIX,FINGER,PROBE,times" }
picture { names = { "A1", "A2", "A3", "A4", "B1", "B2", "B3", "B4", "C1", "C2", "C3", "C4" } }

local MEMBERS, AT_A_SITE = 12, 4

local function each_far_pair(act)
    for from = 1, MEMBERS do
        for to = 1, MEMBERS do
            if (from - 1) // AT_A_SITE ~= (to - 1) // AT_A_SITE then
                act(from, to)
            end
        end
    end
end

-- Each member looks up the identifier of each. Then each gets a key, and site A fails.
local function story(title, ids)
    group { protocol = "chord", nodes = MEMBERS, with = "bits=6 ids=" .. table.concat(ids, ","), title = title }
    each_far_pair(function(from, to) slow_link(from, to, "60s", "10ms") end)
    wait "3s"
    picture { from = "here" }
    local began_ns, found = wait("1 is up").at_ns, 0
    for asker = 1, MEMBERS do
        for owner = MEMBERS, 1, -1 do
            found = found + (ask(asker, "LOOKUP " .. ids[owner]):answer()[1] == owner and 1 or 0)
            picture { to = "here" }
        end
    end
    expect(found == MEMBERS * MEMBERS, "all " .. found .. " lookups find the owner")
    local far, ms = 0, (wait("1 is up").at_ns - began_ns) // 1000000
    each_far_pair(function(from, to) far = far + count(from .. " sends LOOKUP to " .. to) end)

    for _, id in ipairs(ids) do
        ask(MEMBERS, "PUT " .. id .. " 1"):answer()
    end
    wait "2s"
    for node = 1, AT_A_SITE do
        crash(node)
    end
    wait "10s"
    local lost = 0
    for _, id in ipairs(ids) do
        lost = lost + (ask(MEMBERS, "GET " .. id):answer() == 1 and 0 or 1)
    end
    picture { from = "here" }
    print(("%d lookups: %d far hops, %d ms"):format(found, far, ms))
    print(("without site A, %d of %d keys are lost"):format(lost, MEMBERS))
    return { far = far, ms = ms, lost = lost }
end

local mixed = story("the sites are mixed on the ring", { 0, 15, 25, 45, 5, 30, 40, 55, 10, 20, 35, 50 })
local arcs = story("each site has an arc", { 0, 5, 10, 15, 20, 25, 30, 35, 40, 45, 50, 55 })
expect(arcs.far < mixed.far and mixed.ms - arcs.ms > 100, "with arcs fewer hops are far ones, which saves time")
expect(mixed.lost == 0 and arcs.lost > 0, "but only the mixed ring keeps all keys when a site fails")
