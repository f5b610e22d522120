/* The command that asks one shard about all its keys, and its answer (all_shards.h). */
#include "front/resp/core/front_text.h"
#include "front/resp/shards/all_shards.h"

bool all_shards_wrap(struct span inner, bool read, struct buffer *out)
{
    struct command command = {0};
    (void)command_open(inner, &command);
    buffer_clear(out);
    size_t at = command_begin(out, read ? OP_SHARD_READ : OP_SHARD_UPDATE, command.flags, 1);
    if (at == SIZE_MAX || !command_argument(out, inner))
        return false;
    command_end(out, at);
    return true;
}

static uint32_t take_number(struct span *values)
{
    uint64_t number;
    return front_number(resp_content(resp_next(values)), &number) ? (uint32_t)number : 0;
}

struct covered all_shards_covered(struct span answer)
{
    struct covered covered = {.answer = resp_elements(answer)};
    covered.first_slot = take_number(&covered.answer);
    covered.end_slot = take_number(&covered.answer);
    covered.heir = take_number(&covered.answer);
    return covered;
}
