/* What a running node says of itself (node_view.h). */
#include "admin/node_view.h"

#include <stdio.h>
#include <string.h>

#include "admin/figures.h"
#include "base/escape.h"

static uint64_t not_negative(long long value)
{
    return value > 0 ? (uint64_t)value : 0;
}

#define number_of(object, path) not_negative(figure_integer(object, path))
#define copy_text(object, path, out) (void)escape_text(out, sizeof(out), span_string(figure_text(object, path)), "")

static void group_read(const json_t *object, struct group_view *out)
{
    const json_t *voter = figure_at(object, .voter);
    *out = (struct group_view){
        .group = figure_id(object, .group),
        .instance = number_of(object, .instance),
        .term = number_of(object, .term),
        .leader = figure_id(object, .leader),
        .commit = number_of(object, .commit),
        .applied = number_of(object, .applied),
        .lag = number_of(object, .lag),
        .source = figure_id(object, .source),
        .lag_ms = figure_at(object, .lag_ms) != NULL ? (int64_t)number_of(object, .lag_ms) : -1,
        .voter = voter == NULL || json_is_true(voter),
        .ordered = figure_holds(object, .ordered) && !json_is_false(figure_at(object, .member)),
    };
    copy_text(object, .name, out->name);
    copy_text(object, .role, out->role);
}

static void peer_read(const json_t *object, struct peer_view *out)
{
    *out = (struct peer_view){
        .node = figure_id(object, .node),
        .connected = figure_holds(object, .connected),
        .suspicion = figure_id(object, .suspicion),
        .cut_off = figure_holds(object, .cut_off),
        .wrong_answers = number_of(object, .wrong_answers),
    };
    copy_text(object, .client_address, out->address);
    copy_text(object, .trouble, out->trouble);
}

static void transaction_read(const json_t *object, struct transaction_view *out)
{
    *out = (struct transaction_view){
        .age_ms = number_of(object, .age_ms),
        .keys = number_of(object, .keys),
        .waiters = number_of(object, .waiters),
    };
    copy_text(object, .id, out->id);
    copy_text(object, .transaction->group, out->group);
    copy_text(object, .state, out->state);
    copy_text(object, .waits_for, out->waits_for);
}

static void build_read(const json_t *root, struct node_view *out)
{
    copy_text(root, .version, out->release);
    copy_text(root, .build_commit, out->commit);
    out->level = figure_id(root, .level);
    out->level_newest = figure_id(root, .level_newest);
    out->level_held_by = figure_id(root, .level_held_by);
}

void node_view_read(struct node_view *out, const json_t *root)
{
    memset(out, 0, sizeof *out);
    copy_text(root, .address, out->address);
    copy_text(root, .silent, out->why);
    out->reachable = out->why[0] == '\0';
    out->foreign = figure_at(root, .foreign) != NULL;
    out->refuses = figure_holds(root, .refuses);
    out->portless = figure_holds(root, .portless);
    out->node = figure_id(root, .node);
    out->pid = (int64_t)number_of(root, .pid);
    build_read(root, out);
    copy_text(root, .waits, out->waits);
    copy_text(root, .trouble, out->trouble);
    if (!figure_holds(root, .gateway)) /* it has no majority to compare its clock with */
        out->clock_error_ms = figure_integer(root, .clock_error_ms);
    const json_t *sync = figure_at(root, .last_fsync_us);
    out->last_fsync_us = json_is_number(sync) ? (int64_t)json_number_value(sync) : -1;
    FOR_EACH (item, figure_list(root, .groups))
        if (out->group_count < NODE_VIEW_GROUPS_MAX)
            group_read(item, &out->groups[out->group_count++]);
    /* A gateway names itself as the leader for as long as it reaches enough members. */
    out->lacks_quorum = figure_holds(root, .gateway) && out->group_count > 0 && out->groups[0].leader == 0;
    out->replica = figure_holds(root, .replica);
    copy_text(root, .site, out->site);
    FOR_EACH (item, figure_list(root, .peers))
        if (out->peer_count < NODE_VIEW_PEERS_MAX)
            peer_read(item, &out->peers[out->peer_count++]);
    FOR_EACH (item, figure_list(root, .transactions))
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
