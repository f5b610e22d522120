-- Eight members lose a fifth of their messages. Heartbeats and pings notice a crash within three seconds, but suspect
-- living members all the time, and pings far more often, since two messages must arrive. Gossip and SWIM also hear of a
-- member through others. They are seldom wrong, and pay for that by being slow.
scenario "failure detectors under loss: quick, or seldom wrong"
chapter "detectors"
covers "FD-1 FD-2 FD-4 FD-5 FD-6"

local found = lockstep "measure detectors --brief":exits(0)

local function row(name)
    return found:numbers(name .. " ")
end

local SECONDS, MISTAKES = 3, 4
local heartbeat, ping = row "heartbeat", row "ping"
expect(heartbeat[SECONDS] < 3 and ping[SECONDS] < 3, "heartbeats and pings notice a crash within three seconds")
expect(ping[MISTAKES] > 10 * heartbeat[MISTAKES], "pings are wrong ten times as often")
for _, name in ipairs { "gossip", "swim" } do
    expect(row(name)[SECONDS] > 3 * heartbeat[SECONDS], name .. " takes three times as long")
    expect(10 * row(name)[MISTAKES] < heartbeat[MISTAKES], "and makes less than a tenth of the mistakes")
end
