-- Eight clocks are kept together for a day, over links whose delay varies. No reading is wrong by more than half of
-- that variation, whichever algorithm takes it. NTP does a little better, because it keeps the best of several
-- readings.
scenario "the messages and errors of Cristian's algorithm, NTP and Berkeley"
chapter "clocks"
covers "CLK-2 CLK-3"

local costs = lockstep "measure clocks":exits(0)
costs:says "cristian 0 14.0 2(n - 1) = 14"
costs:says "ntp 0 30.0 2s(n - s) = 30"
costs:says "berkeley 0 21.0 3(n - 1) = 21"

local JITTER_MS, mean_ms = 8, {}
for _, protocol in ipairs { "cristian", "ntp", "berkeley" } do
    local row = costs:numbers(protocol .. " " .. JITTER_MS .. " ")
    mean_ms[protocol] = row[#row - 2]
    expect(row[#row - 1] <= JITTER_MS / 2, "no reading of " .. protocol .. " is wrong by more than half the jitter")
end
expect(mean_ms.ntp < mean_ms.cristian and mean_ms.ntp < mean_ms.berkeley, "NTP has the smallest mean error")
