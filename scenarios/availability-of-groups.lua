-- Three nodes serve while two of them are up, so an outage needs a second failure during a repair. Each further pair of
-- members multiplies the time to the first outage, as long as nodes fail independently of each other.
scenario "what each further pair of members adds to availability"
chapter "dependability"
covers "GRP-1"

local MTTF, MTTR, DISK_MTTF, DISK_MTTR = "4y", "2h", "50y", "1d"
local question = "plan --mttf %s --mttr %s --disk-mttf %s --disk-mttr %s --sizes"
local plan = lockstep_quietly(question:format(MTTF, MTTR, DISK_MTTF, DISK_MTTR))
print(("A node fails each %s for %s. A disk lasts %s, and is replaced in %s."):format(MTTF, MTTR, DISK_MTTF, DISK_MTTR))
print ""
for _, row in ipairs { "K MEMBERS", "0 1 1 ", "1 3 2 ", "2 5 3 ", "3 7 4 " } do
    print(plan:line(row))
end
plan:says "0 1 1 99.9888 %":says "1 3 2 99.99999610 %":says "2 5 3 99.99999999850 %"
