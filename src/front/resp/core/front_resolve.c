/* From words to a line of the command table. */
#include "access/range_rights.h"
#include "base/number.h"
#include "front/resp/core/front_absent.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/core/front_wrapper.h"
#include "service/directory/directory_borders.h"
#include "service/registry.h"

static struct span cut(struct span text, size_t size_max)
{
    return span_of(text.data, text.size < size_max ? text.size : size_max);
}

static void unknown_command(struct front *front, const struct resp_command *words, struct buffer *reply)
{
    struct buffer *text = &front->text;
    buffer_clear(text);
    struct span name = cut(resp_argument(words, 0), 128);
    const char *reason = front_absent_reason(name);
    if (reason != NULL) {
        front_print(text, "ERR unknown command '%.*s', which is not supported: %s", (int)name.size,
                    (const char *)name.data, reason);
        (void)resp_error_write(reply, buffer_span(text));
        return;
    }
    front_print(text, "ERR unknown command '%.*s', with args beginning with: ", (int)name.size,
                (const char *)name.data);
    size_t begun = text->size;
    for (uint32_t i = 1; i < words->count && text->size - begun < 128; i++) {
        struct span word = cut(resp_argument(words, i), 128 - (text->size - begun));
        front_print(text, "'%.*s' ", (int)word.size, (const char *)word.data);
    }
    (void)resp_error_write(reply, buffer_span(text));
}

static void print_upper(struct buffer *text, struct span word)
{
    for (size_t i = 0; i < word.size; i++) {
        uint8_t c = word.data[i];
        front_print(text, "%c", c >= 'a' && c <= 'z' ? c - ('a' - 'A') : c);
    }
}

static void unknown_subcommand(struct front *front, const struct command_spec *parent, struct span name,
                               struct buffer *reply)
{
    struct buffer *text = &front->text;
    buffer_clear(text);
    name = cut(name, 128);
    front_print(text, "ERR unknown subcommand '%.*s'. Try ", (int)name.size, (const char *)name.data);
    print_upper(text, span_string(parent->name));
    front_print(text, " HELP.");
    (void)resp_error_write(reply, buffer_span(text));
}

void front_wrong_subcommand(struct front_call *call, struct buffer *reply)
{
    struct buffer *text = &call->front->text;
    struct span name = cut(call_argument(call, 1), 128);
    buffer_clear(text);
    front_print(text, "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try ", (int)name.size,
                (const char *)name.data);
    print_upper(text, call_argument(call, 0));
    front_print(text, " HELP.");
    (void)resp_error_write(reply, buffer_span(text));
}

void front_help(struct front_call *call, struct buffer *reply)
{
    const struct command_spec *parent = command_by_op(call->spec->parent);
    struct buffer *text = &call->front->text;
    uint64_t lines = 1;
    buffer_clear(text);
    front_print(text, "+");
    print_upper(text, span_string(parent->name));
    front_print(text, " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:\r\n");
    for (const struct command_spec *sub = NULL; (sub = command_following(sub)) != NULL;) {
        if (sub->parent != parent->op)
            continue;
        front_print(text, "+");
        print_upper(text, span_string(sub->name + strlen(parent->name) + 1));
        front_print(text, "\r\n+    %s.\r\n", sub->summary);
        lines += 2;
    }
    (void)reply_array(reply, lines);
    (void)reply_append(reply, buffer_span(text));
}

/* The command of that name which the service of the key's group declares, or NULL. */
static const struct service_command *declared_command(const struct front *front, const struct resp_command *words)
{
    if (words->count < 2)
        return NULL;
    const struct directory *directory = node_directory(front->node);
    const struct directory_group *group = directory_find_number(directory,
                                                                route_group_of_key(directory, resp_argument(words, 1)));
    const struct service *service = group != NULL ? service_find(group->service) : NULL;
    const struct service_command *command = service != NULL
                                                ? service_command_find(service->commands, resp_argument(words, 0))
                                                : NULL;
    return command != NULL && command->for_resp ? command : NULL;
}

