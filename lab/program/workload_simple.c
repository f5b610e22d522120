/* The workloads echo and unique-ids (program_run.h). */
#include <stdlib.h>

#include "base/panic.h"
#include "lab/program/program_run.h"

static json_t *ask_echo(struct run *run, uint32_t)
{
    return json_pack("{s:s,s:o}", "type", "echo", "echo", json_sprintf("Please echo %u", (unsigned)run_draw(run, 128)));
}

static const char *hear_echo(struct run *, const struct operation *operation)
{
    bool is_same = json_equal(json_object_get(operation->reply, "echo"), json_object_get(operation->request, "echo"));
    return is_same ? NULL : "the `echo` of its request";
}

const struct workload echo_workload = {"[{'type':'echo','echo':'text'}]", .ask = ask_echo, .hear = hear_echo};

static json_t *ask_id(struct run *, uint32_t)
{
    return json_pack("{s:s}", "type", "generate");
}

/* The run's memory has the operation that got each id. */
static const char *hear_id(struct run *run, const struct operation *operation)
{
    if (json_object_get(operation->reply, "id") == NULL)
        return "an `id`";
    char *id = json_dumps(json_object_get(operation->reply, "id"), JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);
    invariant(id != NULL, "PROGRAM there is memory for an id");
    if (json_object_get(run->memory, id) != NULL) {
        const struct operation *first = &run->operations[json_integer_at(run->memory, id)];
        run_blame(run, operation, "The id %.200s is not unique: n%u gave it out at %.3f s.", id, first->node + 1,
                  (double)first->ended_ns / NS_PER_S);
    }
    json_object_set_new(run->memory, id, json_integer(operation - run->operations));
    free(id);
    return NULL;
}

const struct workload ids_workload = {"[{'type':'generate'}]", .ask = ask_id, .hear = hear_id};
