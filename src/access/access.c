/* Beginning, turning and ending an access (access.h). */
#include "access/access.h"

enum { CALLER_ID_BITS = 48 }; /* the number of the door stands above them */

void access_init(struct access *access, const struct access_setup *setup)
{
    *access = (struct access){.heap = setup->heap,
                              .node = setup->node,
                              .door = setup->door,
                              .users = setup->users,
                              .clock_ns = setup->clock_ns,
                              .clock_context = setup->clock_context,
                              .now_ns = setup->now_ns,
                              .command_bytes_max = UINT64_MAX,
                              .last_caller_id = (uint64_t)setup->door << CALLER_ID_BITS};
    struct node_group_status status;
    if (node_group_status(setup->node, 0, &status) && status.spec->tuning.command_bytes_max > 0)
        access->command_bytes_max = status.spec->tuning.command_bytes_max;
}

static void on_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    ask_answered(context, cookie, answer);
}

/* An ask is tied only while it waits for a transaction, and its answer says all that it needs to know. */
static void on_tie_news(void *context, uint64_t tie, enum tie_news news, struct span bytes)
{
    (void)context;
    (void)tie;
    (void)news;
    (void)bytes;
}

void access_open(struct access *access, const struct access_setup *setup)
{
    access_init(access, setup);
    struct node_door door = {.context = access, .number = setup->door, .answer = on_answer, .tied = on_tie_news};
    node_set_door(setup->node, &door);
}

void access_begin_turn(struct access *access, int64_t now_ns)
{
    access->now_ns = now_ns;
    access->handed_in = false;
    if (access->command_bytes_max >= COMMAND_BYTES_DEFAULT && access->command_bytes_max != UINT64_MAX)
        access->command_bytes_max = node_command_bytes_max(access->node);
}

bool access_turn(struct access *access, int64_t now_ns)
{
    access_begin_turn(access, now_ns);
    if (route_rosters_changed(access))
        route_follow_rosters(access);
    ask_turn(access);
    return access->handed_in;
}

void access_free(struct access *access)
{
    ask_free_all(access);
    heap_free(access->heap, access->leaving.groups);
}
