/* Changes as lines of JSON (lines.h). */
#include "tools/follow/lines.h"

#include <jansson.h>

#include "base/compare.h"
#include "base/hash.h"
#include "base/number.h"
#include "contract/command.h"
#include "proto/http/base64.h"
#include "tools/backup/backup_time.h"
#include "tools/common/moving.h"
#include "tools/copy/difference.h"
#include "tools/follow/journal.h"

enum { LINE_BYTES = 64 << 10, ITEM_BYTES = 32 }; /* a line ends once its items have about the first */

struct lines {
    struct receiver receiver; /* first, so that it stands for the whole */
    const struct lines_wish *wish;
    struct omissions *omissions;
    struct journal *journal;
    struct time_text time;      /* of the point that is being told */
    uint64_t changes, expiries; /* on the way to it; the second are among the first */
    int64_t time_ms;
    struct buffer text;

    /* The key that is being told. */
    const struct key_change *change;
    bool continues; /* the next line changes what the reader has */
    json_t *items;
    size_t items_bytes;
};

/* ---- JSON ---- */

static json_t *made(json_t *value)
{
    moving_require_memory(value != nullptr);
    return value;
}

static void put(json_t *object, const char *name, json_t *value)
{
    moving_require_memory(json_object_set_new_nocheck(object, name, value) == 0);
}

/* A string if it is UTF-8 without a zero byte, which databases refuse in text. */
static json_t *bytes_of(struct lines *lines, struct span bytes)
{
    lines->items_bytes += bytes.size;
    if (bytes.size == 0)
        return json_string("");
    json_t *text = memchr(bytes.data, 0, bytes.size) == nullptr ? json_stringn((const char *)bytes.data, bytes.size)
                                                                : nullptr;
    if (text != nullptr)
        return text;
    char *digits = moving_allocate(BASE64_SIZE(bytes.size) + 1);
    base64_encode(bytes, digits);
    json_t *object = json_pack("{ss}", "base64", digits);
    heap_free(moving_heap(), digits);
    return object;
}

static json_t *id_of(struct stream_id id)
{
    return json_sprintf("%" PRIu64 "-%" PRIu64, id.ms, id.sequence);
}

static json_t *number_of(uint64_t number)
{
    return json_integer((json_int_t)number);
}

static json_t *begin_line(const struct lines *lines)
{
    char position[JOURNAL_POSITION_SIZE];
    json_t *line = made(json_object());
    journal_next_position(lines->journal, position);
    put(line, "position", json_string_nocheck(position));
    put(line, "time", json_string_nocheck(lines->time.text));
    return line;
}

static int take_text(const char *text, size_t size, void *buffer)
{
    moving_append(buffer, span_of(text, size));
    return 0;
}

static void end_line(struct lines *lines, json_t *line)
{
    lines->text.size = 0;
    moving_require_memory(json_dump_callback(line, take_text, &lines->text, JSON_COMPACT) == 0);
    json_decref(line);
    journal_add(lines->journal, buffer_span(&lines->text));
}

static void tell_mark(struct lines *lines, const char *mark)
{
    json_t *line = begin_line(lines);
    put(line, "mark", json_string(mark));
    end_line(lines, line);
}

/* ---- keys ---- */

static json_t *begin_key(struct lines *lines)
{
    static const char *const types[TYPE_COUNT] = {
        [TYPE_STRING] = "string", [TYPE_LIST] = "list", [TYPE_SET] = "set",
        [TYPE_ZSET] = "zset",     [TYPE_HASH] = "hash", [TYPE_STREAM] = "stream"};
    const struct key_change *change = lines->change;
    const struct entry *entry = change->new.entry;
    json_t *line = begin_line(lines);
    put(line, "db", number_of(change->db));
    put(line, "key", bytes_of(lines, change->key));
    put(line, "type", json_string_nocheck(types[(entry != nullptr ? entry : change->old.entry)->type]));
    put(line, "change", json_string_nocheck(entry == nullptr ? "delete" : lines->continues ? "update" : "set"));
    if (entry != nullptr)
        put(line, "expires",
            entry_deadline_ms(entry) != KV_NEVER ? json_integer(entry_deadline_ms(entry)) : json_null());
    lines->continues = true;
    return line;
}

static void tell_items(struct lines *lines)
{
    json_t *line = begin_key(lines);
    if (lines->items != nullptr)
        put(line, "items", lines->items);
    end_line(lines, line);
    lines->items = nullptr;
    lines->items_bytes = 0;
}

