/* The cluster's record of maxmemory and etcd-history, and the values in force at this node (cluster_settings.h).
 *
 * Its bytes are the fields of struct settings_record, as a u64 each. A cluster that has never stored one has no bytes.
 * A node changes it by comparing and replacing, so a node whose copy is old cannot undo a later change. */
#include <stdio.h>

#include "base/time.h"
#include "front/resp/settings/settings_internal.h"
#include "front/resp/settings/settings_state.h"
#include "node/capabilities.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"

enum { RECORD_SIZE = 8 * (2 + RECORD_VALUE_COUNT) };
static const int64_t GATEWAY_READ_NS = 5 * NS_PER_S, OFFERS_NS = 8 * NS_PER_S, SKEW_NS = 3 * NS_PER_S;

static struct span record_store(const struct settings_record *record, uint8_t out[RECORD_SIZE])
{
    store_u64(out, (uint64_t)record->version);
    store_u64(out + 8, (uint64_t)record->node);
    for (size_t i = 0; i < RECORD_VALUE_COUNT; i++)
        store_u64(out + 16 + 8 * i, (uint64_t)record->values[i]);
    return span_of(out, record->version != 0 ? RECORD_SIZE : 0);
}

static struct settings_record record_load(struct span bytes)
{
    struct settings_record record = {.values = {RECORD_ABSENT, RECORD_ABSENT, RECORD_ABSENT}};
    if (bytes.size < RECORD_SIZE)
        return record;
    record.version = (int64_t)load_u64(bytes.data);
    record.node = (int64_t)load_u64(bytes.data + 8);
    for (size_t i = 0; i < RECORD_VALUE_COUNT; i++)
        record.values[i] = (int64_t)load_u64(bytes.data + 16 + 8 * i);
    return record;
}

/* ---- values ---- */

static bool is_higher(int64_t limit, int64_t other)
{
    return other == RECORD_ABSENT || (other != 0 && (limit == 0 || limit > other));
}

static int64_t usual_value(const struct cluster_settings *settings, uint32_t place)
{
    return place == OWN_MAXMEMORY ? 0 : settings->usual_etcd_history;
}

static int64_t value_in(const struct cluster_settings *settings, const struct settings_record *record, uint32_t place)
{
    int64_t value = record->values[place - OWN_MAXMEMORY];
    return value != RECORD_ABSENT ? value : usual_value(settings, place);
}

static int64_t maxmemory_in(const struct cluster_settings *settings, const struct settings_record *record)
{
    int64_t raised = record->values[RECORD_RAISED];
    return raised != RECORD_ABSENT ? raised : value_in(settings, record, OWN_MAXMEMORY);
}

int64_t settings_record_value(const struct cluster_settings *settings, uint32_t place)
{
    return value_in(settings, &settings->record, place);
}

static bool exceeds(const struct front *front, uint64_t limit)
{
    return limit != 0 && node_data_bytes(front->node) > limit + limit / 8 + node_maxmemory(front->node).uncounted;
}

/* A node that has had no limit must not lose its keys to that of a smaller node at an upgrade. */
static bool lifts_limit(const struct front *front, const struct settings_record *record)
{
    const struct own_option *option = &settings_of(front)->cluster_settings->options[OWN_MAXMEMORY];
    return option->state == OWN_OFFERED && !option->given &&
           exceeds(front, (uint64_t)maxmemory_in(settings_of(front)->cluster_settings, record));
}

/* The record with the changes that this node has yet to store. */
static struct settings_record record_wanted(const struct front *front)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    struct settings_record wanted = settings->record;
    if (node_only_copies(front->node))
        return wanted;
    for (uint32_t place = OWN_MAXMEMORY; place <= OWN_ETCD_HISTORY; place++) {
        const struct own_option *option = &settings->options[place];
        int64_t *value = &wanted.values[place - OWN_MAXMEMORY];
        bool changes = option->state == OWN_DUE
                           ? option->given || *value == option->value
                           : option->state == OWN_OFFERED && option->given && is_higher(option->value, *value);
        if (changes)
            *value = option->given ? option->value : RECORD_ABSENT;
        if (changes && place == OWN_MAXMEMORY)
            wanted.values[RECORD_RAISED] = RECORD_ABSENT;
    }
    if (lifts_limit(front, &wanted)) {
        wanted.values[RECORD_MAXMEMORY] = 0;
        wanted.values[RECORD_RAISED] = RECORD_ABSENT;
    }
    int64_t own = (int64_t)front->options.memory_bytes_max;
    if (settings->raise_is_due)
        wanted.values[RECORD_RAISED] = is_higher(own, value_in(settings, &wanted, OWN_MAXMEMORY)) ? own : RECORD_ABSENT;
    return wanted;
}

