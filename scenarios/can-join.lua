-- Six members share the unit square. P7 joins at (0.4, 0.3), and gets that half of P3's zone with the keys in it
-- (Tanenbaum and van Steen, figure 2-8). `lockstep measure zones` draws the zones.
-- Keywords: splitting a region
-- Disagrees with --break keys-stay: keys=1
scenario "CAN: a join splits a zone"
chapter "naming"
covers "NM-5"
picture { hide = "timeouts,SEEN,PROBE,UPDATE,GREET,REPLY,P2,P4,P5,P6" }

local zones = {} -- as they were drawn before; what has changed since is amber
local function show(title)
    local areas = {}
    for node = 1, 7 do
        for _, zone in ipairs(split(state(node) and state(node).zones or "", ",")) do
            local area = split(zone, "-x")
            local changed = zones[node] ~= nil and zones[node] ~= state(node).zones
            area[5], area.colour = "P" .. node, changed and "amber" or "blue"
            areas[#areas + 1] = #area == 5 and area or nil
        end
        zones[node] = state(node) and state(node).zones or ""
    end
    draw { title = title, areas = areas }
end

group { protocol = "can", nodes = 7, with = "points=20,80,70,20,20,30,60,70,90,90,90,60,40,30", title = "P7 joins" }
wait "1ms"
crash(7)
wait "500ms"
ask(1, "PUT 10,20 1"):answers "OK"
ask(1, "PUT 45,10 2"):answers "OK"
expect "3 has zones=0-50x0-50 keys=2"

show "before"
restart(7)
wait "10ms"
picture { from = "here" }
wait("7 has zones=25-50x0-50 keys=1", "1s")
wait "3 has zones=0-25x0-50 keys=1"
ask(1, "GET 45,10"):answers "2"
show "after"
