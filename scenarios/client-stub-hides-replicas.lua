-- Client-side software can hide that a server is replicated. The stub, here a gateway, turns one call into a request
-- that all four replicas execute, collects their replies, and returns one result. It needs no reply from a replica that
-- has crashed, so it hides that failure too. The picture leaves out how the replicas agree on the order of requests.
-- Keywords: replication transparency, tailored for distribution transparency
-- On real nodes: lockstep up --data lesson-data --fresh --no-restart --protocol pbft --nodes 4  # in another terminal
-- On real nodes: redis-cli -p 7001 INCR n  # prints 1
-- On real nodes: kill -9 $(cat lesson-data/node-4/lock)
-- On real nodes: redis-cli -p 7001 INCR n  # prints 2
scenario "a stub on the client's side turns one call into four replies, and those into one result"
chapter "architecture"
covers "TR"
picture { names = { "S1", "S2", "S3", "S4", "stub" }, hide = "PRE-PREPARE,PREPARE,COMMIT,executed,timeouts" }
picture { layers = { "client application", "stub", "S1|S2|S3|S4" } }

group { protocol = "pbft", nodes = 4, gateways = 1 }
wait "G5 is up"
wait "20ms"
ask("G5", "SET n 10"):answers "OK"
wait "10ms"

local function call(result, replicas)
    local before, delivered = tonumber(state(1).executed), count "any delivers"
    ask("G5", "INCR n"):answers(result)
    wait "10ms"
    expect(count "any delivers" - delivered == #replicas, #replicas .. " replicas execute the call")
    for _, replica in ipairs(replicas) do
        expect(replica .. " has executed=" .. before + 1)
    end
end

picture { from = "here" }
call("11", { "S1", "S2", "S3", "S4" })
crash("S3")
call("12", { "S1", "S2", "S4" })
