-- The five ways to divide an application between a client and a server (Tanenbaum and van Steen, section 2.2.1). Each
-- gets a bad query and then the same good one twice. The more the client does, the less the server must.
-- Keywords: client-server organizations, user-interface level, processing level, data level, Internet search engine
scenario "five ways to cut an application into two tiers"
chapter "architecture"
covers "AR-2"
picture { names = { "client", "server" }, runs = { 1, 2, 3, 4, 5 }, hide = "times" }

local cuts = { -- and the messages that the server gets for the bad query, and for each good one
    { "a", "keyboard", 2, 3, 3 },
    { "b", "interface", 1, 1, 1 },
    { "c", "check", 0, 1, 1 },
    { "d", "processing", 0, 2, 2 },
    { "e", "cache", 0, 2, 0 },
}

local function received()
    return count "2 receives KEY" + count "2 receives SEARCH" + count "2 receives LOOKUP from 1"
end

for _, cut in ipairs(cuts) do
    group { protocol = "search-engine", nodes = 2, with = "shape=" .. cut[1], title = "(" .. cut[1] .. ") " .. cut[2] }
    wait "100ms"
    ask(1, "SEARCH 7"):fails "ERR"
    expect(received() == cut[3], "the bad query costs " .. cut[3])
    wait "1ms"
    if cut[1] == "a" then
        picture { to = "here" }
    end
    for round = 4, 5 do
        local before = received()
        ask(1, "SEARCH st"):answers "socket"
        expect(received() - before == cut[round], "the good query costs " .. cut[round])
        wait "1ms"
        if cut[1] ~= "e" then
            picture { to = "here" }
        end
    end
end
