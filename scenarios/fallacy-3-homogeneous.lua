-- "The network is homogeneous." One follower is beside the leader. The other is behind a slow link, and has a slow disk
-- and a clock that is a day off. A majority hides all that, until the fast follower fails and the slow one sets the
-- pace (the third of Deutsch's fallacies).
-- Keywords: heterogeneous multicomputers, homogenous multicomputers
scenario "the network is not homogeneous: a quorum is as fast as its slowest member"
chapter "architecture"
picture { hide = "YES" }

group { protocol = "raft", nodes = 3 }
wait { "S2 has commit=1", "S3 has commit=1" }
slow_link(1, 3, "10s", "30ms")
disk_slow(3, "10s", 50)
clock_step(3, "1440m")

local function write_ms()
    local began = wait("S1 is up").at_ns
    ask("S1", "INCR n"):answer()
    return (wait("S1 is up").at_ns - began) / 1e6
end

picture { from = "here" }
expect(write_ms() < 5, "with S2 a write takes less than 5 ms")
crash("S2")
expect(write_ms() > 35, "with S3 alone it takes more than 35 ms")
ask("S3", "GET n"):answers "2"
