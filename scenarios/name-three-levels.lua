-- A large name space has a global level, an administrational one and a managerial one. The upper names hardly change,
-- so a resolver keeps where they lead. Its first name costs a question at each level. For the next name in that
-- department it asks only the department's server, and the few servers at the top are spared. The script
-- examples/three_levels.sh builds the three levels from real clusters, each with a lifetime of its own for caches.
-- Keywords: name-space implementation, size scalability, geographical scalability, client-side caching
scenario "three levels of a name space: caches keep the load from the top"
chapter "naming"
covers "NM-11"
picture { names = { "global", "organisation", "department", "client" }, hide = "times" }

group { protocol = "iterative-resolution", nodes = 4 }
wait "100ms"
ask(1, "MOUNT /uni 2"):answers "OK"
ask(2, "MOUNT /cs 3"):answers "OK"
ask(3, "BIND /ftp 192.0.2.21"):answers "OK"
ask(3, "BIND /www 192.0.2.80"):answers "OK"
picture { from = "here" }
ask(4, "RESOLVE ftp.cs.uni"):answers "192.0.2.21"
ask(4, "RESOLVE www.cs.uni"):answers "192.0.2.80"
expect("1 receives RESOLVE", 1)
expect("2 receives RESOLVE", 1)
expect("3 receives RESOLVE", 2)

local nodes, arrows = {}, {}
for server = 1, 3 do
    nodes[server] = { server, colour = "blue", note = "asked: " .. count(server .. " receives RESOLVE") }
    for _, edge in ipairs(split(state(server).graph or "", ",")) do
        local _, label, _, kind, text = table.unpack(split(edge, ":"))
        arrows[#arrows + 1] = { server, kind == "mount" and tonumber(text) or text or label, label }
    end
end
draw { nodes = nodes, arrows = arrows }
