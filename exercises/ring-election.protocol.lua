-- Exercise 1: elect a leader on a ring (Chang and Roberts).
--
-- The nodes form a ring, and each may send only to its successor. Each draws a rank in on_start, which the others do
-- not know. A client may ask any node to ELECT, also several nodes at once. Then every node must learn() the number of
-- the node with the highest rank.
--
-- ELECTION carries the rank of a candidate, and ELECTED the number of the winner. On a ring of n nodes, an election may
-- take n ELECTED messages. It may take 2n - 1 ELECTION messages if one node begins, and n(n + 1) / 2 if several do.
-- After that the ring is silent. Messages can be slow, but none is lost or overtaken, and no node crashes.
--
-- Fill in the TODOs. You are judged by your answers and messages, so keep their names and meanings. Then try
--
--     lockstep run ring-election.lua --diagram ring.svg
--     lockstep sim ring-election.protocol.lua
--     lockstep explore ring-election.protocol.lua --nodes 4 --requests 4 --progress
local protocol = {
    messages = { "ELECTION rank", "ELECTED leader" },
    requests = { "ELECT" },
    faults = "pause,slow",
}

protocol.state = {
    rank = 0,
    leader = 0,                               -- 0: not known yet
    received = { ELECTION = 0, ELECTED = 0 }, -- for the checks
    -- TODO: what else must a node remember?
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

---- yours ----

function protocol.on_request(self, request, value)
    -- TODO: answer if the leader is known. Otherwise see to it that there is an election.
end

function on_message(self, from, message)
    -- TODO: message.type is "ELECTION" or "ELECTED". For example, this passes a candidate on:
    -- lockstep.send(successor(), "ELECTION", { rank = message.rank })
end

return protocol
