/* Decides whether the target may be written to, and takes it from point to point (target.h). */
#include <sys/random.h>

#include "host/real/clock.h"
#include "tools/backup/backup_time.h"
#include "tools/follow/target_internal.h"

static const char *address_of(const struct target *target)
{
    return source_address(target->server);
}

/* ---- whose data it is ---- */

static void trust(struct target *target, const struct sight *sight)
{
    struct mark mark;
    target->known = *sight;
    target->sent[0] = '\0';
    target->is_in_snapshot = sight->is_empty || (target_read_mark(target, sight->mark, &mark) && !mark.is_point);
}

/* It begins again if the connection fails meanwhile. The sight is that from just before the comparison. */
static struct comparison compare(struct target *target, struct state state, struct sight *sight)
{
    struct comparison result;
    const struct sight known = target->known;
    do {
        target_connect(target, sight);
        target->known.is_empty = sight->is_empty;
        result = target_compare(target, state, false);
    } while (target->client == nullptr);
    target->known = known;
    target->breaks = 0;
    return result;
}

static bool is_same_kind(struct target_kind one, struct target_kind other)
{
    return one.databases == other.databases && one.holds_field_deadlines == other.holds_field_deadlines &&
           one.holds_new_streams == other.holds_new_streams;
}

/* After the connection has failed, or the target was not as it was left, on the way between those states. A target that
 * has been restarted may have been written to before that, so it is compared if its mark says what it should have. */
static void recover(struct target *target, struct state old, struct state new)
{
    const struct sight known = target->known;
    const struct target_kind kind = target->kind;
    struct sight sight;
    struct mark mark;
    target_connect(target, &sight);
    bool is_same_run = strcmp(sight.run, known.run) == 0, is_ours = target_read_mark(target, sight.mark, &mark);
    bool is_known = strcmp(sight.mark, known.mark) == 0 && (is_same_run || is_ours);
    bool is_sent = target->sent[0] != '\0' && strcmp(sight.mark, target->sent) == 0;
    if (is_same_run && is_ours && !is_known && !is_sent)
        moving_fail("another `lockstep follow` writes to %s", address_of(target));
    if (is_sent || !is_known || !is_same_kind(kind, target->kind))
        target->standing = is_sent && mark.is_point && is_same_kind(kind, target->kind) ? AT_NEW : AT_NO_POINT;
    uint64_t writes = !is_same_run ? 0 : is_sent ? mark.writes : known.writes;
    bool is_counted = sight.writes == writes;
    if (target->standing != AT_NO_POINT && !(is_same_run && sight.writes >= writes))
        is_counted = compare(target, target->standing == AT_NEW ? new : old, &sight).differences == 0;
    if (!is_counted && (is_same_run || is_ours))
        target_refuse_writer(target);
    if (!is_counted || (!is_same_run && !is_ours && !sight.is_empty))
        moving_fail(
            "%s has been restarted or replaced, and has other data now; --replace makes it equal to the cluster",
            address_of(target));
    if (!is_sent && !is_known)
        moving_note("%s has lost some of its data in a restart; making it equal again", address_of(target));
    trust(target, &sight);
}

/* ---- writing ---- */

struct stepping {
    struct target *target;
    int64_t time_ms;
    uint64_t changes;
};

static void take_key(void *context, const struct key_change *change)
{
    struct stepping *stepping = context;
    struct target *target = stepping->target;
    const struct key_change fitted = {change->db, change->key, target_fit(target, change, false),
                                      target_fit(target, change, true)};
    stepping->changes += target_write_key(target, &fitted) && !key_change_is_expiry(&fitted, stepping->time_ms);
}

static void take_flush(void *context, uint32_t db)
{
    struct stepping *stepping = context;
    if (db >= stepping->target->kind.databases)
        return;
    target_select(stepping->target, db);
    requests_add(&stepping->target->writes, "FLUSHDB ASYNC");
    stepping->changes++;
}

static uint64_t write_changes(struct target *target, struct state old, struct state new)
{
    struct stepping stepping = {target, .time_ms = state_time_ns(new) / NS_PER_MS};
    if (old.copy == new.copy && old.side == new.side)
        return 0;
    state_changes(old, new, &(struct change_visitor){take_flush, take_key, &stepping, "passing changes on"});
    if (libraries_digest(old) != libraries_digest(new))
        target_write_libraries(target, new);
    return stepping.changes;
}

/* Afterwards the target has the new state, which counts as the old one from then on. */
static uint64_t deliver(struct target *target, struct state old, struct state new, bool must_note)
{
    const struct position position = state_position(new);
    uint64_t changes = 0;
    for (;;) {
        if (target->client == nullptr)
            recover(target, old, new);
        bool is_late = target->edited_ms != 0 &&
                       clock_monotone_ns() / NS_PER_MS - target->edited_ms > TARGET_NEAR_MS / 2;
        if (target->standing == AT_NEW && !is_late)
            break;
        target->edited_ms = 0;
        changes = target->standing == AT_OLD ? write_changes(target, old, new)
                                             : target_compare(target, new, true).differences;
        if (target->standing == AT_OLD && target->client != nullptr && target->writes.count == 0 && !must_note)
            break;
        target_commit(target, &position);
    }
    target->standing = AT_OLD;
    target->edited_ms = target->breaks = 0;
    return changes;
}

static void check_lock(struct target *target, struct state state)
{
    struct span name;
    if (state_find_lock(state, &name))
        omit(target->omissions, name, "is a lock, which has no form in Redis", nullptr);
}

