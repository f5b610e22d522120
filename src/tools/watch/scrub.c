/* lockstep scrub: has every node scrub now (node/node_scrub.h), follows that, and says what was found.
 *
 * The nodes do the work, so it goes on if this program is interrupted. A node that differs restarts in the middle of
 * it, which resets its figures. Once such a node has been refilled, a second pass shows that it agrees. */
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "admin/addresses.h"
#include "base/time.h"
#include "tools/cli.h"
#include "tools/watch/terminal.h"
#include "host/real/clock.h"
#include "node/node_scrub.h"

enum { LOOK_US = 100000, PROGRESS_S = 2, QUIET_LOOKS = 2, TIMEOUT_MS = 3000, PASSES_MAX = 2 };
enum { SCRUB_MENDED = 3 }; /* the exit status */

struct wish {
    struct terminal_wish target;
    uint64_t rate_bytes;
    int64_t patience_ns;
};

struct scrubbing {
    struct wish wish;
    json_t *before;    /* the nodes as they were when this pass was asked for */
    json_t *nodes;     /* and as they are */
    json_t *found;     /* all reports so far, each once */
    json_t *problems;  /* sentences about what remains wrong, or could not be checked */
    bool has_refilled; /* in this pass */
};

static json_t *survey(void)
{
    json_t *nodes;
    char why[CLUSTER_WHY_SIZE];
    (void)cluster_survey(cluster_login_of_process(TIMEOUT_MS), addresses_of_process(), cluster_status, &nodes, why);
    return nodes;
}

static bool scrubs(const json_t *node)
{
    return survey_answered(node) && figure_at(node, .scrub) != NULL;
}

/* What the node was before, unless it has restarted since. */
static const json_t *former(const struct scrubbing *run, const json_t *node)
{
    const json_t *before = figure_find(run->before, .node, figure_id(node, .node));
    return scrubs(before) && figure(before, .incarnation) == figure(node, .incarnation) ? before : NULL;
}

static double growth(const struct scrubbing *run, const json_t *node, struct figure figure)
{
    const json_t *before = former(run, node);
    double begun = before != NULL ? figure_number_of(figure_in(before, figure)) : 0;
    return scrubs(node) ? figure_number_of(figure_in(node, figure)) - begun : 0;
}

static double total_growth(const struct scrubbing *run, struct figure figure)
{
    double sum = 0;
    FOR_EACH (node, run->nodes)
        sum += growth(run, node, figure);
    return sum;
}

__attribute__((format(printf, 2, 3))) static void add_problem(struct scrubbing *run, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_array_append_new(run->problems, json_vsprintf(format, arguments));
    va_end(arguments);
}

/* ---- following a pass ---- */

static bool ask_node(const struct scrubbing *run, const json_t *node)
{
    struct cluster_link link;
    struct resp_value answer;
    char rate[24];
    snprintf(rate, sizeof rate, "%" PRIu64, run->wish.rate_bytes);
    cluster_link_init(&link, cluster_login_of_process(TIMEOUT_MS), figure_text(node, .address));
    const char *const words[] = {"LOCKSTEP", "SCRUB", run->wish.rate_bytes != 0 ? rate : NULL, NULL};
    bool asked = cluster_ask(&link, words, &answer) == CLUSTER_OK;
    resp_value_free(&answer);
    cluster_close(&link);
    if (!asked)
        fprintf(stderr, "lockstep scrub: node %u does not scrub: %s\n", figure_id(node, .node), link.why);
    return asked;
}

