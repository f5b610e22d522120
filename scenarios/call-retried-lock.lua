-- Taking a lock twice leaves the same state as taking it once, so it looks idempotent. Its answer is not: a client that
-- has missed the first reply is told that the lock is held, and the holder is that client itself. Here too only a name
-- for the request helps.
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 ONCE r1 SETNX lock anna  # prints 1
-- On real nodes: redis-cli -p 7001 SETNX lock anna  # prints 0
-- On real nodes: redis-cli -p 7001 ONCE r1 SETNX lock anna  # prints 1
scenario "a repeated request for a lock is refused to its own holder"
chapter "calls"
covers "RPC-4"
picture { hide = "messages,deliveries,timeouts,LEADER,CANDIDATE,FOLLOWER", names = { "server" } }

local function story(title, command, answer)
    group { protocol = "raft", nodes = 1, title = title }
    wait "S1 leads"
    picture { from = "here" }
    local first = ask("S1", command)
    wait "S1 delivers with index=2"
    crash("S1", "10ms")
    first:is_lost()
    wait "S1 leads"
    ask("S1", command):answers(answer)
    ask("S1", "GET lock"):answers "anna"
end

story("the holder is refused", "SETNX lock anna", "0")
story("with a name it gets its first reply", "ONCE r1 SETNX lock anna", "1")
