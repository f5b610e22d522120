-- A server with two worker threads gets three requests. The threads share what belongs to the process, here the table
-- of open files. Each has its own request and its own progress, so one can wait for the disk while the other answers.
-- The third request waits for a free thread. On a real node, ps -L shows the threads of one process.
-- Keywords: virtual processors, context switching, address space, per thread items
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: ps -L -p $(cat lesson-data/node-1/lock)  # prints LWP, the number of each thread
scenario "threads share the open files, and each keeps its own request"
chapter "architecture"
covers "AR-8 AR-3"
picture { names = { "A", "server", "B", "C" }, hide = "timeouts", show = "busy" }
picture { layers = {
    "thread: stack and registers|thread: stack and registers",
    "process: address space and open files",
    "operating system",
    "processors",
} }

group { protocol = "file-server", nodes = 4, with = "workers=2" }
wait "100ms"
for _, client in ipairs { 1, 3, 4 } do
    ask(client, "OPEN " .. 10 * client):answers "OK"
end
picture { from = "here" }
local a = ask(1, "READ 30")
wait "2ms"
local b = ask(3, "READ 10")
wait "2ms"
local c = ask(4, "READ 5")
wait "2 has open=3 busy=2 queued=1"
b:answers "30"
c:answers "40"
a:is_open()
a:answers "10"
