/* The judge of the lessons on replication (judge_copies.h). */
#include "lab/judge/judge_copies.h"

#include "base/array.h"
#include "base/panic.h"
#include "base/time.h"
#include "lib/check/causal/causal.h"
#include "lib/check/check.h"
#include "lib/check/object/object.h"
#include "lessons/replica/copies/active_replication.h"
#include "lessons/replica/copies/conits.h"
#include "lessons/replica/copies/memories.h"
#include "lessons/replica/copies/ownership.h"
#include "lessons/replica/copies/primary_backup.h"
#include "lessons/replica/copies/session_guarantees.h"

enum { WORK_MAX = 1000000 };

/* A read or a write of a member's history. */
struct access {
    struct word key, value;
    bool writes, nil, certain;
    uint32_t process;
    uint64_t number, stamp; /* of the last write of the first stream that its member had then */
};

struct watched {
    const struct copies *self; /* NULL while it is down */
    uint32_t process;
    uint64_t ticket; /* of the last command that was seen to finish */
    bool open, fails;
    struct access access; /* of the command that is open */
    uint64_t answered;    /* the number of its last acknowledged write */
    /* By stream: an acknowledged write that it lacks, and since when on its own clock at the latest. */
    uint64_t lacks[COPIES_MEMBERS_MAX];
    int64_t since_ns[COPIES_MEMBERS_MAX];
};

struct judge_copies {
    struct heap *heap;
    struct watched members[COPIES_MEMBERS_MAX];
    uint32_t process_count;
    struct access *history;
    uint32_t count, capacity;
};

void *judge_copies_create(struct heap *heap, uint32_t node_count)
{
    struct judge_copies *judge = node_count <= COPIES_MEMBERS_MAX ? heap_alloc_zero(heap, sizeof *judge) : NULL;
    if (judge != NULL)
        judge->heap = heap;
    return judge;
}

void judge_copies_clear(void *self)
{
    struct judge_copies *judge = self;
    memset(judge->members, 0, sizeof judge->members);
    judge->count = 0;
    judge->process_count = COPIES_MEMBERS_MAX;
}

/* A member is one process over all its lives, but a session ends with a life. */
void judge_copies_started(void *self, uint32_t place, const struct group_spec *spec, void *member, void *service)
{
    struct judge_copies *judge = self;
    (void)service;
    judge->members[place] =
        (struct watched){member, spec->protocol == &session_guarantees_protocol ? judge->process_count++ : place,
                         .answered = judge->members[place].answered};
}

static void note(struct judge_copies *judge, struct watched *member, bool certain)
{
    member->open = false;
    member->access.certain = certain;
    if (member->access.key.size > 0 && (certain || member->access.writes))
        invariant(array_append(judge->heap, &judge->history, &judge->count, &judge->capacity, member->access),
                  "the judge has room for the history");
}

void judge_copies_stopped(void *self, uint32_t place)
{
    struct judge_copies *judge = self;
    if (judge->members[place].open)
        note(judge, &judge->members[place], false);
    judge->members[place].self = NULL;
}

/* ---- what is checked at once ---- */

static const char *check_numerical(const struct judge_copies *judge, const struct conits *reader)
{
    uint64_t weight = 0;
    for (uint32_t place = 0; place < reader->copies.count; place++) {
        const struct watched *writer = &judge->members[place];
        for (uint64_t i = reader->copies.have[place]; writer->self != NULL && i < writer->answered; i++)
            weight += i < writer->self->have[place] ? writer->self->streams[place].list[i].weight : 0;
    }
    return weight > reader->bounds[CONIT_NUMERICAL] ? "CON-N the writes that a read has missed weigh too much" : NULL;
}

static void note_staleness(const struct judge_copies *judge, struct watched *member)
{
    for (uint32_t place = 0; place < member->self->count; place++) {
        if (member->lacks[place] > member->self->have[place])
            continue;
        member->lacks[place] = judge->members[place].answered;
        member->since_ns[place] = member->self->now_ns;
    }
}

static const char *check_conit_read(const struct judge_copies *judge, const struct watched *member)
{
    const struct conits *reader = (const struct conits *)member->self;
    for (uint32_t place = 0; place < reader->copies.count; place++)
        if (member->lacks[place] > reader->copies.have[place] &&
            reader->began_ns - member->since_ns[place] > (int64_t)reader->bounds[CONIT_STALENESS] * NS_PER_MS)
            return "CON-T a read has missed a write that is older than the bound on staleness";
    if (conits_tentative(reader) > reader->bounds[CONIT_ORDER])
        return "CON-O a read has seen more tentative writes than the bound allows";
    return check_numerical(judge, reader);
}