/* Several nodes report the same difference. */
static void note_report(struct scrubbing *run, const json_t *report, bool is_earlier)
{
    const char *text = figure_text(report, .text), *news = figure_text(report, .news);
    FOR_EACH (known, run->found)
        if (strcmp(figure_text(known, .text), text) == 0 && figure_holds(known, .earlier) == is_earlier)
            return;
    json_array_append_new(run->found, json_pack("{s:s,s:i,s:s,s:b}", FIGURE_NAME(.news), news, FIGURE_NAME(.node),
                                                (int)figure_id(report, .node), FIGURE_NAME(.text), text,
                                                FIGURE_NAME(.earlier), is_earlier));
    run->has_refilled |= !is_earlier && (strcmp(news, "differs") == 0 || strcmp(news, "refilled") == 0);
    if (!run->wish.target.json)
        printf("%s%s\n", is_earlier ? "earlier: " : "", text);
    fflush(stdout);
}

static void note_reports(struct scrubbing *run)
{
    FOR_EACH (node, run->nodes)
        FOR_EACH (report, figure_list(node, .scrub.reports))
            if (former(run, node) == NULL || figure(report, .number) > figure(former(run, node), .scrub.last_report))
                note_report(run, report, false);
}

static bool is_being_refilled(const json_t *node)
{
    FOR_EACH (group, figure_list(node, .groups))
        if (!figure_holds(group, .voter) && strcmp(figure_text(group, .role), "learner") != 0 &&
            strcmp(figure_text(group, .role), "replica") != 0)
            return true;
    return false;
}

/* The nodes are asked one after the other. One that is asked after a group's leader may have had its part in that
 * leader's pass already, and takes the next background pass for the one that it owes. */
static bool was_compared_already(const struct scrubbing *run, const json_t *node)
{
    return former(run, node) != NULL && figure_holds(node, .scrub.left_compared) &&
           figure(node, .scrub.left_compared) > figure(former(run, node), .scrub.comparisons);
}

/* What the pass waits for at that node; empty: nothing. With a short --scrub-interval the nodes may never all be idle,
 * so only the first whole pass after the request is waited for. */
static struct phrase work_left(const struct scrubbing *run, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    if (!scrubs(node))
        return scrubs(figure_find(run->before, .node, id)) ? phrase_of("node %u does not answer", id)
                                                           : (struct phrase){0};
    if (figure_holds(node, .scrub.asked_left) && !was_compared_already(run, node))
        return phrase_of("node %u has %.0f files and %.0f groups to go", id, figure(node, .scrub.files_left),
                         figure(node, .scrub.groups_left));
    if (figure_holds(node, .scrub.unrepaired))
        return phrase_of("node %u has %.0f damaged files to replace", id, figure(node, .scrub.unrepaired));
    if (figure_holds(node, .scrub.groups_outvoted))
        return phrase_of("node %u differs, and waits until the others can do without it", id);
    if (former(run, node) == NULL && is_being_refilled(node))
        return phrase_of("node %u is being refilled", id);
    return (struct phrase){0};
}

static struct phrase all_work_left(const struct scrubbing *run)
{
    FOR_EACH (node, run->nodes)
        if (work_left(run, node).text[0] != '\0')
            return work_left(run, node);
    return (struct phrase){0};
}

/* Stays the same while nothing gets done for the pass that was asked for, although background passes go on. A
 * checkpoint shows no progress until it is finished. */
static double progress(const struct scrubbing *run)
{
    FOR_EACH (node, run->nodes)
        FOR_EACH (group, figure_list(node, .groups))
            if (work_left(run, node).text[0] != '\0' &&
                (figure_holds(group, .checkpointing) || figure_holds(group, .adopting)))
                return (double)clock_monotone_ns();
    return total_growth(run, FIGURE(.scrub.asked_bytes)) + total_growth(run, FIGURE(.scrub.repaired_files));
}

