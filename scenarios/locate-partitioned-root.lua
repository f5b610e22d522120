-- The root of a location service knows every entity, and each lookup between distant domains passes through it. To
-- spread that load, the root is split by the entities' identifiers (Tanenbaum and van Steen, section 5.2.4). Each part
-- has half of the records and of the lookups, no lookup gets longer, and a crash of one part affects only its half.
scenario "the root of a location service is partitioned by identifier"
chapter "naming"
covers "NM-7"

local function story(roots)
    local title, names = roots == 1 and "one root" or "a root in " .. roots .. " parts", { "west", "east" }
    for root = 1, roots do
        table.insert(names, root, roots == 1 and "root" or "root " .. root)
    end
    local west, east = roots + 1, roots + 2
    group { protocol = "hierarchical-location", nodes = east, with = "roots=" .. roots, title = title }
    picture { names = names, hide = "chart" }
    wait "100ms"
    for _, entity in ipairs { "a", "b", "c", "d" } do
        ask(east, "LOCATE " .. entity):answers(tostring(west))
    end
    expect("any sends LOOKUP", 8)
    for root = 1, roots do
        expect(root .. " receives LOOKUP", 4 // roots)
    end
    picture { to = "here" }
    local nodes = { { west, at = 8 }, { east, at = 4 } }
    for root = 1, roots do
        local known = {}
        for _, entity in ipairs { "a", "b", "c", "d" } do
            known[#known + 1] = state(root)[entity] ~= "none" and entity or nil
        end
        nodes[root + 2] = { root, colour = "amber", note = table.concat(known, ","), at = 11 - roots + 2 * root }
    end
    draw { title = title, circle = 12, nodes = nodes, messages = "LOOKUP" }
end

story(1)
story(2)
expect "1 has a=P3 b=none c=P3 d=none"
expect "2 has a=none b=P3 c=none d=P3"
crash(1)
ask(4, "LOCATE b"):answers "3"
ask(4, "LOCATE a"):fails "CLUSTERDOWN"
