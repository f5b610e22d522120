-- Sender-based logging writes nothing for a message (Johnson and Zwaenepoel 1987). Q returns the order of its delivery
-- to the sender P, and sends m2 only when P has acknowledged that. After a crash of Q, P gives it both m1 and the
-- order. If P and Q crash together, the order is lost, and they wait rather than make R an orphan.
-- Disagrees with --break forgetful-sender-trusted: LOG-1
scenario "the sender keeps the log: one crash at a time"
chapter "recovery"
covers "REC-6"

picture { names = { "P", "Q", "R" }, hide = "RECOVERY,LOG", runs = { 1, 2 } }

local function story(title)
    group { protocol = "sender-based-logging", nodes = 3, title = title }
    wait "300ms"
    ask(1, "RELAY 23"):answers "OK"
    wait "2 has delivered=1"
    expect "3 has delivered=0"
    wait "3 notes logs m#"
    wait "3ms"
    crash(2)
end

story "Q crashes: P gives it m1 and the order"
wait "3ms"
restart(2)
wait "2 notes replays m#"
wait "5ms"
expect "2 has role=running delivered=1"
expect "3 has delivered=1 rollbacks=0"

story "P and Q crash: the order is lost"
crash(1)
wait "3ms"
restart(1)
restart(2)
wait "2 notes cannot recover"
wait "3ms"
expect "2 has role=recovering delivered=0"