/* A leader may change between the answers of two nodes, so one look at which all are idle does not suffice. */
static void follow(struct scrubbing *run)
{
    int64_t moved_ns = clock_monotone_ns(), told_ns = moved_ns;
    double last = -1;
    for (uint32_t quiet = 0; quiet < QUIET_LOOKS;) {
        usleep(LOOK_US);
        json_t *nodes = survey();
        if (nodes != NULL) {
            json_decref(run->nodes);
            run->nodes = nodes;
        }
        note_reports(run);
        int64_t now_ns = clock_monotone_ns();
        struct phrase left = nodes != NULL ? all_work_left(run) : phrase_of("no node answers");
        quiet = left.text[0] == '\0' ? quiet + 1 : 0;
        moved_ns = progress(run) != last ? now_ns : moved_ns;
        last = progress(run);
        if (quiet == 0 && now_ns - moved_ns > run->wish.patience_ns) {
            add_problem(run, "the pass makes no progress: %s; see lockstep doctor", left.text);
            return;
        }
        if (quiet == 0 && now_ns - told_ns > PROGRESS_S * NS_PER_S) {
            told_ns = now_ns;
            fprintf(stderr, "lockstep scrub: %s read, %s compared; %s\n",
                    amount_of_bytes(total_growth(run, FIGURE(.scrub.read_bytes))).text,
                    amount_of_bytes(total_growth(run, FIGURE(.scrub.compared_bytes))).text, left.text);
        }
    }
}

static bool run_pass(struct scrubbing *run)
{
    json_decref(run->before);
    run->before = json_incref(run->nodes);
    run->has_refilled = false;
    FOR_EACH (node, run->nodes)
        if (scrubs(node) && !ask_node(run, node))
            return false;
    follow(run);
    return true;
}

/* ---- the result ---- */

static void judge_node(struct scrubbing *run, const json_t *node)
{
    uint32_t id = figure_id(node, .node);
    if (figure_holds(node, .gateway))
        return;
    if (!survey_answered(node))
        add_problem(run, "node %u was not scrubbed: %s", id, figure_text(node, .silent));
    else if (former(run, node) == NULL)
        add_problem(run, "node %u has restarted during the pass; scrub again", id);
    else if (figure_holds(node, .scrub.groups_disputed))
        add_problem(run, "node %u differs from another, and no majority decides; see lockstep doctor", id);
    else if (growth(run, node, FIGURE(.scrub.slices_partial)) > 0)
        add_problem(run, "node %u has compared %.0f of %.0f slices with only some of the members; scrub again%s", id,
                    growth(run, node, FIGURE(.scrub.slices_partial)), growth(run, node, FIGURE(.scrub.slices)),
                    figure_holds(node, .replica) ? " with a lower --rate, so that this replica keeps up" : "");
}

/* A side that is not current is no copy, however sound the other one is. */
static void judge_mirror(struct scrubbing *run, const json_t *node)
{
    FOR_EACH (side, figure_list(node, .mirror))
        if (!figure_holds(side, .current))
            add_problem(run, "node %u has only one copy of its files, because %s is %s; see lockstep doctor",
                        figure_id(node, .node), figure_text(side, .path),
                        strcmp(figure_text(side, .state), "filling") == 0 ? "still being filled" : "away");
}

static json_t *rows_of(const struct scrubbing *run)
{
    json_t *rows = json_array();
    FOR_EACH (node, run->nodes)
        if (scrubs(node))
            json_array_append_new(rows, json_pack("{s:i,s:I,s:I,s:I,s:I}", FIGURE_NAME(.node),
                                                  (int)figure_id(node, .node), FIGURE_NAME(.scrub_row->read_files),
                                                  (json_int_t)growth(run, node, FIGURE(.scrub.read_files)),
                                                  FIGURE_NAME(.scrub_row->read_bytes),
                                                  (json_int_t)growth(run, node, FIGURE(.scrub.read_bytes)),
                                                  FIGURE_NAME(.scrub_row->compared_groups),
                                                  (json_int_t)growth(run, node, FIGURE(.scrub.compared_groups)),
                                                  FIGURE_NAME(.scrub_row->compared_bytes),
                                                  (json_int_t)growth(run, node, FIGURE(.scrub.compared_bytes))));
    return rows;
}

