-- An entity moves away from its caller among 15 members. A broadcast always asks everybody, a chain of pointers grows
-- with each move, a home costs the same wherever the entity is, and a hierarchy costs as much as the entity is far.
scenario "what a lookup costs by broadcast, pointers, a home and a hierarchy"
chapter "naming"
covers "NM-1 NM-2 NM-3 NM-7"

local costs = lockstep "measure locating":exits(0)
costs:says "broadcast-location lookup 15 n"
costs:says "forwarding-pointers first lookup 5 k + 2"
costs:says "hierarchical-location lookup, h = 3 7 2h + 1"
costs:says "home-location tiers=1 lookup 4 4"
costs:says "hierarchical-location lookup, h = 1 3 2h + 1"
