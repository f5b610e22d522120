/* Where the kernel calls the part for backups: markers (marker_internal.h), the checkpoint that a backup reads,
 * and the point that a standby keeps (standby.h). */
#include "node/backup/backup_rules.h"
#include "node/backup/marker_internal.h"

static void node_made(struct node *node)
{
    backups_of(node)->markers_next_ns = INT64_MAX;
}

static void turn(struct node *node)
{
    backups_of(node)->markers_next_ns = node_markers_turn(node);
    node_standby_turn(node);
    if (backups_of(node)->lending.reader != NULL && backups_of(node)->lending.until_ns <= node->now_ns)
        node_lending_end(node);
}

static int64_t next_ns(const struct node *node)
{
    int64_t standby_ns = node_standby_next_ns(node);
    return standby_ns < backups_of(node)->markers_next_ns ? standby_ns : backups_of(node)->markers_next_ns;
}

static int64_t idle_until_ns(const struct node *node)
{
    const struct backups *backups = backups_of(node);
    bool has_markers = node->directory.count > 0 || marking_of(node->members[0])->last.phase == MARKER_OPEN ||
                       backups->markers_next_ns != INT64_MAX;
    bool has_point = node_replica(node, node->options->id) != NULL || backups->standby.place == POINT_BEING_COPIED;
    return has_markers || has_point || backups->lending.reader != NULL ? PART_STEADY : PART_IDLE;
}

static void closing(struct node *node)
{
    node_lending_end(node);
    point_copy_close(node);
}

static void member_made(struct member *member)
{
    buffer_init(&marking_of(member)->held, member->node->heap);
    buffer_init(&marking_of(member)->ready, member->node->heap);
    buffer_init(&marking_of(member)->absent, member->node->heap);
    buffer_init(&marking_of(member)->silent, member->node->heap);
}

static void member_freed(struct member *member)
{
    buffer_free(&marking_of(member)->held);
    buffer_free(&marking_of(member)->ready);
    buffer_free(&marking_of(member)->absent);
    buffer_free(&marking_of(member)->silent);
}

/* The heir of a split has had no round. */
static void divided(struct member *member)
{
    (void)marking_read(member, &(struct span){0});
}

static bool execute(struct member *member, const struct delivery *delivery)
{
    if (delivery->read || !member_takes_words(member) || delivery->level < LEVEL_OPERATED)
        return false;
    member_marker_execute(member, delivery);
    return true;
}

static bool before_deliver(struct member *member, const struct effect_deliver *deliver, struct span bundle)
{
    return marking_of(member)->last.phase == MARKER_OPEN && deliver->kind != DELIVER_LOOK &&
           member_marker_holds(member, deliver->index, deliver->time_ns, bundle);
}

static bool blocks_ahead(const struct member *member, const struct bundle *bundle)
{
    return bundle == NULL && marking_of(member)->last.phase == MARKER_OPEN;
}

static const char *member_check(struct member *member)
{
    const struct marking *marking = marking_of(member);
    bool holds = marking->held.size > 0;
    if (holds && (marking->last.phase != MARKER_OPEN || marking->last.hold_ms == 0))
        return "MARKER-1 commands are held back although no round is open";
    if (member->held_after != (holds ? marking->last.index : 0))
        return "MARKER-2 reads would be answered at another index than that of the marker";
    return NULL;
}

const struct node_part backup_part = {
    .name = "backup",
    .rules = RULE_LIST(BACKUP_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct backups),
    .member_state_size = sizeof(struct marking),
    .on_node = {[NODE_MADE] = node_made, [NODE_CLOSING] = closing, [TURN_DELIVERED] = turn},
    .on_member = {[MEMBER_MADE] = member_made,
                  [MEMBER_FREED] = member_freed,
                  [MEMBER_SAVE_BEGUN] = member_standby_save_begun,
                  [MEMBER_DIVIDED] = divided},
    .next_ns = next_ns,
    .idle_until_ns = idle_until_ns,
    .busy = {[NEEDS_WAKING] = member_marker_is_due},
    .messages = MESSAGE_BIT(STANDBY_SITE_REPORT),
    .receive = node_site_receive,
    .op_first = OP_MARKER,
    .op_last = OP_MARKER,
    .execute = execute,
    .before_deliver = before_deliver,
    .blocks_ahead = blocks_ahead,
    .save = marking_write,
    .load = marking_read,
    .disk_complete = point_copy_complete,
    .keeps_stream = member_keeps_point,
};