static bool holds_lock(const struct copies *self, const struct word *key)
{
    const struct ownership_lock *locks = ((const struct ownership *)self)->locks;
    for (uint32_t i = 0; i < OWNERSHIP_LOCKS_MAX; i++)
        if (locks[i].held && memcmp(&locks[i].key, key, sizeof *key) == 0)
            return true;
    return false;
}

/* In the step in which the member has called copies_finish(). */
static const char *check_finished(const struct judge_copies *judge, const struct watched *member)
{
    const struct copies *self = member->self;
    const struct write *command = &self->request.command;
    if (self->spec->protocol == &conits_protocol && command->kind == WRITE_GET)
        return check_conit_read(judge, member);
    for (uint32_t place = 0; place < self->count; place++) {
        const struct copies *other = judge->members[place].self;
        if (other == NULL || other == self || other->lives == 0)
            continue;
        if (command->kind == WRITE_SYNC && other->have[self->place] < self->have[self->place])
            return "WEAK-1 a SYNC has ended before all members had its member's writes";
        if (command->kind == WRITE_ACQUIRE && holds_lock(other, &command->key))
            return "EC-1 two members hold one lock";
    }
    return NULL;
}

/* Under entry consistency only what is read with the lock counts, so ACQUIRE stands for the read. */
static struct access access_of(const struct watched *member)
{
    const struct copies *self = member->self;
    const struct write *command = &self->request.command;
    bool writes = command->kind == WRITE_SET;
    if (!writes && command->kind != (self->spec->protocol == &entry_consistency_protocol ? WRITE_ACQUIRE : WRITE_GET))
        return (struct access){0};
    return (struct access){command->key,
                           writes ? command->value : self->seen.value,
                           writes,
                           .nil = !writes && self->seen.kind == WRITE_NONE,
                           .process = member->process,
                           .number = self->have[0],
                           .stamp = copies_stamp_at(self, 0, self->have[0])};
}

/* A member begins and ends at most one command in a step. */
const char *judge_copies_stepped(void *self, uint32_t place, const struct event *event)
{
    struct judge_copies *judge = self;
    struct watched *member = &judge->members[place];
    const struct copies *state = member->self;
    if (state == NULL || event->kind == EVENT_RESTORE)
        return NULL;
    note_staleness(judge, member);
    const struct write *command = &state->request.command;
    const char *broken = NULL;
    if (command->kind != WRITE_NONE && command->ticket != member->ticket) {
        member->open = true;
        member->access = access_of(member);
        member->ticket = state->phase != COPIES_SERVING ? command->ticket : member->ticket;
        if (state->phase == COPIES_STORING || (state->phase == COPIES_IDLE && state->outcome == COPIES_DONE))
            broken = check_finished(judge, member);
    }
    if (!member->open || state->phase != COPIES_IDLE)
        return broken;
    member->open = false;
    member->fails = state->ticks == COPIES_TICKS_MAX || (member->fails && command->kind == WRITE_GET);
    if (state->outcome != COPIES_REFUSED)
        note(judge, member, state->outcome == COPIES_DONE);
    if (state->outcome == COPIES_DONE && command->kind != WRITE_GET)
        member->answered = state->have[place];
    return broken;
}

/* ---- the end of a run ---- */

static bool is_read(const struct judge_copies *judge, const struct access *write)
{
    for (const struct access *at = judge->history; at < judge->history + judge->count; at++)
        if (!at->writes && memcmp(&at->value, &write->value, sizeof at->value) == 0)
            return true;
    return false;
}

/* With `primary`, what has seen a write that the primary lacks counts as not having ended. A write that has not ended
 * is a process of its own, since it may take effect at any time. */
static void record_history(struct judge_copies *judge, const struct copies *primary, struct record *record)
{
    for (uint32_t i = 0; i < judge->count; i++) {
        const struct access *access = &judge->history[i];
        bool certain = access->certain &&
                       (primary == NULL || (access->number <= primary->have[0] &&
                                            copies_stamp_at(primary, 0, access->number) == access->stamp));
        if (!certain && !(access->writes && is_read(judge, access)))
            continue;
        uint32_t value = access->nil ? record_null(record) : record_text(record, word_span(&access->value));
        uint32_t process = record_process(record, 1 + (certain ? access->process : judge->process_count + i));
        uint32_t function = record_text(record, span_string(access->writes ? "write" : "read"));
        uint32_t id = record_invoke(record, process, function, record_text(record, word_span(&access->key)),
                                    access->writes ? value : VALUE_NONE, 0);
        if (certain)
            record_end(record, id, RECORD_OK, value, 0);
    }
}