static void put_element(struct lines *lines, json_t *item, const struct edit *edit)
{
    put(item, edit->removes ? "remove" : edit->replaces ? "replace" : "insert", number_of(edit->at));
    if (edit->removes)
        put(item, "count", number_of(edit->count));
    else
        put(item, "value", bytes_of(lines, edit->part.name));
}

static void put_member(struct lines *lines, json_t *item, const struct edit *edit)
{
    const struct rdb_part *part = &edit->part;
    char score[NUMBER_DOUBLE_SIZE_MAX];
    put(item, part->kind == PART_FIELD ? "field" : "member", bytes_of(lines, part->name));
    if (edit->removes)
        return;
    if (part->kind == PART_SCORED)
        put(item, "score", json_stringn(score, number_print_score(score, part->score)));
    if (part->kind == PART_FIELD)
        put(item, "value", bytes_of(lines, part->value));
    if (part->kind == PART_FIELD && part->deadline_ms != KV_NEVER)
        put(item, "expires", json_integer(part->deadline_ms));
}

static void put_entry(struct lines *lines, json_t *item, const struct edit *edit)
{
    put(item, edit->count > 0 ? "through" : "id", id_of(edit->part.id));
    if (edit->removes)
        return;
    json_t *fields = made(json_array());
    for (struct span rest = edit->part.value, word; argument_next(&rest, &word);)
        moving_require_memory(json_array_append_new(fields, bytes_of(lines, word)) == 0);
    put(item, "fields", fields);
}

static void put_of_group(struct lines *lines, json_t *item, const struct edit *edit)
{
    const struct rdb_part *part = &edit->part;
    put(item, "group", bytes_of(lines, part->kind == PART_GROUP ? part->name : edit->group));
    if (part->kind == PART_GROUP && !edit->removes)
        put(item, "delivered", id_of(part->group.delivered));
    if (part->kind == PART_CONSUMER)
        put(item, "consumer", bytes_of(lines, part->name));
    if (part->kind == PART_GROUP || part->kind == PART_CONSUMER)
        return;
    put(item, "pending", id_of(part->pending.id));
    if (edit->removes)
        return;
    put(item, "consumer", part->kind == PART_PENDING ? bytes_of(lines, part->name) : json_null());
    put(item, "deliveries", number_of(part->pending.deliveries));
}

static json_t *item_of(struct lines *lines, const struct edit *edit)
{
    json_t *item = made(json_object());
    enum rdb_part_kind kind = edit->part.kind;
    if (kind == PART_ELEMENT)
        put_element(lines, item, edit);
    else if (kind == PART_MEMBER || kind == PART_SCORED || kind == PART_FIELD)
        put_member(lines, item, edit);
    else if (kind == PART_ENTRY)
        put_entry(lines, item, edit);
    else if (kind == PART_HEAD)
        put(item, "last", id_of(edit->part.head.last));
    else
        put_of_group(lines, item, edit);
    if (edit->removes && kind != PART_ELEMENT)
        put(item, "deleted", json_true());
    return item;
}

static bool take_edit(void *context, const struct edit *edit)
{
    struct lines *lines = context;
    if (edit->part.kind == PART_STRING) {
        bool is_patch = lines->continues;
        json_t *line = begin_key(lines);
        if (is_patch)
            put(line, "offset", number_of(edit->at));
        put(line, "value", bytes_of(lines, edit->part.name));
        end_line(lines, line);
        return true;
    }
    if (lines->items_bytes >= LINE_BYTES && lines->items != nullptr)
        tell_items(lines);
    if (lines->items == nullptr)
        lines->items = made(json_array());
    moving_require_memory(json_array_append_new(lines->items, item_of(lines, edit)) == 0);
    lines->items_bytes += ITEM_BYTES;
    return true;
}

static bool is_wanted(const struct lines_prefixes *prefixes, struct span key)
{
    for (uint32_t i = 0; i < prefixes->count; i++)
        if (span_begins_with(key, prefixes->list[i]))
            return true;
    return prefixes->count == 0;
}

static bool is_queue(struct value value)
{
    return value.entry != nullptr && value.entry->type == TYPE_QUEUE;
}

static void check_key(void *context, const struct key_change *change)
{
    const struct lines *lines = context;
    if (is_queue(change->new) && is_wanted(&lines->wish->prefixes, change->key))
        omit(lines->omissions, change->key, "is a queue, for which there are no lines",
             "name other keys with --prefix");
}

