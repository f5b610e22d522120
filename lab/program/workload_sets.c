/* The workloads broadcast and g-set (program_run.h). Their elements are numbers from 0 on.
 *
 * An element is *known* from when it was acknowledged, or first read. It is lost if a final read lacks it. Its latency
 * lasts from when it was known until the last read began that lacked it. */
#include "base/compare.h"
#include "base/panic.h"
#include "base/sort.h"
#include "lab/program/program_run.h"

/* ---- topologies ---- */

static bool are_neighbours(const struct run *run, uint32_t low, uint32_t high)
{
    uint32_t topology = run->options->topology, side = 1;
    while (side * side < run->node_count)
        side++;
    switch (topology) {
    case TOPOLOGY_GRID:
        return high == low + side || (high == low + 1 && high % side != 0);
    case TOPOLOGY_LINE:
        return high == low + 1;
    case TOPOLOGY_TOTAL:
        return true;
    default:
        return (high - 1) / (topology == TOPOLOGY_TREE ? 2 : 2 + topology - TOPOLOGY_TREE2) == low;
    }
}

static json_t *tell_topology(struct run *run)
{
    char name[NAME_SIZE];
    json_t *topology = json_object();
    for (uint32_t node = 0; node < run->node_count; node++) {
        json_t *neighbours = json_array();
        for (uint32_t other = 0; other < run->node_count; other++)
            if (other != node && are_neighbours(run, node < other ? node : other, node < other ? other : node))
                json_array_append_new(neighbours, json_string(place_name(run, other, name)));
        json_object_set_new(topology, place_name(run, node, name), neighbours);
    }
    return json_pack("{s:s,s:o}", "type", "topology", "topology", topology);
}

/* ---- requests ---- */

static bool broadcasts(const struct run *run)
{
    return run->workload == &broadcast_workload;
}

static json_t *ask_read(struct run *)
{
    return json_pack("{s:s}", "type", "read");
}

static json_t *ask(struct run *run, uint32_t)
{
    if (run_draw(run, 2) == 0)
        return ask_read(run);
    return json_pack("{s:s}", "type", broadcasts(run) ? "broadcast" : "add");
}

static const char *complete(struct run *run, uint32_t, json_t *request)
{
    if (!json_has_type(request, "read"))
        json_object_set_new(request, broadcasts(run) ? "message" : "element",
                            json_integer(run_count_up(run, "elements")));
    return NULL;
}

/* NULL unless it is a read that has succeeded. */
static json_t *elements_of(const struct run *run, const struct operation *operation)
{
    bool has_read = operation->outcome == OUTCOME_OK && json_has_type(operation->request, "read");
    return has_read ? json_object_get(operation->reply, broadcasts(run) ? "messages" : "value") : NULL;
}

static const char *hear(struct run *run, const struct operation *operation)
{
    if (!json_has_type(operation->request, "read"))
        return NULL;
    json_t *elements = elements_of(run, operation), *element;
    size_t place;
    json_array_foreach (elements, place, element)
        if (!json_is_integer(element) || json_integer_value(element) < 0 ||
            json_integer_value(element) >= json_integer_at(run->memory, "elements"))
            run_blame(run, operation, "A read has returned %s, which no client has sent.", json_text(element));
    return json_is_array(elements) ? NULL : broadcasts(run) ? "an array `messages`" : "an array `value`";
}

/* ---- judging ---- */

struct element {
    const struct operation *added, *lacking; /* the second: a final read */
    const struct operation *seen;            /* by this read, the latest so far */
    int64_t known_ns, missed_ns;
};

static void follow(const struct run *run, struct element *elements, size_t count)
{
    FOR_OPERATIONS (each, run) {
        json_t *added = json_object_get(each->request, broadcasts(run) ? "message" : "element"), *read;
        size_t place;
        if (added != NULL) {
            struct element *element = &elements[json_integer_value(added)];
            element->added = each;
            element->known_ns = earlier(element->known_ns, each->outcome == OUTCOME_OK ? each->ended_ns : INT64_MAX);
        }
        json_array_foreach (elements_of(run, each), place, read) {
            struct element *element = &elements[json_integer_value(read)];
            element->known_ns = earlier(element->known_ns, each->ended_ns);
            element->seen = each;
        }
        for (place = 0; elements_of(run, each) != NULL && place < count; place++) {
            if (elements[place].seen == each)
                continue;
            elements[place].missed_ns = each->began_ns;
            elements[place].lacking = each->is_final ? each : elements[place].lacking;
        }
    }
}

static void judge(struct run *run)
{
    size_t count = (size_t)json_integer_at(run->memory, "elements"), known = 0, lost = 0, first_lost = 0;
    struct element *elements = heap_alloc(run->heap, (count + 1) * sizeof *elements);
    uint64_t *latencies = heap_alloc(run->heap, (count + 1) * sizeof *latencies);
    invariant(elements != NULL && latencies != NULL, "PROGRAM there is memory for the elements");
    for (size_t place = 0; place < count; place++)
        elements[place] = (struct element){.known_ns = INT64_MAX};
    follow(run, elements, count);
    for (size_t place = count; place-- > 0;) {
        const struct element *element = &elements[place];
        if (element->seen != NULL && element->added->outcome == OUTCOME_FAILED)
            run_blame(run, element->added, "A read has returned %zu, although its request had definitely failed.",
                      place);
        if (element->known_ns != INT64_MAX && element->lacking != NULL)
            lost++, first_lost = place;
        else if (element->known_ns != INT64_MAX)
            latencies[known++] = (uint64_t)later(element->missed_ns - element->known_ns, 0);
    }
    sort_u64(latencies, known);
    uint64_t median_ns = known > 0 ? latencies[known / 2] : 0;
    if (known > 0)
        fprintf(run->out, "time until an element was in every read: median %.0f ms, longest %.0f ms\n",
                (double)median_ns / NS_PER_MS, (double)latencies[known - 1] / NS_PER_MS);
    if (lost == 0)
        return;
    const struct element *first = &elements[first_lost];
    run_blame(run, first->added, "%zu of %zu elements were lost. The first is %zu, which the final read of n%u lacks.",
              lost, lost + known, first_lost, first->lacking->node + 1);
    run->blamed_ns += 3 * run->options->latency_ns + 50 * NS_PER_MS; /* so that a diagram shows where it went */
}

const struct workload broadcast_workload = {"[{'type':'broadcast'},{'type':'read'}]",
                                            complete,
                                            .set_up = tell_topology,
                                            .ask = ask,
                                            .ask_finally = ask_read,
                                            .hear = hear,
                                            .judge = judge};
const struct workload set_workload = {
    "[{'type':'add'},{'type':'read'}]", complete, .ask = ask, .ask_finally = ask_read, .hear = hear, .judge = judge};
