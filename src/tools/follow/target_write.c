/* The commands that change a key of the target (target_internal.h). */
#include "base/compare.h"
#include "base/number.h"
#include "contract/command.h"
#include "host/real/clock.h"
#include "service/kv/dump/rdb_stream.h"
#include "service/kv/store/kv_section.h"
#include "tools/follow/target_internal.h"

enum { COMMAND_BYTES = 64 << 10 };

/* ---- what it cannot hold ---- */

static bool is_new_stream(struct value value)
{
    const struct items row = entry_items_view(value.kv, value.entry);
    return value.entry != nullptr && value.entry->type == TYPE_STREAM && rdb_stream_tag(&row) == RDB_STREAM_5;
}

static const char *misfit_of(const struct target *target, const struct key_change *change, struct value value)
{
    const struct entry *entry = value.entry;
    const struct items row = entry_items_view(value.kv, entry);
    if (entry->type == TYPE_QUEUE)
        return "is a queue, which has no form in Redis";
    if (change->db >= target->kind.databases)
        return "is in a database that the target does not have";
    if (change->db == 0 && span_equal(change->key, span_string(TARGET_MARK)))
        return "is the name under which the target's state is noted";
    if (!target->kind.holds_field_deadlines &&
        kv_value_first_deadline_ms(&row, (enum kv_type)entry->type, (enum kv_encoding)entry->encoding) != KV_NEVER)
        return "has fields that expire, which needs Redis 7.4 or Valkey 9";
    if (!target->kind.holds_new_streams && is_new_stream(value))
        return "is a stream that has used XNACK, XCFGSET or IDMP, which needs Redis 8.8";
    return nullptr;
}

struct value target_fit(struct target *target, const struct key_change *change, bool is_new)
{
    const struct value value = is_new ? change->new : change->old;
    const char *misfit = value.entry != nullptr ? misfit_of(target, change, value) : nullptr;
    if (misfit != nullptr && is_new)
        omit(target->omissions, change->key, misfit, nullptr);
    return misfit == nullptr ? value : (struct value){};
}

/* ---- edits ---- */

struct writing {
    struct target *target;
    struct span key;
    bool is_whole;
    int64_t placeholders; /* that stand for removed elements, all before the next edit */
};

static void end_command(struct target *target)
{
    requests_end(&target->writes);
    target->gathering = nullptr;
}

/* Edits of one kind that follow each other share a command. */
static struct requests *gather(const struct writing *writing, const char *command)
{
    struct target *target = writing->target;
    if (target->gathering != command) {
        end_command(target);
        requests_put(&target->writes, command, writing->key);
    }
    target->gathering = command;
    return &target->writes;
}

static struct requests *alone(const struct writing *writing)
{
    end_command(writing->target);
    return &writing->target->writes;
}

static void write_insertion(const struct writing *writing, const struct edit *edit, int64_t at)
{
    const struct span key = writing->key, placeholder = span_string(writing->target->placeholder);
    if (edit->at == edit->length || at == 0) {
        requests_put(gather(writing, edit->at == edit->length ? "RPUSH %b" : "LPUSH %b"), "%b", edit->part.name);
        return;
    }
    const struct span pivot = span_of(placeholder.data, placeholder.size - 1);
    requests_add(alone(writing), "LSET %b %d %b", key, at, pivot);
    requests_add(alone(writing), "LINSERT %b BEFORE %b %b", key, pivot, edit->part.name);
    requests_add(alone(writing), "LSET %b %d %b", key, at + 1, edit->part.value);
}

/* Redis inserts and removes by value, so the places in the middle of a list get a value that no element has. Those
 * that are to go are removed at the end, in one pass. */
