/* The note of a node's options, and what a start makes of it (cluster_settings.h).
 *
 * The note is a text. Its first line is the CRC-32C of the rest, in eight hexadecimal digits. Each further line has a
 * word and numbers, and a line with an unknown word is skipped:
 *
 *     arrives
 *     record VERSION NODE VALUE...    the last that the node has seen
 *     unread                          it has seen none yet. A note with neither line is older than the record
 *     NAME GIVEN VALUE STATE          an option, unless it is neither given nor has a state */
#include <inttypes.h>
#include <stdio.h>

#include "base/crc32c.h"
#include "base/number.h"
#include "front/resp/core/front_rules.h"
#include "front/resp/core/front_text.h"
#include "front/resp/settings/settings_internal.h"
#include "front/resp/settings/settings_rules.h"
#include "front/resp/settings/settings_state.h"
#include "node/capabilities.h"

enum { HEAD_SIZE = 9, LINE_NUMBERS_MAX = 2 + RECORD_VALUE_COUNT };

const char *own_option_name(uint32_t place)
{
    static const char *const others[] = {"maxmemory", "etcd-history", "users"};
    return place < KV_SETTING_COUNT ? kv_setting_specs[place].name : others[place - KV_SETTING_COUNT];
}

/* ---- the text ---- */

static uint32_t print_head(struct span note, char out[HEAD_SIZE + 1])
{
    uint32_t crc = crc32c(0, note.data + HEAD_SIZE, note.size - HEAD_SIZE);
    snprintf(out, HEAD_SIZE + 1, "%08" PRIx32 "\n", crc);
    return crc;
}

bool cluster_settings_note_is_whole(struct span note)
{
    char head[HEAD_SIZE + 1];
    if (note.size <= HEAD_SIZE)
        return false;
    (void)print_head(note, head);
    return memcmp(note.data, head, HEAD_SIZE) == 0;
}

void settings_note_keep(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    const struct settings_record *record = &settings->record;
    char text[SETTINGS_NOTE_SIZE_MAX], head[HEAD_SIZE + 1];
    _Static_assert(OWN_OPTION_COUNT * 80 + 256 < SETTINGS_NOTE_SIZE_MAX, "the longest note fits");
    if (!node_can(front->node)->keep_data)
        return;
    size_t size = (size_t)snprintf(text, sizeof text, "%*soptions\n%s", HEAD_SIZE, "",
                                   settings->arrives ? "arrives\n" : "");
    if (settings->has_record)
        size += (size_t)snprintf(
            text + size, sizeof text - size, "record %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 "\n",
            record->version, record->node, record->values[0], record->values[1], record->values[2]);
    else if (!settings->is_older)
        size += (size_t)snprintf(text + size, sizeof text - size, "unread\n");
    for (uint32_t place = 0; place < OWN_OPTION_COUNT; place++) {
        const struct own_option *option = &settings->options[place];
        if (option->given || option->state != OWN_SETTLED)
            size += (size_t)snprintf(text + size, sizeof text - size, "%s %d %" PRId64 " %d\n", own_option_name(place),
                                     option->given, option->value, (int)option->state);
    }
    uint32_t crc = print_head(span_of(text, size), head);
    memcpy(text, head, HEAD_SIZE);
    if (crc != settings->kept_crc && settings->host.keep(settings->host.context, span_of(text, size)))
        settings->kept_crc = crc;
}

/* Takes the bytes up to the next such separator, and skips that. */
static struct span take_until(struct span *rest, char separator)
{
    const uint8_t *end = rest->size > 0 ? memchr(rest->data, separator, rest->size) : NULL;
    struct span taken = span_of(rest->data, end != NULL ? (size_t)(end - rest->data) : rest->size);
    *rest = span_from(*rest, taken.size + (end != NULL));
    return taken;
}

static void read_line(struct cluster_settings *settings, struct span line)
{
    struct span word = take_until(&line, ' ');
    int64_t numbers[LINE_NUMBERS_MAX] = {0};
    for (uint32_t i = 0; i < LINE_NUMBERS_MAX && line.size > 0; i++)
        (void)number_parse_i64(take_until(&line, ' '), &numbers[i]);
    settings->arrives |= front_same(word, "arrives");
    settings->is_older &= !front_same(word, "arrives") && !front_same(word, "unread") && !front_same(word, "record");
    if (front_same(word, "record")) {
        settings->has_record = true;
        settings->record = (struct settings_record){numbers[0], numbers[1], {numbers[2], numbers[3], numbers[4]}};
    }
    for (uint32_t place = 0; place < OWN_OPTION_COUNT; place++)
        if (front_same(word, own_option_name(place)) && numbers[2] >= OWN_SETTLED && numbers[2] <= OWN_OFFERED)
            settings->options[place] = (struct own_option){numbers[0] != 0, numbers[1], (enum option_state)numbers[2]};
}

