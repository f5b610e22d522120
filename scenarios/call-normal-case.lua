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
picture { names = { "client", "server" }, show = "LOCATE,HERE", hide = "total,times" }
picture { layers = { "(client)|(server)", "caller|procedure", "client stub|server stub", "its OS|its OS", "network" } }

group { protocol = "remote-call", nodes = 2 }
wait "100ms"
ask(1, "CALL 2 add at-most-once"):answers "1"
picture { to = "here" }
local binds = count "1 sends LOCATE"
ask(1, "CALL 2 add at-most-once"):answers "2"
expect(binds > 0 and count "1 sends LOCATE" == binds, "the server is looked for only before the first call")
expect("1 sends REQUEST", 2)
expect("2 sends RESULT", 2)

-- Both stubs agree that a number's lowest byte comes first, whatever their machines do. The last row shows what a
-- machine with the other order would read, if it took the bytes as they are.
local function value(field, bytes)
    local number = 0
    for at = #bytes, 1, -1 do
        number = number * 256 + bytes:byte(at)
    end
    return field.name == "bytes" and '"' .. field.bytes .. '"' or number
end

local SHOWN = { caller = "the caller", length = "length of the name", bytes = "the procedure" }
local head, rows = { "" }, { { "the client stub packs" }, { "bytes in the network" }, { "the server stub unpacks" },
    { "read in the other byte order" } }
local received = marshaled "2 receives REQUEST"
for i, field in ipairs(marshaled "1 sends REQUEST") do
    if SHOWN[field.name] then
        local right, swapped = value(field, received[i].bytes), value(field, field.bytes:reverse())
        head[#head + 1] = SHOWN[field.name]
        rows[1][#head] = { value(field, field.bytes), colour = "green" }
        rows[2][#head] = { (" %02x"):rep(#field.bytes):format(field.bytes:byte(1, -1)):sub(2), colour = "blue" }
        rows[3][#head] = { right, colour = "green" }
        rows[4][#head] = { swapped, colour = swapped ~= right and "red" or "grey" }
    end
end
draw { title = "marshaling: fields of the REQUEST", head = head, rows = rows }