static void write_element(struct writing *writing, const struct edit *edit)
{
    const struct span key = writing->key;
    int64_t at = (int64_t)edit->at + writing->placeholders, count = (int64_t)edit->count;
    if (edit->replaces) {
        requests_add(alone(writing), "LSET %b %d %b", key, at, edit->part.name);
    } else if (!edit->removes) {
        write_insertion(writing, edit, at);
    } else if (at == 0) {
        requests_add(alone(writing), "LTRIM %b %d -1", key, count);
    } else if (edit->at + edit->count == edit->length) {
        requests_add(alone(writing), "LTRIM %b 0 %d", key, at - 1);
    } else {
        for (int64_t i = 0; i < count; i++) {
            requests_add(alone(writing), "LSET %b %d %b", key, at + i, span_string(writing->target->placeholder));
            target_divide(writing->target);
        }
        writing->placeholders += count;
    }
}

static void write_member(const struct writing *writing, const struct edit *edit)
{
    const struct rdb_part *part = &edit->part;
    char score[NUMBER_DOUBLE_SIZE_MAX];
    if (edit->removes)
        requests_put(gather(writing, part->kind == PART_MEMBER   ? "SREM %b"
                                     : part->kind == PART_SCORED ? "ZREM %b"
                                                                 : "HDEL %b"),
                     "%b", part->name);
    else if (part->kind == PART_MEMBER)
        requests_put(gather(writing, "SADD %b"), "%b", part->name);
    else if (part->kind == PART_SCORED)
        requests_put(gather(writing, "ZADD %b"), "%b %b", span_of(score, number_print_score(score, part->score)),
                     part->name);
    else
        requests_put(gather(writing, "HSET %b"), "%b %b", part->name, part->value);
    if (!edit->removes && part->kind == PART_FIELD && part->deadline_ms != KV_NEVER)
        requests_add(alone(writing), "HPEXPIREAT %b %d FIELDS 1 %b", writing->key,
                     earlier(part->deadline_ms, TARGET_FIELD_DEADLINE_MS_MAX), part->name);
}

static void write_entry(const struct writing *writing, const struct edit *edit)
{
    if (edit->count > 0) {
        requests_add(alone(writing), "XTRIM %b MAXLEN %d", writing->key, (int64_t)edit->length);
    } else if (edit->removes) {
        requests_put(gather(writing, "XDEL %b"), "%i", edit->part.id);
    } else {
        struct requests *writes = alone(writing);
        requests_put(writes, "XADD %b %i", writing->key, edit->part.id);
        for (struct span rest = edit->part.value, word; argument_next(&rest, &word);)
            requests_put(writes, "%b", word);
        requests_end(writes);
    }
}

static void write_of_group(const struct writing *writing, const struct edit *edit)
{
    const struct rdb_part *part = &edit->part;
    const struct span key = writing->key;
    struct requests *writes = alone(writing);
    if (part->kind == PART_GROUP && edit->removes)
        requests_add(writes, "XGROUP DESTROY %b %b", key, part->name);
    else if (part->kind == PART_GROUP)
        requests_add(writes, "XGROUP %b %b %b %i ENTRIESREAD %d", span_string(edit->replaces ? "SETID" : "CREATE"), key,
                     part->name, part->group.delivered, part->group.read);
    else if (part->kind == PART_CONSUMER)
        requests_add(writes, "XGROUP %b %b %b %b", span_string(edit->removes ? "DELCONSUMER" : "CREATECONSUMER"), key,
                     edit->group, part->name);
    else if (edit->removes)
        requests_add(writes, "XACK %b %b %i", key, edit->group, part->pending.id);
    else
        requests_add(writes, "XCLAIM %b %b %b 0 %i TIME %d RETRYCOUNT %d FORCE JUSTID", key, edit->group, part->name,
                     part->pending.id, part->pending.delivered_ms, (int64_t)part->pending.deliveries);
}

