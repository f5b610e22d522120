-- A's request is slow, and B's comes right after it (Tanenbaum and van Steen, section 3.4.1). Both servers give the
-- same answers, but the iterative one keeps B waiting.
-- Keywords: organization of servers
scenario "an iterative and a concurrent server"
chapter "architecture"
covers "AR-3"
picture { names = { "A", "server", "B" }, hide = "timeouts" }

for _, server in ipairs { { "iterative", 1 }, { "concurrent", 4 } } do
    group { protocol = "file-server", with = "state=stateless workers=" .. server[2], title = server[1] }
    wait "100ms"
    local slow = ask(1, "READ 45")
    wait "2ms"
    ask(3, "READ"):answers "0"
    expect("2 sends BLOCK to 1", server[2] == 1 and 1 or 0)
    slow:answers "0"
end
