-- Q hosts x, and counts the requests that come from P (Rabinovich and others 1999). If nearly all do, the object
-- migrates. If both are busy, it is replicated. When P's clients have left, P drops its copy.
-- Keywords: hosting service, secondary replica servers, content delivery networks, content replication and placement
scenario "a host migrates, replicates and drops by its counts of requests"
chapter "replication"
covers "REP-7"
picture { names = { "Q", "P" }, hide = "clients,timeouts,GET,FORWARD,DATA" }

local function story(at_q, at_p, later)
    local title = ("%d of %d requests come from P%s"):format(at_p, at_q + at_p, later or "")
    group { protocol = "dynamic-replication", nodes = 2, with = "drop=1 replicate=6", title = title }
    wait "100ms"
    ask(1, "SET x a"):answers "OK"
    wait "600ms"
    for request = 1, at_q + at_p do
        ask(request <= at_q and 1 or 2, "GET x"):answers "a"
    end
    picture { from = "here" }
    wait "2 has copies=[x:a]"
end

story(1, 4)
wait "1 has copies=[]"
expect("1 sends MIGRATE", 1)

story(4, 4, ", then none")
expect("1 sends REPLICATE", 1)
for _ = 1, 12 do
    ask(1, "GET x"):answers "a"
    wait "100ms"
end
expect "2 has copies=[]"
expect "1 has copies=[x:a]"
