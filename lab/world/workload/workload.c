/* The list of workloads (workload.h). */
#include "lab/world/workload/workload.h"

#include <string.h>

#include "base/number.h"
#include "service/directory/kv_groups.h"
#include "service/kv/kv.h"

#define WORKLOAD_LIST(X)                                                                                               \
    X(kv)                                                                                                              \
    X(kv_groups)                                                                                                       \
    X(names)                                                                                                           \
    X(broker)                                                                                                          \
    X(copies)                                                                                                          \
    X(register)                                                                                                        \
    X(desk)                                                                                                            \
    X(account)                                                                                                         \
    X(till)                                                                                                            \
    X(overlay)                                                                                                         \
    X(letters)                                                                                                         \
    X(naming)                                                                                                          \
    X(shapes)                                                                                                          \
    X(coffee)                                                                                                          \
    X(token)                                                                                                           \
    X(own)                                                                                                             \
    X(proposal)                                                                                                        \
    X(job)                                                                                                             \
    X(topic)                                                                                                           \
    X(relay)                                                                                                           \
    X(club)                                                                                                            \
    X(calls)

#define WORKLOAD_DECLARE(name) extern const struct workload name##_workload;
WORKLOAD_LIST(WORKLOAD_DECLARE)

#define WORKLOAD_ADDRESS(name) &name##_workload,
static const struct workload *const workloads[] = {WORKLOAD_LIST(WORKLOAD_ADDRESS) NULL};

/* These are chosen by the option, and not by the service. */
extern const struct workload transactions_workload, locks_workload;
static const char *const names[] = {"strings", "all", "transactions", "locks"};

bool world_workload_find(const char *name, enum world_workload *out)
{
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (strcmp(name, names[i]) == 0) {
            *out = (enum world_workload)i;
            return true;
        }
    }
    return false;
}

const char *world_workload_name(enum world_workload workload)
{
    return names[workload];
}

void world_workload_choose(struct world_options *options, enum world_workload workload)
{
    options->workload = workload;
    if (workload == WORKLOAD_TRANSACTIONS && options->service == &kv_service) {
        options->service = &kv_groups_service;
        options->groups_max = WORKLOAD_GROUPS_MAX;
    }
}

/* A node that lies can tell its clients anything. The world bounds the loss of disks for its first group alone. */
uint32_t world_workload_faults(enum world_workload workload)
{
    if (workload == WORKLOAD_TRANSACTIONS)
        return WORLD_ALL_FAULTS & ~WORLD_AMNESIA;
    return workload == WORKLOAD_LOCKS ? WORLD_ALL_FAULTS : WORLD_FAULTS_ALL;
}

static void ask_nothing(struct world *world, struct client *client, uint32_t node, bool read)
{
    (void)world, (void)client, (void)node, (void)read;
}

const struct workload *workload_of(const struct world_options *options)
{
    static const struct workload idle = {.ask_raw = ask_nothing};
    if (options->workload == WORKLOAD_TRANSACTIONS)
        return &transactions_workload;
    if (options->workload == WORKLOAD_LOCKS)
        return &locks_workload;
    for (const struct workload *const *at = workloads; *at != NULL; at++)
        if (strcmp((*at)->service, options->service->name) == 0)
            return *at;
    return &idle;
}

void workload_say(struct world *world, struct client *client, uint32_t node, const char *text)
{
    world_do(world, &(struct plan_item){.kind = PLAN_REQUEST,
                                        .at_ns = world->now_ns,
                                        .client = client->number,
                                        .node = node,
                                        .text = span_string(text)});
}

struct span workload_keep(struct world *world, struct span bytes)
{
    uint8_t *copy = heap_alloc(world->heap, bytes.size);
    workload_need_room(copy != NULL);
    if (bytes.size > 0)
        memcpy(copy, bytes.data, bytes.size);
    return span_of(copy, bytes.size);
}

bool workload_number(struct span line, char mark, int64_t *out)
{
    return line.size > 3 && line.data[0] == (uint8_t)mark &&
           number_parse_i64(span_of(line.data + 1, line.size - 3), out);
}
