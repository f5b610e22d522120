/* LOCKSTEP PROBE (front_probe.h). */
#include "access/figure_writer.h"
#include "base/array.h"
#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/info/info_state.h"
#include "front/resp/shards/shard_status.h"
#include "node/capabilities.h"

enum { ERROR_SIZE = 120 };

struct probe {
    uint32_t group;
    uint32_t error_size; /* 0: the read is still waiting */
    int64_t begun_ns;
    char error[ERROR_SIZE];
};

static struct probe *probe_of(const struct probes *probes, uint32_t group)
{
    for (uint32_t i = 0; i < probes->count; i++)
        if (probes->list[i].group == group)
            return &probes->list[i];
    return NULL;
}

static void note_error(struct probe *probe, struct span error)
{
    probe->error_size = error.size < ERROR_SIZE ? (uint32_t)error.size : ERROR_SIZE;
    memcpy(probe->error, error.data, probe->error_size);
}

/* Any reply of the service shows that the group works, even the error of a service that has no keys to count. */
static void on_answer(const struct ask *ask, const struct answer *answer)
{
    struct probes *probes = ask->context;
    struct probe *probe = probe_of(probes, ask->group);
    if (answer->kind == ANSWER_VALUE)
        *probe = probes->list[--probes->count];
    else
        note_error(probe, answer->bytes.size > 0 ? answer->bytes : span_string("the read got no reply"));
}

/* An idle group is left asleep. A gateway cannot tell which groups are idle, so it reads only in `default`. */
static bool is_worth_reading(const struct front *front, uint32_t group)
{
    struct node_group_status status;
    if (!node_group_status(front->node, group, &status) || shard_is_reserved(front, group))
        return false;
    if (!node_can(front->node)->keep_data)
        return group == 0;
    return !status.rests && protocol_is_consensus(status.spec->protocol);
}

/* False if memory is lacking. */
static bool begin_read(struct front *front, uint32_t group, struct span command)
{
    struct probes *probes = &info_of(front)->probes;
    if (!array_reserve(front->heap, &probes->list, &probes->capacity, probes->count + 1))
        return false;
    struct probe *probe = &probes->list[probes->count++];
    *probe = (struct probe){.group = group, .begun_ns = front->now_ns};
    const struct ask ask = {.group = group, .read = true, .command = command, .done = on_answer, .context = probes};
    const char *error = node_request_room(front->node, group, true) ? ask_once(&front->access, &ask, NULL)
                                                                    : "too many reads are waiting";
    if (error != NULL)
        note_error(probe, span_string(error));
    return true;
}

static bool start(struct front *front)
{
    struct probes *probes = &info_of(front)->probes;
    for (uint32_t i = probes->count; i > 0; i--)
        if (probes->list[i - 1].error_size > 0)
            probes->list[i - 1] = probes->list[--probes->count];
    buffer_clear(&front->text);
    bool good = access_compose(&front->text, OP_DBSIZE, NULL, 0);
    for (uint32_t place = 0, group; good && node_group_number(front->node, place, &group); place++)
        if (is_worth_reading(front, group) && probe_of(probes, group) == NULL)
            good = begin_read(front, group, buffer_span(&front->text));
    return good;
}

static void print_result(const struct front *front, struct buffer *out)
{
    const struct probes *probes = &info_of(front)->probes;
    front_print(out, "[");
    for (uint32_t i = 0; i < probes->count; i++)
        FIGURES_OBJECT (out) {
            const struct probe *probe = &probes->list[i];
            figure_put(out, .group, probe->group);
            figure_put(out, .age_ms, (front->now_ns - probe->begun_ns) / NS_PER_MS);
            figure_put(out, .error, span_of(probe->error, probe->error_size));
        }
    front_print(out, "]");
}

enum front_outcome front_lockstep_probe(struct front_call *call)
{
    struct front *front = call->front;
    buffer_clear(&front->value);
    if (front_same(call_argument(call, 2), "result")) {
        buffer_clear(&front->text);
        print_result(front, &front->text);
        (void)reply_bulk(&front->value, buffer_span(&front->text));
    } else if (!front_same(call_argument(call, 2), "start")) {
        return front_refuse(call, "ERR LOCKSTEP PROBE takes START or RESULT");
    } else if (start(front)) {
        (void)reply_simple(&front->value, "OK");
    } else {
        return front_refuse(call, "OOM no memory left to hold the request");
    }
    connection_answer_new(call->connection, buffer_span(&front->value));
    return FRONT_DONE;
}
