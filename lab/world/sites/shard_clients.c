/* Clients that mix programs and tasks (shard_clients.h). */
#include "lab/world/sites/shard_clients.h"

#include "front/resp/tx/tx_state.h"
#include "front/resp/tx/coordinator.h"

/* ---- what has happened ---- */

uint64_t undeclared_commits;

/* The shard that has all keys of the deed, or UINT32_MAX if they are in several. */
static uint32_t shard_of_deed(const struct node *node, const struct deed *deed, bool *remote)
{
    uint32_t shard = 0;
    for (uint32_t i = 0; i < deed->count; i++) {
        uint32_t owner = directory_range_owner(node_directory(node), key_name(deed->touches[i].key));
        shard = i == 0 || shard == owner ? owner : UINT32_MAX;
        *remote |= !node_hosts(node, owner);
    }
    return shard;
}

static void see_commit(const struct node *node, const struct program *program, const struct request *request)
{
    const struct deed *deed = request->deed;
    bool remote = false;
    uint32_t shard = shard_of_deed(node, deed, &remote);
    bool spans = shard == UINT32_MAX, is_multi = strcmp(request->text, "EXEC") == 0;
    seen[SEEN_REMOTE] += remote;
    seen[SEEN_FOLLOWER] += node_follows(node, node_id(node));
    seen[SEEN_MULTI] += spans && is_multi;
    seen[SEEN_WATCH] += spans && is_multi && deed->watches > 0;
    seen[SEEN_SCRIPT] += spans && strncmp(request->text, "EVAL", 4) == 0;
    undeclared_commits += spans && deed->undeclared;
    seen[SEEN_OPEN] += spans && strcmp(request->text, "TX.COMMIT") == 0;
    seen[SEEN_PIPELINE] += program->pipelined && deed->before != NULL && deed->before->outcome == RECORD_OK &&
                           shard_of_deed(node, deed->before, &remote) != shard;
}

/* ---- the clients ---- */

static uint32_t think_ms_max;

void shards_clients_begin(uint32_t think_ms)
{
    clients_begin();
    prefixes[0] = "{a}", prefixes[1] = "{b}", prefixes[2] = "{c}";
    clients.read_across = true;
    clients.slot_count = 2u * GROUPS << draw(2);
    think_ms_max = think_ms;
    tasks_begin();
}

static void hear_program(struct program *program, struct line *line)
{
    const struct request *request = &program->requests[program->answered];
    program_hear(program, line);
    for (; request < &program->requests[program->answered]; request++) {
        if (request->last && request->deed->outcome == RECORD_OK)
            see_commit(line->site->process->node, program, request);
        seen[SEEN_UNKNOWN] += request->last && request->deed->outcome == RECORD_INFO &&
                              strcmp(request->text, "TX.ABORT") != 0;
    }
}

/* These clients are too few for most batches to conflict, so their fronts are sometimes made to act as if they did. */
static void draw_batch(struct line *line, struct program *program)
{
    if (line->connection != NULL && draw(16) == 0)
        tx_of(line->connection->front)->batches.queued_left = 4;
    program_draw_batch(program);
}

static void go_on(struct world *world, struct line *line, struct program *program)
{
    if (task_wakes_somebody(line) || program->next_ns > world->now_ns || is_over(world))
        return;
    program->next_ns = world->now_ns + draw(think_ms_max) * NS_PER_MS;
    if (tasks.kinds != 0 && draw(tasks.one_in) == 0)
        task_draw(line);
    else if (clients.simple || draw(clients.undeclared ? 12 : 3) == 0)
        draw_batch(line, program);
    else
        program_draw(program);
}

void shards_serve(struct world *world, struct line *line)
{
    struct process *process = line->site->process;
    struct program *program = &clients.programs[process->place][line->number];
    const struct coordinator *coordinator = line->connection != NULL ? line->connection->coordinator : NULL;
    seen[SEEN_LOG_FREE] += coordinator != NULL && coordinator->reading.active && coordinator->reading.compares;
    seen[SEEN_BATCH] += coordinator != NULL && line->connection->stretch > 0;
    seen[SEEN_QUEUED] += coordinator != NULL && coordinator->queues;
    seen[SEEN_RIDER] += coordinator != NULL && line->connection->rider != NULL;
    if (task_goes_on(line))
        return;
    program->may_wait = !process_is_gateway(process);
    hear_program(program, line);
    if (line_connects(line))
        program_begin(program);
    if (!line_is_open(line))
        return;
    if (program->answered == program->count && !process_is_shunned(process))
        go_on(world, line, program);
    program_send(program, line, world->now_ns);
}
