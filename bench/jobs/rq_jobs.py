"""RQ, for bench/cost/shards/jobs.py. usage: rq_jobs.py PORT

For each line "QUEUE COUNT", it enqueues a job ahead of the backlog and has a worker run it, so many times, and then
prints "done".
"""
import importlib
import sys

redis, rq = map(importlib.import_module, ("redis", "rq"))  # only the Python of tools/setup-conda has RQ
connection = redis.Redis("127.0.0.1", int(sys.argv[1]))
workers = {}

for line in sys.stdin:
    name, count = line.split()
    queue = rq.Queue(name, connection=connection)
    if name not in workers:
        workers[name] = rq.SimpleWorker([queue], connection=connection)
        workers[name].register_birth()
    worker = workers[name]
    for _ in range(int(count)):
        job = queue.enqueue(len, "x" * 500, at_front=True)
        # Worker.work would take the same steps, but also start and stop the worker each time.
        worker.execute_job(*worker.dequeue_job_and_maintain_ttl(None))
        worker.heartbeat()
    print("done" if job.return_value(refresh=True) == 500 else "a job has failed", flush=True)
