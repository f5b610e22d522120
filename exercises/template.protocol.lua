-- The nodes keep the highest value that any client has offered. OFFER is answered when all nodes have stored that value
-- or a higher one. Change this into your own protocol; `man lockstep_protocol` explains the functions.
local protocol = {
    messages = { "VALUE value", "ACK value" },
    requests = { "OFFER value" },
    timers = { "retry" },
    rules = { "value-not-stored", "value-not-resent" },
    faults = "crash,loss,duplicate,reorder,partition",
}

-- Each node starts with a copy of this, which its handlers get as `self`. It can remember nothing else.
protocol.state = {
    highest = 0,   -- that this node has seen; it is also on disk
    offered = 0,   -- by the request that is being served; 0: none
    acked = {},    -- by node: it has the offered value
    confirmed = 0, -- the last value that a client was told is safe
}

function protocol.on_start(self)
    self.highest = lockstep.load() or 0
end

local function send_to_missing(self)
    for node = 1, lockstep.nodes() do
        if not self.acked[node] then lockstep.send(node, "VALUE", { value = self.offered }) end
    end
    lockstep.set_timer("retry", 100)
end

function protocol.on_request(self, request, value)
    self.offered = value
    self.acked = {}
    send_to_missing(self)
end

function protocol.on_timer(self, timer)
    if not lockstep.broken("value-not-resent") then send_to_missing(self) end
end

local function on_value(self, from, value)
    if value > self.highest then
        self.highest = value
        lockstep.note("keeps %d", value)
        if not lockstep.broken("value-not-stored") then lockstep.store(self.highest) end
    end
    lockstep.send(from, "ACK", { value = value }) -- leaves when the disk has the value
end

local function on_ack(self, from, value)
    if value ~= self.offered then return end -- it is late, or a duplicate
    self.acked[from] = true
    for node = 1, lockstep.nodes() do
        if not self.acked[node] then return end
    end
    self.confirmed = value
    self.offered = 0
    lockstep.cancel_timer("retry")
    lockstep.answer(self.highest)
end

function protocol.on_message(self, from, message)
    if message.type == "VALUE" then
        on_value(self, from, message.value)
    else
        on_ack(self, from, message.value)
    end
end

function protocol.print(self)
    lockstep.print("highest=%d offered=%d", self.highest, self.offered)
end

-- What a client was told is safe, no node may ever lack. node[a] is nil while node a is down.
function protocol.check(node)
    for a = 1, lockstep.nodes() do
        for b = 1, lockstep.nodes() do
            if node[a] and node[b] then
                lockstep.require(node[b].highest >= node[a].confirmed,
                                 "DURABLE node %d has confirmed %d, but node %d has only %d",
                                 a, node[a].confirmed, b, node[b].highest)
            end
        end
    end
end

return protocol
