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

local lines = split(sites, "\n")
for _, method in ipairs { "greedy", "optimum" } do
    local choice = split(plan:line(method .. ":"), ":")
    local chosen, places, nodes, ways = {}, split(lines[1], ","), {}, {}
    for _, site in ipairs(split(choice[2], ", ")) do
        chosen[site] = true
    end
    for i = 3, #places do
        nodes[#nodes + 1] = { places[i], colour = chosen[places[i]] and "green" or nil }
    end
    for row = 2, #lines do
        local client, nearest = split(lines[row], ","), nil
        for i = 3, #places do
            if chosen[places[i]] and (not nearest or tonumber(client[i]) < tonumber(client[nearest])) then
                nearest = i
            end
        end
        nodes[#nodes + 1] = { client[1], colour = "blue" }
        ways[#ways + 1] = { places[nearest], client[1], client[nearest] }
    end
    local legend = "green: a site with a replica; blue: a client, with its distance"
    draw { title = method .. ":" .. choice[3], nodes = nodes, lines = ways, remarks = { legend } }
end
