/* MONITOR (listening.h): a line for each command that this node executes, in that order. */
#include <ctype.h>
#include <stdio.h>

#include "base/hex.h"
#include "base/time.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "service/kv/call/notice_flags.h"
#include "service/kv/script/library_trial.h"

enum front_outcome front_monitor(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (connection_unanswered(connection) > 0)
        return front_stall(connection, &for_answers);
    const char *error = listen_refusal(connection);
    if (error != NULL)
        return front_group_error(call, error);
    if (listener_count(connection, AUDIENCE_MONITORS) > 0)
        return FRONT_DONE;
    if (listen_flow_holds(connection, AUDIENCE_NEXT_MONITORS))
        return FRONT_STALL;
    listener_leave_all(connection, AUDIENCE_NEXT_MONITORS);
    if (listener_join(connection, AUDIENCE_MONITORS, span_string("")))
        connection_answer_new(connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

static void line_begin(struct front *front, unsigned db, const char *who)
{
    front_print(listening_push_begin(front), "+%lld.%06lld [%u %s]", (long long)(front->wall_ns / NS_PER_S),
                (long long)(front->wall_ns % NS_PER_S / NS_PER_US), db, who);
}

/* In quotes, with the escapes of C. */
static void line_add(struct front *front, struct span word)
{
    static const char special[] = "\\\"\n\r\t\a\b", letters[] = "\\\"nrtab";
    struct buffer *line = &front->listening.push;
    (void)buffer_append(line, " \"", 2);
    for (size_t i = 0; i < word.size; i++) {
        uint8_t byte = word.data[i];
        const char *found = memchr(special, byte, sizeof special - 1);
        if (found != NULL)
            (void)buffer_append(line, (char[]){'\\', letters[found - special]}, 2);
        else if (byte < ' ' || byte > '~')
            (void)buffer_append(line, (char[]){'\\', 'x', hex_digit(byte >> 4), hex_digit(byte)}, 4);
        else
            (void)buffer_append(line, &byte, 1);
    }
    (void)buffer_append(line, "\"", 1);
}

static void line_end(struct front *front)
{
    (void)buffer_append(&front->listening.push, "\r\n", 2);
    struct audience_walk walk = audience_from(&front->listening.audiences[AUDIENCE_MONITORS], 0);
    for (struct audience_entry entry; audience_next(&walk, &entry);)
        listener_push(front->places[entry.place].connection, buffer_span(&front->listening.push));
}

static bool is_secret(const struct front_call *call, uint32_t place)
{
    if (call->spec->op != OP_HELLO)
        return place >= front_words_shown(call);
    return place >= 2 &&
           (front_same(call_argument(call, place - 1), "auth") || front_same(call_argument(call, place - 2), "auth"));
}

void listen_show_own(const struct front_call *call)
{
    struct front *front = call->front;
    /* The words of a broken connection are gone. */
    if ((front->door.notices_wanted & WANTS_COMMANDS) == 0 || (call->spec->flags & CMD_ADMIN) != 0 ||
        call->connection->broken)
        return;
    line_begin(front, call->connection->caller.db, call->connection->peer);
    for (uint32_t place = 0; place < call->words.count; place++)
        line_add(front, is_secret(call, place) ? span_string("(redacted)") : call_argument(call, place));
    line_end(front);
}

static void show(struct front *front, unsigned db, const char *who, uint16_t op, struct span arguments, bool upper)
{
    struct buffer *line = &front->listening.push;
    line_begin(front, db, who);
    size_t at = line->size;
    line_add(front, span_string(command_by_op(op)->name));
    for (; upper && at < line->size; at++)
        line->data[at] = (uint8_t)toupper(line->data[at]);
    for (struct span argument; argument_next(&arguments, &argument);)
        line_add(front, argument);
    line_end(front);
}

static bool is_shown(const struct command *command)
{
    const struct command_spec *spec = command_by_op(command->op);
    return spec != NULL && spec->kind != COMMAND_FRONT && (spec->flags & CMD_ADMIN) == 0;
}

static void show_command(struct front *front, const char *who, struct command command, bool upper)
{
    const struct command_spec *spec = command_by_op(command.op);
    unsigned db = command.flags & KV_FLAG_DATABASE;
    struct buffer room = {.heap = front->heap};
    front_script_strip(&command);
    front_wrapper_flatten(&command, &room);
    show(front, db, who, spec->parent != 0 ? spec->parent : spec->op, command.arguments, upper);
    buffer_free(&room);
}

static bool shows_capitals(const struct connection *asker)
{
    return asker != NULL && asker->last_upper && cluster_speaks_for_itself(asker);
}

/* Is it a front's own question, or a copy of a command that another group has already told of? */
static bool is_auxiliary(const struct command *command, const struct connection *asker, bool from_here)
{
    struct span rest = command->arguments, first;
    if (command->op == OP_FUNCTION_LOAD && argument_next(&rest, &first) &&
        span_equal(first, span_string(LIBRARY_TRIAL)))
        return true;
    if (asker == NULL) /* before an EVALSHA (shards/shard_scripts.c), or a subscription (listen_events.h) */
        return from_here && (command->op == OP_SCRIPT_EXISTS || command->op == OP_DBSIZE);
    struct errand *errand = asker->errand;
    bool for_all_groups = command->op == OP_SCRIPT_SHOW ||
                          (command_by_op(command->op)->key_flags & (KEYS_OF_ALL_GROUPS | KEYS_OF_GROUPS_HERE)) != 0;
    if (errand == NULL || !for_all_groups)
        return false;
    if (errand->shown || command->op != asker->last_op)
        return true;
    errand->shown = true;
    return false;
}

enum { NODE_NAME_SIZE = 32 };

/* Programs expect a host and a port. */
static const char *name_of_node(char out[NODE_NAME_SIZE], uint32_t node)
{
    snprintf(out, NODE_NAME_SIZE, "node-%u:0", node);
    return out;
}

/* A command that was held has nothing to do with the client whose delivery executes it. */
static void show_held(struct front *front, const struct command *notice, struct command command)
{
    char name[NODE_NAME_SIZE];
    uint32_t origin = load_u32(notice_argument(notice, 1).data);
    if (is_shown(&command) && ((notice->flags & COMMAND_IS_PIECE) == 0 || origin != node_id(front->node)))
        show_command(front, (notice->flags & COMMAND_OF_SCRIPT) != 0 ? "lua" : name_of_node(name, origin), command,
                     false);
}

void listen_show_delivered(struct front *front, struct span notices, const struct connection *asker, uint32_t origin)
{
    char name[NODE_NAME_SIZE];
    const char *who = asker != NULL ? asker->peer : name_of_node(name, origin);
    bool from_here = origin == node_id(front->node);
    bool upper = shows_capitals(asker);
    unsigned db = 0;
    bool transaction = false, opened = asker != NULL; /* its MULTI has been shown */
    for (struct command notice, command; command_next(&notices, &notice);) {
        if (notice.op != NOTICE_COMMAND || !command_open(notice_argument(&notice, 0), &command))
            continue;
        if (notice_argument(&notice, 1).size == sizeof(uint32_t)) {
            show_held(front, &notice, command);
            continue;
        }
        if ((notice.flags & COMMAND_IS_PIECE) != 0 && from_here)
            continue;
        db = command.flags & KV_FLAG_DATABASE;
        transaction |= command.op == OP_EXEC;
        if (!is_shown(&command) || is_auxiliary(&command, asker, from_here))
            continue;
        if (transaction && !opened)
            show(front, db, who, OP_MULTI, (struct span){0}, upper);
        opened = true;
        show_command(front, (notice.flags & COMMAND_OF_SCRIPT) != 0 ? "lua" : who, command, upper && notice.flags == 0);
    }
    if (transaction && opened)
        show(front, db, who, OP_EXEC, (struct span){0}, upper);
}

void listen_show_spanning(const struct connection *asker, struct span encoded, bool executed)
{
    struct front *front = asker->front;
    struct command command, inner;
    if ((front->door.notices_wanted & WANTS_COMMANDS) == 0 || !command_open(encoded, &command))
        return;
    bool upper = shows_capitals(asker);
    if (command.op == OP_ONCE && command_unwrap(&command, &inner) && inner.op == OP_EXEC)
        command = inner;
    if (command.op != OP_EXEC) {
        if (executed && is_shown(&command))
            show_command(front, asker->peer, command, upper);
        return;
    }
    struct span rest = command.arguments, bytes;
    (void)argument_next(&rest, &bytes); /* what is watched */
    while (executed && argument_next(&rest, &bytes))
        if (command_open(bytes, &inner) && is_shown(&inner))
            show_command(front, asker->peer, inner, upper);
    show(front, asker->caller.db, asker->peer, OP_EXEC, (struct span){0}, upper);
}
