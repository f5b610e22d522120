/* Findings (findings.h) of routes that do not move their messages. */
#include "tools/watch/remedies.h"

enum { TROUBLED_MS = 5000 }; /* a route gets over a failover by itself */

void findings_of_routes(const struct exam *exam)
{
    FOR_EACH (node, exam->nodes)
        FOR_EACH (route, figure_list(node, .troubled_routes)) {
            if (figure(route, .age_ms) < TROUBLED_MS)
                continue;
            const char *name = figure_text(route, .name);
            struct advice advice = {.exam = exam};
            advice.finding = finding_add(exam, FINDING_ROUTE_STUCK, figure_id(node, .node),
                                         "route %s does not move all its messages: %s\n"
                                         "The route goes on by itself once that is mended.",
                                         name, figure_text(route, .what));
            remedy_begin(advice, "If the route is no longer needed");
            step_redis(advice, node, phrase_of("ROUTE.DEL %s", shell_word(name).text).text);
        }
}
