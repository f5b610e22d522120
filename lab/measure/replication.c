/* What an operation costs under each way to replicate, beside theory.
 *
 * Every link takes the same time, and nothing fails. A row's commands are made one after the other, each when the group
 * has come to rest. Its messages are all that members send to each other because of those commands, acknowledgements
 * included, and a multicast counts once for each receiver. Its delays are the time that the clients have waited, in
 * crossings of a link. */
#include "base/time.h"
#include "lab/measure/command_cost.h"
#include "lab/measure/measure.h"
#include "lab/measure/plot.h"
#include "admin/table.h"
#include "protocol/registry.h"
#include "service/register/register.h"

enum { LINK_MS = 1, REST_MS = 300 };

static const uint32_t MEMBERS[] = {3, 5, 8};

static const struct row {
    const char *protocol, *settings, *what;
    const char *before, *measured; /* commands, each after the number of its member and before a semicolon */
    int per_member, constant;      /* in theory, n members send per_member * n + constant messages */
    int delays;
    const char *curve; /* its name in the plot; NULL: it is not drawn */
} ROWS[] = {
    {"weighted-quorums", "", "write", "", "2 SET x a;", 4, -4, 4, "quorums"},
    {"weighted-quorums", "", "read", "2 SET x a;", "3 GET x;", 2, -2, 2, NULL},
    {"primary-backup", "", "write at the primary", "", "1 SET x a;", 2, -2, 2, NULL},
    {"primary-backup", "", "write at a backup", "", "2 SET x a;", 2, 0, 4, "primary-backup"},
    {"primary-backup", "blocking=no", "write at the primary", "", "1 SET x a;", 2, -2, 0, NULL},
    {"primary-backup", "blocking=no", "write at a backup", "", "2 SET x a;", 2, 0, 2, NULL},
    {"primary-backup", "", "read", "2 SET x a;", "3 GET x;", 0, 0, 0, NULL},
    {"local-write", "", "write at the owner", "2 SET x a;", "2 SET x b;", 2, -2, 0, NULL},
    {"local-write", "", "write elsewhere", "2 SET x a;", "3 SET x b;", 2, 0, 2, NULL},
    {"local-write", "", "read", "2 SET x a;", "3 GET x;", 0, 0, 0, NULL},
    {"active-replication", "", "write", "", "2 ADD x 1;", 2, -1, 2, "active-replication"},
    {"active-replication", "", "read", "2 ADD x 1;", "3 GET x;", 0, 0, 0, NULL},
    {"conits", "numerical=0", "write", "", "2 ADD x 1;", 2, -2, 2, NULL},
    {"conits", "numerical=10", "write within the bound", "", "2 ADD x 1;", 0, 0, 0, NULL},
    {"conits", "staleness=0", "read", "3 GET x;", "3 GET x;", 2, -2, 2, NULL},
    {"conits", "staleness=1000", "read within the bound", "3 GET x;", "3 GET x;", 0, 0, 0, NULL},
    {"causal-memory", "", "write", "", "2 SET x a;", 2, -2, 0, "causal-memory"},
    {"causal-memory", "", "read", "2 SET x a;", "3 GET x;", 0, 0, 0, NULL},
    {"weak-consistency", "", "write and read", "", "2 SET x a;3 GET x;", 0, 0, 0, NULL},
    {"weak-consistency", "", "SYNC after one write", "2 SET x a;", "2 SYNC;", 2, -2, 2, NULL},
    {"entry-consistency", "", "ACQUIRE, write, RELEASE", "", "2 ACQUIRE x;2 SET x a;2 RELEASE x;", 0, 2, 2,
     "entry-consistency"},
    {"entry-consistency", "", "ACQUIRE by way of a former owner", "2 ACQUIRE x;2 RELEASE x;", "3 ACQUIRE x;", 0, 3, 3,
     NULL},
    {"session-guarantees", "", "write of the notebook", "", "1 SET x a;", 2, -2, 2, NULL},
    {"session-guarantees", "", "read after a move", "1 SET x a;1 MOVE 3;", "1 GET x;", 0, 2, 2, NULL},
    {"cache-invalidation", "lease=0", "read, miss", "2 SET x a;", "3 GET x;", 0, 2, 2, NULL},
    {"cache-invalidation", "lease=0", "read, hit", "2 SET x a;3 GET x;", "3 GET x;", 0, 0, 0, NULL},
    {"cache-invalidation", "lease=0", "write, one other holder", "2 SET x a;3 GET x;", "2 SET x b;", 0, 4, 4, NULL},
    {"cache-invalidation", "lease=0", "that, and the next read", "2 SET x a;3 GET x;", "2 SET x b;3 GET x;", 0, 6, 6,
     NULL},
    {"cache-update", "lease=0", "the same write and read", "2 SET x a;3 GET x;", "2 SET x b;3 GET x;", 0, 4, 4, NULL},
    {"cache-invalidation", "lease=0 writes=back", "write at the owner", "2 SET x a;", "2 SET x b;", 0, 0, 0, NULL},
    {"cache-invalidation", "lease=0 writes=back", "read elsewhere", "2 SET x a;2 SET x b;", "3 GET x;", 0, 5, 4, NULL},
    {"dynamic-replication", "", "read without a copy", "2 SET x a;", "3 GET x;", 0, 2, 2, NULL},
};

