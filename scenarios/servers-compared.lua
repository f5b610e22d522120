-- Clients read from a server at the same time. With one worker each waits for all before it, and more workers divide
-- that wait. The table counts the messages of each architectural style, of each division into tiers, and of a handoff.
scenario "what styles, tiers and kinds of servers cost"
chapter "architecture"
covers "AR-1 AR-2 AR-3 AR-5"

local costs = lockstep "measure shapes":exits(0)
costs:says "search-engine shape=events SEARCH 9 3(n - 1) 3"
costs:says "file-server state=stateless second READ 2 2 7"
costs:says "file-server state=stateful second READ 2 2 2"
costs:says "workers=1 3 READs at once, in sum 6 6 36"
costs:says "workers=3 3 READs at once, in sum 6 6 21"
