-- Changes a large state at random, with shared tables, cycles and constants, and stores it now and then. What load()
-- returns must be what was stored, also after a crash. The check and `print` change the state, which must not last.
local protocol = { timers = { "step" }, faults = "crash" }
local CONSTANT = { 1, { 2 } }

local function words(value, seen, out)
    if type(value) ~= "table" then
        out[#out + 1] = tostring(value)
    elseif seen[value] then
        out[#out + 1] = "^" .. seen[value]
    else
        seen[value] = #out
        for key, inner in pairs(value) do
            out[#out + 1] = "{" .. key
            words(inner, seen, out)
        end
        out[#out + 1] = "}"
    end
    return out
end
local function text(value) return table.concat(words(value, {}, {}), " ") end

local function any_table(self)
    local at = self.root
    while lockstep.random(4) > 0 do
        local inner = at[1 + lockstep.random(6)]
        if type(inner) ~= "table" then break end
        at = inner
    end
    return at
end

local function save(self)
    lockstep.store({ root = self.root, long = self.long, words = self.saved })
end

function protocol.on_start(self)
    local disk = lockstep.load()
    if disk then
        lockstep.require(disk.words == text(disk.root), "LOST the disk has something else after a crash")
        lockstep.note("restored")
    end
    self.root, self.long = disk and disk.root or {}, ("x"):rep(20000)
    lockstep.set_timer("step", 20)
end

function protocol.on_timer(self)
    lockstep.require(not self.checked and not self.root.printed, "CHANGED a check has changed the state")
    for _ = 1, 3 do
        local values = { {}, { {}, { 0.5 } }, any_table(self), -7, false, ("y"):rep(100), "short", nil }
        any_table(self)[1 + lockstep.random(6)] = values[1 + lockstep.random(8)]
    end
    if self.root.copy then self.root.copy[2][1] = lockstep.random(100) end
    if lockstep.random(10) == 0 then
        self.root.copy = CONSTANT
    end
    if lockstep.random(3) == 0 then
        self.saved = text(self.root)
        for _ in pairs(self.root) do save(self) end
        local disk = lockstep.load()
        lockstep.require(not next(self.root) or text(disk.root) == self.saved and disk.long == self.long,
                         "LOST load() returns something else")
    end
    lockstep.set_timer("step", 20)
end

function protocol.print(self) self.root.printed = true end

function protocol.check(node)
    for _, self in pairs(node) do self.checked, self.root = true, nil end
end

return protocol
