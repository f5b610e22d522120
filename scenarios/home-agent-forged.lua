-- Whoever can change a binding can steal a server's traffic (RFC 6275). An update must be sealed, and newer than the
-- binding that it replaces.
-- Disagrees with --break seal-unchecked: saw: 4
-- Disagrees with --break sequence-unchecked: HA-1
scenario "binding updates: a forged one and an old one are refused"
chapter "architecture"
covers "AR-7"
picture { names = { "client", "home agent", "P3", "P4" } }
picture { hide = "faults,ARRIVED,BINDING_ACK,command MOVE,command SPOOF" }

group { protocol = "home-agent", nodes = 4, with = "home=2 lifetime=0", title = "a stranger forges an update" }
wait "100ms"
ask(2, "MOVE e 3"):answers "OK"
wait "5ms"
picture { from = "here" }
ask(4, "SPOOF e"):answers "OK"
wait "2ms"
ask(1, "LOCATE e"):answers "3"
expect "1 notes refuses a forged update"
expect "2 notes refuses a forged update"

group { protocol = "home-agent", nodes = 4, with = "home=2 lifetime=0", title = "P3's update is late" }
wait "100ms"
slow_link(3, 2, "50ms", "10ms")
ask(2, "MOVE e 3")
wait "3 has e=here"
wait "1ms"
ask(3, "MOVE e 4"):answers "OK"
wait "2 notes refuses an old update"
ask(1, "LOCATE e"):answers "4"
