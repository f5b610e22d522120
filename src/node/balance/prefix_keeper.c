/* Which prefixes the leader of `default` has gathered, and spread again (prefix_internal.h).
 *
 * Each release of a prefix doubles both the time for which it may be idle in its shard, and the *rest* before it is
 * tried again. So a prefix that wavers, or whose size the survey misjudges, moves less and less often. */
#include "base/array.h"
#include "base/compare.h"
#include "node/balance/balance_internal.h"
#include "placement/placement_prefixes.h"

enum {
    KEPT_MAX = KEY_PREFIXES_MAX - 8, /* the others are left to the operator */
    WATCHES_MAX = 256,               /* beyond these, only a prefix with a note gets one */
    PERIOD_MS_MIN = 500,
    SURVEY_MS = 2000, /* after which it begins again */
    DECLINED_S = 10,  /* until the next survey of that prefix */
    REST_S = 30,
    RELEASES_MAX = 7,
    FORGET_S = 2 * 3600, /* after which a released prefix that nobody uses loses its note */
};

static struct prefix_keeper *keeper_of(const struct node *node)
{
    return &balance_of(node)->keeper;
}

/* ---- watching ---- */

void prefix_keeper_forget(struct node *node)
{
    keeper_of(node)->watch_count = 0;
    keeper_of(node)->began_ns = keeper_of(node)->period_ns = node->now_ns;
    keeper_of(node)->survey.prefix.size = 0;
}

/* Valid until the next call. NULL: there is no room for another. */
static struct prefix_watch *watch_of(struct node *node, const struct key_prefix *prefix, uint32_t count_max)
{
    struct prefix_keeper *keeper = keeper_of(node);
    for (uint32_t i = 0; i < keeper->watch_count; i++)
        if (key_prefix_equal(&keeper->watches[i].prefix, prefix))
            return &keeper->watches[i];
    struct prefix_watch *added = keeper->watch_count < count_max
                                     ? array_push(node->heap, &keeper->watches, &keeper->watch_count,
                                                  &keeper->watch_capacity)
                                     : nullptr;
    if (added != nullptr)
        *added = (struct prefix_watch){*prefix, .used_ns = node->now_ns, .kept_ns = node->now_ns};
    return added;
}

static int64_t period_ms(const struct node *node)
{
    return (int64_t)larger(node_balance_setting(node, BALANCE_TOGETHER_AFTER_MS) / STEADY_PERIODS, PERIOD_MS_MIN);
}

/* A watch without a note ends after a period without uses, so that prefixes which come and go crowd out none. */
static void advance(struct node *node)
{
    struct prefix_keeper *keeper = keeper_of(node);
    int64_t period_ns = period_ms(node) * NS_PER_MS;
    for (int passed = 0; node->now_ns - keeper->period_ns >= period_ns; passed++) {
        uint32_t kept = 0;
        for (uint32_t i = 0; i < keeper->watch_count; i++) {
            struct prefix_watch watch = keeper->watches[i];
            memmove(watch.uses + 1, watch.uses, STEADY_PERIODS * sizeof *watch.uses);
            watch.uses[0] = 0;
            if (watch.uses[1] > 0 || node_prefix_note(node, &watch.prefix, &(struct prefix_note){}))
                keeper->watches[kept++] = watch;
        }
        keeper->watch_count = kept;
        keeper->period_ns = passed < STEADY_PERIODS ? keeper->period_ns + period_ns : node->now_ns;
    }
}

void prefix_keeper_hear_uses(struct node *node, const struct key_prefix *prefix, uint32_t uses)
{
    advance(node);
    struct prefix_watch *watch = watch_of(node, prefix, WATCHES_MAX);
    if (watch == nullptr)
        return;
    watch->uses[0] = (uint32_t)smaller((uint64_t)watch->uses[0] + uses, UINT32_MAX);
    watch->used_ns = node->now_ns;
}

