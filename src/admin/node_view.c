/* What a running node says of itself (node_view.h). */
#include "admin/node_view.h"

#include <stdio.h>
#include <string.h>

#include "admin/figures.h"
#include "base/escape.h"

static uint64_t number_of(const json_t *object, const char *name)
{
    int64_t value = figure_integer(object, name);
    return value > 0 ? (uint64_t)value : 0;
}

static void text_of(const json_t *object, const char *name, char *out, size_t size)
{
    (void)escape_text(out, size, span_string(figure_text(object, name)), "");
}

static void group_read(const json_t *object, struct group_view *out)
{
    const json_t *voter = json_object_get(object, "voter");
    *out = (struct group_view){
        .group = figure_id(object, "group"),
        .instance = number_of(object, "instance"),
        .term = number_of(object, "term"),
        .leader = figure_id(object, "leader"),
        .commit = number_of(object, "commit"),
        .applied = number_of(object, "applied"),
        .lag = number_of(object, "lag"),
        .source = figure_id(object, "source"),
        .lag_ms = json_object_get(object, "lag_ms") != NULL ? (int64_t)number_of(object, "lag_ms") : -1,
        .voter = voter == NULL || json_is_true(voter),
        .ordered = figure_holds(object, "ordered") && !json_is_false(json_object_get(object, "member")),
    };
    text_of(object, "name", out->name, sizeof out->name);
    text_of(object, "role", out->role, sizeof out->role);
}

static void peer_read(const json_t *object, struct peer_view *out)
{
    *out = (struct peer_view){
        .node = figure_id(object, "node"),
        .connected = figure_holds(object, "connected"),
        .suspicion = figure_id(object, "suspicion"),
        .cut_off = figure_holds(object, "cut_off"),
        .wrong_answers = number_of(object, "wrong_answers"),
    };
    text_of(object, "client_address", out->address, sizeof out->address);
    text_of(object, "trouble", out->trouble, sizeof out->trouble);
}

static void transaction_read(const json_t *object, struct transaction_view *out)
{
    *out = (struct transaction_view){
        .age_ms = number_of(object, "age_ms"),
        .keys = number_of(object, "keys"),
        .waiters = number_of(object, "waiters"),
    };
    text_of(object, "id", out->id, sizeof out->id);
    text_of(object, "group", out->group, sizeof out->group);
    text_of(object, "state", out->state, sizeof out->state);
    text_of(object, "waits_for", out->waits_for, sizeof out->waits_for);
}

static void build_read(const json_t *root, struct node_view *out)
{
    text_of(root, "version", out->release, sizeof out->release);
    text_of(root, "build_commit", out->commit, sizeof out->commit);
    out->level = figure_id(root, "level");
    out->level_newest = figure_id(root, "level_newest");
    out->level_held_by = figure_id(root, "level_held_by");
}

void node_view_read(struct node_view *out, const json_t *root)
{
    memset(out, 0, sizeof *out);
    text_of(root, "address", out->address, sizeof out->address);
    text_of(root, "silent", out->why, sizeof out->why);
    out->reachable = out->why[0] == '\0';
    out->foreign = json_object_get(root, "foreign") != NULL;
    out->refuses = figure_holds(root, "refuses");
    out->portless = figure_holds(root, "portless");
    out->node = figure_id(root, "node");
    out->pid = (int64_t)number_of(root, "pid");
    build_read(root, out);
    text_of(root, "waits", out->waits, sizeof out->waits);
    text_of(root, "trouble", out->trouble, sizeof out->trouble);
    if (!figure_holds(root, "gateway")) /* it has no majority to compare its clock with */
        out->clock_error_ms = figure_integer(root, "clock_error_ms");
    const json_t *sync = json_object_get(root, "last_fsync_us");
    out->last_fsync_us = json_is_number(sync) ? (int64_t)json_number_value(sync) : -1;
    FOR_EACH (item, figure_at(root, "groups"))
        if (out->group_count < NODE_VIEW_GROUPS_MAX)
            group_read(item, &out->groups[out->group_count++]);
    /* A gateway names itself as the leader for as long as it reaches enough members. */
    out->lacks_quorum = figure_holds(root, "gateway") && out->group_count > 0 && out->groups[0].leader == 0;
    out->replica = figure_holds(root, "replica");
    text_of(root, "site", out->site, sizeof out->site);
    FOR_EACH (item, figure_at(root, "peers"))
        if (out->peer_count < NODE_VIEW_PEERS_MAX)
            peer_read(item, &out->peers[out->peer_count++]);
    FOR_EACH (item, figure_at(root, "transactions"))
        if (out->transaction_count < NODE_VIEW_TRANSACTIONS_MAX)
            transaction_read(item, &out->transactions[out->transaction_count++]);
}

bool node_view_ask(struct node_view *out, const char *address, int timeout_ms)
{
    struct cluster_link link;
    json_t *status;
    cluster_link_init(&link, cluster_login_of_process(timeout_ms), address);
    enum cluster_outcome outcome = cluster_status(&link, &status);
    if (outcome != CLUSTER_OK)
        status = json_pack("{s:s}", "silent", link.why);
    cluster_close(&link);
    node_view_read(out, status);
    json_decref(status);
    out->denied = outcome == CLUSTER_DENIED;
    memcpy(out->address, link.address, sizeof out->address);
    return out->reachable;
}
