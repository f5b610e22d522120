-- Each of a conit's three bounds lets the replicas work alone for a while, and then makes them talk (Yu and Vahdat
-- 2002). The numerical bound makes a writer push. The bounds on order and on staleness make a reader pull.
-- Keywords: consistency unit, degree of consistency
-- Disagrees with --break numerical-ignored: UPDATE
-- Disagrees with --break order-ignored: GET x with 22
-- Disagrees with --break staleness-ignored: GET x
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --nodes 2  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL conits SERVICE copies PREFIX demo: WITH staleness 600000
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints nil
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo ADD demo:x 3
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints nil, since 3 is within the numerical bound
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo ADD demo:x 100
-- On real nodes: redis-cli -p 7002 GET demo:x  # prints 103
scenario "conits: the bounds on value, order and staleness"
chapter "replication"
covers "REP-8"
picture { names = { "A", "B" }, hide = "chart" }

local NAMES, bound, rows, deviation = { "A", "B" }, nil, nil, nil

-- The other two bounds are too wide to matter. `measure` gives the deviation that this one limits.
local function begin(kind, limit, measure)
    local with = {}
    for other, wide in pairs { numerical = 100, order = 100, staleness = 10000 } do
        with[#with + 1] = other .. "=" .. (other == kind and limit or wide)
    end
    bound, rows, deviation = limit, {}, measure
    group { protocol = "conits", nodes = 2, with = table.concat(with, " "), title = kind .. " bound " .. limit }
    wait "100ms"
    ask(2, "GET x"):answers "nil" -- a member's first read pulls
    picture { from = "here" }
end

local function step(node, command, expected)
    local found, pulls, pushes = deviation(node, command), count "any sends PULL", count "any sends UPDATE"
    local request = ask(node, command)
    request:answers(expected)
    local talk = count "any sends PULL" > pulls and "pulls first" or count "any sends UPDATE" > pushes and "pushes"
    rows[#rows + 1] = { NAMES[node] .. ": " .. command, { found, colour = found > bound and "red" or "green" },
        talk and { talk, colour = "amber" } or "alone", "⇒ " .. (request:answer() or "nil") }
end

local function show(title, column)
    draw { title = title:format(bound), head = { "request", column, "the replica", "answer" }, rows = rows }
end

local weights = {}
begin("numerical", 5, function(node, command)
    weights[#weights + 1] = node == 1 and tonumber(split(command, " ")[3]) or nil
    local unseen = 0
    for i = count "2 receives UPDATE" + 1, #weights do
        unseen = unseen + weights[i]
    end
    return unseen
end)
step(1, "ADD x 3", "OK")
step(2, "GET x", "nil")
step(1, "ADD x 3", "OK")
expect("1 sends UPDATE", 2)
step(2, "GET x", "6")
show("numerical deviation: at most %d", "unseen at B")

begin("order", 1, function(node) return tonumber(state(node).tentative) end)
step(1, "ADD x 1", "OK")
step(2, "ADD x 10", "OK")
step(2, "GET x", "10")
step(2, "MULTIPLY x x 2", "OK")
step(2, "GET x", "22")
expect "2 has copies=[x:22] tentative=0"
show("order deviation: at most %d", "tentative writes")

local pulled_ns
begin("staleness", 50, function() return (wait("2 is up").at_ns - pulled_ns) // 1000000 end)
pulled_ns = wait("2 is up").at_ns
step(1, "ADD x 3", "OK")
step(2, "GET x", "nil")
wait "51ms"
step(2, "GET x", "3")
show("staleness: at most %d ms", "ms since B pulled")
