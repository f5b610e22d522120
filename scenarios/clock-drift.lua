-- The server's clock is 1 % slow and the client's 1 % fast, so they diverge by 2 rho = 20 ms a second. To stay within
-- delta = 100 ms, the client asks again after about delta / (2 rho) = 5 s (Tanenbaum and van Steen, section 6.1). It is
-- ahead each time, so it slows its clock down and never sets it back.
-- Keywords: timer interrupt, smooth adjustments, Universal Coordinated Time, maximum drift rate
-- Disagrees with --break one-rho: CLK-S
-- Disagrees with --break set-back: CLK-M
scenario "drifting clocks are resynchronised every delta / (2 rho)"
chapter "clocks"
covers "CLK-1"
picture { names = { "server", "client" } }

group { protocol = "cristian", nodes = 2, with = "rho=10000 delta=100" }
clock_drift(1, -10000000)
clock_drift(2, 10000000)
local last = wait "2 receives TIME"
for round = 2, 4 do
    local this = wait("2 receives TIME", "20s")
    wait("2 has corrections=" .. round)
    local interval_ms, ahead_ms = (this.at_ns - last.at_ns) / 1e6, -tonumber(state(2).last_us) / 1000
    expect(interval_ms > 4700 and interval_ms <= 5000, "it asks again after nearly 5 s")
    expect(ahead_ms > 94 and ahead_ms <= 100, "by then it is nearly 100 ms ahead")
    last = this
end
