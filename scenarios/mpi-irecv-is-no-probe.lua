-- irecv does not check for a message: it posts a receive, which takes the message while P2 computes, and so lets P1's
-- synchronous send return (CM-2). The call that only looks is iprobe, and P1 then waits until P2 calls recv.
-- Keywords: nonblocking receive
scenario "irecv posts a receive, and iprobe only looks"
chapter "messaging"
covers "CM-2"

picture { hide = "START,FINISHED,clients" }

group { protocol = "mpi", nodes = 2, with = "program=ssend.irecv,compute,wait", title = "irecv, compute, wait" }
wait "100ms"
local job = ask(1, "RUN")
wait "P1 notes ssend returns"
expect "P2 has call=compute"
job:answers "OK"

group { protocol = "mpi", nodes = 2, with = "program=ssend.iprobe,compute,iprobe,recv",
        title = "iprobe, compute, iprobe, recv" }
wait "100ms"
job = ask(1, "RUN")
wait "P2 notes sees nothing"
wait "P2 notes sees m#"
expect "P1 has call=ssend"
job:answers "OK"
