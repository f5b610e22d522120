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
picture { names = { "A", "B" } }

local function begin(title, settings)
    group { protocol = "conits", nodes = 2, with = settings, title = title }
    wait "100ms"
    ask(2, "GET x"):answers "nil" -- a member's first read pulls
    picture { from = "here" }
end

begin("numerical: at most 5", "numerical=5 order=100 staleness=10000")
ask(1, "ADD x 3"):answers "OK"
ask(2, "GET x"):answers "nil"
ask(1, "ADD x 3"):answers "OK"
expect("1 sends UPDATE", 2)
ask(2, "GET x"):answers "6"

begin("order: at most 1 tentative write", "numerical=100 order=1 staleness=10000")
ask(1, "ADD x 1"):answers "OK"
ask(2, "ADD x 10"):answers "OK"
ask(2, "GET x"):answers "10"
ask(2, "MULTIPLY x x 2"):answers "OK"
ask(2, "GET x"):answers "22"
expect "2 has copies=[x:22] tentative=0"

begin("staleness: at most 50 ms", "numerical=100 order=100 staleness=50")
ask(1, "ADD x 3"):answers "OK"
ask(2, "GET x"):answers "nil"
wait "51ms"
ask(2, "GET x"):answers "3"
