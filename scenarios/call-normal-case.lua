-- The caller's stub first finds the server. It then packs the procedure's name and arguments into a message, which is
-- called marshaling, and blocks. The server's stub unpacks them, calls the procedure and sends its result back the same
-- way. A second call needs only those two messages (Birrell and Nelson 1984).
-- Keywords: unmarshaling, byte ordering, data representations, RPC operation, copy in/copy out, callee,
-- Keywords: assumptions of parameter passing
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL remote-call SERVICE calls
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CALL 2 add at-most-once  # prints 1
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo CALL 2 add at-most-once  # prints 2
scenario "a remote procedure call without a failure: bind, request and result"
chapter "calls"
covers "RPC-7"
picture { names = { "client", "server" } }
picture { layers = { "(client)|(server)", "caller|procedure", "client stub|server stub", "its OS|its OS", "network" } }

group { protocol = "remote-call", nodes = 2 }
wait "100ms"
ask(1, "CALL 2 add at-most-once"):answers "1"
local binds = count "1 sends LOCATE"
ask(1, "CALL 2 add at-most-once"):answers "2"
expect(binds > 0 and count "1 sends LOCATE" == binds, "the server is looked for only before the first call")
expect("1 sends REQUEST", 2)
expect("2 sends RESULT", 2)

-- The last request as the stub has marshaled it. A number's lowest byte comes first, on every machine.
local SHOWN, head, bytes = { number = true, caller = true, name_size = true, length = true, bytes = true }, {}, {}
for _, field in ipairs(marshaled "1 sends REQUEST") do
    if SHOWN[field.name] then
        head[#head + 1] = field.name == "bytes" and '"' .. field.bytes .. '"' or field.name
        local hex = (" %02x"):rep(#field.bytes):format(field.bytes:byte(1, -1)):sub(2)
        bytes[#bytes + 1] = { hex, colour = field.name == "bytes" and "green" or "blue" }
    end
end
draw { title = "five fields of the second REQUEST, as marshaled", head = head, rows = { bytes } }
