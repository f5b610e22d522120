/* Raft (Ongaro, "Consensus: Bridging Theory and Practice", figure 3.2): RAFT-1 election safety, RAFT-3 log matching,
 * RAFT-4 leader completeness, RAFT-5 state machine safety; with RAFT-2, 6 and 7 in the member's own check().
 *
 * In a run raft_check.h looks at what is new; an exploration compares whole members. Its ghost remembers who led each
 * term and which entries were ever committed, with the term of the member that was first to know: leaders of later
 * terms must have them. */
#include "lab/exhibit/exhibit.h"

#include <string.h>

#include "contract/header.h"
#include "lab/judge/raft_check.h"
#include "lab/judge/raft_durable.h"
#include "protocol/consensus/raft.h"

/* ---- in a run ---- */

struct raft_judge {
    struct raft_check *check;
    struct raft_durable *durable;
    void *members[64];
};

static void *create(struct heap *heap, uint32_t node_count)
{
    struct raft_judge *judge = heap_alloc_zero(heap, sizeof *judge);
    if (judge == NULL)
        return NULL;
    judge->check = raft_check_create(heap, node_count, &RAFT_ACCESSORS);
    judge->durable = raft_durable_create(heap, node_count, &RAFT_ACCESSORS);
    return judge->check != NULL && judge->durable != NULL ? judge : NULL;
}

static void clear(void *self)
{
    struct raft_judge *judge = self;
    raft_check_clear(judge->check);
    raft_durable_clear(judge->durable);
}

static void started(void *context, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct raft_judge *judge = context;
    (void)spec;
    (void)service;
    judge->members[place] = member;
}

static void stopped(void *context, uint32_t place)
{
    struct raft_judge *judge = context;
    raft_check_stopped(judge->check, place);
}

static void turned(void *context, uint32_t place)
{
    struct raft_judge *judge = context;
    (void)place;
    raft_durable_turned(judge->durable);
}

static const char *stepped(void *context, uint32_t place, const struct event *event)
{
    struct raft_judge *judge = context;
    const void *member = judge->members[place];
    const char *lost = raft_durable_step(judge->durable, place, member, event);
    if (lost != NULL)
        return lost;
    if (event->kind == EVENT_START) {
        if (event->start.kind == START_AMNESIAC)
            raft_check_forgot(judge->check, place);
        else
            return raft_check_restarted(judge->check, place, member);
    }
    return raft_check_step(judge->check, place, member);
}

static void sent(void *context, uint32_t place, uint32_t to, struct span message)
{
    struct raft_judge *judge = context;
    struct header header;
    header_decode(message.data, &header);
    bool tells = header.kind == HEADER_MESSAGE &&
                 (header.type == RAFT_VOTE || header.type == RAFT_VOTE_ACK || header.type == RAFT_APPEND_ACK);
    union {
        uint64_t align;
        uint8_t bytes[MESSAGE_STRUCT_SIZE_MAX];
    } body;
    struct span encoded = span_of(message.data + HEADER_SIZE, message.size - HEADER_SIZE);
    if (tells && message_decode(&raft_protocol.messages.types[header.type], encoded, body.bytes))
        raft_check_sent(judge->check, place, to, header.type, body.bytes);
}

static const char *applied(void *context, uint32_t place, const struct delivery *delivery)
{
    struct raft_judge *judge = context;
    if (delivery->read)
        return NULL;
    return raft_check_delivered(judge->check, place, delivery->index, delivery->command.whole);
}

/* ---- in an exploration ---- */

enum { ENTRIES_MAX = 12, TERMS_MAX = 12 };

struct entry {
    uint8_t term;
    uint8_t request; /* EXPLORE_NO_REQUEST: the no-op that begins a term */
};

struct raft_facts {
    uint8_t up, role, term, commit, last;
    struct entry entries[ENTRIES_MAX]; /* by index - 1 */
};

struct raft_ghost {
    uint8_t leaders[TERMS_MAX]; /* by term: 1 + place */
    uint8_t committed;
    struct entry entries[ENTRIES_MAX];
    uint8_t known_in[ENTRIES_MAX]; /* term of the member that knew first that it is committed */
};

static void observe(const struct explore_view *view, void *out)
{
    struct raft_facts *facts = out;
    facts->up = view->up;
    facts->role = (uint8_t)raft_role(view->self);
    facts->term = (uint8_t)raft_term(view->self);
    facts->commit = (uint8_t)raft_commit_index(view->self);
    uint64_t last = raft_last_index(view->self);
    facts->last = (uint8_t)(last < ENTRIES_MAX ? last : ENTRIES_MAX);
    for (uint64_t index = 1; index <= facts->last; index++) {
        uint64_t term, first, position;
        uint32_t count;
        if (raft_entry_at(view->self, index, &term, &first, &count, &position))
            facts->entries[index - 1] = (struct entry){(uint8_t)term, view->request_at(view->context, position)};
    }
}

static bool same(struct entry a, struct entry b)
{
    return a.term == b.term && a.request == b.request;
}

/* Figure 3.2, Log Matching: where two logs have an entry of the same term, they agree up to there. */
static const char *check_matching(const struct raft_facts *a, const struct raft_facts *b)
{
    uint8_t common = a->last < b->last ? a->last : b->last;
    bool agree = false;
    for (uint32_t i = common; i-- > 0;) {
        agree |= a->entries[i].term == b->entries[i].term;
        if (agree && !same(a->entries[i], b->entries[i]))
            return "RAFT-3 log matching: two logs share an entry and differ before it, or in it";
    }
    return NULL;
}

