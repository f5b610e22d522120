"""The parts of soak_test.py.

device.py      a block device with a volatile write cache, which runs as a program of its own
machine.py     a machine with a network cable and disks, whose power can fail
cluster.py     the nodes on such machines, and the operator's commands
load.py        what all workloads share: windows, histories and connections
resp_loads.py  registers, list transactions, a bank, a queue and many keys
etcd_load.py   puts, reads and a watch
mqtt_load.py   numbered messages
faults.py      kills, pauses, partitions, power losses and operators' slips
changes.py     splits, moves, member changes, and backups that are restored
following.py   a Redis that follows the cluster
resources.py   memory, disk space and file descriptors
controls.py    proof that the device loses writes, and that the test notices a server that does not sync
"""
