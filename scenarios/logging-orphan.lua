-- Q delivers m1 and m2 and sends m3 to R. It crashes before m2 is logged, so its replay ends behind m1. R would hold
-- a message that nobody has sent: an orphan (Alvisi and Marzullo 1998). Each scheme has its own answer to that.
-- The picture shows two of them, and --run 3 draws causal logging.
-- Keywords: message logging and consistency
-- Disagrees with --break sent-before-logged: LOG-4
scenario "a crash loses the delivery of m2: who is an orphan?"
chapter "recovery"
covers "REC-6"

picture { names = { "P", "Q", "R" }, hide = "STATUS,RECOVERY,LOG,clients,faults", runs = { 1, 2 } }

local function story(settings, leaves)
    settings.nodes, settings.with = 3, "at=receiver"
    group(settings)
    wait "300ms"
    ask(1, "RELAY 2"):answers "OK"
    wait "2 notes logs m#"
    wait "3ms"
    disk_stall(2)
    ask(3, "RELAY 23")
    wait "2 has delivered=2"
    wait "3ms"
    expect("3 has delivered=" .. (leaves and 1 or 0))
    crash(2)
    undo("disk-stall", 2)
    wait "3ms"
    restart(2)
end

story({ protocol = "pessimistic-logging", title = "pessimistic: m3 waits for the log" }, false)
wait "3 has delivered=1 rollbacks=0"

story({ protocol = "optimistic-logging", title = "optimistic: the orphan rolls back" }, true)
wait "3 has delivered=0 rollbacks=1"
wait "3 has delivered=1"
expect "1 has rollbacks=0"

story({ protocol = "causal-logging", title = "causal: R tells Q the order" }, true)
wait("2 notes replays m#", 2)
wait "5ms"
expect "3 has delivered=1 rollbacks=0"

story({ protocol = "optimistic-logging", title = "without the rollback", breaks = { "orphans-stay" } }, true)
violates "LOG-1"
