-- The Clayton tunnel, 1861. The semaphore jams, and a second train gets in before the signalman has raised his flag. He
-- asks whether the train is out and means the second. His colleague sees the first come out and says that the tunnel
-- is clear. Both are right, and the third train runs into the second. With a number in each telegram it waits.
-- Keywords: telegraph, TRAIN-IN-TUNNEL, signal man, noncomputer-based distributed systems
-- Disagrees with --break telegrams-unnumbered: COR-1
scenario "the tunnel: an answer must say which train it means"
chapter "calls"
covers "RPC-8"
picture { names = { "A", "tunnel", "B" }, hide = "timeouts,clients" }

local function story(breaks, title)
    group { protocol = "tunnel", breaks = breaks, title = title }
    wait "100ms"
    ask(1, "JAM"):answers "OK"
    ask(1, "TRAIN 130"):answers "enters"
    wait "30ms"
    ask(1, "TRAIN 60"):answers "enters"
    wait "1 notes raises the flag"
    ask(1, "TRAIN"):answers "waits"
    wait "3 receives HAS_THE_TRAIN_LEFT"
    expect("1 sends TRAIN_IN_TUNNEL", 2)
    expect "2 has inside=2"
end

story({ "telegrams-unnumbered" }, "three fixed telegrams")
violates "COR-1"
wait "COR-1 breaks"

story({}, "telegrams with numbers")
wait "1 receives TUNNEL_IS_CLEAR with train=1"
expect "1 has signal=stop waiting=1"
wait "2 receives ENTERS with train=3"
wait "2 has inside=1 passed=2"
