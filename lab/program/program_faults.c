/* Random faults (program_run.h). Each kind that was asked for begins and ends in turn, on its own time. The first
 * begins early, so that a short run has one too. */
#include "base/compare.h"
#include "lab/program/program_run.h"

/* Half of the time a leader comes first. */
static void shuffle(struct run *run, uint32_t order[PROGRAM_NODES_MAX])
{
    uint32_t leader = run->workload->leader != NULL && run_draw(run, 2) == 0 ? run->workload->leader(run) : NOBODY;
    for (uint32_t node = 0; node < run->node_count; node++) {
        uint32_t other = (uint32_t)run_draw(run, node + 1);
        order[node] = order[other];
        order[other] = node;
    }
    for (uint32_t place = 1; place < run->node_count; place++)
        if (order[place] == leader) {
            order[place] = order[0];
            order[0] = leader;
        }
}

static json_t *duration(int64_t time_ns)
{
    return json_sprintf("%lldms", (long long)(whole_ms(time_ns) / NS_PER_MS));
}

static void act(struct run *run, enum verb verb, json_t *arguments, int64_t lasts_ns)
{
    json_array_append_new(arguments, duration(lasts_ns));
    (void)deed_do(run, verb, arguments, &(uint32_t){0});
}

static json_t *nodes_among(const uint32_t *order, uint32_t first, uint32_t end)
{
    json_t *list = json_array();
    while (first < end)
        json_array_append_new(list, json_integer(order[first++] + 1));
    return list;
}

/* One node is alone, a minority is, or two halves have only the node between them in common. */
static void partition(struct run *run, const uint32_t *order, int64_t lasts_ns)
{
    uint32_t count = run->node_count, shape = (uint32_t)run_draw(run, count > 2 ? 3 : 2);
    uint32_t apart = shape == 0 ? 1 : (uint32_t)larger(count / 2, 1);
    json_t *arguments = json_pack("[o]", nodes_among(order, 0, apart));
    if (shape == 2)
        json_array_append_new(arguments, nodes_among(order, apart + 1, count));
    act(run, VERB_CUT, arguments, lasts_ns);
}

/* In virtual time, a node may also crash right after it has sent something, and be back at once. */
static void kill_node(struct run *run, uint32_t node, int64_t lasts_ns)
{
    uint64_t way = run->options->is_virtual ? run_draw(run, 4) : 0;
    int64_t down_ns = way % 2 == 0 ? lasts_ns : (1 + (int64_t)run_draw(run, 10)) * NS_PER_MS;
    if (way < 2)
        act(run, VERB_CRASH, json_pack("[i]", node + 1), down_ns);
    else
        act(run, VERB_CRASH_AFTER, json_pack("[{s:i,s:f},o]", "src", node + 1, "chance", 0.25, duration(down_ns)),
            lasts_ns);
}

/* Where clients repeat their requests, their messages are struck too. */
static void strike_messages(struct run *run, enum verb verb, int64_t lasts_ns)
{
    double chance = 0.125 * (double)(1 + run_draw(run, 4));
    int64_t by_ns = 1 + (int64_t)run_draw(run, (uint64_t)lasts_ns);
    bool with_clients = run->workload->repeats != NULL && run->workload->repeats(run);
    for (int way = 0; way <= with_clients; way++) {
        json_t *pattern = json_pack("{s:f}", "chance", chance);
        if (way == 1)
            json_object_set_new(pattern, verb == VERB_LOSE ? "dest" : "src", json_string("client"));
        act(run, verb, json_pack("[o,o*]", pattern, verb == VERB_LOSE ? NULL : duration(by_ns)), lasts_ns);
    }
}

static void strike(struct run *run, enum program_fault fault, int64_t lasts_ns)
{
    uint32_t order[PROGRAM_NODES_MAX] = {0};
    shuffle(run, order);
    if (fault == PROGRAM_PARTITION)
        partition(run, order, lasts_ns);
    else if (fault >= PROGRAM_LOSS)
        strike_messages(run, VERB_LOSE + (fault - PROGRAM_LOSS), lasts_ns);
    else
        for (uint32_t place = 0, count = 1 + (uint32_t)run_draw(run, (run->node_count + 1) / 2); place < count; place++)
            if (fault == PROGRAM_KILL)
                kill_node(run, order[place], lasts_ns);
            else
                act(run, VERB_PAUSE, json_pack("[i]", order[place] + 1), lasts_ns);
}

static int64_t draw_duration_ns(struct run *run, int64_t mean_ns)
{
    return mean_ns / 2 + (int64_t)run_draw(run, (uint64_t)mean_ns + 1);
}

void faults_schedule(struct run *run)
{
    const struct program_options *options = run->options;
    for (unsigned fault = 0; fault < PROGRAM_FAULTS; fault++)
        run->fault_ns[fault] =
            (options->faults >> fault & 1) == 0
                ? INT64_MAX
                : run->now_ns + draw_duration_ns(run, earlier(options->fault_interval_ns, options->time_ns / 3));
}

int64_t faults_draw(struct run *run)
{
    int64_t next_ns = INT64_MAX;
    for (unsigned fault = 0; fault < PROGRAM_FAULTS; fault++) {
        if (run->fault_ns[fault] <= run->now_ns) {
            int64_t lasts_ns = draw_duration_ns(run, run->options->fault_interval_ns);
            strike(run, fault, lasts_ns);
            run->fault_ns[fault] = run->now_ns + lasts_ns + draw_duration_ns(run, run->options->fault_interval_ns);
        }
        next_ns = earlier(next_ns, run->fault_ns[fault]);
    }
    return next_ns;
}
