-- A client calls a server that fails in four ways. It crashes, it misses the request, it fails to send the result, or
-- it is late. For 40 ms the client hears the same silence each time, although the server has done the work in the last
-- two cases. That is why such a server is called fail-silent (Cristian 1991).
-- Keywords: failure models, performance failures, halting failures, partial failure, omission versus commission,
-- Keywords: nondistributed vs. distributed
scenario "a crash, two omissions and a timing failure all look like silence"
chapter "dependability"
covers "FM-1 FM-2 FM-3 FM-4"
picture { names = { "client", "server" }, hide = "timeouts" }

local function story(title, fault, executions)
    group { protocol = "remote-call", nodes = 2, title = title }
    wait "100ms"
    ask(1, "CALL 2 add maybe"):answers "1" -- the client has found the server
    wait "5ms"
    picture { from = "here" }
    fault()
    local call = ask(1, "CALL 2 add maybe")
    wait "40ms"
    call:is_open()
    expect("2 sends RESULT", 1 + executions)
    return call
end

story("crash", function() crash(2) end, 0)
story("receive omission", function() omit_receive(2, "1s", 1000) end, 0)
story("send omission", function() lose "2 sends RESULT" end, 1)
story("timing failure", function() delay("2 sends RESULT", "45ms") end, 1):answers "2"
