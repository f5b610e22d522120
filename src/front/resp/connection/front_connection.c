/* Commands about the connection itself: PING ECHO HELLO SELECT RESET QUIT READONLY READWRITE. Texts and shapes are
 * those of Redis 7.0. */
#include "base/number.h"
#include "front/resp/clients/clients_fieldsets.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/cluster/cluster.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/tx.h"

void front_ping(struct front_call *call, struct buffer *reply)
{
    if (call->words.count <= 2 && !call->connection->resp3 && listener_subscribes(call->connection)) {
        (void)reply_append(reply, span_string("*2\r\n$4\r\npong\r\n"));
        (void)reply_bulk(reply, call->words.count == 2 ? call_argument(call, 1) : span_string(""));
        return;
    }
    if (call->words.count == 1)
        (void)reply_simple(reply, "PONG");
    else if (call->words.count == 2)
        (void)reply_bulk(reply, call_argument(call, 1));
    else
        (void)reply_error(reply, "ERR wrong number of arguments for 'ping' command");
}

void front_echo(struct front_call *call, struct buffer *reply)
{
    (void)reply_bulk(reply, call_argument(call, 1));
}

static void reply_text(struct buffer *reply, const char *text)
{
    (void)reply_bulk(reply, span_string(text));
}

static void hello_answer(const struct front_call *call, struct buffer *reply)
{
    (void)reply_map(reply, 7);
    reply_text(reply, "server");
    reply_text(reply, "redis");
    reply_text(reply, "version");
    reply_text(reply, FRONT_REDIS_VERSION);
    reply_text(reply, "proto");
    (void)reply_integer(reply, call->connection->resp3 ? 3 : 2);
    reply_text(reply, "id");
    (void)reply_integer(reply, (int64_t)call->connection->caller.id);
    reply_text(reply, "mode");
    reply_text(reply, cluster_mode_word(call->connection));
    reply_text(reply, "role");
    reply_text(reply, cluster_is_replica(call->connection) ? "replica" : "master");
    reply_text(reply, "modules");
    (void)reply_array(reply, 0);
}

/* HELLO [version [AUTH user password] [SETNAME name]]. Nothing but the login changes unless all of it is right. */
void front_hello(struct front_call *call, struct buffer *reply)
{
    int64_t version = call->connection->resp3 ? 3 : 2;
    if (call->words.count >= 2) {
        if (!number_parse_i64(call_argument(call, 1), &version)) {
            (void)reply_error(reply, "ERR Protocol version is not an integer or out of range");
            return;
        }
        if (version != 2 && version != 3) {
            (void)reply_error(reply, "NOPROTO unsupported protocol version");
            return;
        }
    }
    uint32_t name_place = 0, user_place = 0;
    for (uint32_t at = 2; at < call->words.count;) {
        struct span word = call_argument(call, at);
        uint32_t left = call->words.count - at - 1;
        if (front_same(word, "AUTH") && left >= 2) {
            user_place = at + 1;
            at += 3;
        } else if (front_same(word, "SETNAME") && left >= 1) {
            name_place = at + 1;
            at += 2;
        } else {
            buffer_clear(&call->front->text);
            front_print(&call->front->text, "ERR Syntax error in HELLO option '%.*s'",
                        (int)(word.size < 128 ? word.size : 128), (const char *)word.data);
            (void)resp_error_write(reply, buffer_span(&call->front->text));
            return;
        }
    }
    if (user_place != 0 &&
        !front_login(call->connection, call_argument(call, user_place), call_argument(call, user_place + 1), reply))
        return;
    if (front_login_missing(call->connection)) {
        front_login_demand(
            call->front,
            "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH "
            "<user> <pass> option can be used to authenticate the client and select the RESP protocol version "
            "at the same time",
            reply);
        return;
    }
    if (name_place != 0 && !front_client_set_name(call->connection, call_argument(call, name_place))) {
        (void)reply_error(reply, "ERR Client names cannot contain spaces, newlines or special characters.");
        return;
    }
    call->connection->resp3 = version == 3;
    hello_answer(call, reply);
}

/* Many clients do not look at this answer and go on: in another database than they believe, where a FLUSHDB would
 * empty what is others'. So a refused SELECT leaves the connection without a database, and front_execute refuses what
 * it asks for. */
void front_select(struct front_call *call, struct buffer *reply)
{
    const char *error = front_database_read(call_argument(call, 1), &call->connection->caller.db);
    if (error != NULL) {
        connection_lack(call->connection, LACKS_DATABASE);
        (void)reply_error(reply, error);
    } else {
        call->connection->lacks &= (uint8_t)~LACKS_DATABASE;
        (void)reply_simple(reply, "OK");
    }
}

void front_reset(struct front_call *call, struct buffer *reply)
{
    struct connection *connection = call->connection;
    front_multi_reset(connection);
    tx_abandon(connection);
    front_untie(connection);
    listener_free(connection);
    client_fieldsets_free(connection);
    connection->resp3 = false;
    consistency_reset(connection);
    connection->caller.db = 0;
    connection->no_touch = client_wishes_of(connection)->no_evict = false;
    connection->lacks &= LACKS_SEAT | LACKS_HINT;
    front_login_begin(connection);
    connection->silent = false;
    connection->silent_next = 0;
    heap_free(call->front->heap, connection->name);
    connection->name = NULL;
    (void)reply_simple(reply, "RESET");
}

void front_quit(struct front_call *call, struct buffer *reply)
{
    connection_end(call->connection);
    (void)reply_simple(reply, "OK");
}

void front_readonly(struct front_call *call, struct buffer *reply)
{
    consistency_set_readonly(call->connection, true);
    cluster_review(call->connection);
    (void)reply_simple(reply, "OK");
}

void front_readwrite(struct front_call *call, struct buffer *reply)
{
    consistency_set_readonly(call->connection, false);
    (void)reply_simple(reply, "OK");
}
