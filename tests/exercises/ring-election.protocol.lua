-- A solution of exercises/ring-election.protocol.lua. Each rule that can be broken is a typical mistake.
local protocol = {
    messages = { "ELECTION rank", "ELECTED leader" },
    requests = { "ELECT" },
    faults = "pause,slow",
}

protocol.state = {
    rank = 0,
    leader = 0,                               -- 0: not known yet
    received = { ELECTION = 0, ELECTED = 0 }, -- for the checks
    takes_part = false,
}

local on_message -- defined below

---- given ----

local function successor()
    return lockstep.self() % lockstep.nodes() + 1
end

local function learn(self, leader)
    self.leader = leader
    lockstep.decide(0, leader)
    lockstep.answer(leader)
end

function protocol.on_start(self)
    self.rank = lockstep.random(50) * 16 + lockstep.self() -- no two are equal
end

function protocol.on_message(self, from, message)
    lockstep.require(from % lockstep.nodes() + 1 == lockstep.self(),
                     "RING node %d sends to another than its successor", from)
    self.received[message.type] = self.received[message.type] + 1
    lockstep.require(self.received.ELECTED <= 1, "COST a node hears twice who has won")
    on_message(self, from, message)
end

function protocol.print(self)
    lockstep.print("rank=%d leader=%d", self.rank, self.leader)
end

function protocol.check(node)
    local elections, most = 0, lockstep.nodes() * (lockstep.nodes() + 1) // 2
    for _, state in pairs(node) do elections = elections + state.received.ELECTION end
    lockstep.require(elections <= most, "COST there are more than %d ELECTION messages", most)
    for a, state in pairs(node) do
        if state.leader == a then
            for b, other in pairs(node) do
                lockstep.require(state.rank >= other.rank, "HIGHEST node %d leads, but %d has a higher rank", a, b)
            end
        end
    end
end

function protocol.check_end(node)
    for a, state in pairs(node) do
        lockstep.require(not node[1] or state.leader == node[1].leader,
                         "ALL only one of the nodes 1 and %d knows the leader", a)
    end
end

---- the solution ----

protocol.rules = { "stands-again", "late-client-waits", "not-announced", "shortcut", "all-passed-on", "only-swallows",
                   "announced-for-ever", "lower-wins", "candidate-swallows-all", "winner-not-passed-on" }
local broken = lockstep.broken

local function stand(self)
    if not self.takes_part or broken "stands-again" then
        lockstep.send(successor(), "ELECTION", { rank = self.rank })
    end
    self.takes_part = true
end

function protocol.on_request(self, request, value)
    if self.leader ~= 0 and not broken "late-client-waits" then
        lockstep.answer(self.leader)
    else
        stand(self)
    end
end

local function on_election(self, rank)
    if rank == self.rank then
        learn(self, lockstep.self())
        if not broken "not-announced" then
            lockstep.send(broken "shortcut" and lockstep.OTHERS or successor(), "ELECTED", { leader = self.leader })
        end
    elseif self.takes_part and broken "candidate-swallows-all" then
        return
    elseif (rank > self.rank) ~= broken "lower-wins" or broken "all-passed-on" then
        self.takes_part = true
        lockstep.send(successor(), "ELECTION", { rank = rank })
    elseif not broken "only-swallows" then
        stand(self)
    end
end

function on_message(self, from, message)
    if message.type == "ELECTION" then
        on_election(self, message.rank)
    elseif message.leader ~= lockstep.self() or broken "announced-for-ever" then
        learn(self, message.leader)
        if not broken "winner-not-passed-on" then lockstep.send(successor(), message) end
    end
end

return protocol