static void print_table(const struct scrubbing *run, const json_t *rows, const char *verdict)
{
    printf("%4s  %6s  %10s  %6s  %10s\n", "NODE", "FILES", "READ", "GROUPS", "COMPARED");
    FOR_EACH (row, rows)
        printf("%4u  %6.0f  %10s  %6.0f  %10s\n", figure_id(row, .node), figure(row, .scrub_row->read_files),
               amount_of_bytes(figure(row, .scrub_row->read_bytes)).text, figure(row, .scrub_row->compared_groups),
               amount_of_bytes(figure(row, .scrub_row->compared_bytes)).text);
    FOR_EACH (problem, run->problems)
        puts(json_string_value(problem));
    puts(verdict);
}

static int conclude(struct scrubbing *run)
{
    bool has_found = false;
    FOR_EACH (node, run->nodes) {
        judge_node(run, node);
        judge_mirror(run, node);
    }
    FOR_EACH (report, run->found)
        has_found |= !figure_holds(report, .earlier);
    int status = json_array_size(run->problems) > 0 ? CLI_FAILED : has_found ? SCRUB_MENDED : CLI_OK;
    json_t *result = json_pack("{s:o,s:O,s:O}", FIGURE_NAME(.nodes), rows_of(run), "found", run->found, "problems",
                               run->problems);
    if (run->wish.target.json) {
        json_dumpf(result, stdout, JSON_INDENT(2));
        putchar('\n');
    } else {
        print_table(run, figure_at(result, .nodes),
                    status == CLI_OK         ? "nothing is damaged, and no member differs"
                    : status == SCRUB_MENDED ? "all that was found has been repaired"
                                             : "not everything could be checked or repaired");
    }
    json_decref(result);
    return status;
}

static int scrub(int argc, char **argv)
{
    struct scrubbing run = {.wish = {.patience_ns = 30 * NS_PER_S}};
    char why[CLUSTER_WHY_SIZE];
    subcommand_read(&cli_scrub, &run.wish, argc, argv);
    if (cluster_survey(cluster_login_of_process(TIMEOUT_MS), addresses_of_process(), cluster_status, &run.nodes, why) !=
        CLUSTER_OK) {
        fprintf(stderr, "lockstep scrub: %s\n", why);
        return CLI_FAILED;
    }
    run.found = json_array();
    run.problems = json_array();
    FOR_EACH (node, run.nodes)
        FOR_EACH (report, figure_list(node, .scrub.reports))
            if (figure(report, .number) > figure(node, .scrub.last_report_seen))
                note_report(&run, report, true);
    bool asked = run_pass(&run);
    for (int pass = 1; asked && pass < PASSES_MAX && run.has_refilled && json_array_size(run.problems) == 0; pass++)
        asked = run_pass(&run);
    int status = asked ? conclude(&run) : CLI_FAILED;
    json_decref(run.before);
    json_decref(run.nodes);
    json_decref(run.found);
    json_decref(run.problems);
    return status;
}

static const struct option options[] = {
    TERMINAL_OPTIONS,
    {"rate", 0, OPTION_BYTES, "SIZE", OPTION_AT(struct wish, rate_bytes), SCRUB_RATE_BYTES_MIN, SCRUB_RATE_BYTES_MAX,
     .help = "how much each node reads and compares per second (default: its --scrub-rate)"},
    {"patience", 0, OPTION_SECONDS, "TIME", OPTION_AT(struct wish, patience_ns), NS_PER_S, 86400 * NS_PER_S,
     .help = "give up after so long without any progress"},
    {0}};

const struct subcommand cli_scrub = {
    "scrub", "check all files and copies of a running cluster now, and repair them", scrub, .options = options,
    .about =
        "Every node reads its files back from the disk and replaces those that are damaged. The members of each group\n"
        "compare their data, and one that differs from the majority restarts and is refilled. The cluster goes on\n"
        "serving. The exit status is 0 if nothing was found, 3 if all that was found has been repaired, and 1 if\n"
        "something remains wrong or could not be checked."};
