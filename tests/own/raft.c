/* A key-value store on Raft, as raft.lua beside it. Each rule is a usual mistake. */
#include <lockstep_protocol.h>
#include <stdio.h>
#include <string.h>

enum { VOTE, VOTED, APPEND, APPENDED, FORWARD };
enum { PUT, GET };
enum { ELECTION, TICK };
enum { STORE_LOG, COMPARE_LOGS, CHECK_PREV };
enum { FOLLOWER, CANDIDATE, LEADER };
enum { LOG_MAX = 40000, IDS_MAX = 100000, WAITING_MAX = 256, BATCH_MAX = 100, NODES = LOCKSTEP_NODES_MAX + 1 };

struct entry {
    int term, id;
    char key[8], value[32]; /* a GET has no value, and a leader's first entry no key */
};

LOCKSTEP_MESSAGE(term, last, last_term, yes, prev, prev_term, commit, id; const char *key, *value;
                 LOCKSTEP_LIST(struct entry) entries);

struct state {
    struct {
        int term, vote, last;
        struct entry log[LOG_MAX + 1];
    } disk;
    int role, leader, commit, next[NODES], match[NODES], waiting_count;
    struct entry waiting[WAITING_MAX]; /* their term is the time at which they are forwarded again */
    bool done[IDS_MAX];
    char values[26][32];
};

static const char *const roles[] = {"FOLLOWER", "CANDIDATE", "LEADER"};

static void persist(struct state *self)
{
    int head[] = {self->disk.term, self->disk.vote, self->disk.last};
    self->disk.last = lockstep_broken(STORE_LOG) ? 0 : head[2];
    lockstep_store_part(&self->disk, sizeof self->disk, &self->disk.term, sizeof head);
    self->disk.last = head[2];
}

/* The disk's log is cut first, so that no crash leaves old entries behind a new one. */
static void put_entry(struct state *self, int index, struct entry entry)
{
    self->disk.last = index - 1;
    persist(self);
    self->disk.log[++self->disk.last] = entry;
    lockstep_store_part(&self->disk, sizeof self->disk, &self->disk.log[index], sizeof entry);
    persist(self);
}

static void await_leader(void)
{
    lockstep_set_timer(ELECTION, 300 + lockstep_random(300));
}

static void become(struct state *self, int role)
{
    if (role != self->role)
        lockstep_note("%s -> %s", roles[self->role], roles[role]);
    self->role = role;
}

static bool majority_has(const struct state *self, int index)
{
    int count = 1;
    for (int node = 1; node <= lockstep_nodes(); node++)
        count += node != lockstep_self() && self->match[node] >= index;
    return 2 * count > lockstep_nodes();
}

static void commit_to(struct state *self, int index)
{
    while (self->commit < index) {
        const struct entry *entry = &self->disk.log[++self->commit];
        if (entry->value[0] != '\0')
            lockstep_decide_text(self->commit, "PUT %s %s", entry->key, entry->value);
        else
            lockstep_decide_text(self->commit, entry->id != 0 ? "GET %s" : "NOOP%s", entry->key);
        if (entry->id == 0 || self->done[entry->id])
            continue;
        char *value = self->values[entry->key[0] - 'a'];
        self->done[entry->id] = true;
        lockstep_answer_to(entry->id, "%s", entry->value[0] != '\0' ? (strcpy(value, entry->value), "OK") : value);
    }
}

static void replicate(struct state *self, int node)
{
    int prev = self->next[node] - 1, count = self->disk.last - prev < BATCH_MAX ? self->disk.last - prev : BATCH_MAX;
    self->next[node] += count;
    lockstep_send(node, APPEND, .term = self->disk.term, .prev = prev, .prev_term = self->disk.log[prev].term,
                  .commit = self->commit, .entries = LOCKSTEP_ITEMS(&self->disk.log[prev + 1], count));
}

static void replicate_all(struct state *self)
{
    for (int node = 1; node <= lockstep_nodes(); node++)
        if (node != lockstep_self())
            replicate(self, node);
}

static struct entry make_entry(int term, int id, const char *key, const char *value)
{
    struct entry entry = {.term = term, .id = id};
    snprintf(entry.key, sizeof entry.key, "%s", key);
    snprintf(entry.value, sizeof entry.value, "%s", value);
    return entry;
}

static void append(struct state *self, int id, const char *key, const char *value)
{
    put_entry(self, self->disk.last + 1, make_entry(self->disk.term, id, key, value));
    replicate_all(self);
}

static void on_vote(struct state *self, int from, const struct message *m)
{
    int last_term = self->disk.log[self->disk.last].term;
    bool fresh = m->last_term > last_term || (m->last_term == last_term && m->last >= self->disk.last);
    bool yes = m->term == self->disk.term && (self->disk.vote == 0 || self->disk.vote == from) &&
               (fresh || lockstep_broken(COMPARE_LOGS));
    if (yes) {
        self->disk.vote = from;
        persist(self);
        await_leader();
    }
    lockstep_send(from, VOTED, .term = self->disk.term, .yes = yes);
}

