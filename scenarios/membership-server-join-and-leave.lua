-- Joining and leaving are points in the stream of messages (Tanenbaum and van Steen, "Distributed Systems", on group
-- membership): who has joined gets all that follows, who has left nothing. Who crashes says no goodbye, and must be
-- missed.
scenario "a goodbye, a join and a crash, each between two messages"
chapter "groups"
covers "GRP-3"
picture { names = { "server", "P2", "P3", "P4" }, hide = "timeouts,command PUBLISH,chart" }

group { protocol = "membership-server", nodes = 4, elections = { "200ms", "200ms", "200ms", "200ms" } }

-- A row of the picture: what has changed at each member since the last one.
local rows, last = {}, {}
local function show(event)
    local row = { event }
    for node = 2, 4 do
        local now, before = state(node), last[node] or {}
        row[node] = not now and { "down", colour = "red" }
            or now.role == "away" and { "outside", colour = "grey" }
            or (now.members ~= before.members or before.role == "away")
                and { "view {" .. now.members .. "}", colour = "blue" }
            or now.delivered ~= before.delivered and { "delivers it", colour = "green" } or "nothing"
        last[node] = now
    end
    rows[#rows + 1] = row
end

local function request(member, command)
    local asked = ask(member, command)
    asked:answer()
    wait "5ms"
    show(member .. ": " .. command)
    return asked
end

wait "100ms"
show "at first"
request("P4", "LEAVE"):answers "OK"
expect "P2 has members=2,3"
request("P2", "PUBLISH news one"):answers "OK"
ask("P4", "PUBLISH news mine"):fails "ERR"
expect "P4 has role=away delivered=1"

request("P4", "JOIN"):answers "OK"
request("P2", "PUBLISH news two"):answers "OK"
wait { "P3 has delivered=4", "P4 has delivered=3" }

crash("P3")
local crashed = wait "P3 crashes"
wait "100ms"
expect "P2 has members=2,3,4"
show(("P%d crashes"):format(crashed.node))
local missed = wait "P2 has members=2,4"
wait "5ms"
show(("the server misses it after %d ms"):format((missed.at_ns - crashed.at_ns) // 1000000))
draw { head = { "time runs down", "P2", "P3", "P4" }, rows = rows,
    remarks = { "messages and views all pass the server, which puts them in one order" } }
