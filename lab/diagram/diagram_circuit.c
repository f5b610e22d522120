/* Runs of tmr-circuit as circuits (diagram_figure.h).
 *
 * Each member is a lane from left to right, and the runs stand one below the other. The stuck parts, the number of
 * voters and all values are read from the trace, of the last input that went through. */
#include <inttypes.h>

#include "lab/diagram/diagram_figure.h"
#include "trace/diagram/diagram_internal.h"
#include "lessons/shape/tmr_circuit.h"

enum { STAGES = 3, EDGE = 14, INPUT_X = 90, DEVICE_X = 160, STAGE_WIDTH = 250, TO_VOTER = 150, OUTPUT_X = 900 };
enum { LANE_HEIGHT = 66, HALF = 19, STUB = 62 };

/* As the trace has it. Empty: none was sent. */
struct lane {
    struct span stuck, devices[STAGES], output;
};

struct circuit {
    FILE *out;
    double top;
    uint32_t count;
    bool single; /* only the first lane has voters */
    struct span input, answer;
    struct lane lanes[CLERK_MEMBERS_MAX];
};

static void read_sending(struct circuit *circuit, const struct trace *trace, const struct trace_item *item,
                         const struct trace_deed *deed)
{
    struct lane *lane = &circuit->lanes[item->line];
    struct span name = trace_text(trace, deed->name), fields = trace_text(trace, deed->text);
    struct span value = diagram_field(fields, span_string("value"));
    uint64_t stage = diagram_number(diagram_field(fields, span_string("stage")));
    if (span_equal(name, span_string("SIGNAL")) && stage >= 1 && stage <= STAGES) {
        lane->devices[stage - 1] = value;
        lane->stuck = diagram_field(trace_text(trace, item->state), span_string("stuck"));
        circuit->single = deed->target_count == 1;
    } else if (span_equal(name, span_string("FEED")) && stage == 1) {
        *circuit = (struct circuit){.count = circuit->count, .input = value};
    } else if (span_equal(name, span_string("FEED")) && stage == STAGES + 1) {
        lane->output = value;
    }
}

static void read_circuit(struct circuit *circuit, const struct trace *trace)
{
    *circuit = (struct circuit){.count = trace->line_count < CLERK_MEMBERS_MAX ? trace->line_count : CLERK_MEMBERS_MAX};
    for (uint32_t i = 0; i < trace->item_count; i++) {
        const struct trace_item *item = &trace->items[i];
        if (diagram_is_mark(item, WORLD_MARK_CLIENT) && circuit->input.size > 0 && circuit->answer.size == 0) {
            struct diagram_client client = diagram_client(trace, item);
            if (client.hears)
                diagram_next_word(&client.what, ' ', &circuit->answer);
        }
        for (uint32_t deed = item->deed_first; deed < item->deed_first + item->deed_count; deed++)
            if (item->line < circuit->count && trace->deeds[deed].kind == EFFECT_SEND)
                read_sending(circuit, trace, item, &trace->deeds[deed]);
    }
}

static double lane_y(const struct circuit *circuit, double lane)
{
    return circuit->top + (lane + 0.5) * LANE_HEIGHT;
}

static double middle_y(const struct circuit *circuit)
{
    return lane_y(circuit, (circuit->count - 1.0) / 2);
}

static double voter_y(const struct circuit *circuit, uint32_t lane)
{
    return circuit->single ? middle_y(circuit) : lane_y(circuit, lane);
}

/* Whether it is not what a sound circuit has behind so many devices. */
static bool is_wrong(const struct circuit *circuit, struct span value, uint32_t devices)
{
    return value.size > 0 && diagram_number(value) != ((diagram_number(circuit->input) + 1) << devices) - 1;
}

static bool is_stuck(const struct lane *lane, const char *part, uint32_t stage)
{
    struct span rest = lane->stuck;
    return diagram_take(&rest, part) && diagram_number(rest) == stage + 1;
}

static void draw_wire(FILE *out, double x, double y, double to_x, double to_y, bool wrong)
{
    fprintf(out, "<path class=\"%s\" d=\"M%.0f %.0fL%.0f %.0f\"/>\n", wrong ? "bad" : "ask", x, y, to_x, to_y);
}

/* A short wire from x, with its value above it. */
static void draw_value(FILE *out, double x, double y, struct span value, bool wrong)
{
    draw_wire(out, x, y, x + STUB - HALF, y, wrong);
    if (value.size == 0)
        return;
    fprintf(out, "<text class=\"head%s\" x=\"%.0f\" y=\"%.0f\">", wrong ? " grave" : "", x + (STUB - HALF) / 2.0,
            y - 8);
    if (diagram_number(value) == CIRCUIT_NO_MAJORITY)
        fputs("none</text>\n", out);
    else
        fprintf(out, "%" PRIu64 "</text>\n", diagram_number(value));
}

