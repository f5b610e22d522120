-- Three ranks in a ring each pass a message on. With send and then recv, that works only while the implementation
-- happens to buffer the messages. sendrecv runs both at once, so it needs no buffer. It is no request with a reply:
-- each rank sends to one neighbour and receives from the other.
-- Keywords: MPI_recv, distributed computing system
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL mpi SERVICE job WITH program sendrecv WITH buffering no
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo RUN  # prints OK
scenario "send may wait for its receiver, and sendrecv is safe without a buffer"
chapter "messaging"
covers "CM-2"
picture { hide = "START,FINISHED,clients,times" }

local function run(title, settings)
    group { protocol = "mpi", nodes = 3, with = settings, title = title }
    wait "100ms"
    return ask(1, "RUN")
end

run("send, recv: buffered", "program=send,recv buffering=yes"):answers "OK"
run("sendrecv: not buffered", "program=sendrecv buffering=no"):answers "OK"
run("send, recv: not buffered", "program=send,recv buffering=no")
violates "MPI-3"
