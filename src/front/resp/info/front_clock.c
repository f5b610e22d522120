/* The node's clock against the others' (front_clock.h). */
#include "front/resp/info/front_clock.h"

#include "access/figure_writer.h"
#include "base/time.h"
#include "node/capabilities.h"

struct named {
    struct figure figure;
    int64_t value;
    bool known;
};

enum { FIGURES = 7 };

/* An error is rounded up, and also covers the rounding of its value. */
static int64_t error_us(int64_t error_ns)
{
    return error_ns / NS_PER_US + 2;
}

static void name_figures(struct clock_figure offset_ns, struct clock_figure drift_ppb, struct named out[4])
{
    out[0] = (struct named){FIGURE(.clock.offset_us), offset_ns.value / NS_PER_US, offset_ns.known};
    out[1] = (struct named){FIGURE(.clock.offset_error_us), error_us(offset_ns.error), offset_ns.known};
    out[2] = (struct named){FIGURE(.clock.drift_ppb), drift_ppb.value, drift_ppb.known};
    out[3] = (struct named){FIGURE(.clock.drift_error_ppb), drift_ppb.error, drift_ppb.known};
}

static void name_report(const struct clock_report *report, struct named out[FIGURES])
{
    name_figures(report->offset_ns, report->drift_ppb, out);
    out[4] = (struct named){FIGURE(.clock.bound_us), error_us(report->bound_ns), report->offset_ns.known};
    out[5] = (struct named){FIGURE(.clock.compared), report->compared, true};
    out[6] = (struct named){FIGURE(.clock.truechimers), report->truechimers, true};
}

static void print_object(bool falseticker, const struct named *figures, size_t count, struct buffer *out)
{
    FIGURES_IN (out, .clock) {
        figure_put(out, .clock.falseticker, falseticker);
        for (const struct named *named = figures; named < figures + count; named++)
            if (named->known)
                figure_write_signed(out, named->figure, named->value);
    }
}

void front_print_clock(const struct clock_report *report, struct buffer *out)
{
    struct named figures[FIGURES];
    name_report(report, figures);
    print_object(report->falseticker, figures, FIGURES, out);
}

void front_print_peer_clock(const struct front *front, const struct clock_report *report, uint32_t peer,
                            struct buffer *out)
{
    const struct clock_reading reading = node_clock_reading(front->node, peer);
    struct named figures[4];
    name_figures(reading.offset_ns, reading.drift_ppb, figures);
    if (reading.offset_ns.known)
        print_object(node_clock_is_false(report, &reading), figures, 4, out);
}

int64_t front_wall_ns(const struct front *front)
{
    return front->wall_ns + (front_clock_ns(front, front->now_ns) - front->now_ns);
}

void front_lockstep_clock(struct front_call *call, struct buffer *reply)
{
    if (!node_can(call->front->node)->join_cluster) {
        (void)reply_error(reply, "ERR this is a gateway, which compares no clocks: ask a node");
        return;
    }
    const struct clock_report report = node_clock_report(call->front->node);
    struct named figures[FIGURES + 2] = {{FIGURE(.clock.time_us), front_wall_ns(call->front) / NS_PER_US, true}};
    name_report(&report, figures + 1);
    figures[FIGURES + 1] = (struct named){FIGURE(.clock.falseticker), report.falseticker, true};
    (void)reply_map(reply, FIGURES + 2);
    for (const struct named *figure = figures; figure < figures + FIGURES + 2; figure++) {
        (void)reply_bulk(reply, span_string(figure_name(figure->figure)));
        (void)(figure->known ? reply_integer(reply, figure->value) : reply_null(reply));
    }
}
