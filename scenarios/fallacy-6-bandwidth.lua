-- "Bandwidth is infinite." The leader can send 20,000 bytes a second. Five values of 240 bytes then take 60 ms for each
-- follower, and a small write that comes after them waits behind them (the sixth of Deutsch's fallacies).
scenario "bandwidth is not infinite: larger values hold up the small write behind them"
chapter "architecture"
picture { hide = "command SET,S3" }

group { protocol = "raft", nodes = 3 }
wait { "S2 has commit=1", "S3 has commit=1" }
ask("S1", "SET small 0"):answers "OK"
bandwidth(1, "10s", 20000)

local function small_write_ms()
    local began = wait("S1 is up").at_ns
    ask("S1", "INCR small"):answer()
    return (wait("S1 is up").at_ns - began) / 1e6
end

picture { from = "here" }
expect(small_write_ms() < 30, "alone, a small write takes less than 30 ms")
local VALUES, BYTES = 5, 240
for i = 1, VALUES do
    ask("S1", "SET v" .. i .. " " .. string.rep("x", BYTES))
end
print(("%d values of %d bytes are written"):format(VALUES, BYTES))
wait("S1 sends APPEND with records>" .. BYTES)
expect(small_write_ms() > 120, "behind two copies of 1,200 bytes it takes more than 120 ms")
