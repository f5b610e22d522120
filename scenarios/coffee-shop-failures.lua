-- The cashier (P1) has the bank (P2) charge the card while the barista (P3) makes the drink. No commit ties the two
-- together, so each failure needs a way forward. Hohpe 2005.
-- Keywords: forward error recovery
-- Disagrees with --break no-compensation: SAGA-1
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL coffee-shop SERVICE coffee
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo ORDER declined works  # prints written-off
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo ORDER good spills  # prints served
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo ORDER good broken  # prints refunded
scenario "the coffee shop writes off, retries or compensates"
chapter "recovery"
covers "REC-8"

picture { hide = "clients,times", names = { "cashier", "bank", "barista" } }

local function story(title, order, outcome, books)
    group { protocol = "coffee-shop", nodes = 3, title = title }
    wait "100ms"
    ask(1, "ORDER " .. order):answers(outcome)
    expect("P2 has " .. books)
end

story("the card is declined", "declined works", "written-off", "charges=0")
story("the drink is spilled", "good spills", "served", "charges=1 refunds=0")
story("the machine is broken", "good broken", "refunded", "charges=1 refunds=1")
