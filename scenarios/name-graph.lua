-- The textbook's name graph (Tanenbaum and van Steen, sections 5.3.1 and 5.3.2). On the server, /keys and
-- /home/steen/keys are hard links to one leaf, and /home/elke/keys is a symbolic link to /keys. The laptop mounts
-- /home/steen as /remote/vu. Where a resolution begins is implied by the form of the name.
-- Keywords: structured naming, leaf node, directory node, directory table, edge label
-- Disagrees with --break directories-linked: NG-3
-- On real nodes: LOCKSTEP_LAB=yes lockstep up --data lesson-data --fresh  # in another terminal
-- On real nodes: redis-cli -p 7001 GROUP.CREATE demo PROTOCOL iterative-resolution SERVICE naming WITH ttl 0
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo BIND /keys secret
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo LINK /hard /keys
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo SYMLINK /soft /keys
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo UNLINK /keys
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo RESOLVE /hard  # prints secret
-- On real nodes: redis-cli -p 7001 GROUP.ASK demo RESOLVE /soft  # prints nil
scenario "hard links, symbolic links, a mount point, and closure"
chapter "naming"
covers "NM-8"
picture { names = { "server", "laptop" }, hide = "chart" }

-- Draws the graphs of the first so many members, from their states. The server's nodes are s0, s1 and so on.
local function show(title, members)
    local LETTERS, COLOURS = { "s", "l" }, { directory = "blue", leaf = "green", symlink = "amber", mount = "purple" }
    local nodes, arrows, below, links = {}, {}, {}, {}
    for member = 1, members do
        local letter = LETTERS[member]
        nodes[#nodes + 1] = { letter .. 0, member == 1 and "server" or "laptop", colour = "blue" }
        for _, edge in ipairs(split(state(member).graph or "", ",")) do
            local from, label, to, kind, text, path = table.unpack(split(edge, ":"))
            local node = { letter .. to, colour = COLOURS[kind], note = kind == "mount" and path or text }
            nodes[#nodes + 1], arrows[#arrows + 1] = node, { letter .. from, node[1], label }
            below[letter .. from .. "/" .. label] = node[1]
            if kind == "symlink" or kind == "mount" then
                links[#links + 1] = { node = node, root = (kind == "mount" and LETTERS[tonumber(text)] or letter) .. 0 }
            end
        end
    end
    for _, link in ipairs(links) do
        local target = link.root
        for _, label in ipairs(split(link.node.note or "", "/")) do
            target = target and below[target .. "/" .. label]
        end
        if target then
            arrows[#arrows + 1] = { link.node[1], target, dashed = true, colour = link.node.colour }
        else
            link.node.colour = "red"
        end
    end
    local legend = members == 1 and "blue: a directory; green: a leaf; amber: a symbolic link"
        or "purple: a mount point; red: a link that dangles"
    draw { title = title, nodes = nodes, arrows = arrows, remarks = { legend } }
end

group { protocol = "iterative-resolution", nodes = 2, with = "ttl=0", title = "two name spaces, without caches" }
wait "100ms"
for _, command in ipairs { "MKDIR /home", "MKDIR /home/elke", "MKDIR /home/steen", "BIND /home/steen/mbox mail" } do
    ask(1, command):answers "OK"
end
ask(1, "LINK /home/elke/up /home"):fails "ERR"
ask(1, "MKDIR /home/steen"):fails "ERR"
ask(2, "MKDIR /remote"):answers "OK"

picture { from = "here" }
ask(1, "BIND /keys secret"):answers "OK"
ask(1, "LINK /home/steen/keys /keys"):answers "OK"
ask(1, "SYMLINK /home/elke/keys /keys"):answers "OK"
ask(1, "RESOLVE /home/elke/keys"):answers "secret"
show("a hard link and a symbolic link to /keys", 1)
ask(1, "UNLINK /keys"):answers "OK"
ask(1, "RESOLVE /home/steen/keys"):answers "secret" -- the hard link keeps the leaf
ask(1, "RESOLVE /home/elke/keys"):answers "nil" -- the symbolic link dangles

ask(2, "MOUNT /remote/vu 1 /home/steen"):answers "OK"
ask(2, "RESOLVE /remote/vu/mbox"):answers "mail" -- from the laptop's root
ask(2, "CD /remote/vu"):answers "OK"
ask(2, "RESOLVE mbox"):answers "mail" -- from its working directory
ask(2, "RESOLVE mbox.steen.home"):answers "mail" -- from the root server
show("after UNLINK /keys, and a MOUNT on the laptop", 2)
picture { to = "here" }

ask(1, "MOUNT /loop 2 /loop"):answers "OK"
ask(2, "MOUNT /loop 1 /loop"):answers "OK"
ask(2, "RESOLVE /loop"):fails "ERR"

-- Disagrees with --break labels-unchecked: NG-1
