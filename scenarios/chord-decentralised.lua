-- The four marks of a decentralised algorithm (Tanenbaum and van Steen, 2nd edition, 1.2.4), on Chord: no member knows
-- all others, each decides by its own table, no failure of one ruins it, and no two clocks need agree.
-- Keywords: centralized services, centralized data, global clock
scenario "Chord needs no complete knowledge, no particular member and no common clock"
chapter "architecture"
covers "AR-11 NM-4"
picture { hide = "chart,timeouts,STABILIZE,STATE,NOTIFY,SEEN,FIX,FINGER,PROBE", runs = { 1 } }

-- Key 26 belongs to the ninth member, or to the first if that one is dead.
local IDS = { 1, 4, 9, 11, 14, 18, 20, 21, 28 }
picture { names = table.concat(IDS, ",") }
for victim = 1, 9 do
    group {
        protocol = "chord", nodes = 9, with = "bits=5 ids=" .. table.concat(IDS, ","),
        title = "one member is dead, and the clocks are hours apart",
    }
    for node = 1, 9 do
        clock_step(node, node * 60 .. "m")
        clock_drift(node, (node - 5) * 20000000)
    end
    wait "2s"
    expect "1 has fingers=4,4,9,9,18" -- it routes by three of the eight others

    crash(victim)
    wait "2s"
    picture { from = "here" }
    for asker = 1, 9 do
        if asker ~= victim then
            expect(ask(asker, "LOOKUP 26"):answer()[1] == (victim == 9 and 1 or 9), "P" .. asker .. " finds the owner")
            local nodes = {}
            for node, id in ipairs(IDS) do
                nodes[node] = { node, at = id, colour = node == asker and "amber" or nil }
            end
            if asker <= 3 then
                local title = ("%d looks a key up, and %d is dead"):format(IDS[asker], IDS[victim])
                draw { title = title, ring = 32, nodes = nodes, messages = "LOOKUP" }
            end
        end
        if asker == 3 then
            picture { to = "here" }
        end
    end
end