/* Has it had a joint use a second, in each of the last periods? */
static bool is_steady(const struct prefix_watch *watch, int64_t period_ms)
{
    for (size_t i = 1; i <= STEADY_PERIODS; i++)
        if (watch->uses[i] * INT64_C(1000) < period_ms)
            return false;
    return true;
}

/* Of the prefix and of all that begin with it, per second, in its busiest recent period. */
static uint64_t joint_uses(const struct node *node, const struct key_prefix *prefix)
{
    const struct prefix_keeper *keeper = keeper_of(node);
    uint64_t most = 0;
    for (size_t period = 0; period <= STEADY_PERIODS; period++) {
        uint64_t sum = 0;
        for (uint32_t i = 0; i < keeper->watch_count; i++)
            if (key_begins_with(key_prefix_span(&keeper->watches[i].prefix), key_prefix_span(prefix)))
                sum += keeper->watches[i].uses[period];
        most = larger(most, sum);
    }
    return most * 1000 / (uint64_t)period_ms(node);
}

/* ---- the prefixes that have a note ---- */

static enum prefix_verdict verdict_of(enum placement_fit fit)
{
    return fit == PLACEMENT_FITS ? PREFIX_KEPT : fit == PLACEMENT_TOO_LARGE ? PREFIX_LARGE : PREFIX_BUSY;
}

static bool is_wanted(const struct node *node, const struct key_prefix *prefix)
{
    struct key_prefix other;
    for (uint64_t place = 0; node_next_wanted_prefix(node, &place, &other);)
        if (key_prefix_equal(&other, prefix))
            return true;
    return false;
}

static bool rests(const struct node *node, const struct prefix_watch *watch, const struct prefix_note *note)
{
    return note->releases > 0 && note->verdict != PREFIX_UNUSED &&
           node->now_ns - watch->kept_ns < (REST_S * NS_PER_S) << smaller(note->releases, RELEASES_MAX);
}

/* The load is judged only once a whole period's uses have been heard. */
static enum prefix_verdict judge_kept(const struct node *node, const struct placement_cluster *cluster,
                                      const struct prefix_watch *watch, const struct prefix_note *note)
{
    const struct directory_group *listed = directory_prefix_shard(&node->directory, &note->prefix);
    const struct placement_group *shard = listed != nullptr ? placement_group_of(cluster, listed->number) : nullptr;
    int64_t idle_ms = (int64_t)node_balance_setting(node, BALANCE_MERGE_AFTER_MS)
                      << smaller(note->releases, RELEASES_MAX);
    if (!is_wanted(node, &note->prefix))
        return PREFIX_GIVEN_UP;
    if (shard == nullptr || shard->leader == 0)
        return PREFIX_KEPT;
    bool is_counted = node->now_ns - keeper_of(node)->began_ns > 2 * period_ms(node) * NS_PER_MS;
    enum placement_fit fit = placement_fit_of_kept(cluster, shard, joint_uses(node, &note->prefix));
    if (fit == PLACEMENT_TOO_LARGE || (fit == PLACEMENT_TOO_BUSY && is_counted))
        return verdict_of(fit);
    return idle_ms > 0 && node->now_ns - watch->used_ns > idle_ms * NS_PER_MS ? PREFIX_UNUSED : PREFIX_KEPT;
}

/* A transfer that gathers the prefix would go on to the end of its giver's slots. */
static bool release(const struct node *node, struct prefix_note note, enum prefix_verdict verdict,
                    struct buffer *changes)
{
    const struct directory_transfer *transfer = &node->directory.transfers[0];
    bool gathers = node->directory.transfer_count > 0 && !transfer->downward &&
                   key_prefix_equal(&transfer->prefix, &note.prefix);
    note.verdict = verdict;
    note.releases = (uint8_t)smaller(note.releases + 1u, RELEASES_MAX);
    return prefix_note_put(changes, &note) && node_spread_prefix(node, &note.prefix, changes) &&
           (!gathers || goal_append(changes, (struct goal_entry){GOAL_STOP, transfer->number, span_string("1")}));
}

