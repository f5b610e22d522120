/* SLOWLOG and COMMANDLOG: the last commands that took long, that were large, or that had a large reply. SLOWLOG is the
 * first of these three logs.
 *
 * A command's time runs until its reply (front_stats.c), so the log also names commands that waited for a slow disk or
 * another node. Under overload that is every command. Noting one therefore only copies, and GET makes the text. */
#include "base/number.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

enum { WORDS_MAX = 32, WORD_SIZE_MAX = 128, GET_USUAL = 10 }; /* of an entry, as Redis shortens them */
enum { USUAL_COUNT_MAX = 128, USUAL_SLOW_MS = 10, USUAL_LARGE_BYTES = 1 << 20 };

enum name_form { NAME_GIVEN /* among the words */, NAME_LOWER, NAME_UPPER };

struct logged_command {
    struct logged_command *older, *younger; /* valid as far as the log's count reaches */
    uint64_t id;
    int64_t wall_ns, amount;
    struct span peer, client; /* they lie behind the words, or in `late_names` */
    uint8_t *late_names;      /* owned; of a script's command */
    bool awaits_client;
    enum name_form name;
    uint32_t count; /* of the command's words, with its name */
    uint16_t op;
    uint8_t words[]; /* the first WORDS_MAX: u32 size, then at most WORD_SIZE_MAX bytes */
};

/* An entry in the making. */
struct draft {
    enum name_form name;
    uint32_t count;
    uint16_t op;
    size_t size;
    uint8_t words[WORDS_MAX * (ARGUMENT_HEADER_SIZE + WORD_SIZE_MAX)];
};

int64_t command_log_unit(enum command_log_kind kind)
{
    return kind == LOG_OF_SLOW ? NS_PER_US : 1;
}

void front_commandlog_init(struct front *front)
{
    for (enum command_log_kind kind = 0; kind < COMMAND_LOG_KINDS; kind++)
        front->command_logs[kind] = (struct command_log){.count_max = USUAL_COUNT_MAX,
                                                         .threshold = kind == LOG_OF_SLOW ? USUAL_SLOW_MS * NS_PER_MS
                                                                                          : USUAL_LARGE_BYTES};
}

void front_commandlog_trim(struct front *front, enum command_log_kind kind, uint32_t count_max)
{
    struct command_log *log = &front->command_logs[kind];
    for (; log->count > count_max; log->count--) {
        struct logged_command *entry = log->oldest;
        log->oldest = entry->younger;
        heap_free(front->heap, entry->late_names);
        heap_free(front->heap, entry);
    }
}

void front_commandlog_free(struct front *front)
{
    for (enum command_log_kind kind = 0; kind < COMMAND_LOG_KINDS; kind++)
        front_commandlog_trim(front, kind, 0);
}

/* ---- noting ---- */

/* The commands of a transaction are whole commands themselves, behind what is watched; their names say enough. */
static struct span inner_name(struct span argument)
{
    struct command inner;
    const struct command_spec *spec = command_next(&argument, &inner) ? command_by_op(inner.op) : NULL;
    return span_string(spec != NULL ? spec->name : "");
}

static void draft_word(struct draft *draft, struct span word)
{
    size_t kept = word.size < WORD_SIZE_MAX ? word.size : WORD_SIZE_MAX;
    store_u32(draft->words + draft->size, (uint32_t)word.size);
    if (kept > 0)
        memcpy(draft->words + draft->size + ARGUMENT_HEADER_SIZE, word.data, kept);
    draft->size += ARGUMENT_HEADER_SIZE + kept;
}

static void draft_begin(struct draft *draft, uint16_t op, enum name_form name, uint32_t count)
{
    draft->op = op;
    draft->name = name;
    draft->count = count;
    draft->size = 0;
}

static void draft_command(struct draft *draft, const struct command *command, enum name_form name)
{
    bool transaction = command->op == OP_EXEC;
    struct span rest = command->arguments, word;
    draft_begin(draft, command->op, name, command->argc + 1 - transaction);
    if (transaction)
        (void)argument_next(&rest, &word);
    for (uint32_t i = 0; i < WORDS_MAX && argument_next(&rest, &word); i++)
        draft_word(draft, transaction ? inner_name(word) : word);
}

/* Copies the two names to `room`. */
static void name_client(struct logged_command *entry, uint8_t *room, struct span peer, struct span client)
{
    entry->peer = span_of(memcpy(room, peer.data, peer.size), peer.size);
    entry->client = span_of(memcpy(room + peer.size, client.data, client.size), client.size);
}

/* A script is slower than each of its commands, so it is noted right after them, in the same turn. */
static void claim_scripted(struct front *front, struct span peer, struct span client)
{
    const struct command_log *log = &front->command_logs[LOG_OF_SLOW];
    struct logged_command *entry = log->youngest;
    for (uint32_t i = 0; i < log->count && entry->awaits_client && entry->wall_ns == front->wall_ns;
         i++, entry = entry->older) {
        entry->awaits_client = false;
        entry->late_names = heap_alloc(front->heap, peer.size + client.size + 1);
        if (entry->late_names != NULL)
            name_client(entry, entry->late_names, peer, client);
    }
}

