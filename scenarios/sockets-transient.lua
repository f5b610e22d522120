-- The life of a connection (Tanenbaum and van Steen, section 4.3.1), and what its end says. Sockets are transient: a
-- message that was acknowledged dies with the receiver, and the sender cannot tell whether it was processed.
-- Keywords: connection-oriented, communication endpoint, Berkeley socket interface,
-- Keywords: transient versus persistent communication
-- Disagrees with --break close-is-success: saw: OK
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL sockets SERVICE shapes
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CONNECT 2  # prints REFUSED
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo LISTEN
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CONNECT 2  # prints OK
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo SEND hello processing
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo RECEIVED  # prints hello
scenario "a connection, and what its end says"
chapter "messaging"
covers "CM-1"
picture { names = { "client", "server" }, hide = "timeouts" }

group { protocol = "sockets", nodes = 2, title = "connect, send, close" }
wait "100ms"
ask(1, "CONNECT 2"):fails "REFUSED"
ask(2, "LISTEN"):answers "OK"
ask(1, "CONNECT 2"):answers "OK"
ask(1, "SEND hello processing"):answers "OK"
ask(1, "CLOSE"):answers "OK"
wait "2 receives FIN"

group { protocol = "sockets", nodes = 2, title = "the server crashes" }
wait "100ms"
ask(2, "LISTEN"):answers "OK"
ask(1, "CONNECT 2"):answers "OK"
wait "1ms"
picture { from = "here" }
local sent = ask(1, "SEND hello processing")
wait "1 receives DELIVERED"
crash(2, "10ms")
sent:is_lost()
expect "1 receives RESET"
ask(2, "RECEIVED"):answers "nil"
