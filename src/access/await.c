/* Commands that may wait for a transaction (await.h). */
#include "access/await.h"

#include "access/access.h"
#include "base/number.h"
#include "base/time.h"
#include "contract/command.h"
#include "node/node_shards.h"
#include "node/node_tie.h"
#include "service/commands.h"
#include "service/users/user.h"

enum { REST_SHARE = 4, REST_US_MIN = 500, REST_MS_MAX = 50, DEADLOCK_STEPS = 3 };

static uint32_t whole_ms(int64_t ns)
{
    return ns <= 0 ? 0 : ns / NS_PER_MS > INT32_MAX ? INT32_MAX : (uint32_t)(ns / NS_PER_MS);
}

struct patience await_begin(const struct access *access, int64_t timeout_ns)
{
    int64_t now_ns = access_clock_ns(access);
    return (struct patience){.since_ns = now_ns, .until_ns = now_ns + timeout_ns};
}

uint32_t await_left_ms(const struct access *access, const struct patience *patience)
{
    return whole_ms(patience->until_ns - (access->now_ns > patience->since_ns ? access->now_ns : patience->since_ns));
}

/* Under a tie that is not its connection's nothing would end its wait for a key. */
static bool may_block(struct span bytes)
{
    struct command command;
    const struct command_spec *spec = command_open(bytes, &command) ? command_by_op(command.op) : NULL;
    return spec != NULL && (spec->flags & CMD_BLOCKING) != 0;
}

/* A group that holds it answers in time, unless it loses its quorum or this node. */
static bool hand_in(struct access *access, uint32_t group, struct span await, struct patience *patience, uint64_t tie,
                    uint64_t cookie)
{
    uint64_t number = tie != 0 ? tie : access_new_tie(access, 0);
    if (!node_speaks(access->node, group) || !node_request_tied(access->node, group, number, await, cookie))
        return access_hand_in(access, group, false, await, cookie);
    patience->tie = tie != 0 ? 0 : number;
    if (tie == 0)
        node_tie_limit(access->node, group, number,
                       await_left_ms(access, patience) * NS_PER_MS + node_request_timeout_ns(access->node));
    access->handed_in = true;
    return true;
}

/* Between distant nodes the holder of a key needs longer for its last steps, and waiting for those is no deadlock. */
static uint32_t deadlock_allowance_ms(const struct access *access)
{
    return whole_ms(DEADLOCK_STEPS * node_travel_ns(access->node));
}

const char *await_hand_in(struct access *access, uint32_t group, struct span command, struct patience *patience,
                          uint64_t tie, uint64_t cookie)
{
    uint8_t times[12];
    uint32_t longer_ms = deadlock_allowance_ms(access);
    struct buffer await = {.heap = access->heap};
    if (command.size + AWAIT_EXTRA_SIZE + (longer_ms > 0 ? sizeof longer_ms : 0) > access->command_bytes_max)
        return "ERR with what a transaction adds, this is larger than the limit command_bytes_max; nothing was executed";
    store_u32(times, whole_ms(access->now_ns - patience->since_ns));
    store_u32(times + 4, await_left_ms(access, patience));
    store_u32(times + 8, longer_ms);
    bool sent = access_compose(&await, OP_TX_AWAIT, (struct span[]){{times, longer_ms > 0 ? 12 : 8}, command}, 2) &&
                (tie == 0 && may_block(command) ? access_hand_in(access, group, false, buffer_span(&await), cookie)
                                                : hand_in(access, group, buffer_span(&await), patience, tie, cookie));
    buffer_free(&await);
    return sent ? NULL : "OOM no memory left to hold the request";
}

void await_answered(struct access *access, struct patience *patience)
{
    int64_t rest_ns = (access->now_ns - patience->since_ns) / REST_SHARE;
    rest_ns = rest_ns < REST_US_MIN * NS_PER_US ? REST_US_MIN * NS_PER_US : rest_ns;
    patience->again_ns = access->now_ns + (rest_ns < REST_MS_MAX * NS_PER_MS ? rest_ns : REST_MS_MAX * NS_PER_MS);
    if (patience->tie != 0)
        node_untie(access->node, patience->tie);
    patience->tie = 0;
}

const char *await_refused(struct access *access, struct span refusal, const struct patience *patience)
{
    node_follow_refusal(access->node, refusal);
    return patience->until_ns != 0 && access->now_ns >= patience->until_ns
               ? "TRYAGAIN the key has moved to a new shard, which this node has not found within request-timeout; "
                 "nothing was executed"
               : NULL;
}

uint64_t await_room_needed(struct span value)
{
    int64_t size;
    size_t word = strlen(SERVICE_DEFERRED);
    return await_is_deferred(value) && !shard_is_refusal(value) && value.size > word &&
                   number_parse_i64(span_from(value, word), &size) && size > 0
               ? (uint64_t)size
               : 0;
}
