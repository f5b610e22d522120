/* The question to one shard (shard_wrap.h). */
#include "front/resp/core/shard_wrap.h"

#include "front/resp/core/front_text.h"

bool all_shards_wrap(struct span inner, bool read, const struct shard_scope *scope, struct buffer *out)
{
    struct command command = {0};
    (void)command_open(inner, &command);
    buffer_clear(out);
    if (command_begin(out, read ? OP_SHARD_READ : OP_SHARD_UPDATE, command.flags, 1) != 0 ||
        !command_argument(out, inner) || (scope != NULL && !shard_scope_add(out, scope)))
        return false;
    store_u32(out->data + COMMAND_HEADER_SIZE, (uint32_t)(out->size - COMMAND_HEADER_SIZE - ARGUMENT_HEADER_SIZE));
    command_end(out, 0);
    return true;
}

static uint32_t take_number(struct span *values)
{
    uint64_t number;
    return front_number(resp_content(resp_next(values)), &number) ? (uint32_t)number : 0;
}

struct covered all_shards_covered(struct span answer)
{
    struct span rest = resp_elements(answer);
    struct covered covered = {0};
    covered.first_slot = take_number(&rest);
    covered.end_slot = take_number(&rest);
    covered.heir = take_number(&rest);
    covered.answer = resp_next(&rest);
    covered.areas = resp_content(resp_next(&rest));
    return covered;
}