static void take_key(void *context, const struct key_change *given)
{
    struct lines *lines = context;
    struct key_change change = *given;
    if (!is_wanted(&lines->wish->prefixes, change.key))
        return;
    check_key(lines, given);
    change.old = is_queue(change.old) ? (struct value){} : change.old;
    change.new = is_queue(change.new) ? (struct value){} : change.new;
    if (change.old.entry == nullptr && change.new.entry == nullptr)
        return;
    char before[JOURNAL_POSITION_SIZE], after[JOURNAL_POSITION_SIZE];
    journal_next_position(lines->journal, before);
    lines->change = &change;
    lines->items_bytes = 0;
    lines->continues = value_is_editable(change.old, change.new);
    if (change.new.entry != nullptr)
        (void)value_edits(lines->continues ? change.old : (struct value){}, change.new, take_edit, lines);
    journal_next_position(lines->journal, after);
    bool has_told = strcmp(before, after) != 0;
    if (lines->items != nullptr || change.new.entry == nullptr ||
        (!has_told && entry_deadline_ms(change.old.entry) != entry_deadline_ms(change.new.entry))) {
        tell_items(lines);
        has_told = true;
    }
    lines->changes += has_told;
    lines->expiries += key_change_is_expiry(&change, lines->time_ms);
}

static void take_flush(void *context, uint32_t db)
{
    struct lines *lines = context;
    json_t *line = begin_line(lines);
    put(line, "db", number_of(db));
    put(line, "change", json_string("flush"));
    end_line(lines, line);
    lines->changes++;
}

/* ---- the receiver ---- */

static void tell_changes(struct lines *lines, struct state old, struct state new)
{
    lines->changes = lines->expiries = 0;
    lines->time_ms = state_time_ns(new) / NS_PER_MS;
    state_changes(old, new, &(struct change_visitor){take_flush, take_key, lines, "making lines"});
}

static void end_point(struct lines *lines, struct state state, bool has_lines)
{
    if (has_lines)
        tell_mark(lines, "point");
    journal_commit(lines->journal, state_position(state));
    journal_print(lines->journal);
}

static bool stands_at(struct receiver *receiver, uint64_t, struct position *out)
{
    return journal_stands_at(((struct lines *)receiver)->journal, out);
}

static void begin(struct receiver *receiver, struct state held, bool is_fed)
{
    struct lines *lines = (struct lines *)receiver;
    bool has_position = journal_is_position(lines->wish->from), wants_all = strcmp(lines->wish->from, "now") != 0;
    if (has_position && is_fed)
        return;
    if (has_position)
        moving_warn("its copy lacks the state at which its lines end, so a snapshot follows them");
    else if (!is_fed)
        journal_reset(lines->journal);
    if (!has_position)
        journal_print_new(lines->journal);
    lines->time = time_text(state_time_ns(held));
    if (wants_all) {
        tell_mark(lines, "snapshot");
        tell_changes(lines, (struct state){}, held);
    }
    end_point(lines, held, true);
}

static void check(struct receiver *receiver, struct state old, struct state new)
{
    state_changes(old, new, &(struct change_visitor){nullptr, check_key, receiver, "checking"});
}

static uint64_t step(struct receiver *receiver, struct state old, struct state new, bool must_note)
{
    struct lines *lines = (struct lines *)receiver;
    lines->time = time_text(state_time_ns(new));
    tell_changes(lines, old, new);
    if (lines->changes > 0 || must_note)
        end_point(lines, new, lines->changes > 0);
    return lines->changes - lines->expiries;
}

static void do_nothing(struct receiver *, struct state)
{
}

static void end(struct receiver *, struct state held, bool)
{
    moving_say("done: its lines reach up to %s", time_text(state_time_ns(held)).text);
}

/* In whichever order they were named. */
static uint64_t filter_of(const struct lines_prefixes *prefixes)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < prefixes->count; i++)
        sum += hash_keyed((const uint64_t[2]){}, prefixes->list[i], strlen(prefixes->list[i]));
    return sum;
}

struct receiver *lines_open(const struct lines_wish *wish, const char *directory, int output,
                            struct omissions *omissions)
{
    struct lines *lines = moving_allocate(sizeof *lines);
    *lines = (struct lines){
        {stands_at, do_nothing, begin, check, step, do_nothing, do_nothing, end}, wish, .omissions = omissions};
    lines->journal = journal_open(directory, filter_of(&wish->prefixes), wish->keep_ns, output);
    if (journal_is_position(wish->from)) {
        journal_print_after(lines->journal, wish->from);
        journal_print(lines->journal);
    }
    return &lines->receiver;
}
