-- Three ranks in a ring each send to the next and then receive (CM-2). A synchronous send returns only when its receive
-- has begun, so all three wait for ever. If each posts its receive first, the same sends go through.
-- Disagrees with --break ssend-returns-early: MPI-4
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL mpi SERVICE job WITH program irecv,ssend
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo RUN  # prints OK
-- On real nodes: redis-cli -p 7001 GROUP.CREATE cycle PROTOCOL mpi SERVICE job WITH program ssend,recv
-- On real nodes: redis-cli -p 7001 GROUP.ASK cycle RUN  # prints INDETERMINATE
scenario "a cycle of synchronous sends deadlocks, unless the receives are posted first"
chapter "messaging"
covers "CM-2"

picture { hide = "START,FINISHED,clients,IN WAIT,wait,receives" }
picture { layers = {
    "(a cluster)",
    "rank at P1|rank at P2|rank at P3",
    "MPI library",
    "its OS|its OS|its OS",
    "fast network",
} }

group { protocol = "mpi", nodes = 3, with = "program=irecv,ssend", title = "irecv, then ssend" }
wait "100ms"
ask(1, "RUN"):answers "OK"
expect("any notes ssend returns", 3)

group { protocol = "mpi", nodes = 3, with = "program=ssend,recv", title = "ssend, then recv" }
wait "100ms"
violates "MPI-3"
never "any notes ssend returns"
ask(1, "RUN")
wait "MPI-3 breaks"