/* For a name that the table of commands does not have. */
static const struct command_spec *resolve_declared(struct front *front, const struct resp_command *words,
                                                   struct buffer *reply)
{
    const struct service_command *command = declared_command(front, words);
    if (command == NULL) {
        unknown_command(front, words, reply);
        return NULL;
    }
    if (service_command_takes(command, words->count - 1))
        return command_by_op(command->op);
    buffer_clear(&front->text);
    front_print(&front->text, "ERR wrong number of arguments for '%s' command", command->name);
    (void)resp_error_write(reply, buffer_span(&front->text));
    return NULL;
}

const struct command_spec *front_resolve_outer(struct front *front, const struct resp_command *words,
                                               struct buffer *reply)
{
    const struct command_spec *spec = command_find(resp_argument(words, 0));
    if (spec == NULL)
        return resolve_declared(front, words, reply);
    if (words->count >= 2 && spec->kind == COMMAND_FRONT && command_is_container(spec)) {
        const struct command_spec *sub = command_find_sub(spec, resp_argument(words, 1));
        if (sub == NULL) {
            unknown_subcommand(front, spec, resp_argument(words, 1), reply);
            return NULL;
        }
        spec = sub;
    }
    if (!command_arity_suits(spec, words->count)) {
        buffer_clear(&front->text);
        front_print(&front->text, "ERR wrong number of arguments for '%s' command", spec->name);
        (void)resp_error_write(reply, buffer_span(&front->text));
        front_count_command(front, spec->op, FATE_REJECTED, 0);
        return NULL;
    }
    return spec;
}

const struct command_spec *front_resolve(struct front *front, const struct resp_command *words, struct buffer *reply)
{
    const struct command_spec *spec = front_resolve_outer(front, words, reply);
    if (spec == NULL || !command_wraps(spec->op) || front_wrapper_check(front, spec, words, reply))
        return spec;
    front_count_command(front, spec->op, FATE_REJECTED, 0);
    return NULL;
}

const char *front_database_read(struct span text, uint8_t *db)
{
    int64_t number;
    if (!number_parse_i64(text, &number))
        return "ERR value is not an integer or out of range";
    if (number < INT32_MIN || number > INT32_MAX)
        return "ERR value is out of range, value must between -2147483648 and 2147483647";
    if (number < 0 || number >= KV_DATABASES)
        return "ERR DB index is out of range";
    *db = (uint8_t)number;
    return NULL;
}

const struct command_spec *front_command_named(struct span name)
{
    const uint8_t *bar = name.size == 0 ? NULL : memchr(name.data, '|', name.size);
    if (bar == NULL)
        return command_find(name);
    size_t size = (size_t)(bar - name.data);
    const struct command_spec *parent = command_find(span_of(name.data, size));
    return parent == NULL ? NULL : command_find_sub(parent, span_of(bar + 1, name.size - size - 1));
}

uint32_t front_words_shown(const struct front_call *call)
{
    switch (call->spec->op) {
    case OP_AUTH:
    case OP_HELLO:
    case OP_MIGRATE:
        return 1;
    case OP_CONFIG_SET:
    case OP_ACL_SETUSER:
    case OP_ACL_DRYRUN:
        return 2;
    case OP_NAME_PUT:
    case OP_NAME_RENEW:
    case OP_NAME_DEL:
    case OP_NAME_LIST:
        return range_is_locked(&call->front->rights.users) ? 1 : call->words.count;
    default: /* all other ops: uint16_t, no enum */
        return call->words.count;
    }
}

bool front_runs_script(const struct command_spec *spec)
{
    return spec != NULL && spec->group == GROUP_SCRIPTING && command_has_keys(spec);
}

void front_script_strip(struct command *command)
{
    int count = ((command->flags & KV_FLAG_BORDERS) != 0) + ((command->flags & KV_FLAG_RIGHTS) != 0);
    if (!front_runs_script(command_by_op(command->op))) /* others have another use for such a flag */
        count = command->op == OP_HIMPORT_SET;
    for (; count > 0 && command->argc > 0; count--, command->argc--)
        (void)directory_borders_take(&command->arguments);
}
