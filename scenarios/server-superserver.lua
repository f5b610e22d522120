-- A superserver listens in place of a server that is not running, as inetd and systemd do. The first request makes it
-- start the server, and requests that come meanwhile wait and are not lost. Later ones are quick. A server that has
-- been idle for a while ends, so a service that nobody uses costs nothing.
-- Keywords: ports
scenario "a superserver starts the server for its first request"
chapter "architecture"
covers "AR-4"
picture { names = { "A", "superserver", "B" }, hide = "timeouts" }

group { protocol = "file-server", with = "state=stateless disk=1 start=20" }
wait "100ms"
local first = ask(1, "READ")
wait "2 notes starts the server"
wait "5ms"
local second = ask(3, "READ")
wait "10ms"
expect("2 sends BLOCK", 0)
first:answers "0"
second:answers "0"
ask(1, "READ"):answers "1"
expect("2 notes starts the server", 1)
wait "2 notes the idle server ends"
ask(3, "READ"):answers "1"
expect("2 notes starts the server", 2)
