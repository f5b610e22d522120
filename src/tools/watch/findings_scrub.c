/* Findings (findings.h) about what scrubbing has found: members that differ, and files that have rotted. */
#include <string.h>

#include "tools/watch/remedies.h"

/* The text of the node's latest report of one of two kinds, with a number above `after`; NULL: there is none. */
static const char *latest_report(const json_t *node, const char *news, const char *other_news, double after)
{
    const char *text = NULL;
    FOR_EACH (report, figure_list(node, .scrub.reports)) {
        bool fits = strcmp(figure_text(report, .news), news) == 0 ||
                    strcmp(figure_text(report, .news), other_news) == 0;
        if (fits && figure(report, .number) > after)
            text = figure_text(report, .text);
    }
    return text;
}

static void look_at_data(const struct exam *exam, const json_t *node, uint32_t id)
{
    bool is_outvoted = figure_holds(node, .scrub.groups_outvoted);
    if (!is_outvoted && !figure_holds(node, .scrub.groups_disputed))
        return;
    const char *text = latest_report(node, is_outvoted ? "outvoted" : "disputed", "", 0);
    json_t *finding = finding_add(
        exam, FINDING_DATA_DIFFERS, id, "%s\n%s", text != NULL ? text : "the members of a group have different data",
        is_outvoted
            ? "The node is refilled by itself as soon as a majority of the others is up and sound. Until then it "
              "may give wrong answers."
            : "No node stops by itself. Save a backup, and find the wrong keys with READONLY and DEBUG "
              "DIGEST-VALUE at each node.");
    remedy_begin((struct advice){exam, finding}, "If the wrong keys have been written again");
    step_lockstep((struct advice){exam, finding}, "scrub");
    if (others_can_refill_all(exam, id))
        remedy_rebuild((struct advice){exam, finding}, node, "If the other nodes are right");
}

/* What was mended stays a finding until the operator has run a pass, and so has seen it. */
static void look_at_damage(const struct exam *exam, const json_t *node, uint32_t id)
{
    bool is_unrepaired = figure_holds(node, .scrub.unrepaired);
    double seen = is_unrepaired ? 0 : figure(node, .scrub.last_report_seen);
    const char *text = latest_report(node, "damaged", is_unrepaired ? "" : "refilled", seen);
    if (text == NULL && !is_unrepaired)
        return;
    json_t *finding =
        finding_add(exam, FINDING_ROT, id,
                    "scrubbing has found that %s%s\n%sCheck the machine's disk and memory (dmesg, smartctl).",
                    text != NULL ? text : "a file is damaged", is_unrepaired ? ", and it is not repaired yet" : "",
                    is_unrepaired ? "Do not restart the node until it is; the repair needs room for a checkpoint. "
                                  : "That has been repaired. ");
    remedy_begin((struct advice){exam, finding}, "If the machine is sound");
    step_lockstep((struct advice){exam, finding}, "scrub");
    remedy_replace((struct advice){exam, finding}, id, "If the machine is failing");
}

void findings_of_scrubbing(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes) {
        look_at_data(exam, node, figure_id(node, .node));
        look_at_damage(exam, node, figure_id(node, .node));
    }
}