/* Witnesses are not verified, which would take far longer than the run. */
static void check_history(struct judge_copies *judge, struct world *world, const struct copies *primary,
                          const char *level, const char *tag)
{
    struct record *record = record_create(judge->heap);
    struct check_choice choice;
    struct verdict verdict = {0};
    char why[256];
    const struct verdict_bounds bounds = {.work_max = WORK_MAX};
    invariant(record != NULL && check_find("register", level, record, &choice, why, sizeof why), "the level exists");
    record_history(judge, primary, record);
    if (choice.checker == CHECK_CAUSAL)
        causal_check(record, (enum causal_level)choice.at, &bounds, judge->heap, &verdict);
    else
        object_check(record, OBJECT_REGISTER, (enum object_level)choice.at, &bounds, judge->heap, &verdict);
    if (verdict.kind != VERDICT_OK)
        world_violate(world, verdict.kind == VERDICT_ILLEGAL ? tag : "UNDECIDED", verdict.reason);
    verdict_clear(&verdict, judge->heap);
    record_free(record);
}

/* A history shows the two guarantees for writes only together with monotonic reads. */
static void check_sessions(struct judge_copies *judge, struct world *world, const struct session_guarantees *member)
{
    static const char *const levels[GUARANTEES][2] = {{"monotonic-reads", "SG-MR"},
                                                      {"read-your-writes", "SG-RYW"},
                                                      {"monotonic-writes", "SG-MW"},
                                                      {"writes-follow-reads", "SG-WFR"}};
    for (uint32_t i = 0; i < GUARANTEES; i++)
        if ((member->promised >> i & 1) != 0 && (i < GUARANTEE_MW || (member->promised >> GUARANTEE_MR & 1) != 0))
            check_history(judge, world, NULL, levels[i][0], levels[i][1]);
}

/* The tag that says that all get all writes, or NULL if the lesson sends them only on demand. */
static const char *spreading_tag(const struct protocol *protocol)
{
    return protocol == &primary_backup_protocol       ? "PROGRESS"
           : protocol == &active_replication_protocol ? "ACT-3"
           : protocol == &local_write_protocol        ? "LW-4"
           : protocol == &causal_memory_protocol      ? "CAU-3"
           : protocol == &session_guarantees_protocol ? "SG-C"
                                                      : NULL;
}

/* Only primary-backup promises progress while members are dead or have no room, and only with a majority. */
static void check_progress(const struct judge_copies *judge, struct world *world, const struct copies *latest)
{
    const struct protocol *protocol = latest->spec->protocol;
    uint32_t able = 0;
    for (uint32_t place = 0; place < latest->count; place++)
        able |= (uint32_t)(judge->members[place].self != NULL && !judge->members[place].self->disk_full) << place;
    if ((uint32_t)__builtin_popcount(able) + protocol_faults_masked(protocol, latest->count) < latest->count)
        return;
    for (uint32_t place = 0; place < latest->count; place++) {
        const struct watched *member = &judge->members[place];
        if ((able >> place & 1) == 0)
            continue;
        bool has_copies = place > 0 || protocol != &session_guarantees_protocol;
        if (has_copies && spreading_tag(protocol) != NULL &&
            memcmp(member->self->have, latest->have, sizeof latest->have) != 0)
            world_violate(world, spreading_tag(protocol), "a member lacks writes, long after everything healed");
    }
    for (uint32_t place = 0; place < latest->count; place++)
        if ((able >> place & 1) != 0 && (judge->members[place].fails || judge->members[place].open))
            world_violate(world, "PROGRESS", "a member's last command has not succeeded, long after everything healed");
}

static bool is_later(const struct copies *one, const struct copies *other)
{
    uint64_t stamp = copies_stamp_at(one, 0, one->have[0]), others = copies_stamp_at(other, 0, other->have[0]);
    return stamp != others ? stamp > others : one->have[0] >= other->have[0];
}

void judge_copies_finish(void *self, struct world *world)
{
    struct judge_copies *judge = self;
    const struct copies *latest = NULL;
    for (struct watched *member = judge->members; member < judge->members + COPIES_MEMBERS_MAX; member++)
        if (member->self != NULL && (latest == NULL || is_later(member->self, latest)))
            latest = member->self;
    if (latest == NULL)
        return;
    check_progress(judge, world, latest);
    for (struct watched *member = judge->members; member < judge->members + COPIES_MEMBERS_MAX; member++)
        if (member->open)
            note(judge, member, false);
    const struct protocol *protocol = latest->spec->protocol;
    if (protocol == &primary_backup_protocol)
        check_history(judge, world, latest, "sequential", "PB-4");
    else if (protocol == &active_replication_protocol)
        check_history(judge, world, NULL, "sequential", "ACT-5");
    else if (protocol == &causal_memory_protocol)
        check_history(judge, world, NULL, "causal-memory", "CAU-1");
    else if (protocol == &entry_consistency_protocol)
        check_history(judge, world, NULL, "linearizable", "EC-2");
    else if (protocol == &session_guarantees_protocol)
        check_sessions(judge, world, (const struct session_guarantees *)latest);
}
