/* Partitions, kills and pauses (program_run.h). Each kind that was asked for begins and ends in turn, on its own time.
 * The first begins early, so that a short run has one too. */
#include "base/compare.h"
#include "lab/program/program_run.h"

static void shuffle(struct run *run, uint32_t order[PROGRAM_NODES_MAX])
{
    for (uint32_t node = 0; node < run->node_count; node++) {
        uint32_t other = (uint32_t)run_draw(run, node + 1);
        order[node] = node;
        order[node] = order[other];
        order[other] = node;
    }
}

/* One node is alone, a minority is, or two halves have only the node between them in common. */
static void partition(struct run *run, const uint32_t *order)
{
    uint32_t count = run->node_count, shape = (uint32_t)run_draw(run, count > 2 ? 3 : 2);
    uint32_t apart = shape == 0 ? 1 : count / 2, others = apart + (shape == 2);
    char names[PROGRAM_NODES_MAX * sizeof " n100"] = "";
    size_t size = 0;
    for (uint32_t one = 0; one < apart; one++) {
        size += (size_t)snprintf(names + size, sizeof names - size, "n%u ", order[one] + 1);
        for (uint32_t other = others; other < count; other++)
            run->is_cut[order[one]][order[other]] = run->is_cut[order[other]][order[one]] = true;
    }
    if (shape == 2)
        run_mark(run, NOBODY, WORLD_MARK_CUT, "%scut off from all but n%u", names, order[apart] + 1);
    else
        run_mark(run, NOBODY, WORLD_MARK_CUT, "%scut off", names);
}

static void strike(struct run *run, enum program_fault fault)
{
    uint32_t order[PROGRAM_NODES_MAX] = {0};
    shuffle(run, order);
    run->fault_count++;
    if (fault == PROGRAM_PARTITION) {
        partition(run, order);
        return;
    }
    for (uint32_t left = 1 + (uint32_t)run_draw(run, (run->node_count + 1) / 2); left-- > 0;) {
        const struct process *process = &run->processes[order[left]];
        if (process->pid != 0 && fault == PROGRAM_KILL)
            process_kill(run, order[left]);
        else if (process->pid != 0)
            process_pause(run, order[left], true);
    }
}

static void mend(struct run *run, enum program_fault fault)
{
    if (fault == PROGRAM_PARTITION) {
        memset(run->is_cut, 0, sizeof run->is_cut);
        run_mark(run, NOBODY, WORLD_MARK_HEALED, "the network is whole again");
    }
    for (uint32_t node = 0; node < run->node_count; node++)
        if (fault == PROGRAM_KILL && run->processes[node].pid == 0)
            process_start(run, node);
        else if (fault == PROGRAM_PAUSE && run->processes[node].is_paused)
            process_pause(run, node, false);
}

static int64_t draw_time_ns(struct run *run, int64_t mean_ns)
{
    return run->now_ns + mean_ns / 2 + (int64_t)run_draw(run, (uint64_t)mean_ns + 1);
}

void faults_begin(struct run *run)
{
    const struct program_options *options = run->options;
    for (unsigned fault = 0; fault < PROGRAM_FAULTS; fault++)
        run->fault_ns[fault] = (options->faults >> fault & 1) == 0
                                   ? INT64_MAX
                                   : draw_time_ns(run, earlier(options->fault_interval_ns, options->time_ns / 3));
}

int64_t faults_turn(struct run *run)
{
    int64_t next_ns = INT64_MAX;
    for (unsigned fault = 0; fault < PROGRAM_FAULTS; fault++) {
        if (run->fault_ns[fault] <= run->now_ns) {
            (run->is_struck[fault] ? mend : strike)(run, fault);
            run->is_struck[fault] = !run->is_struck[fault];
            run->fault_ns[fault] = draw_time_ns(run, run->options->fault_interval_ns);
        }
        next_ns = earlier(next_ns, run->fault_ns[fault]);
    }
    return next_ns;
}

void faults_end(struct run *run)
{
    for (unsigned fault = 0; fault < PROGRAM_FAULTS; fault++)
        if (run->is_struck[fault])
            mend(run, fault);
}
