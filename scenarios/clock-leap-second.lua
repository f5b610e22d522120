-- Atomic clocks count equal seconds, and the earth turns a little too slowly for them. So UTC now and then gets a leap
-- second, 23:59:60. A computer's day has no room for it: its clock is either stepped back, and shows one second twice,
-- or smeared, which means that it runs slow until it has lost the second. A real smear lasts for hours, and this one
-- for four seconds. The client never sets its clock back, so it is ahead of a stepped server until it has slowed down.
-- Disagrees with --break set-back: CLK-M
scenario "a leap second: a stepped clock goes back, and a smeared one does not"
chapter "clocks"
covers "CLK-1"
picture { names = { "server", "client" }, hide = "timeouts,clients" }

local SMEAR_MS, WATCH_MS, EVERY_MS, DRAWN_MS = 4000, 6000, 250, 2000

-- A member's time of day, in milliseconds from the nearest midnight.
local function read(node)
    local text = ask(node, "NOW"):answer()
    local at = text:sub(2, 2) == ":" and 2 or 3
    local hours, minutes = tonumber(text:sub(1, at - 1)), tonumber(text:sub(at + 1, at + 2))
    return math.floor(((((hours + 12) % 24 - 12) * 60 + minutes) * 60 + tonumber(text:sub(at + 4, at + 9))) * 1000)
end

-- From midnight on, both clocks are read again and again. Returns how often each went back, and their largest distance.
local function story(title, set_the_server)
    group { protocol = "cristian", nodes = 2, with = "rho=250000 delta=400", title = title }
    wait "2 has corrections=1"
    local to_midnight_ms = -read(1)
    for node = 1, 2 do
        clock_step(node, to_midnight_ms - 1000 .. "ms")
    end
    wait "1s"
    picture { from = "here" }
    local first_ms, began_ns = read(1), wait("1 is up").at_ns
    expect(math.abs(first_ms) < 10, "it is midnight")
    local last, back, apart_ms = { first_ms, read(2) }, { 0, 0 }, 0
    for ms = 0, WATCH_MS, EVERY_MS do
        set_the_server(ms)
        if ms == DRAWN_MS then
            picture { to = "here" }
        end
        wait(EVERY_MS .. "ms")
        local now = { read(1), read(2) }
        for node = 1, 2 do
            back[node] = back[node] + (now[node] < last[node] and 1 or 0)
        end
        last, apart_ms = now, math.max(apart_ms, math.abs(now[2] - now[1]))
    end
    local lost_ms = (wait("1 is up").at_ns - began_ns) // 1000000 - (last[1] - first_ms)
    expect(math.abs(lost_ms - 1000) < 10, "the server's clock has given up " .. lost_ms .. " ms")
    expect(math.abs(last[2] - last[1]) < 10, "and the client has followed it")
    picture { from = "here" }
    print("the two clocks were up to " .. apart_ms .. " ms apart")
    return back[1], back[2], apart_ms
end

local server, client, stepped_ms = story("the server steps", function(ms)
    if ms == 0 then
        clock_step(1, -1000000000)
    end
end)
expect(server == 1, "the server's clock goes back once")
expect(client == 0, "the client's never does")

local smeared_ms
server, client, smeared_ms = story("the server smears", function(ms)
    if ms == 0 or ms == SMEAR_MS then
        clock_drift(1, ms == 0 and -1000 * 1000000000 // SMEAR_MS or 0)
    end
end)
expect(server == 0 and client == 0, "neither clock goes back")
expect(2 * smeared_ms < stepped_ms, "and they stay closer together")
