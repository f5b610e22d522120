-- A set that only grows, and survives crashes and partitions: a node stores it, and keeps telling it to others.
--
--     lockstep sim --bin node.lua --workload g-set --nemesis partition,kill,loss --nemesis-interval 1 --seeds 1..20
local node = { elements = {}, has = {} }

function node:learn(elements)
    for _, element in ipairs(elements) do
        if not self.has[element] then table.insert(self.elements, element) end
        self.has[element] = true
    end
end

function node:on_start()
    self:learn(self:load("elements", {}))
    self:set_timer("gossip", 100)
end

function node:on_add(sender, body)
    self:learn { body.element }
    self:store("elements", self.elements)
    self:reply(sender, body, { type = "add_ok" })
end

function node:on_read(sender, body)
    self:reply(sender, body, { type = "read_ok", value = self.elements })
end

function node:on_timer(name)
    self:send(self.nodes[1 + self:random(#self.nodes)], { type = "gossip", elements = self.elements })
    self:set_timer("gossip", 100)
end

function node:on_gossip(sender, body)
    self:learn(body.elements)
end

return node
