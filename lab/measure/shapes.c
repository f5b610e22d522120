/* What the lessons on architecture cost, beside theory. Every message takes 1 ms, and work and the disk take 5. */
#include <string.h>

#include "base/time.h"
#include "lab/measure/command_cost.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "protocol/registry.h"
#include "service/registry.h"

enum { MEMBERS = 4, REST_MS = 90, WORK_MS = 5, LETTERS = 3, SEGMENTS = 2, CLIENTS_MAX = 14 };

#define CONNECTED "2 LISTEN;1 CONNECT 2;"
#define SEARCH "1 SEARCH set;"
#define READING "1 OPEN;1 READ;"
#define READS "1 READ,3 READ,4 READ;"
#define MOVED "2 MOVE e 3;"

static const struct row {
    const char *protocol, *settings, *what;
    const char *before, *measured;
    const char *formula;
    int messages, waited_ms;
} ROWS[] = {
    {"sockets", "", "SEND until submission", CONNECTED, "1 SEND hello-world;", "2s + 1", 2 * SEGMENTS + 1, 0},
    {"sockets", "", "SEND until delivery", CONNECTED, "1 SEND hello-world delivery;", "2s + 1", 2 * SEGMENTS + 1, 2},
    {"sockets", "", "SEND until processing", CONNECTED, "1 SEND hello-world processing;", "2s + 1", 2 * SEGMENTS + 1,
     2 + WORK_MS},
    {"tuple-space", "", "OUT", "", "1 OUT job 7;", "2", 2, 2},
    {"tuple-space", "", "IN", "1 OUT job 7;", "3 IN job ?;", "2", 2, 2},
    {"search-engine", "shape=layers", "SEARCH", "", SEARCH, "2l + 2", 2 * LETTERS + 2, 2 * LETTERS + 2},
    {"search-engine", "shape=objects", "SEARCH", "", SEARCH, "2l + 2", 2 * LETTERS + 2, 2 * LETTERS + 2},
    {"search-engine", "shape=events", "SEARCH", "", SEARCH, "3(n - 1)", 3 * (MEMBERS - 1), 3},
    {"search-engine", "shape=a", "SEARCH", "", SEARCH, "2l + 2", 2 * LETTERS + 2, 2 * LETTERS + 2},
    {"search-engine", "shape=b", "SEARCH", "", SEARCH, "2", 2, 2},
    {"search-engine", "shape=c", "SEARCH", "", SEARCH, "2", 2, 2},
    {"search-engine", "shape=d", "SEARCH", "", SEARCH, "2l", 2 * LETTERS, 2 * LETTERS},
    {"search-engine", "shape=e", "second SEARCH", SEARCH, SEARCH, "0", 0, 0},
    {"file-server", "state=stateless", "second READ", READING, "1 READ;", "2", 2, 2 + WORK_MS},
    {"file-server", "state=stateless workers=1", "3 READs at once, in sum", "", READS, "6", 6, 3 * 2 + 6 * WORK_MS},
    {"file-server", "state=stateless workers=3", "3 READs at once, in sum", "", READS, "6", 6, 3 * 2 + 3 * WORK_MS},
    {"file-server", "state=soft", "first READ", "", "1 READ;", "2", 2, 2 + WORK_MS},
    {"file-server", "state=soft", "second READ", READING, "1 READ;", "2", 2, 2},
    {"file-server", "state=stateful", "OPEN", "", "1 OPEN;", "2", 2, 2},
    {"file-server", "state=stateful", "second READ", READING, "1 READ;", "2", 2, 2},
    {"file-server", "state=stateful", "REPLACE", READING, "2 REPLACE array;", "0", 0, 0},
    {"tcp-handoff", "replies=direct", "first GET", "", "1 GET a;", "6", 6, 5},
    {"tcp-handoff", "replies=direct", "second GET", "1 GET a;", "1 GET a;", "3", 3, 3},
    {"tcp-handoff", "replies=relayed", "second GET", "1 GET a;", "1 GET a;", "4", 4, 4},
    {"home-agent", "home=2 lifetime=0", "request", MOVED, "1 LOCATE e;", "3", 3, 3},
    {"home-agent", "home=2", "first request", MOVED, "1 LOCATE e;", "5", 5, 3},
    {"home-agent", "home=2", "second request", MOVED "1 LOCATE e;", "1 LOCATE e;", "2", 2, 2},
    {"home-agent", "home=2", "MOVE", MOVED, "3 MOVE e 4;", "4", 4, 2},
};

