-- The client resolves ftp.cs.vu.nl (Tanenbaum and van Steen, section 5.3.3). Iteratively it makes one round trip for
-- each level. Recursively it makes one, and each server caches what it passes back, as in the textbook's table.
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL iterative-resolution SERVICE naming
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo MOUNT /nl 2
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo BIND /ftp 192.0.2.21
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo RESOLVE ftp.nl  # prints 192.0.2.21
scenario "iterative and recursive name resolution"
chapter "naming"
covers "NM-9 NM-10"
picture { names = { "root", "nl", "vu", "cs", "client" }, hide = "chart" }

local function resolve(title)
    wait "100ms"
    for server, label in ipairs { "nl", "vu", "cs" } do
        ask(server, "MOUNT /" .. label .. " " .. server + 1):answers "OK"
    end
    ask(4, "BIND /ftp 192.0.2.21"):answers "OK"
    picture { from = "here" }
    ask(5, "RESOLVE ftp.cs.vu.nl"):answers "192.0.2.21"
    expect("any sends RESOLVE", 4)
    local nodes = { { 5, at = 9 }, { 1, at = 0 }, { 2, at = 2 }, { 3, at = 4 }, { 4, at = 6 } }
    draw { title = title, circle = 12, nodes = nodes, messages = "RESOLVE,ANSWER" }
end

group { protocol = "iterative-resolution", nodes = 5, title = "iterative" }
resolve "iterative"
expect("5 sends RESOLVE", 4)
expect "1 has cache=empty"

group { protocol = "recursive-resolution", nodes = 5, title = "recursive" }
resolve "recursive"
expect("5 sends RESOLVE", 1)
expect "4 has cache=empty"
expect "3 has cache=<ftp>"
expect "2 has cache=<cs><cs,ftp>"
expect "1 has cache=<vu><vu,cs><vu,cs,ftp>"
expect "5 has cache=<nl><nl,vu><nl,vu,cs><nl,vu,cs,ftp>"
