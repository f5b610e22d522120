-- A server with two worker threads gets three requests. The threads share what belongs to the process, here the table
-- of open files. Each has its own request and its own progress, so one can wait for the disk while the other answers.
-- The third request waits for a free thread. On a real node, ps -L shows the threads of one process.
-- Keywords: virtual processors, context switching, address space, per thread items
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: ps -L -p $(cat lesson-data/node-1/lock)  # prints LWP, the number of each thread
scenario "threads share the open files, and each keeps its own request"
chapter "architecture"
covers "AR-8 AR-3"
picture { names = { "A", "server", "B", "C" }, hide = "timeouts,chart", show = "busy" }

local WORKERS, NAMES, COLOURS = 2, { "A", "server", "B", "C" }, { "blue", nil, "green", "purple" }
group { protocol = "file-server", nodes = 4, with = "workers=" .. WORKERS }
wait "100ms"
for _, client in ipairs { 1, 3, 4 } do
    ask(client, "OPEN " .. 10 * client):answers "OK"
end
picture { from = "here" }

-- Requests are served in the order in which they come, each by the first thread that is free.
local began_ns, waiting, free_at, marks, served = wait("2 is up").at_ns, {}, {}, {}, {}
local function ms(seen)
    return (seen.at_ns - began_ns) // 1000000
end
when("2 receives READ", function(seen) waiting[#waiting + 1] = seen end)
when("2 notes works for # ms", function(seen)
    local request, thread = table.remove(waiting, 1), 1
    local name, colour = NAMES[request.other], COLOURS[request.other]
    while (free_at[thread] or 0) > ms(seen) do
        thread = thread + 1
    end
    free_at[thread] = ms(seen) + seen.value
    served[thread] = served[thread] or { name .. "'s request", colour = colour }
    marks[#marks + 1] = { "thread " .. thread, ms(seen), free_at[thread], "for " .. name, colour = colour }
    if ms(request) < ms(seen) then
        marks[#marks + 1] = { "no thread", ms(request), ms(seen), name .. " waits", colour = "amber" }
    end
end)

local a = ask(1, "READ 30")
wait "2ms"
local b = ask(3, "READ 10")
wait "2ms"
local c = ask(4, "READ 5")
wait "2 has open=3 busy=2 queued=1"
local rows = { { "the process", "shared: address space, open files", { state(2).open .. " files", colour = "grey" } } }
for thread, request in ipairs(served) do
    rows[thread + 1] = { "thread " .. thread, "its own: stack, registers, state", request }
end
draw { title = ("the server after %d ms"):format(ms(wait "2 is up")), rows = rows }
b:answers "30"
c:answers "40"
a:is_open()
a:answers "10"
draw { title = "one thread waits for the disk while another answers", marks = marks, unit = "ms" }
