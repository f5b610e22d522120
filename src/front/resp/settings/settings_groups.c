/* The settings of the key-value service, in `default` and in the other groups (cluster_settings.h).
 *
 * CONFIG SET reaches the groups that its node can reach, and a new group inherits from `default`. Whatever that misses
 * is found by the group's leader, which compares the two now and then. A difference may be a CONFIG SET on its way, or
 * an old copy of `default`. So the leader waits a moment, brings its copy up to date by a read, and compares again. */
#include <stdio.h>

#include "base/time.h"
#include "front/resp/settings/settings_internal.h"
#include "front/resp/settings/settings_state.h"
#include "front/resp/shards/all_shards.h"
#include "node/node_balance.h"
#include "node/node_members.h"
#include "service/kv/limits/kv_eviction_mark.h"

static const int64_t AGAIN_NS = 200 * NS_PER_MS, PATIENCE_NS = 400 * NS_PER_MS, SWEEP_NS = 5 * NS_PER_S;

static bool has_eviction_mark(struct span answer)
{
    for (struct span rest = resp_elements(answer); rest.size > 0; (void)resp_next(&rest))
        if (span_equal(resp_content(resp_next(&rest)), span_string(KV_EVICTION_MARK)))
            return true;
    return false;
}

/* False: this node has no copy of the group now, or the group has no settings yet. `is_marked` may be NULL. */
static bool read_here(struct front *front, uint32_t group, struct shared_settings *out, bool *is_marked)
{
    *out = (struct shared_settings){0};
    struct buffer answer = {.heap = front->heap}; /* the front's own may hold the reply to a CONFIG SET */
    bool has_read = access_read_here(&front->access, group, OP_SETTINGS, NULL, &answer) &&
                    front_settings_read(buffer_span(&answer), out);
    if (has_read && is_marked != NULL)
        *is_marked = has_eviction_mark(buffer_span(&answer));
    buffer_free(&answer);
    return has_read;
}

/* To a group beside `default`. The next sweep shows whether it has worked. */
static void configure(struct front *front, uint32_t group, const struct shared_settings *values)
{
    buffer_clear(&front->other);
    if (front_settings_encode(values, &front->other))
        (void)ask_begin(&front->access, &(struct ask){.group = group, .command = buffer_span(&front->other)});
}

/* ---- this node's options ---- */

static void expect(struct cluster_settings *settings, const struct shared_settings *values, bool of_options)
{
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++) {
        if (!values->chosen[i])
            continue;
        settings->expected.chosen[i] = true;
        settings->expected.values[i] = values->values[i];
        settings->expected_of_options[i] = of_options;
    }
}

static void former_answered(const struct ask *ask, const struct answer *answer)
{
    struct cluster_settings *settings = settings_of(ask->context)->cluster_settings;
    if (answer->kind == ANSWER_VALUE && !settings->known.chosen[0])
        (void)front_settings_read(answer->bytes, &settings->known);
}

static void tell_answered(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    struct span value = answer->kind == ANSWER_VALUE ? answer->bytes : (struct span){0};
    if (value.size > 0 && value.data[0] == '*')
        value = all_shards_covered(value).answer;
    settings->tells = false;
    settings->tell_ns = front->now_ns + AGAIN_NS;
    if (value.size == 0 || value.data[0] != '+')
        return;
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++)
        if (settings->told.chosen[i])
            settings->options[i].state = OWN_SETTLED;
    settings->has_news = true;
    front_wake(front, FRONT_PART_settings);
}

/* False: none is due, or `default` cannot take it yet. */
static bool choose_due(struct front *front, struct shared_settings *out)
{
    const struct own_option *options = settings_of(front)->cluster_settings->options;
    bool any = false;
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++) {
        out->values[i] = options[i].value;
        any |= out->chosen[i] = options[i].state == OWN_DUE;
    }
    return any && !node_only_copies(front->node) && node_request_room(front->node, 0, false);
}

/* The values before the change, for the log. They are read through the log, right in front of it. */
static void ask_former(struct front *front)
{
    buffer_clear(&front->other);
    if (!access_compose(&front->other, OP_SETTINGS, NULL, 0))
        return;
    const struct ask ask = {.command = buffer_span(&front->other), .done = former_answered, .context = front};
    (void)ask_begin(&front->access, &ask);
}

/* A `default` that has given its slots away takes a setting only in the form that goes to all shards. */
static bool encode_for_default(struct front *front, const struct shared_settings *values, struct buffer *out)
{
    buffer_clear(out);
    buffer_clear(&front->text);
    return front_settings_encode(values, &front->text) && all_shards_wrap(buffer_span(&front->text), false, NULL, out);
}

/* The groups of this node get them at once too, so that they come before anything of its clients. */
static void tell_hosted(struct front *front, const struct shared_settings *values)
{
    uint32_t groups[FRONT_GROUPS_MAX], count = front_key_groups(front, groups);
    for (uint32_t i = 1; i < count; i++)
        configure(front, groups[i], values);
}

