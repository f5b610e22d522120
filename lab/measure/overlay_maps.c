/* The lectures' Chord ring and a small CAN, as tables and as pictures. Both are built by joins in the light host, and
 * show what the members then hold. */
#include <math.h>

#include "lab/measure/swarm.h"
#include "lab/sketch/sketch.h"
#include "admin/table.h"
#include "lessons/overlay/can.h"
#include "lessons/overlay/chord.h"

enum { WIDTH = 1280, HEIGHT = 720 };
#define BLUE "#0072b2"
#define ORANGE "#d55e00"

static void begin_picture(FILE *out)
{
    fprintf(out,
            "<svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' viewBox='0 0 %d %d' "
            "font-family='sans-serif' font-size='20' text-anchor='middle'>\n"
            "<rect width='100%%' height='100%%' fill='#fff'/>\n",
            WIDTH, HEIGHT, WIDTH, HEIGHT);
}

/* ---- the ring ---- */

enum { RING_BITS = 5, RING_SIZE = 1 << RING_BITS, RING_MEMBERS = 9, RING_X = 370, RING_Y = 360, RING_RADIUS = 315 };

struct spot {
    double x, y;
};

static struct spot spot_of(double id, double radius)
{
    struct sketch_point way = sketch_on_circle(id / RING_SIZE);
    return (struct spot){RING_X + radius * way.x, RING_Y + radius * way.y};
}

/* An arrow that bends inwards, and stops short of both members. */
static void draw_hop(uint32_t from, uint32_t to, const char *colour, FILE *out)
{
    double span = (to - from) % RING_SIZE;
    struct spot a = spot_of(from + 0.1, RING_RADIUS - 23), b = spot_of(from + span - 0.1, RING_RADIUS - 27);
    struct spot bend = spot_of(from + span / 2, fmax(0, RING_RADIUS - 100 - 16 * span));
    fprintf(out, "<path d='M%.0f %.0fQ%.0f %.0f %.0f %.0f' fill='none' stroke='%s' stroke-width='3.5'/>", a.x, a.y,
            bend.x, bend.y, b.x, b.y, colour);
    fprintf(out, "<path d='M4 0l-17 -7v14z' fill='%s' transform='", colour);
    sketch_write_heading(out, (struct sketch_point){bend.x, bend.y}, (struct sketch_point){b.x, b.y});
    fputs("'/>\n", out);
}

static void draw_lookup(const struct swarm *swarm, uint32_t node, uint32_t key, const char *colour, int y, FILE *out)
{
    const struct chord *at = swarm->members[node - 1];
    char way[64];
    struct text text = text_begin(way, sizeof way);
    text_add_u64(&text, at->id);
    while (!at->overlay.kind->owns(&at->overlay, key)) {
        const struct chord *next = swarm->members[chord_next_hop(at, key) - 1];
        draw_hop(at->id, next->id, colour, out);
        text_add(&text, " → ");
        text_add_u64(&text, next->id);
        at = next;
    }
    struct spot spot = spot_of(key, RING_RADIUS);
    fprintf(out, "<circle cx='%.0f' cy='%.0f' r='19' fill='none' stroke='%s' stroke-width='3.5'/>\n", spot.x, spot.y,
            colour);
    fprintf(out, "<text x='790' y='%d' text-anchor='start' font-size='24' fill='%s'>key %u: %s</text>\n", y, colour,
            key, way);
}

static void draw_ring(const struct swarm *swarm, FILE *out)
{
    begin_picture(out);
    fprintf(out, "<circle cx='%d' cy='%d' r='%d' fill='none' stroke='#bbb' stroke-width='2'/>\n", RING_X, RING_Y,
            RING_RADIUS);
    for (uint32_t id = 0, place = 0; id < RING_SIZE; id++) {
        bool taken = place < swarm->count && ((const struct chord *)swarm->members[place])->id == id;
        struct spot spot = spot_of(id, RING_RADIUS);
        place += taken;
        fprintf(out, "<circle cx='%.0f' cy='%.0f' r='%d' fill='%s'/><text x='%.0f' y='%.0f' fill='%s'>%u</text>\n",
                spot.x, spot.y, taken ? 23 : 18, taken ? "#222" : "#fff", spot.x, spot.y + 7, taken ? "#fff" : "#777",
                id);
    }
    fputs("<g font-size='24'><text x='1010' y='62' font-weight='bold'>Finger tables: succ(p + …)</text>\n"
          "<text x='820' y='112'>p</text><path d='M790 126H1230M860 88V548' stroke='#888'/>\n",
          out);
    for (uint32_t finger = 0; finger < RING_BITS; finger++)
        fprintf(out, "<text x='%u' y='112'>+%u</text>", 905 + 72 * finger, 1u << finger);
    for (uint32_t place = 0; place < swarm->count; place++) {
        const struct chord *member = swarm->members[place];
        fprintf(out, "\n<text x='820' y='%u' font-weight='bold'>%u</text>", 164 + 46 * place, member->id);
        for (uint32_t finger = 0; finger < RING_BITS; finger++)
            fprintf(out, "<text x='%u' y='%u'>%u</text>", 905 + 72 * finger, 164 + 46 * place,
                    chord_id(member, member->fingers[0][finger].node));
    }
    fputs("</g>\n", out);
    draw_lookup(swarm, 1, 26, BLUE, 618, out);
    draw_lookup(swarm, RING_MEMBERS, 12, ORANGE, 662, out);
    fputs("</svg>\n", out);
}

