-- A solution of exercises/paxos.protocol.lua. Each rule that can be broken is a typical mistake.
local protocol = {
    messages = { "PREPARE ballot", "PROMISE ballot accepted value", "ACCEPT ballot value", "ACCEPTED ballot value",
                 "REJECT ballot", "DECIDED value" },
    requests = { "PROPOSE value" },
    timers = { "retry" },
    faults = "crash,loss,duplicate,reorder,partition,omission,timing",
}

protocol.state = {
    learned = 0, -- 0: nothing yet
    stable = { promised = 0, accepted = 0, value = 0, ballot = 0 }, -- the ballot is its last as a proposer
    wish = 0,        -- the client's value
    seen = 0,        -- the highest ballot that it was rejected for
    awaited = false, -- "PROMISE" or "ACCEPTED" while it proposes
    best = 0,        -- the highest accepted ballot that the promises report
    value = 0,       -- to propose
    heard = {},
    count = 0,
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

---- the solution ----

protocol.rules = { "nothing-loaded", "ballots-shared", "never-retries", "promise-not-stored", "accept-not-stored",
                   "own-value", "last-value", "largest-value", "first-value", "answer-counts-twice",
                   "old-answer-counts", "half-suffices", "promise-not-kept", "promise-forgotten", "ballot-reused",
                   "accept-is-no-promise" }
local broken = lockstep.broken

function protocol.on_start(self)
    if not broken "nothing-loaded" then self.stable = lockstep.load() or self.stable end
    if broken "promise-forgotten" then self.stable.promised = self.stable.accepted end
    if broken "ballot-reused" then self.stable.ballot = 0 end
end

local function await(self, type)
    self.awaited, self.count, self.heard = type, 0, {}
end

function propose(self, value)
    local own = broken "ballots-shared" and 0 or lockstep.self()
    self.stable.ballot = (math.max(self.seen, self.stable.ballot) // 100 + 1) * 100 + own
    lockstep.store(self.stable)
    self.wish, self.value, self.best = value, value, 0
    await(self, "PROMISE")
    lockstep.send(lockstep.ALL, "PREPARE", { ballot = self.stable.ballot })
    if not broken "never-retries" then lockstep.set_timer("retry", 100 + lockstep.random(200)) end
end

local function on_prepare(stable, from, ballot)
    stable.promised = ballot
    if not broken "promise-not-stored" then lockstep.store(stable) end
    lockstep.send(from, "PROMISE", { ballot = ballot, accepted = stable.accepted, value = stable.value })
end

local function on_accept(stable, from, message)
    if not broken "accept-is-no-promise" then stable.promised = message.ballot end
    stable.accepted, stable.value = message.ballot, message.value
    if not broken "accept-not-stored" then lockstep.store(stable) end
    lockstep.send(from, "ACCEPTED", { ballot = message.ballot, value = message.value })
end

local function is_better(self, promise)
    if promise.accepted == 0 or broken "own-value" then return false end
    if self.best == 0 or broken "last-value" then return true end
    if broken "largest-value" then return promise.value > self.value end
    return promise.accepted > self.best and not broken "first-value"
end

local function on_answer(self, from, message)
    if message.type ~= self.awaited or (self.heard[from] and not broken "answer-counts-twice") or
        (message.ballot ~= self.stable.ballot and not broken "old-answer-counts") then
        return
    end
    self.heard[from] = true
    self.count = self.count + 1
    if message.type == "PROMISE" and is_better(self, message) then
        self.best, self.value = message.accepted, message.value
    end
    if 2 * self.count < lockstep.nodes() + (broken "half-suffices" and 0 or 1) then return end
    if message.type == "PROMISE" then
        await(self, "ACCEPTED")
        lockstep.send(lockstep.ALL, "ACCEPT", { ballot = self.stable.ballot, value = self.value })
    else
        await(self, false)
        learn(self, self.value)
        lockstep.send(lockstep.OTHERS, "DECIDED", { value = self.value })
    end
end

function protocol.on_message(self, from, message)
    if message.type == "PROMISE" or message.type == "ACCEPTED" then
        on_answer(self, from, message)
    elseif message.type == "DECIDED" then
        learn(self, message.value)
    elseif message.type == "REJECT" then
        self.seen = math.max(self.seen, message.ballot)
    elseif message.type == "ACCEPT" and (message.ballot >= self.stable.promised or broken "promise-not-kept") then
        on_accept(self.stable, from, message)
    elseif message.ballot < self.stable.promised then
        lockstep.send(from, "REJECT", { ballot = self.stable.promised })
    else
        on_prepare(self.stable, from, message.ballot)
    end
end

function protocol.on_timer(self, timer)
    propose(self, self.wish)
end

return protocol
