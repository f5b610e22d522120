-- A script runs in a process virtual machine, which executes its instructions and can refuse them. One guest computes,
-- one tries to reach the host's files, and one has a bug. Outside, each failure is one command with an error, and the
-- node goes on. The simulator is the other kind, a monitor that gives whole nodes a virtual disk and network.
-- A script travels from the client to the server, so this is also the simplest kind of code migration.
-- Keywords: portability, isolation, Java VM, runtime system, architecture of VMs
-- On real nodes: lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 EVAL 'return 6 * 7' 0  # prints 42
-- On real nodes: redis-cli -p 7001 EVAL 'return io.open("notes")' 0  # prints ERR
-- On real nodes: redis-cli -p 7001 PING  # prints PONG
scenario "a virtual machine keeps the failure of its guest inside"
chapter "architecture"
covers "AR-9"
picture { names = { "host" } }
picture { layers = {
    "(a process VM as here)|(a VM monitor)",
    "script|applications",
    "runtime system|guest OS",
    "operating system|monitor",
    "hardware|hardware",
} }

group { protocol = "raft", nodes = 1 }
wait "S1 has commit=1"
never "S1 crashes"
picture { from = "here" }
ask(1, "SET x 1"):answers "OK"
ask(1, "EVAL return(6*7) 0"):answers "42"
ask(1, "EVAL return(io.open('notes')) 0"):fails "ERR"
ask(1, "EVAL return(1+{}) 0"):fails "ERR"
ask(1, "GET x"):answers "1"
