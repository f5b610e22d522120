-- One processor fails once in five years, so a job on 10,000 of them fails every four hours. Frequent checkpoints waste
-- time on writing, and rare ones on work that is lost. The best interval is about the square root of twice the
-- checkpoint's cost times the time between failures (Young 1974).
scenario "a job on 10,000 processors needs a checkpoint every 23 minutes"
chapter "recovery"
covers "REC-7"

local plan = lockstep "plan checkpoint --cpus 10000 --mttf 5y --cost 60s --simulate 20000":exits(0)
plan:says "fails once in 4.383 h"
plan:says "Young's rule 22.93 min 8.472 %"

local marks = {}
for _, name in ipairs { "a quarter of Young's", "Young's rule", "exact optimum", "four times Young's" } do
    local words = split(plan:line(name):sub(#name + 1), " ")
    local lane = ("%s: %s %s"):format(name, words[1], words[2])
    marks[#marks + 1] = { lane, 0, math.floor(words[3] * 10), words[3] .. " %" }
end
draw { title = "the time that is wasted, by the interval between checkpoints", marks = marks, unit = "‰" }