static bool is_forgotten(const struct node *node, const struct prefix_watch *watch, const struct prefix_note *note)
{
    int64_t last_ns = watch->used_ns > watch->kept_ns ? watch->used_ns : watch->kept_ns;
    return node->now_ns - last_ns > (note->releases > 0 ? FORGET_S : REST_S) * NS_PER_S &&
           directory_prefix_shard(&node->directory, &note->prefix) == nullptr;
}

/* A prefix whose keys could not be spread, or whose spreading was cancelled, is together in spite of its note. */
static bool review(struct node *node, const struct placement_cluster *cluster, bool acts, struct prefix_note note,
                   struct buffer *changes)
{
    struct prefix_watch *watch = watch_of(node, &note.prefix, UINT32_MAX);
    if (watch == nullptr)
        return false;
    if (note.verdict == PREFIX_KEPT)
        watch->kept_ns = node->now_ns;
    if (!acts || note.verdict == PREFIX_APART)
        return true;
    if (note.verdict == PREFIX_KEPT) {
        enum prefix_verdict verdict = judge_kept(node, cluster, watch, &note);
        return verdict == PREFIX_KEPT || release(node, note, verdict, changes);
    }
    if (!is_wanted(node, &note.prefix))
        return !is_forgotten(node, watch, &note) || prefix_note_delete(changes, &note.prefix);
    note.verdict = PREFIX_KEPT;
    if (rests(node, watch, &note))
        return true;
    watch->used_ns = node->now_ns;
    return prefix_note_put(changes, &note);
}

/* ---- the next prefix to gather ---- */

/* Goals name a prefix by its checksum. */
static bool collides(const struct key_prefix *one, const struct key_prefix *other)
{
    return !key_prefix_equal(one, other) &&
           goal_number_of(key_prefix_span(one)) == goal_number_of(key_prefix_span(other));
}

/* Of what is together or apart already, only the balancer's own longer prefixes may give way. */
static bool is_free(const struct node *node, const struct prefix_watch *watch)
{
    const struct span bytes = key_prefix_span(&watch->prefix);
    struct key_prefix other;
    struct prefix_note note;
    for (uint64_t place = 0; node_next_wanted_prefix(node, &place, &other);)
        if (collides(&other, &watch->prefix) || (prefixes_overlap(key_prefix_span(&other), bytes) &&
                                                 (other.size <= bytes.size || node_prefix_is_operators(node, &other))))
            return false;
    for (uint64_t place = 0; node_next_prefix_note(node, &place, &note);)
        if (collides(&note.prefix, &watch->prefix) ||
            (note.verdict == PREFIX_APART && prefixes_overlap(key_prefix_span(&note.prefix), bytes)) ||
            (key_prefix_equal(&note.prefix, &watch->prefix) && rests(node, watch, &note)))
            return false;
    return directory_prefix_shard(&node->directory, &watch->prefix) == nullptr &&
           directory_owner(&node->directory, bytes) == nullptr;
}

/* The shortest, since it may cover others. */
static struct prefix_watch *next_candidate(const struct node *node)
{
    const struct prefix_keeper *keeper = keeper_of(node);
    struct prefix_watch *best = nullptr;
    int64_t period = period_ms(node);
    for (uint32_t i = 0; i < keeper->watch_count; i++) {
        struct prefix_watch *at = &keeper->watches[i];
        if (is_steady(at, period) && (best == nullptr || at->prefix.size < best->prefix.size) &&
            (at->declined_ns == 0 || node->now_ns - at->declined_ns > DECLINED_S * NS_PER_S) && is_free(node, at))
            best = at;
    }
    return best;
}

static void begin_survey(struct node *node, const struct placement_cluster *cluster, const struct key_prefix *prefix)
{
    struct prefix_survey *survey = &keeper_of(node)->survey;
    *survey = (struct prefix_survey){*prefix, .began_ns = node->now_ns};
    for (const struct placement_node *at = cluster->nodes; at < cluster->nodes + cluster->node_count; at++) {
        if (at->health != PLACEMENT_UP || at->is_replica)
            continue;
        survey->awaited[survey->awaited_count++] = at->id;
        balance_send(node, at->id, BALANCE_PREFIXES,
                     &(struct balance_prefixes){PREFIXES_ASK, .text = key_prefix_span(prefix)});
    }
}

