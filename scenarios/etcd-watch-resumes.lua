-- etcd's watches are resumable: a client that has lost its node goes on at another, behind the last revision that it
-- has seen. It gets every event once, or is told that they have been compacted.
-- Disagrees with --break revision-split: WATCH a z 3
-- Disagrees with --break compaction-unnoticed: COMPACTED
scenario "A watch goes on after a failover, until its history is compacted"
chapter "naming"
picture { hide = "messages" }

group { protocol = "raft", service = "names" }
wait "S1 leads"
ask("S1", "etcd/tcp PUT a 1"):answers "[2]"
ask("S1", "etcd/tcp WATCH a z 2 1"):answers "[2, 2, a=1,2,2,1,0]"
ask("S1", "etcd/tcp TXN MOD,a,=,2 THEN DELETE,a,- PUT,b,2"):answers "[3, THEN, 1, a=1,2,2,1,0]"

crash "S1"
wait "3s"
expect "any leads with term>1"
ask("S2", "etcd/tcp PUT c 3"):answers "[4]"
ask("S2", "etcd/tcp WATCH a z 3"):answers "[4, 3, a,3<a=1,2,2,1,0, b=2,3,3,1,0, c=3,4,4,1,0]"
ask("S3", "etcd/tcp RANGE a z 2"):answers "[4, 1, a=1,2,2,1,0]"

ask("S3", "etcd/tcp COMPACT 4"):answers "[4]"
ask("S3", "etcd/tcp WATCH a z 3"):fails "COMPACTED"
