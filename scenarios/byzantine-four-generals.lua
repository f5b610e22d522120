-- Four members tell each other their values 1 to 4, and then the vectors that they have heard. Member 3 is a traitor,
-- who tells each something else. The others end with the same vector (1, 2, UNKNOWN, 4): each other's values, and no
-- majority for the traitor's (Pease, Shostak and Lamport 1980). The picture has the first round as arrows,
-- and the second as each member's table.
-- Keywords: Lamport's algorithm, Lamport's assumptions, result vector, malicious failures,
-- Keywords: consensus in systems with arbitrary faults
-- Disagrees with --break no-second-round: BV-2
scenario "four members, one traitor: three equal vectors, and only the traitor's value is unknown"
chapter "agreement"
covers "AG-7 FM-7"
picture { hide = "clients,times,DECIDED,VECTOR", show = "vectors" }

-- A script of the adversary's in which no two members are told the same, and its vectors lie about a loyal member.
local SCRIPT = 927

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
    expect(i .. " has vector=1,2,UNKNOWN,4")
end
expect(state(1).heard ~= state(2).heard and state(2).heard ~= state(4).heard and state(1).heard ~= state(4).heard,
    "the traitor told each of them something else")
