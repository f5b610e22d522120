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
picture { names = { "queue" }, hide = "chart", runs = { 3 } }

-- Each run is a row of the picture: what the two workers do, and how often the job is done.
local rows, row = {}, nil
local function did(words, colour)
    row[#row + 1] = { words, colour = colour }
end

local function take(title)
    group { protocol = "raft", nodes = 1, title = title }
    wait "S1 has commit=1"
    ask(1, "QUEUE.PUT jobs bill"):answers "1"
    picture { from = "here" }
    local job = ask(1, "QUEUE.GET jobs LEASE 100"):answer()
    row = { { title, colour = "bold" } }
    did("takes " .. job[2], "blue")
    return job[1]
end

local function next_worker(done)
    did("dies", "red")
    wait "150ms"
    local job = ask(1, "QUEUE.POLL jobs"):answer()
    did(job and "takes " .. job[2] .. ", works" or "finds no job", job and "blue" or "grey")
    if job then
        ask(1, "INCR done"):answer()
    end
    local counter = ask(1, "GET done")
    counter:answers(done)
    local times = tonumber(counter:answer() or 0)
    did(({ [0] = "never", "once", "twice" })[times] or times .. " times", times == 1 and "green" or "red")
    rows[#rows + 1] = row
end

local receipt = take "acknowledge first"
ask(1, "QUEUE.ACK jobs " .. receipt):answers "OK"
did("acknowledges", "teal")
next_worker "nil"

take "work first"
ask(1, "INCR done"):answers "1"
did("works", "purple")
next_worker "2"

receipt = take "both at once"
ask(1, "MULTI", 1):answers "OK"
ask(1, "INCR done", 1):answers "QUEUED"
ask(1, "QUEUE.ACK jobs " .. receipt, 1):answers "QUEUED"
ask(1, "EXEC", 1):answers "[1, OK]"
did("both, in one transaction", "green")
next_worker "1"
draw { head = { "", "a worker", "", "", "the next one", "it is done" }, rows = rows,
    remarks = { "the next worker comes when the first one's lease has ended" } }
