-- The middle tier is a server that acts as a client (Tanenbaum and van Steen, section 2.2.1). When its own server is
-- down it must say so, because an empty result would be a wrong answer.
-- Disagrees with --break failure-is-empty: saw: nil
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL search-engine SERVICE shapes
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo SEARCH z  # prints nil
-- On real nodes: kill -9 $(cat lesson-data/node-3/lock)
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo SEARCH s  # prints CLUSTERDOWN
scenario "three tiers: a failure is reported, and not passed on as data"
chapter "architecture"
covers "AR-2"
picture { names = { "interface", "application", "database" }, hide = "timeouts" }
picture { layers = {
    "interface: takes the query and shows the result",
    "application: looks words up and ranks pages",
    "database: keeps the index",
} }

group { protocol = "search-engine" }
wait "100ms"
ask(1, "SEARCH z"):answers "nil"
crash(3)
ask(1, "SEARCH s"):fails "CLUSTERDOWN"
expect "2 sends FAILED to 1"
