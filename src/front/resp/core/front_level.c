/* Nothing of LEVEL_TYPES goes to a group that is not known to have it: members below it would execute in database 0
 * what is meant for another. The same holds for the commands of LEVEL_REDIS_8 and those of queues, whose keys older
 * members would not see.
 *
 * Where the node's own state does not show the level (access/known_group.h), the group is asked, by a read that only
 * this level understands. */
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "node/capabilities.h"
#include "node/node_shards.h"
#include "service/kv/dump/rdb.h"

/* A request that waits for a remote group goes to this node's own member as soon as there is one, whatever its level.
 * If the group then did not know the command, ONCE would keep that error as the outcome. So a remote group is asked
 * too, unless it began at that level. */
static bool is_known_at_level(struct front *front, uint32_t group, uint32_t level)
{
    const struct node *node = front->node;
    if (node_hosts(node, group) || !node_reaches_remotely(node, group))
        return known_group_has_level(&front->access, group, level);
    bool is_shard = directory_is_shard(directory_find_number(node_directory(node), group));
    return node_birth_level(node) >= level || (is_shard && level <= LEVEL_SHARDS) ||
           known_group_of(&front->access, group)->level >= level;
}

static bool needs_types(const struct front_call *call)
{
    const struct command_spec *spec = call->spec;
    uint8_t db;
    if (spec->op == OP_SELECT)
        return front_database_read(call_argument(call, 1), &db) == NULL && db != 0;
    if (spec->op == OP_MONITOR || spec->op == OP_CLIENT_TRACKING)
        return true;
    if (spec->kind == COMMAND_FRONT && spec->op != OP_WATCH)
        return (spec->flags & CMD_PUBSUB) != 0 || front_config_is_shared(call);
    return spec->op >= OP_TYPES_FIRST || front_database(call->connection) != 0;
}

/* Members below LEVEL_OPERATED would run a script with all rights. */
static bool needs_users(const struct front_call *call)
{
    return rights_op_changes(call->spec->op) || rights_carried_size(call) > 0;
}

bool front_level_unknown(struct front_call *call, uint32_t *group)
{
    uint32_t groups[FRONT_GROUPS_MAX], count = 1;
    if (needs_users(call))
        return front_route(call->connection, call->spec, &call->words, group) == NULL &&
               !is_known_at_level(call->front, *group, LEVEL_OPERATED);
    if (call->untyped || !needs_types(call))
        return false;
    if (front_goes_everywhere(call))
        count = front_key_groups(call->front, groups);
    else if (front_route(call->connection, call->spec, &call->words, &groups[0]) != NULL)
        return false; /* it is refused for that */
    for (uint32_t i = 0; i < count; i++) {
        *group = groups[i];
        if (!is_known_at_level(call->front, *group, LEVEL_TYPES))
            return true;
    }
    return false;
}

static const char not_yet[] = "TRYAGAIN the group takes this command once all its members have been connected at "
                              "the same time; nothing was executed";

static enum front_outcome go_on(struct front_call *call)
{
    front_control *then = call->connection->errand->afterwards;
    errand_free(call->connection);
    return then(call);
}

static enum front_outcome level_heard(struct front_call *call)
{
    const struct errand_part *part = &call->connection->errand->parts[0];
    if (!part->reached)
        return front_refuse_with(call, buffer_span(&part->answer));
    if (part->answer.data[0] == '%') {
        known_group_note_level(&call->front->access, part->group, LEVEL_TYPES);
    } else if (part->group != 0 && known_group_has_level(&call->front->access, 0, LEVEL_TYPES)) {
        return front_refuse(call, not_yet);
    } else if (front_config_is_usual(call)) {
        call->untyped = true;
    } else {
        return front_refuse(call, "ERR this needs all nodes of the cluster upgraded and connected; until then there "
                                  "are strings in database 0 only");
    }
    return go_on(call);
}

static enum front_outcome users_level_heard(struct front_call *call)
{
    const struct errand_part *part = &call->connection->errand->parts[0];
    if (!part->reached)
        return front_refuse_with(call, buffer_span(&part->answer));
    if (part->answer.data[0] != '$')
        return front_refuse(call, part->group != 0 && call->front->rights.users.version > 0
                                      ? not_yet
                                      : "ERR changing users, and scripts of users with limited rights, need all nodes "
                                        "of the cluster upgraded and connected, and its level raised to 4");
    known_group_note_level(&call->front->access, part->group, LEVEL_OPERATED);
    return go_on(call);
}