/* A device is a square, and a voter a circle. */
static void draw_part(FILE *out, double x, double y, char letter, uint32_t stage, bool stuck)
{
    fprintf(out,
            "<rect class=\"back m%d\" stroke-width=\"2.5\" x=\"%.0f\" y=\"%.0f\" width=\"%d\" height=\"%d\" rx=\"%d\"/>"
            "<text class=\"head%s\" x=\"%.0f\" y=\"%.0f\">%c%u</text>\n",
            stuck ? DIAGRAM_COLOUR_OF_LIES : 0, x - HALF, y - HALF, 2 * HALF, 2 * HALF, letter == 'V' ? HALF : 2,
            stuck ? " grave" : "", x, y + 6, letter, stage + 1);
    if (stuck)
        fprintf(out, "<text class=\"grave\" x=\"%.0f\" y=\"%.0f\">stuck</text>\n", x - HALF, y + HALF + 15);
}

static void draw_stage(const struct circuit *circuit, uint32_t stage)
{
    FILE *out = circuit->out;
    double x = DEVICE_X + stage * STAGE_WIDTH, voter_x = x + TO_VOTER;
    uint32_t voters = circuit->single ? 1 : circuit->count;
    for (uint32_t i = 0; i < circuit->count; i++) {
        const struct lane *lane = &circuit->lanes[i];
        uint32_t voter = circuit->single ? 0 : i;
        double y = lane_y(circuit, i);
        bool wrong = is_wrong(circuit, lane->devices[stage], stage + 1);
        draw_value(out, x + HALF, y, lane->devices[stage], wrong);
        for (uint32_t to = 0; to < voters; to++)
            draw_wire(out, x + STUB, y, voter_x - HALF, voter_y(circuit, to), wrong);
        if (stage == 0)
            draw_wire(out, INPUT_X, middle_y(circuit), x - HALF, y, false);
        else
            draw_wire(out, voter_x - STAGE_WIDTH + HALF, voter_y(circuit, voter), x - HALF, y,
                      is_stuck(&circuit->lanes[voter], "voter", stage - 1) ||
                          (wrong && !is_stuck(lane, "device", stage)));
        draw_part(out, x, y, 'D', stage, is_stuck(lane, "device", stage));
    }
    for (uint32_t i = 0; i < voters; i++)
        draw_part(out, voter_x, voter_y(circuit, i), 'V', stage, is_stuck(&circuit->lanes[i], "voter", stage));
}

static void draw_ends(const struct circuit *circuit)
{
    FILE *out = circuit->out;
    double x = DEVICE_X + (STAGES - 1) * STAGE_WIDTH + TO_VOTER, y = middle_y(circuit);
    draw_value(out, INPUT_X - STUB + HALF, y, circuit->input, false);
    for (uint32_t i = 0; i < (circuit->single ? 1 : circuit->count); i++) {
        bool wrong = is_wrong(circuit, circuit->lanes[i].output, STAGES);
        draw_value(out, x + HALF, voter_y(circuit, i), circuit->lanes[i].output, wrong);
        draw_wire(out, x + STUB, voter_y(circuit, i), OUTPUT_X, y, wrong);
    }
    struct diagram_pen pen = {.out = out, .x = OUTPUT_X + 8, .y = y - 3, .width = 12, .bare = true};
    diagram_write(&pen, "dim", span_string("the answer"));
    diagram_write(&pen, is_wrong(circuit, circuit->answer, STAGES) ? "grave" : "said",
                  circuit->answer.size > 0 ? circuit->answer : span_string("none yet"));
}

double diagram_draw_circuits(FILE *out, double top, const struct diagram *runs, uint32_t count)
{
    for (const struct diagram *run = runs; run < runs + count; run++) {
        struct circuit circuit;
        struct diagram_pen pen = {.out = out, .x = EDGE, .y = top + 16, .width = 110, .bare = true};
        diagram_write(&pen, "heading", run->story.heading);
        read_circuit(&circuit, run->trace);
        circuit.out = out;
        circuit.top = pen.y - 8;
        for (uint32_t stage = 0; stage < STAGES; stage++)
            draw_stage(&circuit, stage);
        draw_ends(&circuit);
        top = circuit.top + circuit.count * LANE_HEIGHT + EDGE;
    }
    fprintf(out, "<text class=\"dim\" x=\"%d\" y=\"%.0f\">%s</text>\n", EDGE, top + 12,
            "D: a device, which doubles and adds one; V: a voter; a stuck part gives 0; red: a wrong value");
    return top + 26;
}
