/* What it costs to locate an entity or resolve a name, beside theory.
 *
 * Fifteen members form a binary tree, whose leaves are 8 to 15. Each row is run on two networks: a flat one, where
 * every message takes one unit of time, and that tree, where it takes one for each edge. Theory gives the number of
 * messages, and the route that the client waits for. */
#include <stdlib.h>
#include <string.h>

#include "base/time.h"
#include "lab/measure/command_cost.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "protocol/registry.h"
#include "service/registry.h"

enum { MEMBERS = 15, REST_MS = 50, MOVES_MAX = 6 };

#define MOVED "8 MOVE e 10;10 MOVE e 12;12 MOVE e 14;"
#define ZONES "1 MOUNT nl 3;3 MOUNT vu 7;7 MOUNT cs 14;14 BIND ftp x;"
#define NAME " RESOLVE ftp.cs.vu.nl;"

static const struct row {
    const char *protocol, *settings, *what;
    const char *before, *measured;
    const char *formula;
    int messages;
    const char *route;
} ROWS[] = {
    {"broadcast-location", "", "lookup", MOVED, "15 LOCATE e;", "n", 15, "15 14 15"},
    {"broadcast-location", "", "lookup, cached", MOVED "15 LOCATE e;", "15 LOCATE e;", "0", 0, "15"},
    {"broadcast-location", "", "move", MOVED, "14 MOVE e 15;", "2", 2, "14 15 14"},
    {"forwarding-pointers", "", "first lookup", MOVED, "15 LOCATE e;", "k + 2", 5, "15 8 10 12 14 15"},
    {"forwarding-pointers", "shortcut=path", "first lookup", MOVED, "15 LOCATE e;", "4k - 1", 11, "15 8 10 12 14 15"},
    {"forwarding-pointers", "", "second lookup", MOVED "15 LOCATE e;", "15 LOCATE e;", "2", 2, "15 14 15"},
    {"forwarding-pointers", "", "move", MOVED, "14 MOVE e 15;", "2", 2, "14 15 14"},
    {"home-location", "tiers=1", "lookup", MOVED, "15 LOCATE e;", "4", 4, "15 8 15 14 15"},
    {"home-location", "tiers=1", "move", MOVED, "14 MOVE e 15;", "4", 4, "14 15 14"},
    {"home-location", "region=4", "lookup of a visitor", MOVED, "15 LOCATE e;", "4", 4, "15 13 15 14 15"},
    {"home-location", "region=4", "lookup from afar", "8 MOVE e 14;", "10 LOCATE e;", "6", 6, "10 9 10 8 10 14 10"},
    {"home-location", "region=4", "move", MOVED, "14 MOVE e 15;", "5", 5, "14 15 14"},
    {"hierarchical-location", "", "lookup, h = 1", MOVED, "15 LOCATE e;", "2h + 1", 3, "15 7 14 15"},
    {"hierarchical-location", "", "lookup, h = 3", MOVED, "9 LOCATE e;", "2h + 1", 7, "9 4 2 1 3 7 14 9"},
    {"hierarchical-location", "", "move, h = 1", MOVED, "14 MOVE e 15;", "4h + 2", 6, "14 15 7 15 14"},
    {"hierarchical-location", "", "move, h = 3", MOVED, "14 MOVE e 9;", "4h + 2", 14, "14 9 4 2 1 2 4 9 14"},
    {"iterative-resolution", "", "first client", ZONES, "8" NAME, "2d", 8, "8 1 8 3 8 7 8 14 8"},
    {"iterative-resolution", "", "second client", ZONES "8" NAME, "9" NAME, "2d", 8, "9 1 9 3 9 7 9 14 9"},
    {"recursive-resolution", "", "first client", ZONES, "8" NAME, "2d", 8, "8 1 3 7 14 7 3 1 8"},
    {"recursive-resolution", "", "second client", ZONES "8" NAME, "9" NAME, "2", 2, "9 1 9"},
};

/* Edges between two members. */
static int distance(long one, long other)
{
    int edges = 0;
    for (; one != other; edges++)
        *(one > other ? &one : &other) /= 2;
    return edges;
}