static void read_note(struct cluster_settings *settings, struct span note)
{
    char head[HEAD_SIZE + 1];
    settings->kept_crc = print_head(note, head);
    settings->is_older = true;
    for (struct span rest = span_from(note, HEAD_SIZE); rest.size > 0;)
        read_line(settings, take_until(&rest, '\n'));
}

/* ---- a start ---- */

static bool is_of_record(uint32_t place)
{
    return place == OWN_MAXMEMORY || place == OWN_ETCD_HISTORY;
}

static struct own_option option_now(const struct front *front, const struct settings_setup *setup, uint32_t place)
{
    const struct buffer *users = &front->rights.named;
    switch (place) {
    case OWN_MAXMEMORY:
        return (struct own_option){.given = front->options.memory_bytes_max != 0,
                                   .value = (int64_t)front->options.memory_bytes_max};
    case OWN_ETCD_HISTORY:
        return (struct own_option){.given = setup->etcd_history != setup->usual_etcd_history,
                                   .value = setup->etcd_history};
    case OWN_USERS:
        return (struct own_option){.given = users->size > 0,
                                   .value = users->size > 0 ? crc32c(0, users->data, users->size) : 0};
    default:
        return (struct own_option){.given = settings_of(front)->wished.chosen[place],
                                   .value = settings_of(front)->wished.values[place]};
    }
}

/* Taking out a limit lifts it. The other settings can be changed by CONFIG SET, so they need no option to stay. */
static struct own_option compared(uint32_t place, struct own_option before, struct own_option now)
{
    if (before.given == now.given && (!now.given || before.value == now.value))
        return before;
    if (now.given)
        now.state = OWN_DUE;
    else if (is_of_record(place))
        now = (struct own_option){.value = before.value, .state = before.state == OWN_IGNORED ? OWN_IGNORED : OWN_DUE};
    return now;
}

static enum option_state state_without_note(uint32_t place, enum settings_past past)
{
    if (past == PAST_FOUNDER)
        return OWN_DUE;
    return place >= KV_SETTING_COUNT ? OWN_OFFERED : OWN_IGNORED;
}

void settings_note_arrival(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    enum node_arrival arrival = settings->arrives ? settings->host.arrival(settings->host.context) : ARRIVAL_PENDING;
    if (arrival == ARRIVAL_PENDING)
        return;
    bool decides = arrival == ARRIVAL_LATER && front_rule_is_off(front, SETTINGS_NEWCOMER_DECIDES);
    for (uint32_t place = 0; place < OWN_OPTION_COUNT; place++) {
        struct own_option *option = &settings->options[place];
        if (arrival == ARRIVAL_LATER && !decides)
            option->state = option->given || is_of_record(place) ? OWN_IGNORED : OWN_SETTLED;
        else if (option->given)
            option->state = is_of_record(place) && !decides ? OWN_OFFERED : OWN_DUE;
    }
    settings->arrives = false;
    settings->has_news = true;
    front_wake(front, FRONT_PART_settings);
}

bool cluster_settings_begin(struct front *front, const struct settings_setup *setup)
{
    struct cluster_settings *settings = heap_alloc_zero(front->heap, sizeof *settings);
    if (settings == NULL)
        return false;
    settings_of(front)->cluster_settings = settings;
    front_wake(front, FRONT_PART_settings);
    settings->host = setup->host;
    settings->usual_etcd_history = setup->usual_etcd_history;
    bool has_note = cluster_settings_note_is_whole(setup->note), keeps_data = node_can(front->node)->keep_data;
    if (has_note)
        read_note(settings, setup->note);
    else
        settings->arrives = setup->past == PAST_EMPTY && keeps_data;
    for (uint32_t place = 0; place < OWN_OPTION_COUNT; place++) {
        struct own_option now = option_now(front, setup, place), *option = &settings->options[place];
        bool counts = !settings->arrives && keeps_data;
        if (counts && !has_note && (now.given || (place == OWN_MAXMEMORY && setup->past == PAST_UNKNOWN)))
            now.state = state_without_note(place, setup->past);
        *option = counts && has_note ? compared(place, *option, now) : now;
    }
    settings_note_arrival(front);
    settings_note_keep(front);
    settings_record_apply(front);
    settings->has_news = true;
    front_wake(front, FRONT_PART_settings);
    return true;
}