enum front_outcome front_level_ask(struct front_call *call, uint32_t group, front_control *then)
{
    if (!errand_begin(call->connection, &group, 1))
        return FRONT_STALL;
    call->connection->errand->afterwards = then;
    if (!needs_users(call))
        return errand_look(call, OP_SETTINGS, level_heard);
    (void)rights_question(call->front, &call->connection->errand->command);
    return errand_ask(call, true, users_level_heard);
}

#define NEEDS_LEVEL(digits)                                                                                            \
    "TRYAGAIN this needs level " digits ", which a group takes when all its members are upgraded and connected; "      \
    "nothing was executed"
#define NEEDS_REDIS_8 NEEDS_LEVEL("9")

struct span front_explain_setting(struct span value)
{
    static const char unknown[] = "-ERR there is no setting";
    bool is_unknown = value.size >= strlen(unknown) && memcmp(value.data, unknown, strlen(unknown)) == 0;
    return is_unknown ? span_string("-" NEEDS_REDIS_8 "\r\n") : value;
}

/* In a transaction, one command may have keys of several groups. */
static bool has_key_below_level(const struct front_call *call, uint32_t *group)
{
    struct command_keys keys = command_keys_begin(call->spec, call->words.count - 1);
    for (uint32_t place = 1; place < call->words.count; place++) {
        struct span word = call_argument(call, place);
        if (!command_keys_take(&keys, word))
            continue;
        *group = front_group_of_key(call->front, word);
        if (front_reach(call->connection, *group, word) != NULL)
            return false; /* it is refused for that */
        if (!is_known_at_level(call->front, *group, front_level_of_new(call->spec)))
            return true;
    }
    return false;
}

bool front_new_level_unknown(struct front_call *call, uint32_t *group)
{
    struct front_call inner = front_innermost(call);
    if (inner.spec->op < OP_REDIS_8_FIRST || inner.spec->kind == COMMAND_FRONT)
        return false;
    if (front_route(call->connection, call->spec, &call->words, group) != NULL)
        return has_key_below_level(&inner, group);
    return !is_known_at_level(call->front, *group, front_level_of_new(inner.spec));
}

struct level_question {
    uint16_t op; /* a read that fails below the level */
    const char *refusal;
};

static struct level_question question_for(uint32_t level)
{
    if (level == LEVEL_REDIS_8)
        return (struct level_question){OP_KNOWS_REDIS_8, NEEDS_REDIS_8};
    if (level == LEVEL_SHARDS)
        return (struct level_question){OP_KNOWS_QUEUES, NEEDS_LEVEL("10")};
    return (struct level_question){OP_SETTINGS_RECORD, NEEDS_LEVEL("11")};
}

static enum front_outcome new_level_heard(struct front_call *call)
{
    uint32_t level = front_level_of_new(front_innermost(call).spec);
    const struct errand_part *part = &call->connection->errand->parts[0];
    if (!part->reached)
        return front_refuse_with(call, buffer_span(&part->answer));
    if (part->answer.data[0] != '+' && part->answer.data[0] != '$')
        return front_refuse(call, question_for(level).refusal);
    known_group_note_level(&call->front->access, part->group, level);
    return go_on(call);
}

enum front_outcome front_new_level_ask(struct front_call *call, uint32_t group, front_control *then)
{
    if (!errand_begin(call->connection, &group, 1))
        return FRONT_STALL;
    call->connection->errand->afterwards = then;
    return errand_look(call, question_for(front_level_of_new(front_innermost(call).spec)).op, new_level_heard);
}

/* The options that older commands have from LEVEL_REDIS_8 on. Below that level the service refuses them as older builds
 * do (kv_has_redis_8). They are looked for only after such an error, so commands that succeed pay nothing. */
