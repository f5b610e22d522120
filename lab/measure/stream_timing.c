/* The remedies for frames that come at the wrong time: a token bucket, priorities and a jitter buffer (stream.h). */
#include <math.h>

#include "base/time.h"
#include "lab/measure/stream.h"
#include "lab/media/timing.h"

static const double EXACT = 1e-9;

struct delays {
    double mean_ms, most_ms;
};

/* Of the frames that are not lost. */
static struct delays delays_of(const struct frames *frames)
{
    struct mean mean = {0};
    double most = 0;
    for (uint32_t i = 0; i < frames->count; i++) {
        if (frames->at_ns[i] == FRAME_LOST)
            continue;
        double ms = (double)frames_delay_ns(frames, i) / NS_PER_MS;
        mean_add(&mean, ms);
        most = ms > most ? ms : most;
    }
    return (struct delays){mean.value, most};
}

/* ---- the token bucket ---- */

enum { BURST = 40, ROOM = 8 };

/* A depth of 0 stands for no bucket. Returns the longest wait in the bucket, in ms. */
static double shape(struct frames *frames, uint32_t depth)
{
    int64_t most_ns = 0;
    encoder_burst(frames, BURST);
    if (depth > 0)
        token_bucket(frames, FRAME_NS, depth);
    for (uint32_t i = 0; i < frames->count; i++) {
        int64_t waited_ns = frames->at_ns[i] - frames->at_ns[i - i % BURST];
        most_ns = waited_ns > most_ns ? waited_ns : most_ns;
    }
    router_drop_tail(frames, FRAME_NS / 2, ROOM);
    return (double)most_ns / NS_PER_MS;
}

static void measure_bucket(struct stream_bench *bench)
{
    static const uint32_t DEPTHS[] = {1, 4, ROOM, 16, 24, 32, BURST};
    *bench->plot = (struct plot){.title = "Token bucket", .x = {"depth in packets", false}, .y = {"% lost", false}};
    fprintf(
        bench->options->tables,
        "Token bucket. An encoder emits %d packets at once. A router has room for %d, and twice the stream's rate.\n"
        "Tokens come at the stream's rate.\n\n",
        BURST, ROOM);
    table_row(&bench->table, "depth\t%% lost\tlongest wait in the bucket, ms");
    frames_record(&bench->frames);
    (void)shape(&bench->frames, 0);
    const struct mean unshaped = {.value = stream_loss(&bench->frames)};
    double unshaped_theory = 100.0 * (BURST - ROOM) / BURST;
    for (size_t i = 0; i < sizeof DEPTHS / sizeof *DEPTHS; i++) {
        frames_record(&bench->frames);
        double depth = DEPTHS[i], waited_ms = shape(&bench->frames, DEPTHS[i]);
        double loss_theory = 100 * fmax(0, depth - ROOM) / BURST, wait_theory = (BURST - depth) * FRAME_MS;
        const struct mean loss = {.value = stream_loss(&bench->frames)};
        stream_compare(bench, STREAM_WITHOUT, depth, &unshaped, unshaped_theory, EXACT);
        stream_compare(bench, STREAM_WITH, depth, &loss, loss_theory, EXACT);
        bench->agrees &= waited_ms == wait_theory;
        table_row(&bench->table, "%.0f\t%.0f (%.0f)\t%.0f (%.0f)", depth, loss.value, loss_theory, waited_ms,
                  wait_theory);
    }
    table_row(&bench->table, "no bucket\t%.0f (%.0f)\t0 (0)", unshaped.value, unshaped_theory);
}

static bool send_shaped(struct frames *frames, bool remedied, struct random *random)
{
    (void)random;
    (void)shape(frames, remedied ? ROOM : 0);
    return true;
}

const struct remedy bucket_remedy = {
    "bucket", {"in bursts of 40", "through a bucket of 8"}, measure_bucket, .send = send_shaped};

/* ---- priorities ---- */

enum { OWN_US = 10, OTHER_MS = 2, DEADLINE_MS = 10 };

static struct shared_router router_at(double load, bool stream_first)
{
    return (struct shared_router){OWN_US * NS_PER_US, OTHER_MS * NS_PER_MS, load, stream_first};
}

/* By Pollaczek and Khinchine, and with priority by Cobham. Both take the stream for a Poisson process too, which
 * matters little because it is a small part of the load. */
static double delay_theory_ms(double load, bool stream_first)
{
    double own_ms = OWN_US / 1000.0, own_load = own_ms / FRAME_MS, residual = (load * OTHER_MS + own_load * own_ms) / 2;
    return own_ms + residual / (1 - own_load - (stream_first ? 0 : load));
}

