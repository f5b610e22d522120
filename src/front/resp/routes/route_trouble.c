/* Telling the operator what routes have moved, and which stand still (routes.h).
 *
 * A route repeats whatever has failed about once a second. So a trouble lasts as long as it is noted again, and nothing
 * has to tell that it is over. */
#include <stdio.h>

#include "access/figure_writer.h"
#include "base/time.h"
#include "front/resp/routes/route_runner.h"
#include "front/resp/routes/routes_state.h"
#include "node/node_balance.h"
#include "node/node_topics.h"

static const int64_t FORGOTTEN_NS = 3 * NS_PER_S;

static bool lasts(const struct route_runner *runner)
{
    return runner->trouble.text[0] != '\0' && runner->front->now_ns - runner->trouble.noted_ns < FORGOTTEN_NS;
}

void route_note_trouble(struct route_runner *runner, const char *action, struct span name, struct span why)
{
    struct route_trouble *trouble = &runner->trouble;
    if (!lasts(runner))
        trouble->since_ns = runner->front->now_ns;
    trouble->noted_ns = runner->front->now_ns;
    snprintf(trouble->text, sizeof trouble->text, "it cannot %s %.*s: %.*s", action, (int)name.size,
             (const char *)name.data, (int)why.size, (const char *)why.data);
}

static void print_trouble(struct buffer *out, struct span name, const char *text, int64_t age_ns)
{
    FIGURES_OBJECT (out) {
        figure_put(out, .name, name);
        figure_put(out, .age_ms, age_ns / NS_PER_MS);
        figure_put(out, .what, text);
    }
}

static void print_counts(const struct front *front, struct buffer *out)
{
    for (const struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next) {
        struct span name = runner->route.name; /* readers of JSON take no key with a zero byte */
        figure_write_key(out, span_of(name.data, strnlen((const char *)name.data, name.size)));
        FIGURES_OBJECT (out) {
            figure_put(out, .moved, runner->moved);
            figure_put(out, .dropped, runner->dropped);
            figure_put(out, .dead, runner->dead);
        }
    }
}

static void print_troubles(const struct front *front, const struct kv *rules, struct buffer *out)
{
    for (const struct route_runner *runner = routes_of(front)->runners; runner != NULL; runner = runner->next) {
        const struct route_progress *progress = &runner->progress;
        if (lasts(runner))
            print_trouble(out, runner->route.name, runner->trouble.text, front->now_ns - runner->trouble.since_ns);
        else if (progress->left_ns != 0)
            print_trouble(out, runner->route.name,
                          "it has left entries in its stream " ROUTE_OUTBOX_PREFIX "NAME that are too large to be "
                          "published or to become dead letters; delete them with XDEL",
                          front->now_ns - progress->left_ns);
    }
    struct route route;
    bool leads = node_group_leader(front->node, 0) == node_id(front->node);
    for (uint64_t rank = 0; leads && kv_route_at(rules, rank, &route); rank++)
        if (!route_has_place(front, &route))
            print_trouble(out, route.name,
                          "it cannot run, since no node is a member of all its groups; give them a member in common",
                          front->now_ns - front->started_ns);
}

void routes_print_status(const struct front *front, struct buffer *out)
{
    const struct kv *rules = node_topics(front->node);
    if (kv_routes_version(rules) == 0)
        return;
    FIGURES_IN (out, .routes)
        print_counts(front, out);
    FIGURES_IN (out, .troubled_routes)
        print_troubles(front, rules, out);
}
