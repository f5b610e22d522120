-- A client gets no reply and sends its request again. Setting a value twice does no harm, but adding twice does. Such a
-- request needs a name, by which the server knows a repetition and gives the old reply. A mere mark "this is a
-- repetition" would not do: in the last run the first copy was lost, and the repetition must be executed.
-- Keywords: nonidempotent operations, lost reply messages, reliable RPC
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 SET balance 100
-- On real nodes: redis-cli -p 7001 ONCE r1 INCRBY balance 30  # prints 130
-- On real nodes: redis-cli -p 7001 ONCE r1 INCRBY balance 30  # prints 130
-- On real nodes: redis-cli -p 7001 INCRBY balance 30  # prints 160
scenario "30 are paid into an account of 100, and the request is repeated"
chapter "calls"
covers "RPC-4"
picture { hide = "messages,deliveries,timeouts,LEADER,CANDIDATE,FOLLOWER", names = { "server" }, runs = { 1, 2, 3 } }

local function story(title, command, executed, answer, balance)
    group { protocol = "raft", nodes = 1, title = title }
    wait "S1 leads"
    ask("S1", "SET balance 100"):answers "OK"
    picture { from = "here" }
    local first = ask("S1", command)
    wait(executed and "S1 delivers" or "S1 stores ENTRY")
    crash("S1", "10ms")
    first:is_lost()
    wait "S1 leads"
    ask("S1", command):answers(answer)
    ask("S1", "GET balance"):answers(balance)
end

story("idempotent", "SET balance 130", true, "OK", "130")
story("not idempotent", "INCRBY balance 30", true, "160", "160")
story("not idempotent, but named", "ONCE r1 INCRBY balance 30", true, "130", "130")
story("named; the request was lost", "ONCE r1 INCRBY balance 30", false, "130", "130")
