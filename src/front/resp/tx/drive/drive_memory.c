/* A node remembers the scripts that have used keys of several shards, and drives them at once the next time (drive.h).
 * That saves an attempt in one shard, which would also defer the rest of the pipeline. A wrong guess only costs time,
 * and is forgotten when the script ends. */
#include "base/crc32c.h"
#include "front/resp/core/front_wrapper.h"
#include "front/resp/tx/coordinator.h"
#include "front/resp/tx/tx_state.h"

/* The first key counts, because a script may stay in one shard for a prefix that is kept together. Never 0. */
static uint32_t mark_of(const struct front *front, struct span name, const struct span *first_key)
{
    uint32_t group = first_key != NULL ? front_group_of_key(front, *first_key) : 0;
    return crc32c(group, name.data, name.size) | UINT32_C(1) << 31;
}

static uint32_t mark_of_command(const struct front *front, struct command script)
{
    struct command_keys keys = command_keys_of(command_of_service(script.op), &script);
    struct span name = {0}, key, rest = script.arguments;
    (void)argument_next(&rest, &name);
    return mark_of(front, name, command_keys_next(&keys, &key) ? &key : NULL);
}

static uint32_t *place_of(const struct front *front, uint32_t mark)
{
    return &tx_of(front)->straying.marks[mark % STRAYING_SCRIPTS_MAX];
}

static bool has_mark(const struct front *front, uint32_t mark)
{
    return *place_of(front, mark) == mark;
}

void drive_remember(struct front *front, struct command script, bool strays)
{
    uint32_t mark = mark_of_command(front, script), *place = place_of(front, mark);
    if (!strays && *place != mark)
        return;
    if (strays)
        tx_of(front)->straying.count += *place == 0;
    else
        tx_of(front)->straying.count--;
    *place = strays ? mark : 0;
}

bool drive_remembers(const struct front *front, struct command script)
{
    return tx_of(front)->straying.count > 0 && has_mark(front, mark_of_command(front, script));
}

bool tx_script_has_strayed(const struct front_call *call)
{
    struct front *front = call->front;
    if (tx_of(front)->straying.count == 0)
        return false;
    struct front_call inner = front_innermost(call);
    if (!front_runs_script(inner.spec) || inner.spec->op == OP_ROUTE_CONVERT)
        return false;
    struct span key = front_owner(node_directory(front->node), inner.spec, &inner.words).key;
    return has_mark(front, mark_of(front, call_argument(&inner, 1), key.data != NULL ? &key : NULL));
}
