-- e has moved far from its home, and next to the caller (Tanenbaum and van Steen, section 5.2.2). With one tier each
-- lookup crosses the long distance, and fails if the home is cut off. A register of the region's visitors avoids both.
-- Keywords: single-tiered scheme, two-tiered scheme, foreign address, location-independent name
scenario "the home is far away although the entity is near"
chapter "naming"
covers "NM-3"
picture { names = { "register", "P2", "caller", "home" }, hide = "faults,timeouts,ARRIVED,chart" }

local function story(title, tiers)
    group { protocol = "home-location", nodes = 4, with = "home=4 region=3 tiers=" .. tiers, title = title }
    for node = 1, 3 do
        slow_link(4, node, "60s", "15ms")
        slow_link(node, 4, "60s", "15ms")
    end
    wait "100ms"
    ask(4, "MOVE e 2"):answers "OK"
    wait "2 receives REGISTERED"
    wait "2ms"
    picture { from = "here" }
    local began_ns = wait("3 is up").at_ns
    ask(3, "LOCATE e"):answers "2"
    local ms = (wait("3 is up").at_ns - began_ns) // 1000000
    expect(tiers == 1 and ms > 30 or tiers == 2 and ms < 10, "the lookup takes " .. ms .. " ms")
    local nodes = { { 1, at = 11 }, { 2, at = 7 }, { 3, at = 9 }, { 4, at = 3, note = "far away" } }
    for node = 1, 4 do
        local e = state(node).e
        nodes[node].colour = e == "here" and "green" or e ~= "none" and "amber" or nil
    end
    draw { title = ("%s: the call takes %d ms"):format(title, ms), circle = 12, nodes = nodes,
        messages = "LOOKUP,ADDRESS,INVOKE,HERE", remarks = { "green: has e; amber: knows its address" } }
    picture { to = "here" }
    expect("4 sends ADDRESS", 2 - tiers)
    cut { 4 }
    return ask(3, "LOCATE e")
end

story("one tier", 1):fails "CLUSTERDOWN"
story("two tiers", 2):answers "2"
