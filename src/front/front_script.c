/* Commands that run a script: they take the borders of the groups along, and what they call is counted. */
#include "front/front_internal.h"
#include "service/directory/directory_borders.h"

bool front_runs_script(const struct command_spec *spec)
{
    return spec != NULL && spec->group == GROUP_SCRIPTING && command_has_keys(spec);
}

static void count_command(void *front, uint16_t op, bool executed, bool failed)
{
    front_count_command(front, op, !executed ? FATE_REJECTED : failed ? FATE_FAILED : FATE_DONE, 0);
}

static void count_error(void *front, struct span beginning)
{
    front_count_error(front, beginning);
}

struct service_tally front_script_tally(struct front *front)
{
    return (struct service_tally){front, count_command, count_error};
}

bool front_encode_call(struct buffer *out, const struct front_call *call)
{
    const struct command_spec *spec = call->spec;
    uint8_t bytes[BORDERS_SIZE_MAX];
    struct span borders = {0};
    if (front_runs_script(spec))
        borders = directory_borders(node_directory(call->front->node), bytes);
    uint16_t flags = front_flags(call->connection);
    if (borders.size == 0)
        return front_encode(out, spec->op, flags, &call->words, 1);

    if (!buffer_reserve(out, (size_t)front_encoded_size(&call->words, 1) + ARGUMENT_HEADER_SIZE + borders.size))
        return false;
    size_t at = command_begin(out, spec->op, flags | KV_FLAG_BORDERS, call->words.count);
    for (uint32_t i = 1; i < call->words.count; i++)
        (void)command_argument(out, call_argument(call, i));
    (void)command_argument(out, borders);
    command_end(out, at);
    return true;
}