/* `connection` is NULL for a script's command. */
static void add(struct front *front, enum command_log_kind kind, const struct connection *connection,
                const struct draft *draft, int64_t amount)
{
    struct command_log *log = &front->command_logs[kind];
    if (log->count_max == 0)
        return;
    struct span peer = span_string(connection != NULL ? connection->peer : "");
    struct span client = span_string(connection != NULL && connection->name != NULL ? connection->name : "");
    if (kind == LOG_OF_SLOW &&
        (draft->op == OP_EXEC || command_wraps(draft->op) || front_runs_script(command_by_op(draft->op))))
        claim_scripted(front, peer, client);
    struct logged_command *entry = heap_alloc(front->heap, sizeof *entry + draft->size + peer.size + client.size);
    if (entry == NULL)
        return;
    *entry = (struct logged_command){.id = log->next_id++,
                                     .wall_ns = front->wall_ns,
                                     .amount = amount / command_log_unit(kind),
                                     .awaits_client = connection == NULL,
                                     .op = draft->op,
                                     .name = draft->name,
                                     .count = draft->count};
    memcpy(entry->words, draft->words, draft->size);
    name_client(entry, entry->words + draft->size, peer, client);
    if (log->count++ == 0) {
        log->oldest = entry;
    } else {
        entry->older = log->youngest;
        entry->older->younger = entry;
    }
    log->youngest = entry;
    front_commandlog_trim(front, kind, log->count_max);
}

void front_commandlog_call(const struct front_call *call, enum command_log_kind kind, int64_t amount)
{
    /* The words of a broken connection are gone. */
    if (call->spec == NULL || call->rejected || call->connection->broken || (call->spec->flags & CMD_SKIP_SLOWLOG) != 0)
        return;
    struct draft draft;
    draft_begin(&draft, call->spec->op, NAME_GIVEN, front_words_shown(call));
    for (uint32_t place = 0; place < WORDS_MAX && place < draft.count; place++)
        draft_word(&draft, call_argument(call, place));
    add(call->front, kind, call->connection, &draft, amount);
}

void front_commandlog_note(struct connection *connection, enum command_log_kind kind, const struct command *command,
                           bool upper, int64_t amount)
{
    struct draft draft;
    draft_command(&draft, command, upper ? NAME_UPPER : NAME_LOWER);
    add(connection->front, kind, connection, &draft, amount);
}

void front_commandlog_scripted(struct front *front, const struct command *command, int64_t took_ns)
{
    struct draft draft;
    draft_command(&draft, command, NAME_LOWER);
    add(front, LOG_OF_SLOW, NULL, &draft, took_ns);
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

static void reply_words(struct front *front, struct buffer *reply, const struct logged_command *entry)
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

static void reply_entry(struct front *front, struct buffer *reply, const struct logged_command *entry)
{
    (void)reply_array(reply, 6);
    reply_number(reply, entry->id);
    reply_number(reply, (uint64_t)(entry->wall_ns / NS_PER_S));
    reply_number(reply, (uint64_t)entry->amount);
    reply_words(front, reply, entry);
    (void)reply_bulk(reply, entry->peer);
    (void)reply_bulk(reply, entry->client);
}

static bool read_count(struct span text, int64_t *count, struct buffer *reply)
{
    if (number_parse_i64(text, count) && *count >= -1)
        return true;
    (void)reply_error(reply, "ERR count should be greater than or equal to -1");
    return false;
}

/* Reads the last word. False: `reply` has the error. */
static bool read_kind(const struct front_call *call, enum command_log_kind *kind, struct buffer *reply)
{
    static const char *const names[COMMAND_LOG_KINDS] = {"slow", "large-request", "large-reply"};
    for (*kind = 0; *kind < COMMAND_LOG_KINDS; (*kind)++)
        if (front_same(call_argument(call, call->words.count - 1), names[*kind]))
            return true;
    (void)reply_error(reply, "ERR type should be one of the following: slow, large-request, large-reply");
    return false;
}

static void reply_entries(struct front *front, struct buffer *reply, enum command_log_kind kind, int64_t count)
{
    const struct command_log *log = &front->command_logs[kind];
    uint64_t given = count < 0 || count > log->count ? log->count : (uint64_t)count;
    (void)reply_array(reply, given);
    const struct logged_command *entry = log->youngest;
    for (uint64_t i = 0; i < given; i++, entry = entry->older)
        reply_entry(front, reply, entry);
}

void front_commandlog_get(struct front_call *call, struct buffer *reply)
{
    int64_t count;
    enum command_log_kind kind;
    if (read_count(call_argument(call, 2), &count, reply) && read_kind(call, &kind, reply))
        reply_entries(call->front, reply, kind, count);
}

void front_commandlog_len(struct front_call *call, struct buffer *reply)
{
    enum command_log_kind kind;
    if (read_kind(call, &kind, reply))
        reply_number(reply, call->front->command_logs[kind].count);
}

void front_commandlog_reset(struct front_call *call, struct buffer *reply)
{
    enum command_log_kind kind;
    if (!read_kind(call, &kind, reply))
        return;
    front_commandlog_trim(call->front, kind, 0);
    (void)reply_simple(reply, "OK");
}

void front_slowlog_get(struct front_call *call, struct buffer *reply)
{
    int64_t count = GET_USUAL;
    if (call->words.count > 3)
        front_wrong_subcommand(call, reply);
    else if (call->words.count == 2 || read_count(call_argument(call, 2), &count, reply))
        reply_entries(call->front, reply, LOG_OF_SLOW, count);
}

void front_slowlog_len(struct front_call *call, struct buffer *reply)
{
    reply_number(reply, call->front->command_logs[LOG_OF_SLOW].count);
}

void front_slowlog_reset(struct front_call *call, struct buffer *reply)
{
    front_commandlog_trim(call->front, LOG_OF_SLOW, 0);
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
