/* Clients of services that RESP does not reach: they hand encoded commands to a node and hear its answers.
 *
 * A stand-in for a library embedded in the application's process: no connection, and when the process dies, the client
 * in it forgets what it asked. */
#include "base/panic.h"
#include "contract/command.h"
#include "lab/world/world_state.h"

static const struct service_command *find(const struct world *world, const struct words *words)
{
    const struct service_command *command = service_command_find(world->options.service->commands, words->list[0]);
    return command != NULL && service_command_takes(command, words->count - 1) ? command : NULL;
}

bool raw_request(struct world *world, struct client *client, uint32_t place, struct span text,
                 const struct words *words)
{
    struct process *process = &world->processes[place];
    const struct service_command *command = find(world, words);
    if (command == NULL || !process->up || process->paused_until_ns > world->now_ns ||
        !node_request_room(process->node, WORLD_GROUP, command->read))
        return false;
    struct buffer *out = node_request_begin(process->node, WORLD_GROUP, command->read);
    size_t at = command_begin(out, command->op, 0, (uint16_t)(words->count - 1));
    invariant(at != SIZE_MAX, "a request has room in the node's heap");
    for (uint32_t i = 1; i < words->count; i++)
        invariant(command_argument(out, words->list[i]), "a request has room in the node's heap");
    command_end(out, at);
    client->requests++;
    if (world->options.ear.answered != NULL)
        request_expect(world, client, EXPECTED_ANSWER, place, text);
    node_request_commit(process->node, WORLD_GROUP, command->read, client->requests << 8 | client->number);
    process_wake(process, world->now_ns);
    return true;
}

/* Answers come in any order. */
static void tell(struct world *world, struct client *client, uint32_t place, uint64_t number,
                 const struct answer *answer)
{
    const struct world_ear *ear = &world->options.ear;
    struct expectations *waiting = &client->waiting;
    for (uint32_t i = waiting->first; i < waiting->count && ear->answered != NULL; i++) {
        const struct expected *expected = &waiting->list[i];
        if (expected->number != number)
            continue;
        struct world_answer told = {
            .client = client->number,
            .place = place,
            .number = number,
            .asked_ns = expected->asked_ns,
            .answered_ns = world->now_ns,
            .kind = answer->kind == ANSWER_VALUE ? WORLD_ANSWER_VALUE : WORLD_ANSWER_ERROR,
            .request = expected->request,
            .bytes = answer->bytes,
        };
        waiting->list[i] = waiting->list[--waiting->count];
        ear->answered(ear->context, world, &told);
        return;
    }
}

static void on_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    struct process *process = context;
    struct world *world = process->world;
    struct client *client = &world->clients[cookie & 0xff];
    if (answer->kind == ANSWER_VALUE && world->healed)
        client->wrote_after_heal = true;
    world->hash ^= cookie;
    tell(world, client, process->place, cookie >> 8, answer);
}

void raw_door(struct process *process)
{
    struct node_door door = {.context = process, .answer = on_answer};
    node_set_door(process->node, &door);
}