static void measure_priority(struct stream_bench *bench)
{
    static const double LOADS[] = {0.2, 0.4, 0.6, 0.8, 0.9};
    *bench->plot = (struct plot){
        .title = "Priorities", .x = {"% of the link that others use", false}, .y = {"mean delay, ms", false}};
    fprintf(bench->options->tables,
            "Priorities. The stream shares a link with other packets, which come at random and take %d ms each.\n"
            "The delays are the stream's, in ms.\n\n",
            OTHER_MS);
    table_row(&bench->table, "other load\tin turn: mean\tlongest\tstream first: mean\tlongest");
    for (size_t i = 0; i < sizeof LOADS / sizeof *LOADS; i++) {
        struct mean means[2] = {{0}};
        double most[2] = {0}, theory[2] = {0}, bound = OTHER_MS + OWN_US / 1000.0;
        for (int first = 0; first < 2; first++) {
            const struct shared_router router = router_at(LOADS[i], first);
            for (int trial = 0; trial < STREAM_TRIALS; trial++) {
                frames_record(&bench->frames);
                router_share(&bench->frames, &router, &bench->random);
                const struct delays delays = delays_of(&bench->frames);
                mean_add(&means[first], delays.mean_ms);
                most[first] = fmax(most[first], delays.most_ms);
            }
            theory[first] = delay_theory_ms(LOADS[i], first);
            stream_compare(bench, first ? STREAM_WITH : STREAM_WITHOUT, 100 * LOADS[i], &means[first], theory[first],
                           0.01 * theory[first]);
        }
        bench->agrees &= most[1] <= bound + EXACT;
        table_row(&bench->table, "%.0f %%\t%.2f (%.2f)\t%.1f\t%.2f (%.2f)\t%.2f (%.2f)", 100 * LOADS[i], means[0].value,
                  theory[0], most[0], means[1].value, theory[1], most[1], bound);
    }
}

static bool send_beside_others(struct frames *frames, bool remedied, struct random *random)
{
    const struct shared_router router = router_at(0.9, remedied);
    router_share(frames, &router, random);
    jitter_buffer(frames, DEADLINE_MS * NS_PER_MS);
    return true;
}

const struct remedy priority_remedy = {"priority",
                                       {"in turn at 90 % load, due in 10 ms", "first at 90 % load, due in 10 ms"},
                                       measure_priority,
                                       .send = send_beside_others};

/* ---- the jitter buffer ---- */

enum { JITTER_MS = 10, SPURT = 200 };

/* An exponential delay deviates from its mean by 2/e of that mean on average. The formula leaves out that the estimate
 * scatters, which makes a few more frames late. */
static void measure_adaptive(struct stream_bench *bench)
{
    double factor = 1 + 8 / M_E, late_theory = 100 * exp(-factor);
    fprintf(bench->options->tables, "A buffer that chooses its delay anew for each talk spurt of %d ms:\n\n",
            SPURT * FRAME_MS);
    table_row(&bench->table, "mean jitter, ms\tmean delay, ms\t%% too late");
    for (int jitter_ms = JITTER_MS / 2; jitter_ms <= 2 * JITTER_MS; jitter_ms *= 2) {
        struct mean delay = {0}, late = {0};
        for (int trial = 0; trial < STREAM_TRIALS; trial++) {
            frames_record(&bench->frames);
            link_jitter(&bench->frames, jitter_ms * NS_PER_MS, &bench->random);
            jitter_buffer_adaptive(&bench->frames, jitter_ms * (4 * NS_PER_MS), SPURT);
            mean_add(&delay, delays_of(&bench->frames).mean_ms);
            mean_add(&late, stream_loss(&bench->frames));
        }
        stream_compare(bench, NULL, 0, &delay, factor * jitter_ms, 0.03 * factor * jitter_ms);
        stream_compare(bench, NULL, 0, &late, late_theory, 0.15 * late_theory);
        table_row(&bench->table, "%d\t%.1f (%.1f)\t%.2f (%.2f)", jitter_ms, delay.value, factor * jitter_ms, late.value,
                  late_theory);
    }
}

static void measure_buffer(struct stream_bench *bench)
{
    *bench->plot = (struct plot){.title = "Jitter buffer", .x = {"its delay, ms", false}, .y = {"% too late", true}};
    fprintf(bench->options->tables,
            "Jitter buffer. The link delays each packet by an exponentially distributed time of %d ms on average.\n\n",
            JITTER_MS);
    table_row(&bench->table, "delay of the buffer, ms\t%% too late");
    for (int delay_ms = JITTER_MS; delay_ms <= 6 * JITTER_MS; delay_ms += JITTER_MS) {
        struct mean late = {0};
        for (int trial = 0; trial < STREAM_TRIALS; trial++) {
            frames_record(&bench->frames);
            link_jitter(&bench->frames, JITTER_MS * NS_PER_MS, &bench->random);
            jitter_buffer(&bench->frames, delay_ms * NS_PER_MS);
            mean_add(&late, stream_loss(&bench->frames));
        }
        double theory = 100 * exp(-(double)delay_ms / JITTER_MS);
        stream_compare(bench, STREAM_WITH, delay_ms, &late, theory, 0);
        table_row(&bench->table, "%d\t%.2f (%.2f)", delay_ms, late.value, theory);
    }
    stream_table(bench);
    measure_adaptive(bench);
}

static bool send_buffered(struct frames *frames, bool remedied, struct random *random)
{
    link_jitter(frames, JITTER_MS * NS_PER_MS, random);
    jitter_buffer(frames, (remedied ? 8 : 1) * JITTER_MS * NS_PER_MS);
    return true;
}

const struct remedy buffer_remedy = {
    "buffer", {"played after the mean delay, 10 ms", "played after 80 ms"}, measure_buffer, .send = send_buffered};
