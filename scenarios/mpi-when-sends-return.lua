-- P1 sends to P2, which computes for a while before it receives (CM-2). bsend returns at once, and says nothing about
-- P2. ssend returns when P2 has begun to receive. issend returns at once too, and it is its wait that blocks.
-- Keywords: MPI_bsend, MPI_ssend, MPI_issend, MPI_isend, nonblocking send, message passing interface
-- Disagrees with --break ssend-returns-early: MPI-4
scenario "bsend returns at once, ssend when the receive has begun, and issend leaves the waiting to wait"
chapter "messaging"
covers "CM-2"

picture { hide = "START,FINISHED,clients" }

local function story(calls, blocked_in)
    group { protocol = "mpi", nodes = 2, with = "program=" .. calls .. ".compute,recv", title = calls }
    wait "100ms"
    local job = ask(1, "RUN")
    wait "P2 has call=compute"
    wait "2ms"
    expect("P1 has call=" .. blocked_in)
    job:answers "OK"
end

story("bsend", "finished")
story("ssend", "ssend")
story("issend,wait", "wait")
