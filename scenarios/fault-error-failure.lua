-- A fault is a cause: here a bit that flips in memory. It leaves an error, which is a wrong part of the state. A
-- failure happens only when that error reaches a client. Until then the server looks healthy, and a write that comes
-- first removes the error unseen (Avizienis, Laprie, Randell and Landwehr 2004).
-- Keywords: terminology, fault prevention, fault tolerance, fault removal, fault forecasting,
-- Keywords: handling of hardware faults, goal of fault tolerance
scenario "a fault leaves an error, which becomes a failure only when a client reads it"
chapter "dependability"
covers "FM-5"
picture { names = { "server" }, hide = "faults" }

local function flip_a_bit(title)
    group { protocol = "raft", nodes = 1, title = title }
    wait "S1 has commit=1"
    ask(1, "SET b right"):answers "OK"
    picture { from = "here" }
    ask(1, "SET a right"):answers "OK"
    print "the fault: one bit of the value flips"
    memory_rot(1, "a")
    ask(1, "GET b"):answers "right"
    print "the error: the value is wrong, unnoticed"
end

flip_a_bit "the error is overwritten"
ask(1, "SET a again"):answers "OK"
ask(1, "GET a"):answers "again"
print "there was no failure"

flip_a_bit "the error is read"
expect(ask(1, "GET a"):answer() ~= "right", "the client gets a value that nobody has written")
print "the failure: a wrong answer"
violates "RAFT-8"
