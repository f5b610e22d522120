-- A server restarts between two reads (Tanenbaum and van Steen, section 3.4.1). A stateless one has nothing to lose,
-- and is always slow. Soft state costs one slow read. A stateful server is fast, but its client must recover.
-- Keywords: prefetching
-- Disagrees with --break handle-unchecked: saw: 0
scenario "stateless, soft-state and stateful servers across a restart"
chapter "architecture"
covers "AR-5"
picture { names = { "client", "server" }, hide = "timeouts,times" }

for _, server in ipairs { { "stateless", 4 }, { "soft", 2 }, { "stateful", 0 } } do
    group { protocol = "file-server", nodes = 2, with = "state=" .. server[1], title = server[1] }
    wait "100ms"
    ask(1, "OPEN"):answers "OK"
    ask(1, "READ"):answers "0"
    wait "1ms"
    picture { from = "here" }
    ask(1, "READ"):answers "1"
    crash(2, "5ms")
    wait "50ms"
    if server[1] == "stateful" then
        ask(1, "READ"):fails "STALE"
        ask(1, "OPEN 2"):answers "OK"
    end
    ask(1, "READ"):answers "2"
    if server[1] == "stateful" then
        picture { to = "here" }
    end
    ask(1, "READ"):answers "3"
    picture { to = "here" }
    expect("2 notes works for # ms", server[2])

    crash(1) -- only a stateful server keeps what belongs to a client that is gone
    wait "1s"
    expect "1 is down"
    expect("2 has open=" .. (server[1] == "stateful" and 1 or 0))
end