static const char *run_ring(const struct measure_options *options)
{
    struct swarm *swarm = swarm_create(&chord_protocol, "bits=5 ids=1,4,9,11,14,18,20,21,28", 0, RING_MEMBERS,
                                       RING_MEMBERS, options->seed);
    struct table table = {0};
    uint32_t periods;
    if (swarm == NULL)
        return SWARM_NO_MEMORY;
    const char *wrong = swarm_settle(swarm, chord_survey, &periods);
    table_row(&table, "member\t+1\t+2\t+4\t+8\t+16");
    for (uint32_t place = 0; place < swarm->count && wrong == NULL; place++) {
        const struct chord *member = swarm->members[place];
        uint32_t ids[RING_BITS];
        for (uint32_t finger = 0; finger < RING_BITS; finger++)
            ids[finger] = chord_id(member, member->fingers[0][finger].node);
        table_row(&table, "%u\t%u\t%u\t%u\t%u\t%u", member->id, ids[0], ids[1], ids[2], ids[3], ids[4]);
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (wrong == NULL && options->plot != NULL)
        draw_ring(swarm, options->plot);
    swarm_destroy(swarm);
    return wrong;
}

const struct measurement ring_measurement = {"ring", "the finger tables of the lectures' Chord ring, and two lookups",
                                             run_ring};

/* ---- the zones ---- */

enum { ZONE_MEMBERS = 7, SIDE = 380, PANEL = 420, TOP = 150 };

/* A member has the same colour in each panel. That of `marked` is strong. */
static void draw_zones(const struct swarm *swarm, uint32_t panel, const char *title, uint32_t marked, FILE *out)
{
    static const char *const colours[ZONE_MEMBERS] = {BLUE,      "#e69f00", "#009e73", "#cc79a7",
                                                      "#56b4e9", "#7b3294", ORANGE};
    double scale = (double)SIDE / can_side(2);
    fprintf(out, "<g transform='translate(%u %d)'><text x='%d' y='-28' font-size='26' font-weight='bold'>%s</text>\n",
            30 + panel * PANEL, TOP, SIDE / 2, title);
    for (uint32_t place = 0; place < swarm->count; place++) {
        const struct can *member = swarm->members[place];
        for (uint32_t at = 0; member != NULL && at < member->zones.count; at++) {
            struct can_zone zone = member->zones.list[at];
            double width = scale * can_width(2, zone, 0), height = scale * can_width(2, zone, 1);
            double x = scale * can_coordinate(2, zone.corner, 0);
            double y = SIDE - scale * can_coordinate(2, zone.corner, 1) - height;
            fprintf(out,
                    "<rect x='%.0f' y='%.0f' width='%.0f' height='%.0f' fill='%s' fill-opacity='%s' stroke='#222' "
                    "stroke-width='2'/><text x='%.0f' y='%.0f' font-size='30'>P%u</text>\n",
                    x, y, width, height, colours[place], place + 1 == marked ? ".7" : ".2", x + width / 2,
                    y + height / 2 + 10, place + 1);
        }
    }
    fputs("</g>\n", out);
}

static const char *run_zones(const struct measure_options *options)
{
    static const struct {
        const char *title;
        uint32_t joins, fails, marked;
    } stages[] = {
        {"Six members", 0, 0, 0}, {"P7 joins at (0.4, 0.3)", 7, 0, 7}, {"P1 fails, and is taken over", 0, 1, 0}};
    struct swarm *swarm = swarm_create(&can_protocol, "points=20,80,70,20,20,30,60,70,90,90,90,60,40,30", 0,
                                       ZONE_MEMBERS, ZONE_MEMBERS - 1, options->seed);
    struct table table = {.alignment = "lrl"};
    const char *wrong = NULL;
    if (swarm == NULL)
        return SWARM_NO_MEMORY;
    if (options->plot != NULL)
        begin_picture(options->plot);
    table_row(&table, "stage\tmember\tstate");
    for (uint32_t stage = 0; stage < sizeof stages / sizeof stages[0] && wrong == NULL; stage++) {
        uint32_t periods, marked = stages[stage].marked;
        if (stage > 0)
            swarm_set_up(swarm, stages[stage].joins + stages[stage].fails, stages[stage].joins != 0);
        wrong = swarm_settle(swarm, can_survey, &periods);
        for (uint32_t place = 0; place < swarm->count; place++) {
            const struct can *member = swarm->members[place];
            char state[256];
            struct text text = text_begin(state, sizeof state);
            if (member == NULL)
                continue;
            can_protocol.print(member, &text);
            table_row(&table, "%s\t%u\t%s", stages[stage].title, place + 1, state);
            marked = member->zones.count > 1 ? place + 1 : marked;
        }
        if (options->plot != NULL)
            draw_zones(swarm, stage, stages[stage].title, marked, options->plot);
    }
    if (options->plot != NULL)
        fputs("<g font-size='24'><text x='640' y='610'>"
              "The unit square is a torus, so P5 borders P1 across the edge.</text>\n"
              "<text x='640' y='646'>"
              "A newcomer gets half a zone. The smallest neighbour takes a dead member's zone.</text>"
              "</g>\n</svg>\n",
              options->plot);
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    swarm_destroy(swarm);
    return wrong;
}

const struct measurement zones_measurement = {"zones", "the zones of a small CAN, after a join and after a takeover",
                                              run_zones};