static bool write_edit(void *context, const struct edit *edit)
{
    struct writing *writing = context;
    const struct rdb_part *part = &edit->part;
    struct target *target = writing->target;
    if (part->kind == PART_STRING && writing->is_whole && edit->at == 0)
        requests_add(alone(writing), "SET %b %b", writing->key, part->name);
    else if (part->kind == PART_STRING)
        requests_add(alone(writing), "SETRANGE %b %d %b", writing->key, (int64_t)edit->at, part->name);
    else if (part->kind == PART_ELEMENT)
        write_element(writing, edit);
    else if (part->kind == PART_MEMBER || part->kind == PART_SCORED || part->kind == PART_FIELD)
        write_member(writing, edit);
    else if (part->kind == PART_ENTRY)
        write_entry(writing, edit);
    else if (part->kind == PART_HEAD)
        requests_add(alone(writing), "XSETID %b %i ENTRIESADDED %d MAXDELETEDID %i", writing->key, part->head.last,
                     (int64_t)part->head.added, part->head.deleted_max);
    else if (writing->is_whole)
        return false; /* the groups have been restored */
    else
        write_of_group(writing, edit);
    if (target->writes.open.size >= COMMAND_BYTES)
        end_command(target);
    if (target->gathering == nullptr)
        target_divide(target);
    return target->client != nullptr;
}

/* No other command makes a deleted entry pending. */
static void restore_groups(struct target *target, struct span key, struct value stream)
{
    const struct items row = entry_items_view(stream.kv, stream.entry);
    unsigned tag = rdb_stream_tag(&row);
    struct buffer payload = {.heap = moving_heap()};
    struct rdb_writer writer = {.out = &payload};
    rdb_write_unsigned(&writer, tag, 1);
    rdb_write_stream_unused(&writer, tag);
    rdb_write_stream_groups(&writer, &row, tag, stream.kv->now_ms);
    rdb_write_trailer(&writer, 0, tag == RDB_STREAM_5 ? RDB_VERSION_ARRAYS : RDB_VERSION_WRITTEN);
    moving_require_memory(!writer.failed);
    requests_add(&target->writes, "RESTORE %b 0 %b", key, buffer_span(&payload));
    buffer_free(&payload);
}

/* The target may have let a key expire whose deadline is near, so edits might find nothing there. */
static bool may_edit(struct target *target, struct value old, struct value new)
{
    if (old.entry == nullptr || entry_deadline_ms(old.entry) < target_now_ms(target) + TARGET_NEAR_MS ||
        is_new_stream(old) || is_new_stream(new) || !value_is_editable(old, new))
        return false;
    if (entry_deadline_ms(old.entry) != KV_NEVER && target->edited_ms == 0)
        target->edited_ms = clock_monotone_ns() / NS_PER_MS;
    return true;
}

bool target_write_key(struct target *target, const struct key_change *change)
{
    const struct value old = change->old, new = change->new;
    if ((old.entry == nullptr && new.entry == nullptr) || target->client == nullptr)
        return false;
    struct writing writing = {target, change->key, .is_whole = !may_edit(target, old, new)};
    target_select(target, change->db);
    if (new.entry == nullptr || (writing.is_whole && new.entry->type != TYPE_STRING))
        requests_add(&target->writes, "UNLINK %b", change->key);
    if (new.entry != nullptr) {
        if (writing.is_whole && new.entry->type == TYPE_STREAM)
            restore_groups(target, change->key, new);
        (void)value_edits(writing.is_whole ? (struct value){} : old, new, write_edit, &writing);
        end_command(target);
        if (writing.placeholders > 0)
            requests_add(&target->writes, "LREM %b %d %b", change->key, writing.placeholders,
                         span_string(target->placeholder));
        if (entry_deadline_ms(new.entry) != KV_NEVER) /* also if it is the same: edits may have emptied the key */
            requests_add(&target->writes, "PEXPIREAT %b %d", change->key, entry_deadline_ms(new.entry));
        else if (!writing.is_whole && entry_deadline_ms(old.entry) != KV_NEVER)
            requests_add(&target->writes, "PERSIST %b", change->key);
    }
    target_divide(target);
    return true;
}

void target_write_libraries(struct target *target, struct state state)
{
    const struct items row = state_libraries(state);
    struct items_cursor cursor = items_from(&row, 0);
    requests_add(&target->writes, "FUNCTION FLUSH");
    for (struct item library; items_next(&cursor, &library);)
        requests_add(&target->writes, "FUNCTION LOAD %b", library.value);
}