static void on_voted(struct state *self, int from)
{
    self->match[from] = 1;
    if (!majority_has(self, 1))
        return;
    become(self, LEADER);
    self->leader = lockstep_self();
    for (int node = 1; node <= lockstep_nodes(); node++)
        self->next[node] = self->disk.last + 1, self->match[node] = 0;
    append(self, 0, "", "");
}

static void on_append(struct state *self, int from, const struct message *m)
{
    if (m->term == self->disk.term) {
        become(self, FOLLOWER);
        self->leader = from;
        await_leader();
    }
    bool yes = m->term == self->disk.term && m->prev <= self->disk.last &&
               (self->disk.log[m->prev].term == m->prev_term || lockstep_broken(CHECK_PREV));
    int last = m->prev + m->entries.count;
    for (int i = 0, index = m->prev + 1; yes && index <= last; i++, index++)
        if (index > self->disk.last || self->disk.log[index].term != m->entries.at[i].term)
            put_entry(self, index, m->entries.at[i]);
    if (yes)
        commit_to(self, m->commit < last ? m->commit : last);
    lockstep_send(from, APPENDED, .term = self->disk.term, .yes = yes, .last = yes ? last : self->commit);
}

static void on_appended(struct state *self, int from, const struct message *m)
{
    if (!m->yes) {
        self->next[from] = (m->last < self->disk.last ? m->last : self->disk.last) + 1;
        return;
    }
    self->match[from] = m->last > self->match[from] ? m->last : self->match[from];
    if (self->disk.log[m->last].term == self->disk.term && majority_has(self, m->last))
        commit_to(self, m->last);
    if (self->next[from] <= self->disk.last)
        replicate(self, from);
}

static void on_message(struct state *self, int from, const struct message *m)
{
    if (m->term > self->disk.term) {
        self->disk.term = m->term;
        self->disk.vote = self->leader = 0;
        become(self, FOLLOWER);
        persist(self);
    }
    if (m->type == VOTE)
        on_vote(self, from, m);
    else if (m->type == APPEND)
        on_append(self, from, m);
    else if (m->type == VOTED && self->role == CANDIDATE && m->term == self->disk.term && m->yes)
        on_voted(self, from);
    else if (m->type == APPENDED && self->role == LEADER && m->term == self->disk.term)
        on_appended(self, from, m);
    else if (m->type == FORWARD && self->role == LEADER && !self->done[m->id])
        append(self, m->id, m->key, m->value);
}

static void on_start(struct state *self)
{
    lockstep_load(&self->disk, sizeof self->disk);
    await_leader();
    lockstep_set_timer(TICK, 100);
}

static void forward(struct state *self)
{
    int count = self->waiting_count;
    self->waiting_count = 0;
    for (struct entry *it = self->waiting; it < self->waiting + count; it++) {
        if (self->done[it->id])
            continue;
        if (self->leader != 0 && lockstep_now() >= it->term) {
            it->term = lockstep_now() + 300;
            lockstep_send(self->leader, FORWARD, .id = it->id, .key = it->key, .value = it->value);
        }
        self->waiting[self->waiting_count++] = *it;
    }
}

static void on_request(struct state *self, int request, int value)
{
    forward(self);
    self->waiting[self->waiting_count++] = make_entry(0, lockstep_request(), lockstep_argument(1),
                                                      request == PUT ? lockstep_argument(2) : "");
    forward(self);
}

static void on_timer(struct state *self, int timer)
{
    if (timer == TICK) {
        if (self->role == LEADER)
            replicate_all(self);
        forward(self);
        lockstep_set_timer(TICK, 100);
        return;
    }
    await_leader();
    if (self->role == LEADER)
        return;
    become(self, CANDIDATE);
    self->disk.term++;
    self->disk.vote = lockstep_self();
    self->leader = 0;
    memset(self->match, 0, sizeof self->match); /* of a candidate: who has voted for it */
    persist(self);
    lockstep_send(LOCKSTEP_OTHERS, VOTE, .term = self->disk.term, .last = self->disk.last,
                  .last_term = self->disk.log[self->disk.last].term);
}

static void print(const struct state *self)
{
    lockstep_print("role=%s term=%d last=%d commit=%d", roles[self->role], self->disk.term, self->disk.last,
                   self->commit);
}

const struct lockstep_protocol protocol = {
    .state_size = sizeof(struct state),
    .messages = {[VOTE] = "VOTE term last last_term",
                 [VOTED] = "VOTED term yes",
                 [APPEND] = "APPEND term prev entries prev_term commit",
                 [APPENDED] = "APPENDED term yes last",
                 [FORWARD] = "FORWARD id key value"},
    .requests = {[PUT] = "PUT key$ value$", [GET] = "GET key$"},
    .timers = {[ELECTION] = "election", [TICK] = "tick"},
    .rules = {[STORE_LOG] = "log-not-stored", [COMPARE_LOGS] = "any-log-wins", [CHECK_PREV] = "prev-not-checked"},
    .faults = "crash,loss,duplicate,reorder,partition",
    .concurrent = true,
    .on_start = on_start,
    .on_message = on_message,
    .on_timer = on_timer,
    .on_request = on_request,
    .print = print,
};
