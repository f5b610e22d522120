-- A key-value store on Raft (Ongaro and Ousterhout, 2014, figure 2), without snapshots. Each rule is a usual mistake.
-- A node passes its clients' requests to the leader until it has applied them, and then answers them itself.
local protocol = {
    messages = {
        "VOTE term last last_term", "VOTED term yes?", "APPEND term prev entries* prev_term commit",
        "APPENDED term yes? last", "FORWARD id command$ key$ value$",
    },
    requests = { "PUT key$ value$", "GET key$" },
    timers = { "election", "tick" },
    rules = { "log-not-stored", "any-log-wins", "prev-not-checked" },
    faults = "crash,loss,duplicate,reorder,partition",
    concurrent = true,
    state = {
        term = 0, vote = 0, log = {}, role = "FOLLOWER", leader = 0, commit = 0,
        votes = {}, next = {}, match = {}, waiting = {}, done = {}, values = {},
    },
}

local function persist(self)
    lockstep.store({ term = self.term, vote = self.vote, log = lockstep.broken("log-not-stored") and {} or self.log })
end

local function term_at(self, index) return index > 0 and self.log[index].term or 0 end
local function await_leader() lockstep.set_timer("election", 300 + lockstep.random(300)) end

local function become(self, role)
    if role ~= self.role then lockstep.note("%s -> %s", self.role, role) end
    self.role = role
end

local function is_majority(holds)
    local count = 0
    for node = 1, lockstep.nodes() do count = count + (holds(node) and 1 or 0) end
    return 2 * count > lockstep.nodes()
end

local function commit_to(self, index)
    while self.commit < index do
        self.commit = self.commit + 1
        local entry = self.log[self.commit]
        lockstep.decide(self.commit, entry.command)
        if entry.id and not self.done[entry.id] then
            if entry.value ~= "" then self.values[entry.key] = entry.value end
            self.done[entry.id], self.waiting[entry.id] = true, nil
            lockstep.answer_to(entry.id, entry.value ~= "" and "OK" or self.values[entry.key])
        end
    end
end

local function replicate(self, node)
    local prev, entries = self.next[node] - 1, {}
    for index = prev + 1, math.min(#self.log, prev + 100) do entries[#entries + 1] = self.log[index] end
    self.next[node] = prev + #entries + 1
    lockstep.send(node, "APPEND", { term = self.term, prev = prev, prev_term = term_at(self, prev), entries = entries,
                                    commit = self.commit })
end

local function replicate_all(self)
    for node = 1, lockstep.nodes() do
        if node ~= lockstep.self() then replicate(self, node) end
    end
end

local function append(self, entry)
    entry.term = self.term
    table.insert(self.log, entry)
    persist(self)
    replicate_all(self)
end

local on = {}

function on.FORWARD(self, _, m)
    if self.role == "LEADER" and not self.done[m.id] then
        append(self, { id = m.id, command = m.command, key = m.key, value = m.value })
    end
end

function on.VOTE(self, from, m)
    local last_term = term_at(self, #self.log)
    local fresh = m.last_term > last_term or m.last_term == last_term and m.last >= #self.log
    local yes = m.term == self.term and (self.vote == 0 or self.vote == from)
        and (fresh or lockstep.broken("any-log-wins"))
    if yes then
        self.vote = from
        persist(self)
        await_leader()
    end
    lockstep.send(from, "VOTED", { term = self.term, yes = yes })
end

function on.VOTED(self, from, m)
    if self.role ~= "CANDIDATE" or m.term ~= self.term or not m.yes then return end
    self.votes[from] = true
    if not is_majority(function(node) return self.votes[node] end) then return end
    become(self, "LEADER")
    self.leader = lockstep.self()
    for node = 1, lockstep.nodes() do self.next[node], self.match[node] = #self.log + 1, 0 end
    append(self, { command = "NOOP" })
end

function on.APPEND(self, from, m)
    if m.term == self.term then
        become(self, "FOLLOWER")
        self.leader = from
        await_leader()
    end
    if m.term < self.term or m.prev > #self.log
        or term_at(self, m.prev) ~= m.prev_term and not lockstep.broken("prev-not-checked") then
        return lockstep.send(from, "APPENDED", { term = self.term, last = self.commit })
    end
    for i, entry in ipairs(m.entries) do
        if m.prev + i > #self.log or term_at(self, m.prev + i) ~= entry.term then
            for index = #self.log, m.prev + i, -1 do self.log[index] = nil end
            self.log[m.prev + i] = entry
        end
    end
    if #m.entries > 0 then persist(self) end
    commit_to(self, math.min(m.commit, m.prev + #m.entries))
    lockstep.send(from, "APPENDED", { term = self.term, yes = true, last = m.prev + #m.entries })
end

function on.APPENDED(self, from, m)
    if self.role ~= "LEADER" or m.term ~= self.term then return end
    if not m.yes then
        self.next[from] = math.min(m.last, #self.log) + 1
        return
    end
    self.match[from], self.match[lockstep.self()] = math.max(self.match[from], m.last), #self.log
    if term_at(self, m.last) == self.term and is_majority(function(node) return self.match[node] >= m.last end) then
        commit_to(self, m.last)
    end
    if self.next[from] <= #self.log then replicate(self, from) end
end

function protocol.on_message(self, from, m)
    if m.type ~= "FORWARD" and m.term > self.term then
        self.term, self.vote, self.leader = m.term, 0, 0
        become(self, "FOLLOWER")
        persist(self)
    end
    on[m.type](self, from, m)
end

function protocol.on_start(self)
    local disk = lockstep.load()
    if disk then self.term, self.vote, self.log = disk.term, disk.vote, disk.log end
    await_leader()
    lockstep.set_timer("tick", 100)
end

local function forward(self, request)
    if self.leader == 0 or lockstep.now() < request.due then return end
    request.due = lockstep.now() + 300
    lockstep.send(self.leader, "FORWARD", request.fields)
end

function protocol.on_request(self, request, key, value)
    local id, command = lockstep.request(), request .. " " .. key .. (value and " " .. value or "")
    self.waiting[id] = { due = 0, fields = { id = id, command = command, key = key, value = value } }
    forward(self, self.waiting[id])
end

function protocol.on_timer(self, timer)
    if timer == "tick" then
        if self.role == "LEADER" then replicate_all(self) end
        for _, request in pairs(self.waiting) do forward(self, request) end
        return lockstep.set_timer("tick", 100)
    end
    await_leader()
    if self.role == "LEADER" then return end
    become(self, "CANDIDATE")
    self.term, self.vote, self.leader, self.votes = self.term + 1, lockstep.self(), 0, { [lockstep.self()] = true }
    persist(self)
    lockstep.send(lockstep.OTHERS, "VOTE", { term = self.term, last = #self.log, last_term = term_at(self, #self.log) })
end

function protocol.print(self)
    lockstep.print("role=%s term=%d last=%d commit=%d", self.role, self.term, #self.log, self.commit)
end

return protocol
