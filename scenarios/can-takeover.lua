-- Four members have a quarter each. P1 fails. Its neighbours P2 and P3 are equally large, their timers run out in the
-- same period, and the news is slow, so both claim its zone. The claims' versions decide (Ratnasamy and others 2001).
-- Disagrees with --break no-versions: yields
scenario "CAN: two members take over one zone at once"
chapter "naming"
covers "NM-5"
picture { hide = "timeouts,SEEN,PROBE,UPDATE,GREET,REPLY,P4" }

local zones = {} -- as they were drawn before; what has changed since is amber
local function show(title)
    local areas = {}
    for node = 1, 4 do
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

group { protocol = "can", nodes = 4, with = "points=20,20,70,20,20,70,70,70 rescue=no",
    title = "P2 and P3 are equally large" }
wait "500ms"
expect "1 has zones=0-50x0-50"
show "before"
picture { from = "here" }
crash(1)
delay("any sends TAKEOVER", "8ms")
wait { "2 has zones=50-100x0-50,0-50x0-50", "3 has zones=0-50x0-100" }
wait("3 notes yields to @", "1s")
wait "3 has zones=0-50x50-100"
wait "30ms"
expect "2 has zones=50-100x0-50,0-50x0-50"
show "after"
