-- A response failure is harder than silence, because the client gets an answer and believes it. A value failure returns
-- a wrong result from a right state. After a state transition failure the server has left the path of its protocol:
-- here it skips the step that recognises a repeated request, and nobody notices until the total is read.
-- Keywords: commission failure
scenario "response failures: a wrong value, and a wrong step that shows only later"
chapter "dependability"
covers "FM-5 FM-6"
picture { names = { "client", "server" }, hide = "timeouts" }

group { protocol = "raft", nodes = 1, title = "a value failure" }
picture { names = { "server" } }
wait "S1 has commit=1"
picture { from = "here" }
ask(1, "SET n 10"):answers "OK"
answers(1, "10ms", 1000, 1)
local believed = ask(1, "INCR n"):answer()
expect(type(believed) == "number" and believed ~= 11, "the answer is wrong")
wait "20ms"
ask(1, "GET n"):answers "11"

group { protocol = "remote-call", nodes = 2, breaks = { "duplicates-not-filtered" }, title = "a wrong transition" }
violates "RPC-AMO"
wait "100ms"
lose("2 sends RESULT", 1)
ask(1, "CALL 2 add at-most-once")
wait "2 has total=1"
