-- A worker takes a job, and dies between its two remaining steps. If it acknowledges first, the job is never done. If
-- it works first, the job comes again when the lease ends, and is done twice. Only one transaction for the work and the
-- acknowledgement makes it exactly once.
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 QUEUE.PUT jobs bill
-- On real nodes: redis-cli -p 7001 QUEUE.GET jobs LEASE 1000  # prints bill
-- On real nodes: redis-cli -p 7002 QUEUE.GET jobs  # prints bill, which nobody has acknowledged
scenario "acknowledging before the work loses a job, and after it repeats one"
chapter "messaging"
covers "CM-3 RPC-3"
picture { names = { "queue" } }

local function take(title)
    group { protocol = "raft", nodes = 1, title = title }
    wait "S1 has commit=1"
    ask(1, "QUEUE.PUT jobs bill"):answers "1"
    picture { from = "here" }
    return ask(1, "QUEUE.GET jobs LEASE 100"):answer()[1]
end

local function next_worker(done)
    print "the worker dies, and another comes"
    wait "150ms"
    if ask(1, "QUEUE.POLL jobs"):answer() then
        ask(1, "INCR done"):answer()
    end
    ask(1, "GET done"):answers(done)
end

local receipt = take "acknowledge first"
ask(1, "QUEUE.ACK jobs " .. receipt):answers "OK"
next_worker "nil"

take "work first"
ask(1, "INCR done"):answers "1"
next_worker "2"

receipt = take "both at once"
ask(1, "MULTI", 1):answers "OK"
ask(1, "INCR done", 1):answers "QUEUED"
ask(1, "QUEUE.ACK jobs " .. receipt, 1):answers "QUEUED"
ask(1, "EXEC", 1):answers "[1, OK]"
next_worker "1"