/* The service of registers declares no commands, and takes the same GET and SET as that of the lessons. */
static const char *measure_row(const struct row *row, uint32_t members, uint64_t seed, struct command_cost *cost)
{
    const struct light_options options = {.protocol = protocol_find(row->protocol),
                                          .member_count = members,
                                          .settings = row->settings,
                                          .seed = seed,
                                          .network = {.link = {.delay_ns = LINK_MS * NS_PER_MS}}};
    const struct command_script script = {&copies_service, row->before, row->measured, REST_MS * NS_PER_MS, false};
    const char *wrong = command_cost_measure(options, &script, cost);
    if (wrong == NULL && (cost->messages != row->per_member * (int)members + row->constant ||
                          cost->waited_ns != row->delays * LINK_MS * NS_PER_MS))
        return "a figure differs from theory";
    return wrong;
}

static void print_theory(const struct row *row, char *out, size_t size)
{
    if (row->per_member == 0)
        snprintf(out, size, "%d", row->constant);
    else if (row->constant == 0)
        snprintf(out, size, "%dn", row->per_member);
    else
        snprintf(out, size, "%dn %c %d", row->per_member, row->constant < 0 ? '-' : '+',
                 row->constant < 0 ? -row->constant : row->constant);
}

static const char *run(const struct measure_options *options)
{
    struct plot plot = {.title = "Messages for one write", .x = {"members", false}, .y = {"messages", false}};
    struct table table = {.alignment = "lllrrrrrr"};
    const char *wrong = NULL;
    table_row(&table, "protocol\tsettings\toperation\tmessages, n = %u\tn = %u\tn = %u\tin theory\tdelays\tin theory",
              MEMBERS[0], MEMBERS[1], MEMBERS[2]);
    for (const struct row *row = ROWS; row < ROWS + sizeof ROWS / sizeof *ROWS; row++) {
        struct command_cost costs[3];
        char theory[32];
        for (size_t i = 0; i < 3; i++) {
            const char *failure = measure_row(row, MEMBERS[i], options->seed, &costs[i]);
            wrong = wrong != NULL ? wrong : failure;
            if (row->curve == NULL)
                continue;
            plot_point(&plot, row->curve, PLOT_MEASURED, MEMBERS[i], costs[i].messages);
            plot_point(&plot, row->curve, PLOT_THEORY, MEMBERS[i], row->per_member * (int)MEMBERS[i] + row->constant);
        }
        print_theory(row, theory, sizeof theory);
        table_row(&table, "%s\t%s\t%s\t%d\t%d\t%d\t%s\t%g\t%d", row->protocol, row->settings, row->what,
                  costs[0].messages, costs[1].messages, costs[2].messages, theory,
                  (double)costs[1].waited_ns / (double)(LINK_MS * NS_PER_MS), row->delays);
    }
    table_write(&table, options->markdown, options->tables);
    table_clear(&table);
    if (options->plot != NULL)
        plot_write(&plot, 1, options->plot);
    return wrong;
}

const struct measurement replication_measurement = {
    "replication", "messages and delays of reads and writes under each way to replicate", run};
