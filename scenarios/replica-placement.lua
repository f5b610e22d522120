-- Where should two replicas stand? The greedy method takes the best single site, and then the site that helps most
-- beside it (Qiu, Padmanabhan and Voelker 2001). Here the middle is the best single site, but the best two are the
-- ends.
-- Keywords: replica management, primary servers, logical organization of replicas
scenario "placing replicas one by one is quick, and can miss the best choice"
chapter "replication"
covers "REP-6"

local sites = [[
client,demand,west,middle,east
lisbon,100,0,40,100
warsaw,100,100,40,0
]]
local plan = lockstep("plan placement - --k 2", sites)
plan:says "greedy: middle,"
plan:says "optimum: west, east: cost 0"
