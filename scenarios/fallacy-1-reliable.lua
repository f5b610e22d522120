-- "The network is reliable." S2 forwards an INCR, and its answer is lost. A client that takes silence for "it did not
-- happen" asks again, and counts twice. With a token the group knows the repetition (the first of Deutsch's fallacies,
-- or pitfalls; Tanenbaum and van Steen, 2nd edition, 1.2.5).
-- Keywords: false assumptions, pitfalls when developing distributed systems
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7002 ONCE order-1 INCR n  # prints 1
-- On real nodes: redis-cli -p 7003 ONCE order-1 INCR n  # prints 1
-- On real nodes: redis-cli -p 7003 INCR n  # prints 2
scenario "the network is not reliable: a lost answer makes a retry count twice, unless it has a token"
chapter "architecture"
covers "RPC-4"
picture { hide = "YES,ACK,APPEND to S3,FORWARD from S3,cuts" }

local function retry(title, command)
    group { protocol = "raft", nodes = 3, title = title }
    wait { "S2 has commit=1", "S3 has commit=1" }
    ask("S2", "SET n 0"):answers "OK"
    picture { from = "here" }
    cut_link(1, 2)
    local first = ask("S2", command)
    wait "S3 has commit=3"
    expect "S2 has commit=2"
    print "the command is committed, but S2 does not learn that"
    picture { to = "here" }
    first:is_lost()
    picture { from = "here" }
    return ask("S3", command)
end

retry("a plain retry", "INCR n"):answers "2"
retry("a retry with a token", "ONCE order-1 INCR n"):answers "1"
