/* What scrubbing has found (node/node_scrub.h), for the log and for LOCKSTEP STATUS. */
#include "access/figure_writer.h"
#include "base/time.h"
#include "front/resp/rights/front_users.h"
#include "host/real/host_internal.h"
#include "node/node_scrub.h"

void host_tell_scrubbing(struct real_host *host)
{
    for (uint64_t latest = node_scrub_reports(host->node); host->scrub_reports_told < latest;) {
        const struct scrub_report *found = node_scrub_report(host->node, ++host->scrub_reports_told);
        if (found != NULL)
            report(&host->report, found->news == SCRUB_REPAIRED ? REPORT_NOTICE : REPORT_WARNING, "scrubbing: %s",
                   found->text);
    }
}

/* The file `users` is the host's, so the node does not read it. Writing it again undoes any damage, in a mirror too. */
void host_follow_scrubbing(struct real_host *host)
{
    uint64_t passes = node_scrub_passes(host->node);
    if (passes != host->scrub_passes_seen)
        front_users_keep_again(host->front);
    host->scrub_passes_seen = passes;
}

static void print_reports(const struct node *node, struct buffer *out)
{
    static const char *const names[] = {[SCRUB_DAMAGED] = "damaged",   [SCRUB_REPAIRED] = "repaired",
                                        [SCRUB_DIFFERS] = "differs",   [SCRUB_OUTVOTED] = "outvoted",
                                        [SCRUB_DISPUTED] = "disputed", [SCRUB_REFILLED] = "refilled"};
    uint64_t latest = node_scrub_reports(node),
             first = latest < SCRUB_REPORTS_KEPT ? 1 : latest - SCRUB_REPORTS_KEPT + 1;
    for (uint64_t number = first; number <= latest; number++)
        FIGURES_OBJECT (out) {
            const struct scrub_report *found = node_scrub_report(node, number);
            figure_put(out, .number, number);
            figure_put(out, .news, names[found->news]);
            figure_put(out, .node, found->node);
            figure_put(out, .time_ms, found->wall_ns / NS_PER_MS);
            figure_put(out, .text, found->text);
        }
}

void host_print_scrubbing(const struct real_host *host, struct buffer *out)
{
    const struct scrub_status status = node_scrub_status(host->node);
    const struct scrub_counters *counters = &status.counters;
    figure_put(out, .scrub.reads, status.reads);
    figure_put(out, .scrub.passes, counters->passes);
    figure_put(out, .scrub.last_pass_ms, counters->last_pass_wall_ns / NS_PER_MS);
    figure_put(out, .scrub.read_files, counters->read_files);
    figure_put(out, .scrub.read_bytes, counters->read_bytes);
    figure_put(out, .scrub.damaged_files, counters->damaged_files);
    figure_put(out, .scrub.repaired_files, counters->repaired_files);
    figure_put(out, .scrub.compared_groups, counters->compared_groups);
    figure_put(out, .scrub.compared_bytes, counters->compared_bytes);
    figure_put(out, .scrub.slices, counters->slices);
    figure_put(out, .scrub.slices_partial, counters->slices_partial);
    figure_put(out, .scrub.differences, counters->differences);
    figure_put(out, .scrub.refills, counters->refills);
    figure_put(out, .scrub.files_left, status.files_left);
    figure_put(out, .scrub.groups_left, status.groups_left);
    figure_put(out, .scrub.asked_bytes, counters->asked_bytes);
    figure_put(out, .scrub.asked_left, status.asked_left);
    figure_put(out, .scrub.comparisons, counters->comparisons);
    figure_put(out, .scrub.left_compared, status.left_compared);
    figure_put(out, .scrub.unrepaired, status.unrepaired);
    figure_put(out, .scrub.groups_outvoted, status.groups_outvoted);
    figure_put(out, .scrub.groups_disputed, status.groups_disputed);
    figure_put(out, .scrub.last_report, node_scrub_reports(host->node));
    figure_put(out, .scrub.last_report_seen, status.last_report_seen);
    FIGURES_IN (out, .scrub.reports)
        print_reports(host->node, out);
}