/* While the record has not been read. */
static int64_t own_value(const struct cluster_settings *settings, uint32_t place)
{
    const struct own_option *option = &settings->options[place];
    return option->given ? option->value : usual_value(settings, place);
}

static bool knows_limit(const struct cluster_settings *settings)
{
    return !settings->arrives && (settings->has_record || settings->options[OWN_MAXMEMORY].state != OWN_IGNORED);
}

void settings_record_apply(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    struct settings_record record = {
        .values = {own_value(settings, OWN_MAXMEMORY), own_value(settings, OWN_ETCD_HISTORY), RECORD_ABSENT}};
    if (settings->has_record)
        record = record_wanted(front);
    bool compacts = settings->confirmed && !settings->arrives;
    settings->etcd_history = compacts ? value_in(settings, &record, OWN_ETCD_HISTORY) : 0;
    if (!node_can(front->node)->keep_data)
        return;
    int64_t limit = knows_limit(settings) ? value_in(settings, &record, OWN_MAXMEMORY) : 0;
    settings->host.limit(settings->host.context, (uint64_t)limit);
    /* A node that has just joined does not know the record yet. */
    bool waits = !settings->confirmed && !knows_limit(settings);
    if (!settings->has_own_maxmemory)
        front->options.memory_bytes_max = waits ? 0 : (uint64_t)maxmemory_in(settings, &record);
    front_attend(front, FRONT_PART_memory);
}

bool cluster_settings_allow_eviction(const struct front *front)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    return settings == NULL || settings->has_own_maxmemory || (settings->confirmed && !settings->arrives);
}

const int64_t *cluster_settings_etcd_history(const struct front *front)
{
    return settings_of(front)->cluster_settings != NULL ? &settings_of(front)->cluster_settings->etcd_history : NULL;
}

void cluster_settings_own_maxmemory(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings == NULL || !node_can(front->node)->keep_data)
        return;
    settings->has_own_maxmemory = settings->has_news = true;
    front_wake(front, FRONT_PART_settings);
    settings->raise_is_due = !node_only_copies(front->node);
}

/* ---- hearing ---- */

static void log_changes(struct front *front, const struct settings_record *before, const struct settings_record *after)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    bool by_options = before->values[RECORD_MAXMEMORY] != after->values[RECORD_MAXMEMORY];
    char options[96], command[96];
    const char *last = after->version > before->version + 1 ? "several changes, the last from " : "";
    snprintf(options, sizeof options, "%sthe options of node %u", last, (uint32_t)after->node);
    snprintf(command, sizeof command, "%sCONFIG SET or the options of node %u", last, (uint32_t)after->node);
    settings_log_change(front, OWN_MAXMEMORY, maxmemory_in(settings, before), maxmemory_in(settings, after),
                        by_options ? options : command);
    settings_log_change(front, OWN_ETCD_HISTORY, value_in(settings, before, OWN_ETCD_HISTORY),
                        value_in(settings, after, OWN_ETCD_HISTORY), options);
}

static void await_offers(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    settings->offers_end_ns = front->now_ns + OFFERS_NS;
    if (settings->compares_from > OWN_MAXMEMORY)
        settings->compares_from = OWN_MAXMEMORY;
}

/* False: the answer has no record. The first counts whatever its version, since the note may be of a cluster that this
 * one was recovered from. */
static bool record_heard(struct front *front, struct span answer)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (answer.size == 0 || answer.data[0] != '$')
        return false;
    struct settings_record heard = record_load(resp_content(answer));
    if (settings->confirmed && heard.version <= settings->record.version)
        return true;
    if (settings->has_record)
        log_changes(front, &settings->record, &heard);
    else if (settings->is_older || settings->options[OWN_MAXMEMORY].state == OWN_OFFERED)
        await_offers(front);
    settings->record = heard;
    settings->has_record = true;
    return true;
}

