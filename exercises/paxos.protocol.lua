-- Exercise 5: agree on one value, as long as a majority is up (single-decree Paxos).
--
-- Clients ask any nodes to PROPOSE values above 0. Each such node must learn() the one value that is chosen. Every node
-- is a proposer and an acceptor. These must hold:
--
--   - No two nodes ever learn different values, and the value is one that a client has proposed.
--   - A node that has been asked learns the value within a few seconds, once it can talk to a majority. That holds even
--     if several propose at once, and if no DECIDED message ever arrives.
--
-- Messages can be lost, duplicated, reordered and very late. Any node can crash at any time, and restarts with only
-- what it has stored. Phase 1 is PREPARE and PROMISE, where `accepted` is the ballot in which the acceptor last
-- accepted a value. Phase 2 is ACCEPT and ACCEPTED. You may use REJECT and DECIDED to save time. Try again at least
-- twice a second.
--
-- Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
--
--     lockstep run paxos.lua --diagram paxos.svg
--     lockstep sim paxos.protocol.lua
--     lockstep explore paxos.protocol.lua --crashes 0 --timers retry=0 --channel fifo
--
-- The exploration can stop at its bound of states. Every counter in your state multiplies them.
local protocol = {
    messages = { "PREPARE ballot", "PROMISE ballot accepted value", "ACCEPT ballot value", "ACCEPTED ballot value",
                 "REJECT ballot", "DECIDED value" },
    requests = { "PROPOSE value" },
    timers = { "retry" },
    faults = "crash,loss,duplicate,reorder,partition,omission,timing",
}

protocol.state = {
    learned = 0, -- 0: nothing yet
    -- TODO: what must an acceptor remember, and what a proposer? Which of that must survive a crash?
}

local propose -- defined below

---- given ----

local function learn(self, value)
    lockstep.require(value > 0, "VALIDITY %d is learned, which nobody has proposed", value)
    self.learned = value
    lockstep.cancel_timer("retry")
    lockstep.decide(0, value)
    lockstep.answer(value)
end

function protocol.on_request(self, request, value)
    if self.learned ~= 0 then
        lockstep.answer(self.learned)
    else
        propose(self, value)
    end
end

function protocol.print(self)
    lockstep.print("learned=%d", self.learned) -- add what helps you
end

---- yours ----

function protocol.on_start(self)
    -- TODO: lockstep.load() returns the value that was last given to lockstep.store(), or nil.
end

function propose(self, value)
    -- TODO
end

function protocol.on_message(self, from, message)
    -- TODO
end

function protocol.on_timer(self, timer)
    -- TODO
end

return protocol
