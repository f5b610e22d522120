-- Both clocks are right. A request takes 30 ms and its reply 10 ms, so an estimate that adds half the round trip is
-- wrong by half the asymmetry (Cristian 1989). No message can show that. NTP keeps the reading with the smallest error,
-- which helps when the delay is a passing one (RFC 5905, section 10).
-- Keywords: Network Time Protocol
-- Disagrees with --break delay-ignored: wrong by 0 ms
scenario "asymmetric delay shifts the estimate by half the asymmetry"
chapter "clocks"
covers "CLK-2"
picture { names = { "server", "client" } }

local function is_wrong_by(ms)
    wait("2 has corrections=" .. tonumber(state(2).corrections) + 1)
    expect(math.abs(tonumber(state(2).correction_us) - 1000 * ms) < 100, "the client is wrong by " .. ms .. " ms")
end

local function story(protocol, title, sound_at_first, wrong_ms)
    group { protocol = protocol, nodes = 2, with = "rho=500 delta=15", latency = "10ms", title = title }
    wait "100ms"
    picture { from = "here" }
    if sound_at_first then
        is_wrong_by(0)
    end
    slow_link(2, 1, "20s", "20ms")
    is_wrong_by(wrong_ms)
end

story("cristian", "Cristian follows each reading", true, 10)
story("ntp", "NTP keeps the better one", true, 0)
story("ntp", "lasting asymmetry misleads NTP too", false, 10)
