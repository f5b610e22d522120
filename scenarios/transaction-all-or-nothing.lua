-- A transfer takes from one account and gives to another, and each step is a record in the log. The server crashes at
-- each of them in turn, once just before the record reaches the disk and once just after. The money is never half
-- moved. One record makes the difference: the transfer has happened if and only if that of the commit is on the disk.
-- Keywords: atomic, isolated, durable, BEGIN_TRANSACTION, END_TRANSACTION, ABORT_TRANSACTION,
-- Keywords: transaction processing systems, distributed information system
scenario "a crash at each record of a transaction leaves all or nothing"
chapter "transactions"
covers "TX-1"
picture { hide = "messages,deliveries,timeouts", runs = { 5, 6 } }

local steps = { "DECRBY anna 30", "INCRBY bert 30", "TX.COMMIT" }

local function begin(title)
    group { protocol = "raft", nodes = 1, title = title }
    wait "S1 leads"
    ask("S1", "MSET anna 100 bert 0", 1):answers "OK"
    picture { from = "here" }
    ask("S1", "TX.BEGIN", 1):answers "OK"
end

for last, command in ipairs(steps) do
    for _, stored in ipairs { false, true } do
        begin("a crash " .. (stored and "after " or "before ") .. command .. " is stored")
        for step = 1, last - 1 do
            ask("S1", steps[step], 1):answer()
        end
        local request = ask("S1", command, 1)
        wait(stored and "S1 delivers" or "S1 stores ENTRY")
        crash("S1", "10ms")
        request:is_lost()
        wait "S1 leads"
        ask("S1", "MGET anna bert", 1):answers(stored and last == #steps and "[70, 30]" or "[100, 0]")
    end
end

begin("the client changes its mind")
ask("S1", steps[1], 1):answers "70"
ask("S1", "TX.ABORT", 1):answers "OK"
ask("S1", "MGET anna bert", 1):answers "[100, 0]"
