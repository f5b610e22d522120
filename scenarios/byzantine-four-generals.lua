-- Four members tell each other their values 1 to 4, and then the vectors that they have heard. Member 3 is a traitor,
-- who tells each something else. The others end with the same vector (1, 2, UNKNOWN, 4): each other's values, and no
-- majority for the traitor's (Pease, Shostak and Lamport 1980). What each had heard of member 3, and the vectors that
-- it sent, are printed.
-- Keywords: Lamport's algorithm, Lamport's assumptions, result vector, malicious failures,
-- Keywords: consensus in systems with arbitrary faults
-- Disagrees with --break no-second-round: BV-2
scenario "four members, one traitor: three equal vectors, and only the traitor's value is unknown"
chapter "agreement"
covers "AG-7 FM-7"
picture { hide = "clients,times,DECIDED" }

-- A script of the adversary's in which no two members are told the same.
local SCRIPT = 152

group { protocol = "byzantine-vectors", nodes = 4 }
wait "100ms"
adversary(3, 1, SCRIPT)
wait "150ms"
for i = 1, 4 do
    ask(i, "PROPOSE " .. i)
end

local loyal = { 1, 2, 4 }
wait { "1 notes decided", "2 notes decided", "4 notes decided" }
for _, i in ipairs(loyal) do
    local state = state(i)
    print("member " .. i .. " heard (" .. state.heard .. "), from member 3 (" .. state.from3 .. ")")
    expect(i .. " has vector=1,2,UNKNOWN,4")
end
expect(state(1).heard ~= state(2).heard and state(2).heard ~= state(4).heard and state(1).heard ~= state(4).heard,
    "the traitor told each of them something else")

local rows = {}
for _, i in ipairs(loyal) do
    local row = { { "P" .. i, colour = "bold" }, "heard" }
    for j, value in ipairs(split(state(i).heard .. ",decides," .. state(i).vector, ",")) do
        local colour = value == "UNKNOWN" and "grey" or value == tostring(j % 5) and "blue" or "red"
        row[j + 2] = { value, colour = j ~= 5 and colour or nil }
    end
    rows[#rows + 1] = row
end
draw { rows = rows }
