/* Composing commands and handing them to the node (access.h). */
#include "access/access.h"
#include "contract/command.h"

bool access_compose(struct buffer *out, uint16_t op, const struct span *arguments, uint32_t count)
{
    size_t size = COMMAND_HEADER_SIZE;
    for (uint32_t i = 0; i < count; i++)
        size += ARGUMENT_HEADER_SIZE + arguments[i].size;
    if (!buffer_reserve(out, size))
        return false;
    size_t at = command_begin(out, op, 0, count);
    for (uint32_t i = 0; i < count; i++)
        (void)command_argument(out, arguments[i]);
    command_end(out, at);
    return true;
}

bool access_hand_in(struct access *access, uint32_t group, bool read, struct span command, uint64_t cookie)
{
    if (!buffer_append(node_request_begin(access->node, group, read), command.data, command.size)) {
        node_request_abandon(access->node, group, read);
        return false;
    }
    node_request_commit(access->node, group, read, cookie);
    access->handed_in = true;
    return true;
}

bool access_read_here(struct access *access, uint32_t group, uint16_t op, const struct span *argument,
                      struct buffer *reply)
{
    struct buffer command;
    buffer_init(&command, access->heap);
    bool done = access_compose(&command, op, argument, argument != NULL) &&
                node_read_local(access->node, group, buffer_span(&command), reply);
    buffer_free(&command);
    return done;
}

uint64_t access_new_tie(struct access *access, uint32_t place)
{
    return access_door_bits(access) | ++access->tie_count << ACCESS_TIE_PLACE_BITS | place;
}