void prefix_keeper_hear_figures(struct node *node, uint32_t from, const struct balance_prefixes *said)
{
    struct prefix_survey *survey = &keeper_of(node)->survey;
    for (uint32_t i = 0; i < survey->awaited_count && span_equal(said->text, key_prefix_span(&survey->prefix)); i++) {
        if (survey->awaited[i] != from)
            continue;
        survey->awaited[i] = survey->awaited[--survey->awaited_count];
        survey->bytes += said->bytes;
        survey->commands += said->commands;
        balance_of(node)->planned_for = 0;
    }
}

static bool is_crowded(const struct node *node, const struct placement_cluster *cluster,
                       const struct key_prefix *prefix)
{
    uint32_t count = 0;
    struct key_prefix other;
    for (uint64_t place = 0; node_next_wanted_prefix(node, &place, &other);)
        count += !key_begins_with(key_prefix_span(&other), key_prefix_span(prefix));
    return count >= KEPT_MAX || node->directory.count + count >= cluster->goals.groups_max;
}

/* A gathering holds up all other transfers until it has been through every shard. */
static bool all_shards_serve(const struct placement_cluster *cluster)
{
    for (const struct placement_group *at = cluster->groups; at < cluster->groups + cluster->group_count; at++)
        if (at->kind == PLACEMENT_UNSHARDED || (placement_is_ordinary(at) && at->leader == 0))
            return false;
    return true;
}

static bool gather_next(struct node *node, const struct placement_cluster *cluster, struct buffer *changes)
{
    const struct prefix_survey *survey = &keeper_of(node)->survey;
    struct prefix_watch *watch = all_shards_serve(cluster) ? next_candidate(node) : nullptr;
    if (watch == nullptr)
        return true;
    if (!key_prefix_equal(&survey->prefix, &watch->prefix) ||
        node->now_ns - survey->began_ns > SURVEY_MS * NS_PER_MS + 2 * node_travel_ns(node))
        begin_survey(node, cluster, &watch->prefix);
    if (survey->awaited_count > 0)
        return true;
    enum prefix_verdict verdict = is_crowded(node, cluster, &watch->prefix)
                                      ? PREFIX_CROWDED
                                      : verdict_of(placement_fit_of_spread(cluster, survey->bytes, survey->commands,
                                                                           joint_uses(node, &watch->prefix)));
    struct prefix_note note;
    if (!node_prefix_note(node, &watch->prefix, &note))
        note = (struct prefix_note){watch->prefix, PREFIX_VERDICTS, 0};
    if (verdict != PREFIX_KEPT && verdict == note.verdict) { /* the note has been stored */
        watch->declined_ns = node->now_ns;
        return true;
    }
    note.verdict = verdict;
    return prefix_note_put(changes, &note) &&
           (verdict != PREFIX_KEPT || node_gather_prefix(node, &note.prefix, changes));
}

/* A round either releases prefixes or gathers one, since each decision goes by the goals as they are stored. */
bool prefix_keeper_decide(struct node *node, const struct placement_cluster *cluster, struct buffer *changes)
{
    if (member_level(node->members[0]) < LEVEL_KEPT_PREFIXES)
        return true;
    size_t size = changes->size;
    bool good = true;
    struct prefix_note note;
    advance(node);
    for (uint64_t place = 0; node_next_prefix_note(node, &place, &note);)
        good &= review(node, cluster, cluster->goals.automatic, note, changes);
    bool gathers = cluster->goals.automatic && node_balance_setting(node, BALANCE_TOGETHER_AFTER_MS) != 0;
    return good && (changes->size > size || !gathers || gather_next(node, cluster, changes));
}