static const char *check_committed(const struct raft_facts *one, struct raft_ghost *ghost)
{
    for (uint32_t i = 0; i < one->commit && i < ENTRIES_MAX; i++) {
        if (i >= one->last)
            return "RAFT-7 committed entries are not in the log";
        if (i >= ghost->committed) {
            ghost->entries[i] = one->entries[i];
            ghost->known_in[i] = one->term;
            ghost->committed = (uint8_t)(i + 1);
        } else if (!same(ghost->entries[i], one->entries[i])) {
            return "RAFT-5 state machine safety: two members commit different entries at one index";
        }
    }
    return NULL;
}

static const char *check_leader(const struct raft_facts *one, uint32_t place, struct raft_ghost *ghost)
{
    if (one->term < TERMS_MAX) {
        uint8_t *leader = &ghost->leaders[one->term];
        if (*leader != 0 && *leader != place + 1)
            return "RAFT-1 election safety: two members lead one term";
        *leader = (uint8_t)(place + 1);
    }
    for (uint32_t i = 0; i < ghost->committed; i++)
        if (ghost->known_in[i] < one->term && (i >= one->last || !same(one->entries[i], ghost->entries[i])))
            return "RAFT-4 leader completeness: a leader lacks an entry that was committed in an earlier term";
    return NULL;
}

static const char *check(const void *const *facts, uint32_t count, uint32_t stepped, void *state)
{
    struct raft_ghost *ghost = state;
    const struct raft_facts *one = facts[stepped];
    const char *broken = NULL;
    for (uint32_t i = 0; i < count && broken == NULL; i++)
        if (i != stepped)
            broken = check_matching(one, facts[i]);
    if (broken == NULL && one->up)
        broken = check_committed(one, ghost);
    for (uint32_t i = 0; i < count && broken == NULL; i++) {
        const struct raft_facts *other = facts[i];
        if (other->up && other->role == RAFT_LEADER)
            broken = check_leader(other, i, ghost);
    }
    return broken;
}

static void ghost_canonical(const void *state, struct canon *out)
{
    const struct raft_ghost *ghost = state;
    for (uint32_t i = 0; i < TERMS_MAX; i++) {
        uint32_t node = ghost->leaders[i] == 0 ? 0 : out->members[ghost->leaders[i] - 1];
        canon_node(out, node);
    }
    canon_u8(out, ghost->committed);
    canon_bytes(out, ghost->entries, sizeof ghost->entries);
    canon_bytes(out, ghost->known_in, sizeof ghost->known_in);
}

/* Somebody leads and has committed all requests that anybody's log holds, and everybody is up. */
static bool goal(const void *const *facts, uint32_t count)
{
    bool led = false;
    for (uint32_t i = 0; i < count; i++) {
        const struct raft_facts *one = facts[i];
        led |= one->up && one->role == RAFT_LEADER && one->commit == one->last;
    }
    return led;
}

/* ---- what is known of it ---- */

static const struct explore_property property = {
    .name = "raft",
    .facts_size = sizeof(struct raft_facts),
    .ghost_size = sizeof(struct raft_ghost),
    .observe = observe,
    .check = check,
    .ghost_canonical = ghost_canonical,
    .goal = goal,
    .stuck = "no leader can ever commit from here",
};

static const struct exhibit_spare spares[] = {
    {"former-life-counts",
     "takes a vote that is on its way while its node loses the disk, to a candidate that nobody else hears: "
     "raft_recover_test.c plays it"},
    {"looks-by-k+1", "reads through gateways get places in the order, as all else"},
    {0},
};

static const struct exhibit_need needs[] = {
    {"vote-not-stored", "RAFT-[1-8]", MISSED_IN_RUNS},
    {"commit-old-term", "RAFT-[1-8D]|DIGEST", MISSED_IN_RUNS},
    {"read-without-round", "RAFT-8", MISSED_IN_RUNS},
    {"vote-any-log", "RAFT-[1-8D]|DIGEST", MISSED_IN_RUNS},
    {"truncate-always", "RAFT-[1-8D]|DIGEST|INVARIANT|PROGRESS", MISSED_IN_RUNS},
    {"amnesiac-votes", "RAFT-[1-8D]|DIGEST", MISSED_IN_RUNS},
    {"count-self-early", "RAFT-[1-8D]|DIGEST|PROGRESS", MISSED_IN_RUNS},
    {"election-timer-not-rearmed", "PROGRESS", MISSED_IN_RUNS},
    {"part-by-name", "RAFT-[1-8D]|WHOLE", MISSED_IN_RUNS},
    {"full-disk-leads", "PROGRESS", MISSED_IN_RUNS},
    {"log-not-cut", "PROGRESS", MISSED_IN_RUNS},
    {"begin-by-majority", "BIRTH|PROGRESS", MISSED_IN_RUNS},
    {"damaged-end-cut", "RAFT-[1-8D]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"past-unnoticed", "RAFT-[1-8D]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"ack-before-sync", "RAFT-[1-8D]|DIGEST|PROGRESS|WHOLE", MISSED_IN_RUNS},
    {"sessions-not-kept", "DIGEST|RAFT-8", MISSED_IN_RUNS},
    {"own-clock", "TIME", MISSED_IN_RUNS},
    {0},
};

const struct exhibit raft_exhibit = {
    .protocol = &raft_protocol,
    .needs = needs,
    .service = "kv",
    .history = "RAFT-8",
    .faults = WORLD_ALL_FAULTS,
    .judge = {.create = create,
              .clear = clear,
              .watch = {.started = started,
                        .stopped = stopped,
                        .stepped = stepped,
                        .sent = sent,
                        .turned = turned,
                        .applied = applied}},
    .spares = spares,
    .property = &property,
    .usual = {.nodes = 3,
              .requests = 1,
              .timers = {2, 0, 0},
              .fifo = true,
              .synchronous = true,
              .restarts = true,
              .symmetry = true},
    .terms = {.purpose = PURPOSE_AGREES},
};
