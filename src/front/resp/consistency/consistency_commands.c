/* Choosing a level, and the commands for levels and tokens (consistency.h). */
#include <stdio.h>

#include "front/resp/consistency/consistency.h"
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/consistency/read_session.h"
#include "front/resp/settings/parameters.h"
#include "front/resp/core/front_text.h"
#include "node/node_members.h"

static struct consistency level_of_node(const struct front *front)
{
    struct consistency level = local_reads_of(front)->level;
    return level.kind != CONSISTENCY_DEFAULT ? level : (struct consistency){CONSISTENCY_LINEARIZABLE, 0};
}

struct consistency consistency_of(const struct connection *connection)
{
    if (connection->session != NULL && connection->session->chosen.kind != CONSISTENCY_DEFAULT)
        return connection->session->chosen;
    if (connection->readonly)
        return (struct consistency){CONSISTENCY_EVENTUAL, 0};
    struct consistency of_user = connection->caller.user->consistency;
    return of_user.kind != CONSISTENCY_DEFAULT ? of_user : level_of_node(connection->front);
}

void consistency_review(struct connection *connection)
{
    connection->consistency = (uint8_t)consistency_of(connection).kind;
    connection_attend(connection, FRONT_PART_consistency);
}

/* READWRITE undoes only `eventual`, so that a library which sends it never weakens what its program has chosen. */
void consistency_set_readonly(struct connection *connection, bool readonly)
{
    struct read_session *session = connection->session;
    if (session != NULL && (readonly || session->chosen.kind == CONSISTENCY_EVENTUAL))
        session->chosen = (struct consistency){0};
    connection->readonly = readonly;
    consistency_review(connection);
}

void consistency_reset(struct connection *connection)
{
    heap_free(connection->front->heap, connection->session);
    connection->session = NULL;
    consistency_set_readonly(connection, false);
}

static void print_level(struct buffer *out, struct consistency level, const char *separator)
{
    char name[CONSISTENCY_TEXT_SIZE];
    struct text text = text_begin(name, sizeof name);
    consistency_print(&text, level, separator);
    front_print(out, "%s", name);
}

/* ---- CLIENT CONSISTENCY [level] ---- */

static bool parse_words(const struct front_call *call, struct consistency *out)
{
    struct buffer *text = &call->front->text;
    for (uint32_t place = 2; place < call->words.count; place++) {
        struct span word = call_argument(call, place);
        if (word.size > CONSISTENCY_TEXT_SIZE || (place > 2 && !buffer_append(text, " ", 1)) ||
            !buffer_append(text, word.data, word.size))
            return false;
    }
    return consistency_parse(buffer_span(text), out);
}

void front_client_consistency(struct front_call *call, struct buffer *reply)
{
    struct connection *connection = call->connection;
    struct consistency level;
    buffer_clear(&call->front->text);
    if (call->words.count == 2) {
        print_level(&call->front->text, consistency_of(connection), " ");
        (void)reply_bulk(reply, buffer_span(&call->front->text));
    } else if (call->words.count > 4 || !parse_words(call, &level)) {
        (void)reply_error(reply, "ERR CLIENT CONSISTENCY takes linearizable, session, bounded MS, eventual or default, "
                                 "with " CONSISTENCY_BOUNDS);
    } else if (read_session_of(connection) != NULL) {
        connection->session->chosen = level;
        consistency_review(connection);
        (void)reply_simple(reply, "OK");
    }
}

/* ---- CLIENT TOKEN [token] ---- */

static void reply_token(struct front_call *call, struct buffer *reply)
{
    struct buffer *token = &call->front->text;
    const char *error = NULL;
    buffer_clear(token);
    if (call->words.count > 3)
        error = "ERR wrong number of arguments for 'client|token' command";
    else if (node_cluster_number(call->front->node) == 0)
        error = "TRYAGAIN this node has not found its cluster yet";
    else if (call->words.count == 3)
        error = session_token_take(call->connection, call_argument(call, 2));
    else if (!session_token_print(call->connection, token))
        error = "OOM no memory left to hold the token";
    if (error != NULL)
        (void)reply_error(reply, error);
    else if (call->words.count == 3)
        (void)reply_simple(reply, "OK");
    else
        (void)reply_bulk(reply, buffer_span(token));
}

/* A token covers all that was sent before it, and holds for all that is sent behind it. */
enum front_outcome front_client_token(struct front_call *call)
{
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, &for_answers);
    return front_execute_plain(call, reply_token);
}

/* ---- the node's default ---- */

bool consistency_config_set(struct front *front, struct span value, bool commit, char *why)
{
    struct consistency level;
    snprintf(why, WHY_SIZE_MAX, "argument must be " CONSISTENCY_EXPECTED);
    if (!consistency_parse(value, &level))
        return false;
    if (commit)
        local_reads_of(front)->level = level;
    return true;
}

void consistency_config_print(const struct front *front, struct buffer *out)
{
    print_level(out, level_of_node(front), ":");
}

void consistency_print_info(const struct front *front, struct buffer *out)
{
    front_print(out, "local_reads:%llu\r\n", (unsigned long long)local_reads_of(front)->answered);
}