static const struct new_option {
    uint16_t op;
    const char *error; /* how the error of an older build begins */
    const char *words[6];
} new_options[] = {
    {OP_SET, "-ERR syntax error", {"ifne", "ifdeq", "ifdne"}},
    {OP_XADD, "-ERR Invalid stream ID", {"keepref", "delref", "acked", "idmp", "idmpauto"}},
    {OP_XTRIM, "-ERR syntax error", {"keepref", "delref", "acked"}},
    {OP_XREADGROUP, "-ERR syntax error", {"claim"}},
    {OP_BITOP, "-ERR syntax error", {"diff", "diff1", "andor", "one"}},
    {OP_ZUNION, "-ERR syntax error", {"count"}},
    {OP_ZUNIONSTORE, "-ERR syntax error", {"count"}},
    {OP_ZINTER, "-ERR syntax error", {"count"}},
    {OP_ZINTERSTORE, "-ERR syntax error", {"count"}},
    {OP_GEOSEARCH, "-ERR syntax error", {"bypolygon"}},
    {OP_GEOSEARCHSTORE, "-ERR syntax error", {"bypolygon"}},
};

static bool names_option(const struct new_option *option, struct span arguments)
{
    for (struct span argument; argument_next(&arguments, &argument);)
        for (size_t i = 0; i < sizeof option->words / sizeof option->words[0] && option->words[i] != NULL; i++)
            if (command_word_is(argument, option->words[i]))
                return true;
    return false;
}

static bool has_new_payload(const struct command *command)
{
    struct span arguments = command->arguments;
    struct rdb_reader reader;
    if (command->op != OP_RESTORE && command->op != OP_FUNCTION_RESTORE)
        return false;
    for (struct span argument; argument_next(&arguments, &argument);)
        if (rdb_open_payload(argument, &reader) && rdb_version_is_of_redis_8(reader.version))
            return true;
    return false;
}

static bool failed_for_new_option(const struct command *command, struct span error)
{
    for (size_t i = 0; i < sizeof new_options / sizeof new_options[0]; i++) {
        const struct new_option *option = &new_options[i];
        size_t size = strlen(option->error);
        if (option->op == command->op && error.size >= size && memcmp(error.data, option->error, size) == 0 &&
            names_option(option, command->arguments))
            return true;
    }
    return false;
}

struct span front_explain_error(struct connection *connection, uint16_t op, struct span error)
{
    struct front *front = connection->front;
    struct command command;
    if (op >= OP_TRANSACTIONS_FIRST && front_explain_unknown(error).data != error.data)
        return front_explain_unknown(error);
    bool blocking = connection->blocks && command_open(buffer_span(&connection->blocking), &command) &&
                    command.op == op;
    if (!blocking && !node_answered_command(front->node, &command))
        return error;
    while (command_unwrap(&command, &command))
        ;
    if (span_equal(error, span_string("-" RDB_ERROR_PAYLOAD "\r\n")) && has_new_payload(&command))
        return span_string("-" NEEDS_REDIS_8 "\r\n");
    if (!failed_for_new_option(&command, error) || node_birth_level(front->node) >= LEVEL_REDIS_8 ||
        known_group_has_level(&front->access, connection->caller.group, LEVEL_REDIS_8))
        return error;
    /* A gateway does not see the level, so it cannot tell which of the two causes it is. ONCE has recorded the error
     * under its token, so trying again would not help. */
    return span_string(!node_can(front->node)->see_levels || op == OP_ONCE
                           ? "-ERR syntax error, or the group is below level 9, which this option needs\r\n"
                           : "-" NEEDS_REDIS_8 "\r\n");
}

void front_lockstep_raise(struct front_call *call, struct buffer *reply)
{
    struct node_levels levels = node_levels(call->front->node);
    if (levels.agreed == 0) {
        (void)reply_error(reply, "ERR this is no member of the cluster, so it cannot raise the level: ask one");
    } else if (levels.agreed == LEVEL_NEWEST) {
        (void)reply_integer(reply, levels.agreed);
    } else if (levels.spoken <= levels.agreed) {
        front_print(reply, "-ERR the level stays %u: node %u %s first\r\n", levels.agreed, levels.last,
                    levels.spoken == 0 ? "is not connected; start it" : "speaks no newer one; upgrade it");
    } else {
        node_level_ask(call->front->node);
        (void)reply_integer(reply, levels.spoken);
    }
}
