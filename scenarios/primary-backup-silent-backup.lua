-- A blocking primary waits for every backup of its view, so a backup that crashes holds up all writes. The primary must
-- not just stop waiting, since that backup could later take over without the write. It begins a new epoch, in which a
-- majority agrees on a view without the backup. When the backup returns, it catches up.
-- Disagrees with --break silent-drop: TAKEOVER
scenario "primary-backup: a silent backup is dropped by a new view, and not by a timeout alone"
chapter "replication"
covers "REP-1"

group { protocol = "primary-backup", nodes = 3, with = "blocking=yes" }
wait "100ms"
crash(3)
local write = ask(1, "SET x a")
wait "1 receives ACK from 2"
write:is_open()
wait "1 sends TAKEOVER"
write:is_open()
wait "1 receives GRANT from 2"
write:answers "OK"
picture { to = "here" }

restart(3)
wait "3 has role=backup copies=[x:a]"
