/* CLIENT and its subcommands. The line of CLIENT LIST has the fields of Valkey 8. */
#include "base/time.h"
#include "contract/tool_name.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/clients/front_client_filter.h"
#include "front/resp/core/front_text.h"

void front_client_id(struct front_call *call, struct buffer *reply)
{
    (void)reply_integer(reply, (int64_t)call->connection->caller.id);
}

bool front_client_set_text(struct connection *connection, char **field, struct span text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] < '!' || text.data[i] > '~')
            return false;
    struct heap *heap = connection->front->heap;
    char *copy = NULL;
    if (text.size > 0) {
        copy = heap_alloc(heap, text.size + 1);
        if (copy == NULL)
            return false;
        memcpy(copy, text.data, text.size);
        copy[text.size] = '\0';
    }
    heap_free(heap, *field);
    *field = copy;
    return true;
}

bool front_client_set_name(struct connection *connection, struct span name)
{
    if (!front_client_set_text(connection, &connection->name, name))
        return false;
    connection->no_touch |= span_equal(name, span_string(TOOL_CONNECTION_NAME));
    return true;
}

void front_client_setname(struct front_call *call, struct buffer *reply)
{
    if (front_client_set_name(call->connection, call_argument(call, 2)))
        (void)reply_simple(reply, "OK");
    else
        (void)reply_error(reply, "ERR Client names cannot contain spaces, newlines or special characters.");
}

void front_client_getname(struct front_call *call, struct buffer *reply)
{
    if (call->connection->name == NULL)
        (void)reply_null(reply);
    else
        (void)reply_bulk(reply, span_string(call->connection->name));
}

static void unknown(const struct front_call *call, const char *what, struct span name, struct buffer *reply)
{
    buffer_clear(&call->front->text);
    front_print(&call->front->text, "%s '%.*s'", what, (int)(name.size < 128 ? name.size : 128),
                (const char *)name.data);
    (void)resp_error_write(reply, buffer_span(&call->front->text));
}

void front_client_setinfo(struct front_call *call, struct buffer *reply)
{
    struct span what = call_argument(call, 2);
    bool is_name = front_same(what, "lib-name");
    if (!is_name && !front_same(what, "lib-ver")) {
        unknown(call, "ERR Unrecognized option", what, reply);
        return;
    }
    char **field = is_name ? &client_wishes_of(call->connection)->library_name
                           : &client_wishes_of(call->connection)->library_version;
    if (front_client_set_text(call->connection, field, call_argument(call, 3)))
        (void)reply_simple(reply, "OK");
    else
        (void)reply_error(reply, is_name ? "ERR lib-name cannot contain spaces, newlines or special characters."
                                         : "ERR lib-ver cannot contain spaces, newlines or special characters.");
    cluster_review(call->connection);
}

/* ---- listing ---- */

static const char *text_or_empty(const char *text)
{
    return text == NULL ? "" : text;
}

void front_client_describe(const struct connection *connection, struct buffer *out)
{
    const struct front *front = connection->front;
    const struct command_spec *last = command_by_op(connection->last_op);
    const struct transaction *transaction = connection->transaction;
    bool collecting = front_multi_open(connection);
    front_print(out, "id=%llu addr=%s laddr=%s fd=%u name=%s age=%lld idle=%lld flags=",
                (unsigned long long)connection->caller.id, connection->peer, connection->local, connection->place,
                text_or_empty(connection->name), (long long)((front->now_ns - connection->created_ns) / NS_PER_S),
                (long long)((front->now_ns - connection->active_ns) / NS_PER_S));
    client_print_flags(connection, out);
    front_print(out, " db=%d sub=%u psub=%u ssub=%u ", connection->caller.db, listener_count(connection, TOPIC_CHANNEL),
                listener_count(connection, TOPIC_PATTERN), listener_count(connection, TOPIC_SHARD));
    front_print(
        out, "multi=%lld watch=%u qbuf=%zu qbuf-free=%zu argv-mem=0 multi-mem=%zu rbs=%zu rbp=0 obl=0 oll=0 omem=%zu ",
        collecting ? (long long)transaction->count : -1LL, front_watch_count(connection),
        resp_parser_kept(&connection->parser), connection->parser.rest.capacity - connection->parser.rest.size,
        transaction == NULL ? (size_t)0 : transaction->queued.size, connection->output.capacity,
        connection->output.size - connection->output_sent);
    front_print(out, "tot-mem=%zu events=r cmd=%s user=", connection_memory(connection),
                last == NULL ? "NULL" : last->name);
    front_print_escaped(out, connection_user(connection), " ");
    front_print(out, " redir=%lld resp=%d lib-name=%s lib-ver=%s", (long long)listener_redirect(connection),
                connection->resp3 ? 3 : 2, text_or_empty(client_wishes_of(connection)->library_name),
                text_or_empty(client_wishes_of(connection)->library_version));
    front_print(out, " tot-net-in=%llu tot-net-out=%llu tot-cmds=%llu capa=%s",
                (unsigned long long)connection->bytes_in, (unsigned long long)connection->bytes_out,
                (unsigned long long)connection->commands, client_wishes_of(connection)->takes_redirects ? "r" : "");
}

void front_client_info(struct front_call *call, struct buffer *reply)
{
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    front_client_describe(call->connection, text);
    (void)buffer_append(text, "\n", 1);
    (void)reply_verbatim(reply, buffer_span(text));
}

/* The next connection that a client may know of, from place `*at` on. */
static struct connection *walk(struct front *front, uint32_t *at)
{
    while (*at < front->place_count) {
        struct connection *connection = front->places[(*at)++].connection;
        if (connection != NULL && !connection->gone && !connection->broken)
            return connection;
    }
    return NULL;
}

