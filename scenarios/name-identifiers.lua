-- A name is an identifier if it stands for one entity only, if that entity has no second one, and if it is never given
-- to another. Each kind of name is tried here on two files, and the three rules are checked against what was seen. A
-- path breaks them all. A serial number keeps them, and also tells which file is older. A hash keeps them and is a pure
-- name: all that one can do with two of them is to see whether they are equal.
scenario "paths, serial numbers and hashes: which names are identifiers, and which are pure"
chapter "naming"
covers "NM-8"
picture { hide = "messages,timeouts,deliveries", runs = { 1 } }

local seen -- each entry is { name, entity, period }; names are bound anew only between periods

local function judge(kind)
    local one_entity, one_name, for_ever = true, true, true
    for _, a in ipairs(seen) do
        for _, b in ipairs(seen) do
            local ambiguous = a[1] == b[1] and a[2] ~= b[2]
            one_entity = one_entity and not (ambiguous and a[3] == b[3])
            for_ever = for_ever and not (ambiguous and a[3] ~= b[3])
            one_name = one_name and not (a[1] ~= b[1] and a[2] == b[2])
        end
    end
    local function word(so) return so and "yes" or "no" end
    print(("%s: one entity %s, one name %s, never reused %s"):format(kind, word(one_entity), word(one_name),
        word(for_ever)))
    return one_entity and one_name and for_ever, one_entity or one_name or for_ever
end

group { protocol = "iterative-resolution", nodes = 2, with = "ttl=0", title = "paths" }
wait "100ms"
seen = {}
local function resolve(node, path, period)
    seen[#seen + 1] = { path, ask(node, "RESOLVE " .. path):answer(), period }
end
ask(1, "BIND /notes draft"):answers "OK"
ask(1, "LINK /copy /notes"):answers "OK"
ask(2, "BIND /notes letter"):answers "OK"
resolve(1, "/notes", 1)
resolve(1, "/copy", 1)
resolve(2, "/notes", 1)
ask(1, "UNLINK /copy"):answers "OK"
ask(1, "BIND /copy invoice"):answers "OK"
resolve(1, "/copy", 2)
expect(not select(2, judge "a path"), "a path breaks each of the three rules")

-- The files are registered at one node, and after a crash of the leader again at another, with one more.
local function register(title, name_of)
    group { protocol = "raft", nodes = 3, title = title }
    wait "S3 has commit=1"
    seen = {}
    for period, files in ipairs { { "draft", "letter" }, { "draft", "letter", "invoice" } } do
        for _, file in ipairs(files) do
            seen[#seen + 1] = { name_of(1 + period, file), file, period }
        end
        if period == 1 then
            crash(1)
            wait "any leads with term>1"
        end
    end
    local draft, letter, invoice = seen[3][1], seen[4][1], seen[5][1]
    print(("draft is %.8s, letter is %.8s and invoice is %.8s"):format(draft, letter, invoice))
    expect(judge(title), title .. " is an identifier")
    return draft < letter and letter < invoice
end

local function serial(node, file)
    return ask(node, "ONCE " .. file .. " INCR last"):answer()
end
expect(register("a serial number", serial), "it is no pure name: it shows the order of the files")

-- The server names a script by its SHA-1 hash.
local function hash(node, file)
    return ask(node, "SCRIPT LOAD return'" .. file .. "'"):answer()
end
expect(not register("a hash", hash), "the order of the hashes is not that of the files")
