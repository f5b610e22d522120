-- Exercise 4: commit a transaction at all nodes or at none (two-phase commit).
--
-- There is one transaction, and node 1 is its coordinator. Clients give the nodes WORK for it. If that fails, the node
-- aborts by itself. Then a client asks node 1 to COMMIT, and gets 1 if the transaction commits and 0 if it aborts.
-- The other nodes answer COMMIT in the same way once they know the outcome, and with -1 until then. These must hold:
--
--   - No node is ever COMMITTED if any node is ever ABORTED.
--   - If no work and nothing else fails, the transaction commits.
--   - If the coordinator lacks a vote for a second, it has aborted.
--   - When all nodes are up and messages get through, then within two seconds no node is WAITING or READY. If the
--     transaction has committed, all nodes are COMMITTED.
--
-- Messages can be lost, duplicated and reordered. Any node can crash at any time, and restarts with only what it has
-- stored. PREPARE asks for a VOTE, DECISION tells the outcome, and with ASK a node inquires about it.
--
-- Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
--
--     lockstep run two-phase-commit.lua --diagram commit.svg
--     lockstep sim two-phase-commit.protocol.lua
--     lockstep explore two-phase-commit.protocol.lua --crashes 2
local protocol = {
    messages = { "PREPARE", "VOTE yes?", "DECISION commit?", "ASK" }, -- a field with ? is true or false
    requests = { "COMMIT", "WORK value" },
    timers = { "timeout" },
    faults = "crash,loss,duplicate,reorder,partition,timing",
}

protocol.state = {
    phase = "INIT", -- or "WAITING" for votes, "READY" after voting yes, "COMMITTED" or "ABORTED"
    -- TODO: what else must a node remember?
}

local COORDINATOR = 1
local remember, begin -- defined below

---- given ----

local function is_decided(self)
    return self.phase == "COMMITTED" or self.phase == "ABORTED"
end

local function move(self, phase)
    lockstep.note("%s -> %s", self.phase, phase)
    self.phase = phase
    remember(self)
    if is_decided(self) then
        lockstep.decide(0, phase == "COMMITTED")
        lockstep.answer(phase == "COMMITTED")
    end
end

function protocol.on_request(self, request, value)
    if request == "WORK" and value == 1 and self.phase == "INIT" then -- this piece of work fails
        move(self, "ABORTED")
    elseif request == "COMMIT" and is_decided(self) then
        lockstep.answer(self.phase == "COMMITTED")
    elseif request == "WORK" or lockstep.self() ~= COORDINATOR then
        lockstep.answer(-1)
    elseif self.phase == "INIT" then
        begin(self)
    end
end

function protocol.print(self)
    lockstep.print("phase=%s", self.phase)
end

function protocol.check_end(node)
    if not node[COORDINATOR] then return end
    for a, state in pairs(node) do
        lockstep.require(is_decided(state) or (state.phase == "INIT" and node[COORDINATOR].phase ~= "COMMITTED"),
                         "BLOCKED node %d is still %s", a, state.phase)
    end
end

---- yours ----

-- The phase has changed.
function remember(self)
    -- TODO: lockstep.store(value) writes to the disk, and lockstep.load() returns that value, or nil.
end

function protocol.on_start(self)
    -- TODO
end

-- The coordinator is asked to commit.
function begin(self)
    -- TODO
end

function protocol.on_message(self, from, message)
    -- TODO
end

function protocol.on_timer(self, timer)
    -- TODO
end

return protocol
