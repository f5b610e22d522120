/* Commands that run a script: they take the groups' borders and their user's rights along, and what they call is
 * counted. */
#include "front/resp/core/front_wrapper.h"
#include "front/resp/routes/routes.h"
#include "service/directory/directory_borders.h"

bool front_runs_script(const struct command_spec *spec)
{
    return spec != NULL && spec->group == GROUP_SCRIPTING && command_has_keys(spec);
}

static void count_command(void *front, uint16_t op, bool executed, bool failed)
{
    front_count_nested(front, op, !executed ? FATE_REJECTED : failed ? FATE_FAILED : FATE_DONE);
    if (executed && !failed)
        audit_scripted(front, op);
}

static void count_error(void *front, struct span beginning)
{
    front_count_error(front, beginning);
}

static void note_denial(void *front, struct span user, unsigned kind, struct span object)
{
    rights_log(front, NULL, user, (enum denial_kind)kind, object);
}

static int64_t clock_for(void *front, uint16_t op)
{
    return front_takes_long(front, op) ? front_clock_ns(front, 0) : 0;
}

static int64_t slow_ns(void *context)
{
    const struct front *front = context;
    return front->command_logs[LOG_OF_SLOW].threshold;
}

static void note_slow(void *front, struct span bytes, int64_t took_ns)
{
    struct command command;
    if (command_open(bytes, &command))
        front_commandlog_scripted(front, &command, took_ns);
}

struct service_tally front_script_tally(struct front *front)
{
    return (struct service_tally){front, count_command, count_error, note_denial, clock_for, slow_ns, note_slow};
}

/* A script that declares keys runs in the group of one of them, and `default` knows its own borders. */
static struct span borders_of(const struct front_call *call, uint8_t out[BORDERS_SIZE_MAX])
{
    const struct directory *directory = node_directory(call->front->node);
    struct command_keys keys = command_keys_begin(call->spec, call->words.count - 1);
    const struct directory_group *last = NULL;
    bool declares = false;
    size_t size = 0;
    for (uint32_t place = 1; directory_is_crowded(directory) && place < call->words.count; place++) {
        if (!command_keys_take(&keys, call_argument(call, place)))
            continue;
        const struct directory_group *owner = directory_owner(directory, call_argument(call, place));
        if (owner != NULL && owner != last)
            size = directory_borders(directory, span_of(owner->prefix, owner->prefix_size), out, size);
        last = owner;
        declares = true;
    }
    return span_of(out, declares ? size : directory_borders(directory, (struct span){0}, out, 0));
}

static bool script_encode(struct buffer *out, const struct front_call *call)
{
    uint8_t bytes[BORDERS_SIZE_MAX];
    struct span borders = borders_of(call, bytes);
    size_t rights_size = rights_carried_size(call);
    uint64_t size = front_encoded_size(&call->words, 1) + (borders.size > 0 ? ARGUMENT_HEADER_SIZE + borders.size : 0) +
                    rights_size;
    if (size > call->front->access.command_bytes_max || !buffer_reserve(out, (size_t)size))
        return false;
    int flags = front_flags(call->connection) | (borders.size > 0 ? KV_FLAG_BORDERS : 0) |
                (rights_size > 0 ? KV_FLAG_RIGHTS : 0);
    size_t at = command_begin(out, call->spec->op, (uint16_t)flags,
                              call->words.count - 1 + (borders.size > 0) + (rights_size > 0));
    for (uint32_t i = 1; i < call->words.count; i++)
        (void)command_argument(out, call_argument(call, i));
    if (borders.size > 0)
        (void)command_argument(out, borders);
    if (rights_size > 0)
        rights_carry(call, out);
    command_end(out, at);
    return true;
}

bool front_encode_call(struct buffer *out, const struct front_call *call)
{
    if (front_runs_script(call->spec))
        return script_encode(out, call);
    if (front_wrapper_encodes(call->spec->op))
        return front_wrapper_encode(out, call);
    uint16_t flags = front_flags(call->connection) | (call->connection->of_route ? routes_flags(call) : 0);
    return front_encode(out, call->spec->op, flags, &call->words, 1);
}

void front_script_strip(struct command *command)
{
    int count = ((command->flags & KV_FLAG_BORDERS) != 0) + ((command->flags & KV_FLAG_RIGHTS) != 0);
    if (!front_runs_script(command_by_op(command->op))) /* others have another use for such a flag */
        return;
    for (; count > 0 && command->argc > 0; count--, command->argc--)
        (void)directory_borders_take(&command->arguments);
}
