-- The first general sends m copies of the order and attacks, and the second attacks if any copy arrives. If each is
-- lost with probability p, the first attacks alone with probability p^m. More copies make that smaller, but never 0.
scenario "more messengers make disagreement unlikely, and never impossible"
chapter "agreement"
covers "AG-1"

local COPIES, LOSS = 3, 0.1
picture { runs = { COPIES, COPIES + 1 } }

local function attacks_alone(lost)
    group { protocol = "two-generals", nodes = 2, title = lost .. " of " .. COPIES .. " copies are lost" }
    wait "100ms"
    if lost > 0 then
        lose("G1 sends LETTER", lost)
    end
    ask("G1", "PROPOSE 1 " .. COPIES)
    wait "50ms"
    expect("G1 sends LETTER", COPIES)
    expect "G1 has own=attack"
    return state(2).other ~= "attack"
end

-- Each number of losses is run, and weighed by its binomial probability.
local risk, ways = 0, 1
for lost = 0, COPIES do
    local alone = attacks_alone(lost)
    expect(alone == (lost == COPIES), alone and "the first attacks alone" or "both attack")
    risk = risk + (alone and ways * LOSS ^ lost * (1 - LOSS) ^ (COPIES - lost) or 0)
    ways = ways * (COPIES - lost) / (lost + 1)
end
print(("if one messenger in %.0f is lost, the first attacks alone once in %.0f times"):format(1 / LOSS, 1 / risk))
violates "TG-1" -- at dawn
wait "TG-1 breaks"
