-- A circuit of three stages, each of which doubles its input and adds one. Every device is there three times, and so is
-- every voter. A part may be stuck in each stage, and the output is still right. A stuck voter spoils only its own
-- lane, and the next stage outvotes it. A single voter would be the one part that nothing protects.
-- Each member is one lane of the circuit.
-- Keywords: triplicated voter, masking of faults and failures
-- Disagrees with --break own-lane-believed: INPUT 5 with 47
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL tmr-circuit SERVICE shapes
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo STICK device 1
-- On real nodes: redis-cli -p 7002 GROUP.ASK demo STICK device 2
-- On real nodes: redis-cli -p 7003 GROUP.ASK demo STICK device 3
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo INPUT 5  # prints 47, which is right
scenario "triple modular redundancy: why the voters are tripled too"
chapter "redundancy"
covers "RED-6"
picture { figure = "tmr-circuit", runs = { 2, 3 } }

local function story(title, voters, stuck)
    group { protocol = "tmr-circuit", with = "voters=" .. voters, title = title }
    wait "100ms"
    for lane, part in pairs(stuck) do
        ask(lane, "STICK " .. part):answers "OK"
    end
    picture { from = "here" }
    return ask(1, "INPUT 5")
end

story("a stuck device in each stage", "all", { "device 1", "device 2", "device 3" }):answers "47"
story("three voters in each stage: a stuck one is outvoted", "all", { "voter 1" }):answers "47"
story("one voter in each stage: a stuck one spoils the answer", "one", { "voter 1" })
violates "TMR-1"
wait "TMR-1 breaks"

-- One lane of a stage may be faulty, and no more.
story("two stuck devices in one stage", "all", { "device 3", "device 3" }):answers "0"
story("a stuck voter, and a stuck device behind another", "all", { "voter 1", "device 2" }):fails "DISAGREE"
