-- The majority over the vectors received only, as it is often taught, counts what a traitor says of itself in the
-- second round and leaves out what it said directly. The values of loyal members still come out right; but two loyal
-- members may hold different values for the traitor. With the direct value in its place they do not.
-- Disagrees with --break lecture-majority: BV-2
scenario "the majority of the vectors alone splits loyal members, and the corrected rule does not"
chapter "agreement"
covers "AG-7"
picture { hide = "clients,times,chart", show = "vectors" }

-- A script of the adversary's that splits them.
local SCRIPT = 3

local function story(breaks)
    group {
        protocol = "byzantine-vectors", nodes = 4, breaks = breaks,
        title = #breaks > 0 and "by the majority of the vectors alone" or "with the direct value too",
    }
    if #breaks > 0 then
        violates "BV-2"
    end
    wait "100ms"
    adversary(3, 1, SCRIPT)
    wait "150ms"
    for i = 1, 4 do
        ask(i, "PROPOSE " .. i)
    end
    wait(#breaks > 0 and "BV-2 breaks" or { "1 notes decided", "2 notes decided", "4 notes decided" })
    local equal = true
    for _, i in ipairs { 1, 2, 4 } do
        if state(i).vector ~= "none" then -- a violation ends the run, perhaps before all have decided
            print("member " .. i .. " ends with (" .. state(i).vector .. ")")
            equal = equal and state(i).vector == state(1).vector
        end
    end
    return equal
end

expect(story {}, "with the direct value they are equal")
expect(not story { "lecture-majority" }, "without it they differ")
