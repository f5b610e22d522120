/* `lockstep measure playout`: a few packets of a stream on their way through a jitter buffer, and a burst of losses
 * without and with interleaving (CM-5). `lockstep measure stream` has the statistics of both. */
#include "admin/table.h"
#include "base/time.h"
#include "lab/measure/measure.h"
#include "lab/media/protection.h"
#include "lab/media/timing.h"
#include "lab/sketch/sketch.h"

enum { SENT = 1, ARRIVES, PLAYED, DEPTH = 4, BLOCK = DEPTH * DEPTH };
enum { PACKETS_MAX = SKETCH_NODES_MAX / 3, DELAY_MS_MAX = 1000 };

#define NO_MEMORY "there is not enough memory"

static void add_mark(struct sketch *sketch, uint32_t lane, uint32_t at_ms, enum sketch_tone tone, uint32_t after,
                     uint32_t packet)
{
    sketch_add(sketch, (struct sketch_item){SKETCH_MARK, tone, lane, at_ms, at_ms, after, ""}, "%u", packet + 1);
}

static void show_buffer(const struct measure_options *options, const uint32_t *delays_ms, struct frames *frames,
                        struct sketch *sketch)
{
    static const char *const lanes[] = {"is sent", "arrives", "is played"};
    struct table table = {0};
    for (uint32_t i = 0; i < frames->count; i++)
        frames->at_ns[i] += (int64_t)delays_ms[i] * NS_PER_MS;
    jitter_buffer(frames, (int64_t)options->buffer_ms * NS_PER_MS);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TIMELINE},
               "a jitter buffer plays each packet %u ms after it was sent", options->buffer_ms);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_NOTE}, "ms");
    for (size_t i = 0; i < sizeof lanes / sizeof lanes[0]; i++)
        sketch_add(sketch, (struct sketch_item){.kind = SKETCH_LANE}, "%s", lanes[i]);
    table_row(&table, "packet\tsent, ms\tarrives\tis played\twaits in the buffer");
    for (uint32_t i = 0, marks = 0; i < frames->count; i++) {
        uint32_t sent = i * FRAME_MS, arrives = sent + delays_ms[i];
        bool late = frames->at_ns[i] == FRAME_LOST;
        add_mark(sketch, SENT, sent, SKETCH_BLUE, 0, i);
        add_mark(sketch, ARRIVES, arrives, late ? SKETCH_RED : SKETCH_AMBER, marks + 1, i);
        marks += 2;
        if (late) {
            table_row(&table, "%u\t%u\t%u\tnever\t-", i + 1, sent, arrives);
            continue;
        }
        uint32_t played = (uint32_t)(frames->at_ns[i] / NS_PER_MS);
        add_mark(sketch, PLAYED, played, SKETCH_GREEN, marks++, i);
        table_row(&table, "%u\t%u\t%u\t%u\t%u", i + 1, sent, arrives, played, played - arrives);
    }
    sketch_remark(sketch, "red: it arrives after its time, and leaves a gap; that is %u of %u",
                  frames_gaps(frames).lost, frames->count);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
}

/* False: no memory. */
static bool show_burst(const struct measure_options *options, uint32_t depth, const bool *lost, struct sketch *sketch)
{
    const struct protection protection = {.depth = depth, .k = DEPTH};
    const char *how = depth > 1 ? "interleaved" : "in order";
    struct frames frames;
    bool room = frames_create(&frames, BLOCK, 1, 0);
    if (room)
        frames_record(&frames);
    room = room && protection_carry(&protection, &frames, lost);
    if (room) {
        sketch_row(sketch);
        sketch_cell(sketch, SKETCH_BOLD, "sent %s", how);
        for (uint32_t slot = 0; slot < BLOCK; slot++)
            for (uint32_t frame = 0; frame < BLOCK; frame++)
                if (protection_slot(&protection, frame) == slot)
                    sketch_cell(sketch, lost[slot] ? SKETCH_RED : SKETCH_BLUE, "%u", frame + 1);
        sketch_row(sketch);
        sketch_cell(sketch, SKETCH_PLAIN, "played");
        for (uint32_t frame = 0; frame < BLOCK; frame++)
            sketch_cell(sketch, frames.at_ns[frame] == FRAME_LOST ? SKETCH_RED : SKETCH_GREEN, "%u", frame + 1);
        sketch_cell(sketch, SKETCH_PLAIN, "longest gap: %u", frames_gaps(&frames).longest);
        fprintf(options->tables, "Sent %s, the longest gap in frames is %u.\n", how, frames_gaps(&frames).longest);
    }
    frames_free(&frames);
    return room;
}

static const char *draw(const struct measure_options *options, struct sketch *sketch)
{
    static const struct measure_list usual_delays = {10, {4, 6, 3, 9, 7, 4, 8, 19, 6, 5}},
                                     usual_loss = {4, {9, 10, 11, 12}};
    const struct measure_list *delays = options->delays.count > 0 ? &options->delays : &usual_delays;
    const struct measure_list *lose = options->lose.count > 0 ? &options->lose : &usual_loss;
    bool lost[BLOCK] = {false};
    if (delays->count > PACKETS_MAX || !measure_list_within(delays, 0, DELAY_MS_MAX))
        return "--delays takes up to 21 delays of at most 1000 ms";
    if (!measure_list_within(lose, 1, BLOCK))
        return "--lose takes places in the order of sending, from 1 to 16";
    for (uint32_t i = 0; i < lose->count; i++)
        lost[lose->values[i] - 1] = true;
    struct frames frames;
    bool room = frames_create(&frames, delays->count, 1, 0);
    if (room) {
        frames_record(&frames);
        show_buffer(options, delays->values, &frames, sketch);
    }
    frames_free(&frames);
    fprintf(options->tables, "\nOf %d frames, the network loses those at the same places.\n", BLOCK);
    sketch_add(sketch, (struct sketch_item){.kind = SKETCH_TABLE}, "the same losses, without and with interleaving");
    return room && show_burst(options, 1, lost, sketch) && show_burst(options, DEPTH, lost, sketch) ? NULL : NO_MEMORY;
}

static const char *run(const struct measure_options *options)
{
    return measure_sketch(options, "a stream: the jitter buffer, and interleaving", draw);
}

const struct measurement playout_measurement = {"playout", "a jitter buffer and interleaving, packet by packet", run};
