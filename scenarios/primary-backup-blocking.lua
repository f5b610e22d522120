-- A backup forwards a write to the primary. A blocking primary answers when all backups have the write. A non-blocking
-- one answers two delays sooner, so if it crashes before its UPDATE arrives, an acknowledged write is lost (Budhiraja,
-- Marzullo, Schneider and Toueg 1993).
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh --no-restart  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL primary-backup PREFIX demo: WITH blocking yes
-- On real nodes: redis-cli -p 7002 SET demo:x a  # prints OK
-- On real nodes: kill -9 $(cat lesson-data/node-1/lock)
-- On real nodes: redis-cli -p 7003 GET demo:x  # prints a
scenario "primary-backup: a blocking write survives its primary, and a non-blocking one need not"
chapter "replication"
covers "REP-1"
picture { names = { "primary", "P2", "P3" } }

local function begin(settings, title)
    group { protocol = "primary-backup", nodes = 3, with = settings, title = title }
    wait "100ms"
end

begin("blocking=yes", "blocking")
ask(2, "SET x a"):answers "OK"
expect("any sends ACK", 2)
crash(1)
ask(3, "GET x"):answers "a"
expect "1 is down"

begin("blocking=no", "non-blocking")
ask(2, "SET x a"):answers "OK"
expect("1 receives ACK", 0)
wait "10ms"
lose "1 sends UPDATE"
ask(1, "SET x b"):answers "OK"
wait "1ms"
crash(1)
ask(3, "GET x"):answers "a"
picture { to = "here" }

-- The write stays lost: the old primary comes back as a backup, and must undo it.
ask(3, "SET y c"):answers "OK"
heal()
restart(1)
wait "1 has role=backup copies=[x:a,y:c]"