static int length_of(const char *route, bool in_tree)
{
    int length = 0;
    char *rest;
    for (long at = strtol(route, &rest, 10), next; *rest != '\0'; at = next) {
        next = strtol(rest, &rest, 10);
        length += in_tree ? distance(at, next) : 1;
    }
    return length;
}

static const char *measure_row(const struct row *row, bool in_tree, uint64_t seed, struct command_cost *cost)
{
    uint32_t above[MEMBERS + 1];
    char settings[64];
    for (uint32_t vertex = 0; vertex <= MEMBERS; vertex++)
        above[vertex] = vertex / 2;
    snprintf(settings, sizeof settings, "%s%s%s", strstr(row->protocol, "resolution") != NULL ? "" : "home=8",
             row->settings[0] != '\0' ? " " : "", row->settings);
    const struct light_options options = {
        .protocol = protocol_find(row->protocol),
        .member_count = MEMBERS,
        .settings = settings,
        .seed = seed,
        .network = {.link = {.delay_ns = NS_PER_MS}, .above = in_tree ? above : NULL, .vertex_count = MEMBERS + 1}};
    const struct command_script script = {service_find("naming"), row->before, row->measured, REST_MS * NS_PER_MS,
                                          true};
    const char *wrong = command_cost_measure(options, &script, cost);
    if (wrong == NULL && (cost->messages != row->messages ||
                          (row->route != NULL && cost->waited_ns != length_of(row->route, in_tree) * NS_PER_MS)))
        return "a figure differs from theory";
    return wrong;
}

/* The entity moves from leaf to leaf, away from the caller. */
static const char *draw(const struct measure_options *options)
{
    static const char *const protocols[] = {"broadcast-location", "forwarding-pointers", "home-location",
                                            "hierarchical-location"};
    struct plot plot = {.title = "Messages for a first lookup", .x = {"moves", false}, .y = {"messages", false}};
    const char *wrong = NULL;
    char before[MOVES_MAX * 16] = "";
    for (int moves = 1, from = 8; moves <= MOVES_MAX; from = 9 + moves++) {
        snprintf(before + strlen(before), sizeof before - strlen(before), "%d MOVE e %d;", from, 9 + moves);
        const int theory[] = {MEMBERS, moves + 2, 4, distance(9, 9 + moves) + 1};
        for (size_t i = 0; i < sizeof protocols / sizeof *protocols; i++) {
            const struct row row = {.protocol = protocols[i],
                                    .settings = strcmp(protocols[i], "home-location") == 0 ? "tiers=1" : "",
                                    .before = before,
                                    .measured = "9 LOCATE e;",
                                    .messages = theory[i]};
            struct command_cost cost;
            const char *failure = measure_row(&row, false, options->seed, &cost);
            wrong = wrong != NULL ? wrong : failure;
            plot_point(&plot, protocols[i], PLOT_MEASURED, moves, cost.messages);
            plot_point(&plot, protocols[i], PLOT_THEORY, moves, theory[i]);
        }
    }
    plot_write(&plot, 1, options->plot);
    return wrong;
}

static const char *run(const struct measure_options *options)
{
    struct table table = {.alignment = "lllrrrrrr"};
    const char *wrong = options->plot != NULL ? draw(options) : NULL;
    table_row(&table, "protocol\tsettings\toperation\tmessages\tin theory\tdelay, flat\tin theory\ttree\tin theory");
    for (const struct row *row = ROWS; row < ROWS + sizeof ROWS / sizeof *ROWS; row++) {
        struct command_cost costs[2];
        for (int in_tree = 0; in_tree < 2; in_tree++) {
            const char *failure = measure_row(row, in_tree, options->seed, &costs[in_tree]);
            wrong = wrong != NULL ? wrong : failure;
        }
        table_row(&table, "%s\t%s\t%s\t%d\t%s\t%g\t%d\t%g\t%d", row->protocol, row->settings, row->what,
                  costs[0].messages, row->formula, (double)costs[0].waited_ns / (double)NS_PER_MS,
                  length_of(row->route, false), (double)costs[1].waited_ns / (double)NS_PER_MS,
                  length_of(row->route, true));
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    fprintf(options->tables, "\nn = 15 members, k = 3 moves, h levels up to the common ancestor, d = 4 name servers\n");
    return wrong;
}

const struct measurement locating_measurement = {
    "locating", "messages and delays of each way to locate an entity, and to resolve a name", run};