void front_client_list(struct front_call *call, struct buffer *reply)
{
    struct client_filter filter = {0};
    if (!client_filter_read(call, &filter, reply))
        return;
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    uint32_t at = 0;
    struct connection *connection;
    while ((connection = walk(call->front, &at)) != NULL) {
        if (!client_filter_passes(call, &filter, connection))
            continue;
        front_client_describe(connection, text);
        (void)buffer_append(text, "\n", 1);
    }
    (void)reply_verbatim(reply, buffer_span(text));
}

/* ---- killing ---- */

/* The own connection still gets its answer. That of lockstep_execute is spared, since it is never opened again. */
static uint64_t kill_all(const struct front_call *call, const struct client_filter *filter)
{
    uint64_t count = 0;
    uint32_t at = 0;
    struct connection *connection;
    while ((connection = walk(call->front, &at)) != NULL) {
        if (connection->shared || !client_filter_passes(call, filter, connection))
            continue;
        count++;
        if (connection == call->connection)
            connection_end(connection);
        else
            connection_break(connection);
    }
    for (struct outside_place *place = call->front->rights.outside, *next; place != NULL; place = next) {
        next = place->next;
        if (place->client != NULL && client_filter_passes_outside(call, filter, place))
            count += place->client->kill(place->client);
    }
    return count;
}

/* CLIENT KILL address, or CLIENT KILL filter value … */
void front_client_kill(struct front_call *call, struct buffer *reply)
{
    struct client_filter filter = {.skips_caller = call->words.count > 3};
    if (call->words.count > 3) {
        if (client_filter_read(call, &filter, reply))
            (void)reply_integer(reply, (int64_t)kill_all(call, &filter));
        return;
    }
    filter.wanted[FILTER_ADDR] = (struct client_filter_values){.first = 2, .count = 1};
    if (kill_all(call, &filter) > 0)
        (void)reply_simple(reply, "OK");
    else
        (void)reply_error(reply, "ERR No such client");
}

/* ---- the rest ---- */

static void switch_set(const struct front_call *call, bool *on, struct buffer *reply)
{
    struct span word = call_argument(call, 2);
    if (front_same(word, "on") || front_same(word, "off")) {
        *on = front_same(word, "on");
        (void)reply_simple(reply, "OK");
    } else {
        (void)reply_error(reply, "ERR syntax error");
    }
}

void front_client_no_evict(struct front_call *call, struct buffer *reply)
{
    switch_set(call, &client_wishes_of(call->connection)->no_evict, reply);
}

void front_client_no_touch(struct front_call *call, struct buffer *reply)
{
    switch_set(call, &call->connection->no_touch, reply);
}

/* Capabilities that are not known are ignored, so that newer clients can name theirs. */
void front_client_capa(struct front_call *call, struct buffer *reply)
{
    for (uint32_t place = 2; place < call->words.count; place++)
        client_wishes_of(call->connection)->takes_redirects |= front_same(call_argument(call, place), "redirect");
    (void)reply_simple(reply, "OK");
}

void front_client_reply(struct front_call *call, struct buffer *reply)
{
    struct connection *connection = call->connection;
    struct span word = call_argument(call, 2);
    if (front_same(word, "on")) {
        connection->silent = false;
        connection->silent_next = 0;
    } else if (front_same(word, "off")) {
        connection->silent = true;
    } else if (front_same(word, "skip")) {
        if (!connection->silent)
            connection->silent_next = 2;
    } else {
        (void)reply_error(reply, "ERR syntax error");
        return;
    }
    (void)reply_simple(reply, "OK"); /* which only ON lets through */
}

void front_client_help(struct front_call *call, struct buffer *reply)
{
    static const char *const lines[] = {
        "CLIENT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "CAPA <capability> [<capability> ...]",
        "    Tells what the client can handle.",
        "CONSISTENCY [LINEARIZABLE|SESSION|BOUNDED <milliseconds>|EVENTUAL|DEFAULT]",
        "    Tells or chooses how fresh this connection's reads are.",
        "GETNAME",
        "    Name of this connection.",
        "ID",
        "    Number of this connection.",
        "INFO",
        "    Describes this connection.",
        "KILL <ip:port> | <filter> <value> [<filter> <value> ...]",
        "    Closes connections. Filters: MAXAGE, IDLE, SKIPME (yes|no), and also with NOT- in front:",
        "    ID (one or more), TYPE, ADDR, LADDR, IP, USER, NAME, LIB-NAME, LIB-VER, DB, FLAGS, CAPA.",
        "LIST [<filter> <value> ...]",
        "    Describes connections, one a line. It has the filters of KILL.",
        "NO-EVICT (ON|OFF)",
        "    Whether maxmemory-clients spares this connection.",
        "NO-TOUCH (ON|OFF)",
        "    Whether what this connection reads counts as unused.",
        "PAUSE <milliseconds> [WRITE|ALL]",
        "    Holds the commands, or the writes, of this node's clients.",
        "UNPAUSE",
        "    Ends that.",
        "REPLY (ON|OFF|SKIP)",
        "    Switches the answers to this connection.",
        "SETINFO (LIB-NAME|LIB-VER) <text>",
        "    Tells the name or version of the client library.",
        "SETNAME <name>",
        "    Gives this connection a name.",
        "TOKEN [<token>]",
        "    Returns this connection's session as a token, or adds such a token to it.",
        "HELP",
        "    Prints this help.",
    };
    (void)call;
    front_reply_lines(reply, lines, sizeof lines / sizeof lines[0]);
}