/* ---- the receiver ---- */

static bool stands_at(struct receiver *receiver, uint64_t cluster, struct position *out)
{
    struct target *target = (struct target *)receiver;
    struct mark mark;
    target->cluster = cluster;
    target_connect(target, &target->known);
    bool is_ours = target_read_mark(target, target->known.mark, &mark);
    bool is_same_run = is_ours && strcmp(target->known.run, mark.run) == 0;
    if (is_same_run && target->known.writes > mark.writes && !target->replaces)
        target_refuse_writer(target);
    *out = mark.position;
    return is_ours && mark.is_point;
}

/* Only within one run does the count of writes show that nobody has written while this program was away. */
static bool is_vouched_for(const struct target *target, const struct sight *sight)
{
    struct mark mark;
    return target_read_mark(target, sight->mark, &mark) && strcmp(sight->run, mark.run) == 0 &&
           sight->writes == mark.writes;
}

/* Takes the target over if it has that state. Else it must be one that may be changed. */
static void take_over(struct target *target, struct state held, bool has_its_mark)
{
    struct sight sight;
    target_connect(target, &sight);
    bool is_vouched = is_vouched_for(target, &sight);
    target->standing = is_vouched && has_its_mark && strcmp(sight.mark, target->known.mark) == 0 ? AT_OLD : AT_NO_POINT;
    if (!is_vouched && !sight.is_empty && !target->replaces) {
        moving_say("%s is not empty: comparing it with the cluster", address_of(target));
        const struct comparison found = compare(target, held, &sight);
        if (found.differences > 0)
            moving_fail("%s has other data than the cluster: %s (differences: %" PRIu64
                        "). --replace makes it equal, and writes only what differs",
                        address_of(target), found.first, found.differences);
        target->standing = AT_OLD;
    }
    trust(target, &sight);
    bool is_equal = target->standing == AT_OLD;
    uint64_t changes = deliver(target, held, held, true);
    if (is_equal)
        moving_say("%s is taken over as it is", address_of(target));
    else
        moving_say("%s has been made equal to the cluster; keys written or deleted: %" PRIu64, address_of(target),
                   changes);
}

static void resume(struct receiver *receiver, struct state held)
{
    take_over((struct target *)receiver, held, true);
}

static void check_key(void *target, const struct key_change *change)
{
    (void)target_fit(target, change, true);
}

static void check(struct receiver *receiver, struct state old, struct state new)
{
    check_lock((struct target *)receiver, new);
    state_changes(old, new, &(struct change_visitor){nullptr, check_key, receiver, "checking"});
}

static void begin(struct receiver *receiver, struct state held, bool is_fed)
{
    struct target *target = (struct target *)receiver;
    if (is_fed)
        return;
    check(receiver, (struct state){}, held);
    take_over(target, held, false);
}

static uint64_t step(struct receiver *receiver, struct state old, struct state new, bool must_note)
{
    check_lock((struct target *)receiver, new);
    return deliver((struct target *)receiver, old, new, must_note);
}

static void look(struct receiver *receiver, struct state held)
{
    struct target *target = (struct target *)receiver;
    struct sight sight;
    if (target_look(target, &sight) && strcmp(sight.run, target->known.run) == 0 &&
        strcmp(sight.mark, target->known.mark) == 0 && sight.writes == target->known.writes)
        return;
    target_break(target, "it is not as it was left");
    (void)deliver(target, held, held, true);
}

static void verify(struct receiver *receiver, struct state held)
{
    struct target *target = (struct target *)receiver;
    struct comparison found;
    struct sight before;
    do { /* a restart meanwhile may have cost it data */
        look(receiver, held);
        before = target->known;
        found = compare(target, held, &(struct sight){});
        look(receiver, held);
    } while (strcmp(before.mark, target->known.mark) != 0);
    if (found.differences > 0)
        moving_fail("%s is not equal to the cluster: %s (differences: %" PRIu64 "). Start again with --replace",
                    address_of(target), found.first, found.differences);
    moving_say("compared: both sides are equal; keys: %" PRIu64, found.keys);
}

static void end(struct receiver *receiver, struct state held, bool leaves)
{
    struct target *target = (struct target *)receiver;
    if (leaves) {
        requests_add(&target->questions, "DEL " TARGET_MARK);
        if (!target_ask(target, nullptr))
            moving_fail("%s; it was equal to the cluster, and may still have the key " TARGET_MARK, target->why);
    }
    moving_say("done: %s equals the cluster as of %s%s", address_of(target), time_text(state_time_ns(held)).text,
               leaves ? "" : ". It keeps the key " TARGET_MARK ", so that the next start goes on from there");
    resp_client_close(target->client);
}

struct receiver *target_open(const struct source *server, bool replaces, struct omissions *omissions)
{
    struct target *target = moving_allocate(sizeof *target);
    uint64_t drawn[2];
    *target = (struct target){
        {stands_at, resume, begin, check, step, look, verify, end}, server, omissions, replaces, .db = -1};
    intern_init(&target->writing_commands, moving_heap());
    if (getentropy(drawn, sizeof drawn) != 0)
        moving_fail("the system has no random numbers");
    (void)snprintf(target->placeholder, sizeof target->placeholder, "lockstep:%016" PRIx64 "%016" PRIx64, drawn[0],
                   drawn[1]);
    target_connect(target, &target->known);
    return &target->receiver;
}
