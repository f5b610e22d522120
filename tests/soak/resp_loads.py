"""The workloads of Redis clients. Their keys are spread over the shards."""
import contextlib

from soak.load import Failed, Load, Unknown, insist


class Registers(Load):
    """Linearizable reads, which a leader answers under its lease, and writes."""

    name, model = "registers", "register"

    def keys(self):
        return [f"register:{self.window}:{number}" for number in range(5)]

    def steps(self):
        return [self.write, self.write, self.read, self.read, self.read]

    def put(self, connection, key, value):
        connection(["SET", key, value])

    def get(self, connection, key):
        return connection(["GET", key])

    def write(self, connection):
        key, value = self.draw.choice(self.keys()), str(next(self.numbers))
        self.operate("write", key, value, lambda: self.put(connection, key, value) or value)

    def read(self, connection):
        key = self.draw.choice(self.keys())
        self.operate("read", key, None, lambda: self.get(connection, key))

    def reads(self):
        return [("read", key, None, lambda connection, key=key: self.get(connection, key)) for key in self.keys()]


class Lists(Load):
    """Transactions that append to lists and read them, with MULTI or interactively."""

    name, model = "lists", "list-append"

    def keys(self):
        return [f"list:{self.window}:{number}" for number in range(6)]

    def steps(self):
        return [self.transact, self.transact]

    @staticmethod
    def interactively(connection, commands):
        try:
            connection("TX.BEGIN LEASE 3000")
            replies = [connection(command) for command in commands]
        except Unknown as unknown:  # no commit was sent
            raise Failed(unknown) from None
        connection("TX.COMMIT")
        return replies

    def execute(self, connection, parts, interactive=False):
        commands = [f"LRANGE {key} 0 -1" if kind == "r" else f"RPUSH {key} {value}" for kind, key, value in parts]
        replies = self.interactively(connection, commands) if interactive else connection("MULTI", *commands, "EXEC")
        assert [type(reply) for reply in replies] == [list if kind == "r" else int for kind, _, _ in parts], \
            f"{commands} got {replies}"
        return [[kind, key, list(map(int, reply)) if kind == "r" else value]
                for (kind, key, value), reply in zip(parts, replies)]

    def transact(self, connection):
        parts = [["r", key, None] if self.draw.random() < 0.4 else ["append", key, next(self.numbers)]
                 for key in self.draw.choices(self.keys(), k=self.draw.randint(1, 3))]
        self.operate("txn", None, parts, lambda: self.execute(connection, parts, self.draw.random() < 0.2))

    def reads(self):
        parts = [["r", key, None] for key in self.keys()]
        return [("txn", None, parts, lambda connection: self.execute(connection, parts))]


class Bank(Load):
    """Transfers that are repeated under ONCE until they have an outcome. The accounts last for the whole run."""

    name, model = "bank", "bank"
    ACCOUNTS = [f"account:{number}" for number in range(8)]
    CREDIT = 10 ** 9  # added to each balance in the history, because the model allows no overdraft

    def __init__(self, cluster, seed):
        super().__init__(cluster, seed)
        self.balances = dict.fromkeys(self.ACCOUNTS, self.CREDIT)  # by the transfers that have been made
        self.transfers = []

    def steps(self):
        return [self.transfer, self.transfer, self.audit]

    def prepare(self):
        while self.transfers:
            transfer = self.transfers.pop()
            self.balances[transfer["from"]] -= transfer["amount"]
            self.balances[transfer["to"]] += transfer["amount"]
        self.operate("read", None, None, lambda: self.balances)

    def transfer(self, connection):
        (payer, payee), amount = self.draw.sample(self.ACCOUNTS, 2), self.draw.randint(1, 10000)
        transfer, token, attempts = {"from": payer, "to": payee, "amount": amount}, next(self.numbers), []

        def attempt():
            attempts.append(token)
            replies = connection("MULTI", f"DECRBY {payer} {amount}", f"INCRBY {payee} {amount}", f"ONCE {token} EXEC")
            assert [type(reply) for reply in replies] == [int, int], f"a transfer got {replies}"
            return transfer

        self.transfers.append(self.operate("transfer", None, transfer, lambda: insist("a transfer", attempt)))
        if len(attempts) == 1:  # otherwise an attempt may still be on its way
            connection(f"ONCE.ACK {payer} {token}")

    def read(self, connection):
        values = connection(["MGET", *self.ACCOUNTS])
        return {account: self.CREDIT + int(value or 0) for account, value in zip(self.ACCOUNTS, values)}

    def audit(self, connection):
        self.operate("read", None, None, lambda: self.read(connection))

    def reads(self):
        return [("read", None, None, self.read)]


