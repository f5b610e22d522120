/* SLOWLOG: the last commands that took longer than slowlog-log-slower-than. What a command's time is says
 * front_stats.c; so this names what clients waited for, also when a disk or another node was slow, and not the command.
 * Under overload that is every command: noting one only copies, and GET makes the text. */
#include "base/number.h"
#include "base/time.h"
#include "front/front_internal.h"
#include "front/front_text.h"

enum { WORDS_MAX = 32, WORD_SIZE_MAX = 128, GET_USUAL = 10 }; /* of an entry, as Redis shortens them */

struct slow_entry {
    struct slow_entry *older, *younger; /* valid as far as the log's count reaches */
    uint64_t id;
    int64_t wall_ns, took_ns;
    struct span peer, client; /* they lie behind the words */
    enum slow_name name;
    uint32_t count; /* of the command's words, with its name */
    uint16_t op;
    uint8_t words[]; /* the first WORDS_MAX: u32 size, then at most WORD_SIZE_MAX bytes */
};

/* ---- noting ---- */

/* The commands of a transaction are whole commands themselves, behind what is watched; their names say enough. */
static struct span inner_name(struct span argument)
{
    struct command inner;
    const struct command_spec *spec = command_next(&argument, &inner) ? command_by_op(inner.op) : NULL;
    return span_string(spec != NULL ? spec->name : "");
}

void front_slowlog_trim(struct front *front, uint32_t count_max)
{
    struct slowlog *slowlog = &front->slowlog;
    for (; slowlog->count > count_max; slowlog->count--) {
        struct slow_entry *entry = slowlog->oldest;
        slowlog->oldest = entry->younger;
        heap_free(front->heap, entry);
    }
}

static uint8_t *put_word(uint8_t *at, struct span word, size_t kept)
{
    store_u32(at, (uint32_t)word.size);
    if (kept > 0)
        memcpy(at + ARGUMENT_HEADER_SIZE, word.data, kept);
    return at + ARGUMENT_HEADER_SIZE + kept;
}

/* Returns the size. */
static size_t put_words(uint8_t *out, struct span rest, bool transaction)
{
    uint8_t *at = out;
    struct span word;
    if (transaction)
        (void)argument_next(&rest, &word);
    for (uint32_t i = 0; i < WORDS_MAX && argument_next(&rest, &word); i++) {
        word = transaction ? inner_name(word) : word;
        at = put_word(at, word, word.size < WORD_SIZE_MAX ? word.size : WORD_SIZE_MAX);
    }
    return (size_t)(at - out);
}

void front_slowlog_note(struct connection *connection, const struct command *command, enum slow_name name,
                        int64_t took_ns)
{
    struct front *front = connection->front;
    struct slowlog *slowlog = &front->slowlog;
    if (slowlog->count_max == 0)
        return;
    uint8_t words[WORDS_MAX * (ARGUMENT_HEADER_SIZE + WORD_SIZE_MAX)];
    bool transaction = command->op == OP_EXEC && name != NAME_GIVEN;
    size_t size = put_words(words, command->arguments, transaction);
    struct span peer = span_string(connection->peer);
    struct span client = span_string(connection->name != NULL ? connection->name : "");
    struct slow_entry *entry = heap_alloc(front->heap, sizeof *entry + size + peer.size + client.size);
    if (entry == NULL)
        return;
    *entry = (struct slow_entry){.id = slowlog->next_id++,
                                 .wall_ns = front->wall_ns,
                                 .took_ns = took_ns,
                                 .op = command->op,
                                 .name = name,
                                 .count = command->argc + (name != NAME_GIVEN) - transaction};
    memcpy(entry->words, words, size);
    entry->peer = span_of(memcpy(entry->words + size, peer.data, peer.size), peer.size);
    entry->client = span_of(memcpy(entry->words + size + peer.size, client.data, client.size), client.size);
    if (slowlog->count++ == 0) {
        slowlog->oldest = entry;
    } else {
        entry->older = slowlog->youngest;
        entry->older->younger = entry;
    }
    slowlog->youngest = entry;
    front_slowlog_trim(front, slowlog->count_max);
}

/* ---- the command ---- */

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

/* A subcommand's own name is among the arguments. */
static void reply_name(struct front *front, struct buffer *reply, uint16_t op, bool upper)
{
    const struct command_spec *spec = command_of_service(op);
    buffer_clear(&front->text);
    for (const char *at = spec != NULL ? spec->name : ""; *at != '\0' && *at != '|'; at++)
        front_print(&front->text, "%c", upper && *at >= 'a' ? *at - ('a' - 'A') : *at);
    (void)reply_bulk(reply, buffer_span(&front->text));
}

static void reply_words(struct front *front, struct buffer *reply, const struct slow_entry *entry)
{
    uint32_t count = entry->count, shown = count > WORDS_MAX ? WORDS_MAX - 1 : count;
    (void)reply_array(reply, count > WORDS_MAX ? WORDS_MAX : count);
    if (entry->name != NAME_GIVEN) {
        reply_name(front, reply, entry->op, entry->name == NAME_UPPER);
        shown--;
    }
    for (const uint8_t *at = entry->words; shown > 0; shown--) {
        struct span word = span_of(at + ARGUMENT_HEADER_SIZE, load_u32(at));
        reply_word(front, reply, word);
        at = word.data + (word.size < WORD_SIZE_MAX ? word.size : WORD_SIZE_MAX);
    }
    if (count <= WORDS_MAX)
        return;
    buffer_clear(&front->text);
    front_print(&front->text, "... (%u more arguments)", count - (WORDS_MAX - 1));
    (void)reply_bulk(reply, buffer_span(&front->text));
}

static void reply_entry(struct front *front, struct buffer *reply, const struct slow_entry *entry)
{
    (void)reply_array(reply, 6);
    reply_number(reply, entry->id);
    reply_number(reply, (uint64_t)(entry->wall_ns / NS_PER_S));
    reply_number(reply, (uint64_t)(entry->took_ns / NS_PER_US));
    reply_words(front, reply, entry);
    (void)reply_bulk(reply, entry->peer);
    (void)reply_bulk(reply, entry->client);
}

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
        reply_entry(call->front, reply, entry);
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
