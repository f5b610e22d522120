-- An independent checkpoint costs no message, but a crash can undo most of the run. A coordinated one blocks all for
-- two message delays, a restricted one involves fewer processes, and a snapshot blocks nobody and sends most. With any
-- of those three, a crash undoes only what came after the last checkpoint.
scenario "what four kinds of checkpoints cost, and how much a crash undoes"
chapter "recovery"
covers "REC-2 REC-3 REC-4 REC-5"

local costs = lockstep "measure checkpoints --quick":exits(0)
costs:says "coordinated-checkpoints 8 8 21 2"
costs:says "restricted-checkpoints 8 3 6 4"
costs:says "chandy-lamport 8 8 56 0"
costs:says "independent-checkpoints 8 1 0 0"

-- The second table follows the first, and its rows begin with the same words.
local UNDONE = 2
for at = 1, #costs.text do
    if costs.text:sub(at, at + 12) == "a crash under" then
        costs.text = costs.text:sub(at)
    end
end
expect(costs:numbers("independent-checkpoints 4 ")[UNDONE] > 50, "with independent ones a crash undoes most messages")
for _, kind in ipairs { "coordinated", "restricted" } do
    expect(costs:numbers(kind .. "-checkpoints 4 ")[UNDONE] < 15, "with " .. kind .. " ones it undoes few")
end
