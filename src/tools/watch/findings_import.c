/* The finding about an import that has not finished (findings.h). */
#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"

/* A node that lags or is cut off still shows an import that has ended. */
static const json_t *furthest_copy(const json_t *nodes, const json_t *group)
{
    const json_t *furthest = NULL;
    FOR_EACH (node, nodes) {
        const json_t *copy = figure_holds(node, .gateway) ? NULL : group_at(node, group);
        if (copy != NULL && (furthest == NULL || figure(copy, .applied) > figure(furthest, .applied)))
            furthest = copy;
    }
    return furthest;
}

const char *unfinished_import(const json_t *nodes, const json_t *groups)
{
    const char *what = NULL;
    FOR_EACH (group, groups) {
        const json_t *copy = furthest_copy(nodes, group);
        if (figure_holds(copy, .importing))
            return "an import is running or has not finished, so the keys are not served";
        if (figure_holds(copy, .import_left))
            what = "an import of release 1.0 has not finished, so keys may be missing or stale, and expire 500 years "
                   "late";
    }
    return what;
}

void findings_of_import(const struct exam *exam)
{
    const char *what = unfinished_import(exam->nodes, exam->groups);
    if (what == NULL)
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_UNFINISHED_IMPORT, 0,
                          "%s\nIf `lockstep import` still runs, let it finish. Otherwise run it again with --replace, "
                          "or give it up in one of these ways.",
                          what)};
    remedy_begin(advice, "If all keys and functions of the cluster may be deleted");
    step_lockstep(advice, "import --abandon");
    remedy_begin(advice, "If the source is lost, and the keys are to be served as they are");
    step_lockstep(advice, "import --accept");
}
