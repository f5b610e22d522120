-- e has moved far from its home, and next to the caller (Tanenbaum and van Steen, section 5.2.2). With one tier each
-- lookup crosses the long distance, and fails if the home is cut off. A register of the region's visitors avoids both.
-- Keywords: single-tiered scheme, two-tiered scheme, foreign address, location-independent name
scenario "the home is far away although the entity is near"
chapter "naming"
covers "NM-3"
picture { names = { "P1 register", "P2", "caller", "P4 home" }, hide = "faults,timeouts,ARRIVED" }

local function story(title, tiers)
    group { protocol = "home-location", nodes = 4, with = "home=4 region=3 tiers=" .. tiers, title = title }
    for node = 1, 3 do
        slow_link(4, node, "60s", "15ms")
        slow_link(node, 4, "60s", "15ms")
    end
    wait "100ms"
    picture { from = "here" }
    ask(4, "MOVE e 2"):answers "OK"
    wait "2 receives REGISTERED"
    wait "2ms"
    local began_ns = wait("3 is up").at_ns
    ask(3, "LOCATE e"):answers "2"
    local ms = (wait("3 is up").at_ns - began_ns) // 1000000
    expect(tiers == 1 and ms > 30 or tiers == 2 and ms < 10, "the lookup takes " .. ms .. " ms")
    picture { to = "here" }
    expect("4 sends ADDRESS", 2 - tiers)
    cut { 4 }
    return ask(3, "LOCATE e")
end

story("one tier", 1):fails "CLUSTERDOWN"
story("two tiers", 2):answers "2"
