-- P2 cannot reach the primary P1, and takes over with P3. P1 is still running, and does not know that. When it sends
-- its next UPDATE, the others see the old epoch and refuse it. If they ignore epochs, they acknowledge it: there are
-- two primaries, and two different writes are acknowledged with one number.
-- Disagrees with --break epochs-ignored: PB-
scenario "primary-backup: epochs keep an old primary from completing a write"
chapter "replication"
covers "REP-1"
picture { hide = "FORWARD" }

local function replace_the_primary(title, breaks)
    group { protocol = "primary-backup", nodes = 3, title = title, breaks = breaks }
    wait "100ms"
    local faults = { lose "any sends FORWARD to 1", lose "2 sends TAKEOVER to 1" }
    lose "2 sends UPDATE to 1"
    local write = ask(2, "SET x b")
    wait "2 sends FORWARD"
    wait "450ms"
    picture { from = "here" }
    write:answers "OK"
    for _, fault in ipairs(faults) do
        fault:stop()
    end
    expect "1 has role=primary epoch=0"
    expect "2 has role=primary epoch=1"
    return ask(1, "SET x a")
end

local write = replace_the_primary "with epochs"
wait "1 has role=backup epoch=1 unstored=0"
write:is_open()
wait "1ms"
picture { to = "here" }
heal()
write:answers "OK" -- as a backup, P1 has forwarded it
ask(3, "GET x"):answers "a"

replace_the_primary("without epochs", { "epochs-ignored" })
violates "PB-2"
wait "PB-2 breaks"
