-- Four receivers, one of which has missed a message. With the next one three acknowledge, and the fourth says what it
-- lacks, which it gets from the history buffer (Tanenbaum and van Steen, 2nd edition, 8.4.1). Then a receiver dies,
-- and the buffer is never empty again.
-- Keywords: reliable multicasting
-- Disagrees with --break deliver-on-arrival: RM-1
-- Disagrees with --break first-ack-discards: RM-2
scenario "the sender keeps a message until all have acknowledged it, so a dead receiver pins it for ever"
chapter "multicast"
covers "MC-1"

picture { names = { "sender" }, hide = "clients,P3" }
group { protocol = "ack-multicast", nodes = 5 }

wait "50ms"
lose("1 sends DATA to 4", 1)
ask(1, "PUBLISH news one"):answers "OK"
wait "5ms"
expect "1 has first1=1"
ask(1, "PUBLISH news two"):answers "OK"
wait "4 sends NAK to 1 with first=1 last=1"
wait "1 has first1=3"
expect "4 has delivered=2"
expect("any sends REPAIR", 1)

crash(5)
ask(1, "PUBLISH news three"):answers "OK"
wait "5s"
expect "1 has first1=3 known1=3"
print(("the sender has freed the messages before m%d, and keeps that one"):format(state(1).first1))