static const char *measure_row(const struct row *row, uint32_t members, uint64_t seed, struct command_cost *cost)
{
    const struct light_options options = {.protocol = protocol_find(row->protocol),
                                          .member_count = members,
                                          .settings = row->settings,
                                          .seed = seed,
                                          .network = {.link = {.delay_ns = NS_PER_MS}}};
    const struct command_script script = {service_find(strcmp(row->protocol, "home-agent") == 0 ? "naming" : "shapes"),
                                          row->before, row->measured, REST_MS * NS_PER_MS, false};
    const char *wrong = command_cost_measure(options, &script, cost);
    if (wrong == NULL && (cost->messages != row->messages || cost->waited_ns != row->waited_ms * NS_PER_MS))
        return "a figure differs from theory";
    return wrong;
}

/* Clients read at the same instant. The i-th, from 0, waits for i / workers requests before its own. */
static const char *draw(const struct measure_options *options)
{
    static const struct {
        const char *name;
        int workers;
    } servers[] = {{"iterative", 1}, {"2 workers", 2}, {"4 workers", 4}, {"16 workers", 16}};
    struct plot plot = {.title = "Mean time of a READ", .x = {"clients at once", false}, .y = {"ms", false}};
    const char *wrong = NULL;
    for (size_t i = 0; i < sizeof servers / sizeof *servers; i++) {
        char settings[64], reads[CLIENTS_MAX * 16] = "";
        struct row row = {.protocol = "file-server", .settings = settings, .before = "", .measured = reads};
        snprintf(settings, sizeof settings, "state=stateless workers=%d", servers[i].workers);
        for (int clients = 1; clients <= CLIENTS_MAX; clients++) {
            size_t size = strlen(reads);
            if (size > 0)
                reads[size - 1] = ',';
            snprintf(reads + size, sizeof reads - size, "%d READ;", 2 + clients);
            row.messages += 2;
            row.waited_ms += 2 + WORK_MS * (1 + (clients - 1) / servers[i].workers);
            struct command_cost cost;
            const char *failure = measure_row(&row, 2 + CLIENTS_MAX, options->seed, &cost);
            wrong = wrong != NULL ? wrong : failure;
            plot_point(&plot, servers[i].name, PLOT_MEASURED, clients, (double)cost.waited_ns / NS_PER_MS / clients);
            plot_point(&plot, servers[i].name, PLOT_THEORY, clients, (double)row.waited_ms / clients);
        }
    }
    plot_write(&plot, 1, options->plot);
    return wrong;
}

static const char *run(const struct measure_options *options)
{
    struct table table = {.alignment = "lllrrrr"};
    const char *wrong = options->plot != NULL ? draw(options) : NULL;
    table_row(&table, "protocol\tsettings\toperation\tmessages\tin theory\twait, ms\tin theory");
    for (const struct row *row = ROWS; row < ROWS + sizeof ROWS / sizeof *ROWS; row++) {
        struct command_cost cost;
        const char *failure = measure_row(row, MEMBERS, options->seed, &cost);
        wrong = wrong != NULL ? wrong : failure;
        table_row(&table, "%s\t%s\t%s\t%d\t%s\t%g\t%d", row->protocol, row->settings, row->what, cost.messages,
                  row->formula, (double)cost.waited_ns / NS_PER_MS, row->waited_ms);
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    fprintf(options->tables, "\nn = 4 members, s = 2 segments, l = 3 letters; a message takes 1 ms, and work 5 ms\n");
    return wrong;
}

const struct measurement shapes_measurement = {
    "shapes", "messages and waits of sockets, tuples, styles, tiers, kinds of servers, handoff and a home agent", run};