void settings_groups_tell(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings->tells || front->now_ns < settings->tell_ns || !choose_due(front, &settings->told))
        return;
    ask_former(front);
    if (!encode_for_default(front, &settings->told, &front->other))
        return;
    const struct ask ask = {.command = buffer_span(&front->other), .done = tell_answered, .context = front};
    settings->tells = ask_begin(&front->access, &ask);
    expect(settings, &settings->told, true);
    if (settings->tell_ns == 0)
        tell_hosted(front, &settings->told);
}

/* ---- changes of `default` ---- */

void settings_groups_look(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    struct shared_settings now;
    bool is_marked = false;
    if (!settings->confirmed || settings->tells || !read_here(front, 0, &now, &is_marked))
        return;
    settings->is_cache = is_marked && now.values[KV_POLICY] != POLICY_NOEVICTION;
    settings->evicts_any_key = settings->is_cache && now.values[KV_POLICY] < POLICY_VOLATILE_LRU;
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++) {
        if (!settings->known.chosen[i] || !now.chosen[i] || settings->known.values[i] == now.values[i])
            continue;
        char origin[96] = "a CONFIG SET or the options of another node, whose log says which";
        if (settings->expected.chosen[i] && settings->expected.values[i] == now.values[i])
            snprintf(origin, sizeof origin, "%s node %u",
                     settings->expected_of_options[i] ? "the options of" : "CONFIG SET at", node_id(front->node));
        settings_log_change(front, i, settings->known.values[i], now.values[i], origin);
        settings->expected.chosen[i] = false;
        if (settings->sweep == SWEEP_IDLE)
            settings->sweep_ns = front->now_ns;
    }
    settings->known = now;
}

void cluster_settings_expect(struct front *front, const struct shared_settings *values)
{
    if (settings_of(front)->cluster_settings == NULL)
        return;
    settings_groups_look(front);
    expect(settings_of(front)->cluster_settings, values, false);
}

void cluster_settings_were_set(struct front *front)
{
    if (settings_of(front)->cluster_settings != NULL)
        settings_groups_look(front);
}

bool cluster_settings_make_a_cache(const struct front *front)
{
    return settings_of(front)->cluster_settings != NULL && settings_of(front)->cluster_settings->is_cache;
}

bool cluster_settings_evict_any_key(const struct front *front)
{
    return cluster_settings_make_a_cache(front) && settings_of(front)->cluster_settings->evicts_any_key;
}

/* ---- the other groups ---- */

/* Chooses the settings of `default` that the group lacks. False: there are none, or this node does not lead it. */
static bool choose_lacking(struct front *front, uint32_t group, struct shared_settings *out)
{
    const struct shared_settings *known = &settings_of(front)->cluster_settings->known;
    if (!node_hosts(front->node, group) || node_group_leader(front->node, group) != node_id(front->node) ||
        !read_here(front, group, out, NULL))
        return false;
    bool any = false;
    for (uint32_t i = 0; i < KV_SETTING_COUNT; i++) {
        any |= out->chosen[i] = out->chosen[i] && known->chosen[i] && out->values[i] != known->values[i];
        out->values[i] = known->values[i];
    }
    return any;
}

/* Marks the groups that differ, and with `mends` configures those that were marked already. True: any differs. */
static bool compare_groups(struct front *front, bool mends)
{
    uint32_t groups[FRONT_GROUPS_MAX], count = front_key_groups(front, groups), mended = 0;
    bool any = false;
    for (uint32_t i = 1; i < count; i++) {
        struct shared_settings lacking;
        bool differs = choose_lacking(front, groups[i], &lacking);
        struct known_group *known = known_group_of(&front->access, groups[i]);
        bool is_due = mends && differs && (known->marks & MARK_SETTINGS_DIFFER) != 0;
        known->marks = (uint16_t)(differs ? known->marks | MARK_SETTINGS_DIFFER : known->marks & ~MARK_SETTINGS_DIFFER);
        if (is_due)
            configure(front, groups[i], &lacking);
        mended += is_due;
        any |= differs;
    }
    if (mended > 0)
        settings_log(front, false, "node %u sends the cluster's settings to %u of the groups that it leads",
                     node_id(front->node), mended);
    return any;
}

void settings_groups_sweep(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (front->now_ns < settings->sweep_ns || settings->wants_read || settings->tells)
        return;
    if (settings->sweep == SWEEP_WAITS) {
        settings->sweep = SWEEP_READS;
        settings->wants_read = true;
        return;
    }
    bool mends = settings->sweep == SWEEP_READS, differs = compare_groups(front, mends);
    settings->sweep = differs && !mends ? SWEEP_WAITS : SWEEP_IDLE;
    settings->sweep_ns = front->now_ns + (differs ? PATIENCE_NS : SWEEP_NS);
}
