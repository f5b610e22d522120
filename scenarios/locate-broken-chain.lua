-- One member on a chain of forwarding pointers is down, so e cannot be found, although it and the caller are up. If
-- each move is also registered at the home, the caller's second attempt succeeds from there.
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL forwarding-pointers SERVICE naming WITH fallback no
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOVE e 2
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo MOVE e 3
-- On real nodes: kill -9 $(cat lesson-data/node-2/lock)
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LOCATE e  # prints CLUSTERDOWN
scenario "one crash breaks a chain of pointers, unless there is a home to fall back on"
chapter "naming"
covers "NM-2"
picture { names = { "home", "P2", "P3", "P4", "caller" }, hide = "timeouts,chart" }

local function story(title, fallback)
    group { protocol = "forwarding-pointers", nodes = 5, with = "fallback=" .. fallback, title = title }
    wait "100ms"
    ask(1, "MOVE e 2"):answers "OK"
    ask(5, "LOCATE e"):answers "2"
    ask(2, "MOVE e 3"):answers "OK"
    ask(3, "MOVE e 4"):answers "OK"
    wait "10ms"
    picture { from = "here" }
    local nodes, arrows = { 1, 2, 3, 4, 5 }, {}
    for node = 1, 4 do
        local onward = tonumber(state(node).e:sub(2))
        nodes[node] = state(node).e == "here" and { node, colour = "amber", note = "e" } or node
        arrows[#arrows + 1] = onward and { node, onward } or nil
    end
    crash(3)
    local lookup = ask(5, "LOCATE e")
    lookup:answer()
    draw { title = title, circle = 5, nodes = nodes, arrows = arrows, messages = "INVOKE,HERE",
        remarks = { "grey: a pointer" } }
    return lookup
end

story("pointers only", "no"):fails "CLUSTERDOWN"
story("with a home", "yes"):answers "4"