class Jobs(Load):
    """Workers take jobs from a queue, and note each in a list when they acknowledge it. Each must be there once."""

    name, model = "queue", "set"

    def keys(self):
        return [f"jobs:{self.window}", f"done:{self.window}"]

    def steps(self):
        return [self.produce, self.work, self.work]

    def produce(self, connection):
        job = str(next(self.numbers))
        command = f"QUEUE.PUT {self.keys()[0]} {job} ATTEMPTS 0 SERIAL {job}"
        self.operate("add", None, job, lambda: connection.insist(command))

    def work(self, connection):
        jobs, done = self.keys()
        if message := connection(f"QUEUE.GET {jobs} LEASE 3000 WAIT 1000"):
            connection("MULTI", f"RPUSH {done} {message[1]}", f"QUEUE.ACK {jobs} {message[0]}", "EXEC")

    def is_drained(self):
        with contextlib.suppress(Failed):
            fields = self.connection(f"QUEUE.INFO {self.keys()[0]}") or []
            counts = dict(zip(fields[::2], fields[1::2]))
            left = sum(counts.get(state, 0) for state in ("ready", "delayed", "leased"))
            for _ in range(left):
                self.work(self.connection)
            return left == 0
        return False

    def finish(self):
        self.cluster.wait("the queue is empty", self.is_drained)
        done = self.operate("read", None, None, lambda: self.connection.insist(f"LRANGE {self.keys()[1]} 0 -1"))
        assert len(set(done)) == len(done), f"a job was done twice: {done}"


class Bulk(Load):
    """Many keys, which last for the whole run. They are rewritten in batches, each at most once in a window.

    The test keeps only the version of each batch. The history has a register for each batch that the window has used.
    """

    name, model = "bulk", "register"
    BATCH, SAMPLE = 250, 40
    CHURN_KEYS = 32

    def __init__(self, cluster, seed, keys, padding):
        super().__init__(cluster, seed)
        self.padding = padding
        self.versions = [0] * max(1, keys // self.BATCH)
        self.unwritten, self.sample = [], []

    def names(self, batch):
        return [f"{{{batch}}}:{index}" for index in range(self.BATCH)]

    def value(self, name, version):
        return f"{version:<20}{name}" + (name * (self.padding // len(name) + 1))[:self.padding]

    def put(self, connection, batch, version):
        connection.insist(["MSET", *(word for name in self.names(batch) for word in (name, self.value(name, version)))])
        return version

    def get(self, connection, batch):
        names = self.names(batch)
        values = connection(["MGET", *names])
        version = (values[0] or "")[:20]
        assert values == [self.value(name, version) for name in names], \
            f"batch {batch} is incomplete or mixed: {values}"
        return int(version)

    def fill(self):
        for batch in range(len(self.versions)):
            self.put(self.connection, batch, 0)
            if batch % 4000 == 3999:
                print(f"{(batch + 1) * self.BATCH} keys are written", flush=True)

    def check_all(self, connection):
        for batch, version in enumerate(self.versions):
            found = insist("a batch is read", lambda: self.get(connection, batch))
            assert found == version, f"batch {batch} has version {found}, but {version} was acknowledged"

    def steps(self):
        return [self.rewrite, self.churn]

    def churn(self, connection):
        """A log grows to about the size of the data before it is truncated. These values grow with the data, so that
        this takes some minutes with any number of keys, and a run spans several truncations."""
        size = len(self.versions) * self.BATCH // 40
        connection(["SET", f"churn:{self.draw.randrange(self.CHURN_KEYS)}", "x" * size])

    def prepare(self):
        """Half of the sample that backups and the final reads cover is rewritten first."""
        self.unwritten = self.draw.sample(range(len(self.versions)), len(self.versions))
        self.sample = self.unwritten[:self.SAMPLE // 2] + self.unwritten[self.SAMPLE // 2:][-self.SAMPLE // 2:]
        for batch in self.sample:
            self.note_version(batch)

    def note_version(self, batch):
        self.operate("write", batch, self.versions[batch], lambda: self.versions[batch])

    def rewrite(self, connection):
        if not self.unwritten:
            return
        batch = self.unwritten.pop()
        if batch not in self.sample:
            self.note_version(batch)
        self.operate("read", batch, None, lambda: self.get(connection, batch))
        self.versions[batch] = self.operate("write", batch, self.window,
                                            lambda: self.put(connection, batch, self.window))

    def reads(self):
        return [("read", batch, None, lambda connection, batch=batch: self.get(connection, batch))
                for batch in self.sample]
