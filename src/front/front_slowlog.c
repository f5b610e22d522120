/* SLOWLOG: the last commands that took longer than slowlog-log-slower-than, each kept as the answer that GET gives of
 * it. What a command's time is says front_stats.c; so this names what clients waited for, also when a disk or another
 * node was slow, and not the command. */
#include "base/number.h"
#include "base/time.h"
#include "front/front_internal.h"
#include "front/front_text.h"

enum { WORDS_MAX = 32, WORD_SIZE_MAX = 128, GET_USUAL = 10 }; /* of an entry, as Redis shortens them */

struct slow_entry {
    struct slow_entry *older;
    size_t size;
    uint8_t bytes[];
};

/* ---- noting ---- */

static void reply_number(struct buffer *reply, uint64_t number)
{
    (void)reply_integer(reply, (int64_t)number);
}

static void reply_word(struct front *front, struct buffer *reply, struct span word)
{
    if (word.size <= WORD_SIZE_MAX) {
        (void)reply_bulk(reply, word);
        return;
    }
    buffer_clear(&front->text);
    (void)buffer_append(&front->text, word.data, WORD_SIZE_MAX);
    front_print(&front->text, "... (%zu more bytes)", word.size - WORD_SIZE_MAX);
    (void)reply_bulk(reply, buffer_span(&front->text));
}

/* The commands of a transaction are whole commands themselves, behind what is watched; their names say enough. */
static struct span inner_name(struct span argument)
{
    struct command inner;
    const struct command_spec *spec = command_next(&argument, &inner) ? command_by_op(inner.op) : NULL;
    return span_string(spec != NULL ? spec->name : "");
}

/* A subcommand's own name is among the arguments. */
static void reply_name(struct front *front, struct buffer *reply, uint16_t op, bool upper)
{
    const struct command_spec *spec = command_of_service(op);
    buffer_clear(&front->text);
    for (const char *at = spec != NULL ? spec->name : ""; *at != '\0' && *at != '|'; at++)
        front_print(&front->text, "%c", upper && *at >= 'a' ? *at - ('a' - 'A') : *at);
    (void)reply_bulk(reply, buffer_span(&front->text));
}

static void reply_words(struct front *front, struct buffer *reply, const struct command *command, enum slow_name name)
{
    bool named = name == NAME_GIVEN;
    bool transaction = command->op == OP_EXEC && !named;
    struct span rest = command->arguments, word;
    uint32_t count = command->argc + !named - transaction;
    if (transaction)
        (void)argument_next(&rest, &word);
    uint32_t shown = count > WORDS_MAX ? WORDS_MAX - 1 : count;
    (void)reply_array(reply, count > WORDS_MAX ? WORDS_MAX : count);
    if (!named) {
        reply_name(front, reply, command->op, name == NAME_UPPER);
        shown--;
    }
    for (uint32_t i = 0; i < shown && argument_next(&rest, &word); i++)
        reply_word(front, reply, transaction ? inner_name(word) : word);
    if (count <= WORDS_MAX)
        return;
    buffer_clear(&front->text);
    front_print(&front->text, "... (%u more arguments)", count - (WORDS_MAX - 1));
    (void)reply_bulk(reply, buffer_span(&front->text));
}

static void forget_from(struct front *front, struct slow_entry **place)
{
    while (*place != NULL) {
        struct slow_entry *entry = *place;
        *place = entry->older;
        heap_free(front->heap, entry);
        front->slowlog.count--;
    }
}

void front_slowlog_trim(struct front *front, uint32_t count_max)
{
    struct slow_entry **place = &front->slowlog.youngest;
    for (uint32_t i = 0; i < count_max && *place != NULL; i++)
        place = &(*place)->older;
    forget_from(front, place);
}

void front_slowlog_note(struct connection *connection, const struct command *command, enum slow_name name,
                        int64_t took_ns)
{
    struct front *front = connection->front;
    struct slowlog *slowlog = &front->slowlog;
    if (slowlog->count_max == 0)
        return;
    struct buffer entry;
    buffer_init(&entry, front->heap);
    (void)reply_array(&entry, 6);
    reply_number(&entry, slowlog->next_id);
    reply_number(&entry, (uint64_t)(front->wall_ns / NS_PER_S));
    reply_number(&entry, (uint64_t)(took_ns / NS_PER_US));
    reply_words(front, &entry, command, name);
    (void)reply_bulk(&entry, span_string(connection->peer));
    (void)reply_bulk(&entry, span_string(connection->name != NULL ? connection->name : ""));
    struct slow_entry *kept = NULL;
    if (resp_value_size(buffer_span(&entry)) == entry.size) /* else the heap is full, and parts are missing */
        kept = heap_alloc(front->heap, sizeof *kept + entry.size);
    if (kept != NULL) {
        kept->size = entry.size;
        memcpy(kept->bytes, entry.data, entry.size);
        kept->older = slowlog->youngest;
        slowlog->youngest = kept;
        slowlog->count++;
        slowlog->next_id++;
        if (slowlog->count > slowlog->count_max)
            front_slowlog_trim(front, slowlog->count_max);
    }
    buffer_free(&entry);
}

/* ---- the command ---- */

void front_slowlog_get(struct front_call *call, struct buffer *reply)
{
    const struct slowlog *slowlog = &call->front->slowlog;
    int64_t count = GET_USUAL;
    if (call->words.count > 3) {
        front_wrong_subcommand(call, reply);
        return;
    }
    if (call->words.count == 3 && (!number_parse_i64(call_argument(call, 2), &count) || count < -1)) {
        (void)reply_error(reply, "ERR count should be greater than or equal to -1");
        return;
    }
    uint64_t given = count < 0 || count > slowlog->count ? slowlog->count : (uint64_t)count;
    (void)reply_array(reply, given);
    const struct slow_entry *entry = slowlog->youngest;
    for (uint64_t i = 0; i < given; i++, entry = entry->older)
        (void)reply_append(reply, span_of(entry->bytes, entry->size));
}

void front_slowlog_len(struct front_call *call, struct buffer *reply)
{
    reply_number(reply, call->front->slowlog.count);
}

void front_slowlog_reset(struct front_call *call, struct buffer *reply)
{
    front_slowlog_trim(call->front, 0);
    (void)reply_simple(reply, "OK");
}

void front_slowlog_help(struct front_call *call, struct buffer *reply)
{
    static const char *const lines[] = {
        "SLOWLOG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "GET [<count>]",
        "    The youngest entries of the log of slow commands (default: 10, -1: all), each with",
        "    id, timestamp, time in microseconds, arguments, client IP and port, client name.",
        "LEN",
        "    How many entries there are.",
        "RESET",
        "    Forgets them all.",
        "HELP",
        "    Prints this help.",
    };
    (void)call;
    front_reply_lines(reply, lines, sizeof lines / sizeof lines[0]);
}
