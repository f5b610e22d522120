-- The server e keeps its home address wherever it runs (Tanenbaum and van Steen, section 3.4.2). The first request goes
-- through the home agent, and later ones directly. No request fails when e moves, and a client that knows the way does
-- not need the home agent.
-- Keywords: MobileIPv6, collaborative CDNs, origin server
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL home-agent SERVICE naming \
-- On real nodes:     WITH home 2 WITH lifetime 600000
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo MOVE e 3
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LOCATE e  # prints 3, by way of the home agent
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LOCATE e  # prints 3, directly
-- On real nodes: kill -9 $(cat lesson-data/node-2/lock)
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LOCATE e  # prints 3
scenario "a stable address by a home agent, and route optimisation"
chapter "architecture"
covers "AR-7"
picture { names = { "client", "home agent", "P3", "P4" } }

group { protocol = "home-agent", nodes = 4, with = "home=2 lifetime=5000" }
wait "100ms"
ask(2, "MOVE e 3"):answers "OK"
wait "5ms"
picture { from = "here" }
ask(1, "LOCATE e"):answers "3"
wait "1 has e=P3"
ask(1, "LOCATE e"):answers "3"
expect("2 sends TUNNEL", 1)
ask(3, "MOVE e 4"):answers "OK"
wait "4 receives BINDING_ACK"
ask(1, "LOCATE e"):answers "4"
expect "3 sends MOVED to 1"
picture { to = "here" }

wait "1 has e=P4"
crash(2)
ask(1, "LOCATE e"):answers "4"
ask(3, "LOCATE e"):fails "CLUSTERDOWN"
wait "5s"
ask(1, "LOCATE e"):fails "CLUSTERDOWN"
restart(2)

local requests = {}
for move = 1, 8 do
    local moved = ask(4 - (move + 1) % 2, "MOVE e " .. 4 - move % 2)
    requests[move] = ask(1, "LOCATE e")
    moved:answers "OK"
end
for _, request in ipairs(requests) do
    local address = request:answer()
    expect(address == 3 or address == 4, "a request during a move is served")
end

-- Disagrees with --break never-expires: HA-3
