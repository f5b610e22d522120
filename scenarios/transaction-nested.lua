-- A trip is booked in parts, each a transaction inside the whole. A part that fails is undone alone, and another can
-- take its place. A part that commits only hands its changes to its parent: nobody else sees them yet, and they are
-- undone if the parent aborts. Only the outermost commit is durable.
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 SET rooms 3
-- On real nodes: printf '%s\n' TX.BEGIN TX.BEGIN 'DECR rooms' TX.COMMIT TX.ABORT | redis-cli -p 7001  # prints 2
-- On real nodes: redis-cli -p 7001 GET rooms  # prints 3, since the parent has aborted
scenario "nested transactions: a child aborts, another commits, and the parent has the last word"
chapter "transactions"
covers "TX-2"
picture { hide = "messages,deliveries,timeouts,chart" }

-- The tree of transactions follows from the commands and their answers.
local nodes, lines, open

local function say(command, answer)
    ask("S1", command, 1):answers(answer)
    local inner = open[#open]
    if command == "TX.BEGIN" then
        local node = { "T" .. #nodes + 1 }
        nodes[#nodes + 1], open[#open + 1], lines[#lines + 1] = node, node, inner and { inner[1], node[1] }
    elseif command == "TX.COMMIT" or command == "TX.ABORT" then
        inner.note = command == "TX.COMMIT" and "commits" or "aborts"
        inner.colour, open[#open] = inner.note == "commits" and "green" or "red", nil
    elseif inner and command:sub(1, 4) ~= "MGET" then
        inner[2] = command
    elseif #nodes > 0 and not inner then
        local title = "the parent " .. nodes[1].note
        draw { title = title, nodes = nodes, lines = lines, remarks = { command, "⇒ " .. answer } }
        nodes, lines = {}, {}
    end
end

local function book(title)
    group { protocol = "raft", nodes = 1, title = title }
    nodes, lines, open = {}, {}, {}
    wait "S1 leads"
    say("MSET seats 5 ritz 0 inn 3", "OK")
    picture { from = "here" }
    say("TX.BEGIN", "OK")
    say("DECR seats", "4")
    print "a child: the Ritz"
    say("TX.BEGIN", "OK")
    say("DECR ritz", "-1")
    say("TX.ABORT", "OK")
    print "another child: the inn"
    say("TX.BEGIN", "OK")
    say("DECR inn", "2")
    say("TX.COMMIT", "OK")
    picture { to = "here" }
    say("MGET seats ritz inn", "[4, 0, 2]")
    ask("S1", "GET inn", 2):answers "3" -- another client
    picture { from = "here" }
    print "the trip as a whole"
end

book("the parent commits")
say("TX.COMMIT", "OK")
say("MGET seats ritz inn", "[4, 0, 2]")
picture { to = "here" }
crash("S1", "10ms")
wait "S1 leads"
say("MGET seats ritz inn", "[4, 0, 2]")

book("the parent aborts")
say("TX.ABORT", "OK")
say("MGET seats ritz inn", "[5, 0, 3]")
