/* The machines are small, and one key takes more than half of their memory for data. An operator then asks for the
 * first split, and sometimes cancels it. Once all has healed, the split must end and a setting must change. Then the
 * key is deleted, and the next split must take the last slots from `default`.
 *
 *     OVERSIZED  a key that is too large to move stops no split for ever, and stays whole */
#include "lab/mix/feature.h"
#include "lab/world/world_greed.h"
#include "node/memory_margin.h"
#include "node/node_balance.h"
#include "service/directory/directory_transfers.h"

enum { MEMORY_FACTOR = 2, KEY_PERCENT = 62, THINK_MS = 100 };

/* Each is repeated until it has succeeded. */
enum step { WRITES, SPLITS, CANCELS, AWAITS_END, SETS, MEASURES, DELETES, SPLITS_AGAIN, AWAITS_SHARDS, IS_DONE };

static struct {
    enum step step;
    struct line *line; /* that waits for a reply, or NULL */
    uint64_t key_bytes;
    uint32_t transfer; /* the latest that any node has listed */
    bool has_stayed;
} run;

/* These split, fill the memory or replace the cluster themselves, or take a refusal for lack of memory for a loss.
 * Between distant nodes such a run would take ten times as long. */
static bool is_left_out(const struct mix *mix)
{
    return (mix->features & (FEATURE_BIT(shards) | FEATURE_BIT(memory) | FEATURE_BIT(reserves) | FEATURE_BIT(large) |
                             FEATURE_BIT(etcd) | FEATURE_BIT(mqtt) | FEATURE_BIT(upgrade) | FEATURE_BIT(backups) |
                             FEATURE_BIT(distance))) != 0;
}

static void configure(struct mix *mix)
{
    memset(&run, 0, sizeof run);
    run.step = is_left_out(mix) ? IS_DONE : WRITES;
    run.key_bytes = memory_for_data(MEMORY_FACTOR * GREED_MEMORY_BYTES) / 100 * KEY_PERCENT;
    mix->options.greedy |= !is_left_out(mix);
}

static void start(struct mix *mix)
{
    if (is_left_out(mix))
        return;
    clients.may_lack_memory = true;
    for (uint32_t place = 0; place < mix->world->node_count; place++) {
        mix->world->processes[place].spec.tuning.work_factor = 0;
        mix->world->processes[place].options.memory_bytes *= MEMORY_FACTOR;
    }
}

static bool default_has_slots(const struct mix *mix)
{
    const struct directory *directory = newest_directory(mix->world);
    return directory == NULL || directory_may_own_slots(directory, 0);
}

static void hear(struct mix *mix, const char *reply)
{
    if (reply[0] == '-' && !(run.step == SPLITS_AGAIN && !default_has_slots(mix)))
        return;
    if (run.step == MEASURES && number_in(span_string(reply)) != run.key_bytes)
        world_fail(mix->world, "OVERSIZED", "the large key has the length %s", reply);
    run.has_stayed |= run.step == SETS && default_has_slots(mix);
    run.step += run.step == SPLITS && draw(3) != 0 ? 2 : 1;
    mix->backlog_ns = mix->world->now_ns;
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    static const char *const commands[IS_DONE + 1] = {[SPLITS] = "SHARD.SPLIT INTO 2",
                                                      [CANCELS] = "SHARD.CANCEL",
                                                      [SETS] = "CONFIG SET lfu-log-factor 11",
                                                      [MEASURES] = "STRLEN oversized",
                                                      [DELETES] = "DEL oversized",
                                                      [SPLITS_AGAIN] = "SHARD.SPLIT default"};
    char reply[SITE_ANSWER_SIZE];
    (void)which;
    if (run.line == line && line_hear(line, reply)) {
        hear(mix, reply);
        run.line = NULL;
    }
    if (run.line != NULL || (run.step != WRITES && commands[run.step] == NULL) ||
        !mix_is_due(THINK_MS * mix->world->node_count) || !(line_connects(line) || line_is_open(line)))
        return;
    run.line = line;
    if (run.step == WRITES)
        line_say(line, "SETRANGE oversized %llu x\n", (unsigned long long)run.key_bytes - 1);
    else
        line_say(line, "%s\n", commands[run.step]);
}

static bool knows_of_split(const struct process *process)
{
    const struct directory *directory = node_directory(process->node);
    struct goal_entry goal;
    bool is_halted = false;
    for (uint64_t place = 0; node_goal_at(process->node, place, &goal); place++)
        is_halted |= goal.kind == GOAL_HALTED;
    return !process->removed &&
           (directory->transfer_count > 0 || (!is_halted && directory_may_own_slots(directory, 0)));
}

/* A split around the key needs a few transfers, and each may wait before it fails. */
static void act(struct mix *mix)
{
    enum { TRANSFERS_MAX = 12 };
    const struct directory *directory = newest_directory(mix->world);
    if (run.line != NULL && (!line_is_open(run.line) || run.line->site->process->removed))
        run.line = NULL;
    if (run.step != IS_DONE && directory != NULL && directory->latest_transfer > run.transfer) {
        run.transfer = directory->latest_transfer;
        mix->backlog_ns = run.transfer <= TRANSFERS_MAX ? mix->world->now_ns : mix->backlog_ns;
    }
    if (mix->world->healed && (run.step == AWAITS_END ? !mix_any_node(mix, knows_of_split)
                                                      : run.step == AWAITS_SHARDS && !default_has_slots(mix)))
        run.step++;
}

static bool has_occurred(const struct mix *mix)
{
    (void)mix;
    return run.has_stayed;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    if (run.step == AWAITS_END || run.step == AWAITS_SHARDS)
        return UNSETTLED("OVERSIZED the first split does not end %s the large key",
                         run.step == AWAITS_END ? "with" : "without");
    return run.step == IS_DONE || UNSETTLED("OVERSIZED the operator's step %d keeps failing", (int)run.step);
}

const struct feature oversized_feature = {.name = "oversized",
                                          .evidence = "a split left a key that was too large to move",
                                          .percent = 60,
                                          .configure = configure,
                                          .start = start,
                                          .line_count = 1,
                                          .talk = talk,
                                          .act = act,
                                          .has_occurred = has_occurred,
                                          .has_settled = has_settled};
