/* The remedies for packets that are lost in bursts: interleaving and forward error correction (stream.h). */
#include <math.h>
#include <stdlib.h>

#include "lab/measure/stream.h"
#include "lab/media/protection.h"

enum { K = 4, DEPTH_MAX = 16, DEPTH_HEARD = 8 };

static const struct bursty_link LINK = {.loss = 0.05, .burst = 3};

static bool carry(const struct protection *protection, struct frames *frames, struct random *random)
{
    uint32_t slots = protection_slot_count(protection, frames->count);
    bool *lost = malloc(slots * sizeof *lost);
    if (lost == NULL)
        return false;
    bursty_link_draw(&LINK, lost, slots, random);
    bool carried = protection_carry(protection, frames, lost);
    free(lost);
    return carried;
}

static uint64_t content_of(uint32_t frame)
{
    return (frame + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);
}

/* Also checks that each frame which is played has the bytes that were sent. */
static void run_trials(struct stream_bench *bench, const struct protection *protection, struct mean *loss,
                       struct mean *gap_ms)
{
    struct frames *frames = &bench->frames;
    *loss = *gap_ms = (struct mean){0};
    for (int trial = 0; trial < STREAM_TRIALS; trial++) {
        frames_record(frames);
        for (uint32_t i = 0; i < frames->count; i++)
            store_u64(frames->bytes + i * frames->size, content_of(i));
        bench->has_memory &= carry(protection, frames, &bench->random);
        for (uint32_t i = 0; i < frames->count; i++)
            bench->agrees &= frames->at_ns[i] == FRAME_LOST ||
                             load_u64(frames->bytes + i * frames->size) == content_of(i);
        struct gaps gaps = frames_gaps(frames);
        mean_add(loss, stream_loss(frames));
        if (gaps.count > 0)
            mean_add(gap_ms, (double)FRAME_MS * gaps.lost / gaps.count);
    }
}

/* ---- interleaving ---- */

/* A gap ends where a lost frame is followed by one that arrives. Neighbours in a row are sent `depth` slots apart. */
static double gap_theory_ms(uint32_t depth)
{
    double in_row = bursty_link_chance(&LINK, true, depth), to_next_block = bursty_link_chance(&LINK, true, 1);
    double to_next_row = bursty_link_chance(&LINK, true, (K - 1) * depth - 1);
    double goes_on = (depth * (K - 1) * in_row + (depth - 1) * to_next_row + to_next_block) / (depth * K);
    return FRAME_MS / (1 - goes_on);
}

static void measure_interleaving(struct stream_bench *bench)
{
    *bench->plot = (struct plot){.title = "Interleaving", .x = {"depth", false}, .y = {"mean gap, ms", false}};
    fprintf(
        bench->options->tables,
        "Interleaving. The link loses %.0f %% of the packets, in bursts of %.0f on average. A row has %d frames.\n\n",
        100 * LINK.loss, LINK.burst, K);
    table_row(&bench->table, "depth\t%% lost\tmean gap, ms\tadded delay, ms");
    struct mean loss, gap_ms, plain_gap_ms = {0};
    for (uint32_t depth = 1; depth <= DEPTH_MAX; depth *= 2) {
        const struct protection protection = {depth, K, 0};
        double delay_ms = protection_delay(&protection) * FRAME_MS,
               delay_theory = 2.0 * (depth - 1) * (K - 1) * FRAME_MS;
        run_trials(bench, &protection, &loss, &gap_ms);
        plain_gap_ms = depth == 1 ? gap_ms : plain_gap_ms;
        stream_compare(bench, NULL, 0, &loss, 100 * LINK.loss, 0);
        stream_compare(bench, STREAM_WITHOUT, depth, &plain_gap_ms, LINK.burst * FRAME_MS, 0);
        stream_compare(bench, STREAM_WITH, depth, &gap_ms, gap_theory_ms(depth), 0);
        bench->agrees &= delay_ms == delay_theory;
        table_row(&bench->table, "%u\t%.2f (%.2f)\t%.2f (%.2f)\t%.0f (%.0f)", depth, loss.value, 100 * LINK.loss,
                  gap_ms.value, gap_theory_ms(depth), delay_ms, delay_theory);
    }
}

static bool send_interleaved(struct frames *frames, bool remedied, struct random *random)
{
    return carry(&(struct protection){remedied ? DEPTH_HEARD : 1, K, 0}, frames, random);
}

const struct remedy interleaving_remedy = {
    "interleaving", {"in order", "at depth 8"}, measure_interleaving, .send = send_interleaved};

/* ---- forward error correction ---- */

/* The sum over all fates of a row's packets. If more than m are lost, the lost frames among them stay lost. */
static double loss_theory(uint32_t depth, uint32_t m)
{
    double lost = 0;
    for (uint32_t fates = 0; fates < 1U << (K + m); fates++) {
        double chance = 1, next = LINK.loss;
        for (uint32_t i = 0; i < K + m; i++) {
            bool is_lost = (fates >> i & 1) != 0;
            chance *= is_lost ? next : 1 - next;
            next = bursty_link_chance(&LINK, is_lost, depth);
        }
        if ((uint32_t)__builtin_popcount(fates) > m)
            lost += chance * __builtin_popcount(fates % (1U << K));
    }
    return 100 * lost / K;
}

static void measure_parity(struct stream_bench *bench)
{
    static const char *const LINES[] = {STREAM_WITHOUT, "with half as much parity", STREAM_WITH};
    *bench->plot = (struct plot){
        .title = "Forward error correction", .x = {"depth of interleaving", false}, .y = {"% lost", true}};
    fprintf(bench->options->tables,
            "Forward error correction, on the same link. Each row of %d frames gets m frames of parity.\n\n", K);
    table_row(&bench->table, "depth\t%% lost: m = 0\tm = 1\tm = 2\tadded delay with m = 2, ms");
    /* Where few rows fail, the trials' scatter says little, so a few rows more or less are allowed. */
    double slack = 100.0 * 3 * K / STREAM_TRIALS / bench->frames.count;
    for (uint32_t depth = 1; depth <= DEPTH_MAX; depth *= 2) {
        char cells[3][32];
        for (uint32_t m = 0; m < 3; m++) {
            struct mean loss, gap_ms;
            run_trials(bench, &(struct protection){depth, K, m}, &loss, &gap_ms);
            stream_compare(bench, LINES[m], depth, &loss, loss_theory(depth, m), slack);
            snprintf(cells[m], sizeof cells[m], "%.2f (%.2f)", loss.value, loss_theory(depth, m));
        }
        table_row(&bench->table, "%u\t%s\t%s\t%s\t%.0f", depth, cells[0], cells[1], cells[2],
                  protection_delay(&(struct protection){depth, K, 2}) * FRAME_MS);
    }
}

static bool send_with_parity(struct frames *frames, bool remedied, struct random *random)
{
    return carry(&(struct protection){DEPTH_HEARD, K, remedied ? 2 : 0}, frames, random);
}

const struct remedy parity_remedy = {
    "parity", {"at depth 8", "at depth 8, with m = 2"}, measure_parity, .send = send_with_parity};
