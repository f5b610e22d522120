-- An operating system's checkpoint is an image of the whole process, so the program needs no code for it. Here a pause
-- stands for saving and restoring one. The application's own checkpoint holds only what it chose to store: the data and
-- the term, but not its role. Neither holds the other ends of the connections. So the image wakes up as a leader whom
-- nobody follows, while the application starts as a follower.
-- Keywords: OS-level checkpointing, application-level checkpointing, e-mail client
scenario "a checkpoint by the operating system, and one by the application"
chapter "recovery"
covers "REC-7"
picture { hide = "messages,timeouts,PRE-CANDIDATE,CANDIDATE", show = "role" }

local function story(title, save, restore, role)
    group { protocol = "raft", nodes = 3, title = title }
    wait "S3 has commit=1"
    ask(1, "SET n 1"):answers "OK"
    picture { from = "here" }
    cut { 1 }
    save(1)
    local leader = wait("any leads with term>1").node
    ask(leader, "INCR n"):answers "2"
    restore(1)
    wait "S1 has term=1 log=[1.1,2.1]"
    expect("S1 has role=" .. role)
    heal()
    wait("S1 follows " .. leader)
    ask(1, "GET n"):answers "2"
end

story("the system's image: all of memory", pause, resume, "leader")
story("the application's checkpoint: what it stored", crash, restart, "follower")