static void read_answered(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    settings->reads = false;
    if (answer->kind != ANSWER_VALUE || !record_heard(front, answer->bytes))
        return;
    settings->confirmed = settings->has_news = true;
    front_wake(front, FRONT_PART_settings);
    settings->wants_read = false;
    settings->read_ns = front->now_ns + GATEWAY_READ_NS;
}

void settings_record_read(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    bool polls = !node_can(front->node)->keep_data && settings->read_ns <= front->now_ns;
    if (settings->reads || (settings->confirmed && !settings->wants_read && !polls))
        return;
    buffer_clear(&front->other);
    if (!access_compose(&front->other, OP_SETTINGS_RECORD, NULL, 0))
        return;
    const struct ask ask = {
        .read = true, .command = buffer_span(&front->other), .done = read_answered, .context = front};
    settings->reads = ask_begin(&front->access, &ask);
}

/* ---- changing ---- */

static void replace_answered(const struct ask *ask, const struct answer *answer)
{
    struct front *front = ask->context;
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    int64_t version = settings->record.version;
    settings->replaces = false;
    if (answer->kind == ANSWER_VALUE && record_heard(front, answer->bytes))
        settings->has_news |= settings->record.version != version;
    front_wake(front, FRONT_PART_settings);
}

static void replace(struct front *front, struct settings_record wanted)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    uint8_t before[RECORD_SIZE], after[RECORD_SIZE];
    wanted.version++;
    wanted.node = node_id(front->node);
    struct span both[] = {record_store(&settings->record, before), record_store(&wanted, after)};
    buffer_clear(&front->other);
    if (!access_compose(&front->other, OP_SETTINGS_REPLACE, both, 2))
        return;
    const struct ask ask = {.command = buffer_span(&front->other), .done = replace_answered, .context = front};
    settings->replaces = ask_begin(&front->access, &ask);
}

/* A learner's edit waits until it is a member. */
static void settle(struct front *front, struct own_option *option, int64_t stored)
{
    if (option->state == OWN_OFFERED && option->given)
        option->state = option->value == stored ? OWN_SETTLED : OWN_IGNORED;
    else if (option->state == OWN_OFFERED && front->now_ns < settings_of(front)->cluster_settings->offers_end_ns)
        return;
    else if (option->state == OWN_DUE ? !node_only_copies(front->node) : !option->given)
        option->state = OWN_SETTLED;
}

static bool is_ignored(const struct own_option *option)
{
    return option->given && option->state == OWN_IGNORED;
}

/* A node that has no value to offer stores an empty record, which tells the nodes that joined that it is there. */
static bool claims_record(const struct front *front)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    return settings->record.version == 0 && settings->options[OWN_MAXMEMORY].state == OWN_OFFERED &&
           !is_ignored(&settings->options[OWN_ETCD_HISTORY]) && !node_only_copies(front->node);
}

/* If nobody has stored a record when the time for offers ends, the upgrade has replaced every node. Then the options of
 * the voters count, although they have joined. Each decides that a little earlier, so before any of them offers. */
static void offer_if_unclaimed(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (front->now_ns < settings->offers_end_ns - SKEW_NS)
        settings->is_unclaimed = settings->record.version == 0;
    if (!settings->is_unclaimed || front->now_ns < settings->offers_end_ns)
        return;
    settings->is_unclaimed = false;
    if (node_only_copies(front->node) || node_follows(front->node, node_id(front->node)))
        return;
    for (uint32_t place = OWN_MAXMEMORY; place <= OWN_ETCD_HISTORY; place++) {
        struct own_option *option = &settings->options[place];
        if (is_ignored(option) && !(place == OWN_MAXMEMORY && exceeds(front, (uint64_t)option->value)))
            option->state = OWN_OFFERED;
    }
}

void settings_record_look(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    buffer_clear(&front->value);
    if (access_read_here(&front->access, 0, OP_SETTINGS_RECORD, NULL, &front->value))
        (void)record_heard(front, buffer_span(&front->value));
    if (settings->replaces)
        return;
    offer_if_unclaimed(front);
    struct settings_record wanted = record_wanted(front);
    if (memcmp(wanted.values, settings->record.values, sizeof wanted.values) != 0 || claims_record(front)) {
        replace(front, wanted);
        return;
    }
    settings->raise_is_due = false;
    for (uint32_t place = OWN_MAXMEMORY; place <= OWN_ETCD_HISTORY; place++)
        settle(front, &settings->options[place], wanted.values[place - OWN_MAXMEMORY]);
}
