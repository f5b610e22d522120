-- Six tokens travel among three processes without rest. A snapshot is taken while some are on their way: what it
-- records of processes and channels together is a state that could have been, so it holds every token. Chandy and
-- Lamport 1985.
-- Keywords: consistent global state
-- Disagrees with --break channel-not-recorded: CL-2
-- Disagrees with --break marker-not-first: CL-1
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL chandy-lamport SERVICE token
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo SNAPSHOT  # each member's tokens, and those in its channels
scenario "a snapshot of tokens in flight finds all of them, in processes and channels"
chapter "recovery"
covers "REC-5"
picture { hide = "clients,deliveries,REPORT,snapshot,times" }

group { protocol = "chandy-lamport", nodes = 3, latency = "20ms" }

wait "480ms"
picture { from = "here" }
wait "20ms"
local snapshot = ask(1, "SNAPSHOT")
wait { "1 notes state recorded", "2 notes state recorded", "3 notes state recorded" }
wait { "1 notes snapshot complete here", "2 notes snapshot complete here", "3 notes snapshot complete here" }

picture { to = "here" }
local held, travelling, parts = 0, 0, {}
for _, part in ipairs(snapshot:answer()) do
    local node, channels = part[1], part[4]
    held = held + part[3]
    travelling = travelling + #channels
    parts[node] = ("%d to P%d"):format(#channels, node)
    expect(node .. " stores CHANNEL", #channels)
end
picture { from = "here" }
print(("the snapshot has %d tokens: %d in processes, and in channels %s"):format(held + travelling, held,
    table.concat(parts, ", ")))
expect(travelling > 0, "there were tokens in channels")
expect(held + travelling == 6, "all six tokens are found")
