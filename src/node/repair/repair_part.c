/* Where the kernel calls the part that repairs shards (repair_internal.h). */
#include "node/repair/repair_internal.h"
#include "service/goals/kv_goals.h"

static struct member_repair *repair_of(const struct member *member)
{
    return member->parts[PART_repair];
}

/* ---- old members ---- */

static void read_record(struct member *member)
{
    struct repair_record record;
    if (member->spec->is_shard && node_repair_record(member->node, member->spec->group, &record) &&
        !rule_is_off(member->spec, REPAIR_OLD_MEMBERS_HEARD))
        repair_of(member)->instance_min = record.instance;
}

static void follow_records(struct member *first)
{
    struct node *node = first->node;
    const struct kv *kv = first == node->members[0] ? node_repair_keyspace(node) : NULL;
    if (kv == NULL || kv_goals_version(kv) == repairs_of(node)->goals_version)
        return;
    repairs_of(node)->goals_version = kv_goals_version(kv);
    for (uint32_t i = 1; i < node->member_count; i++)
        read_record(node->members[i]);
}

static void after_bundle(struct member *member, const struct effect_deliver *deliver)
{
    (void)deliver;
    follow_records(member);
}

static bool admits(struct member *member, struct peer *from, const struct header *header, const uint8_t *bytes)
{
    (void)from, (void)header, (void)bytes;
    if (member->spec->instance >= repair_of(member)->instance_min)
        return true;
    node_reject(member->node, REJECT_INSTANCE);
    return false;
}

/* ---- the new state ---- */

static bool takes_state(struct member *member)
{
    const struct upload *upload = &repairs_of(member->node)->upload;
    return upload->is_active && upload->group == member->spec->group;
}

static bool keeps_stream(struct member *member, enum stream_loss loss)
{
    return loss != STREAM_CUT && takes_state(member);
}

static int64_t idle_until_ns(const struct node *node)
{
    return repairs_of(node)->upload.is_active ? PART_BUSY : PART_IDLE;
}

static const char *member_check(struct member *member)
{
    bool writes = takes_state(member) && repairs_of(member->node)->upload.writer != NULL;
    return writes && member->checkpointing.writer != NULL ? "REPAIR-1 two checkpoints of one shard are being written"
                                                          : NULL;
}

const struct node_part repair_part = {
    .name = "repair",
    .rules = RULE_LIST(REPAIR_RULES),
    .member_check = member_check,
    .node_state_size = sizeof(struct repairs),
    .member_state_size = sizeof(struct member_repair),
    .on_node = {[NODE_CLOSING] = upload_close, [TURN_HOSTING] = upload_turn},
    .on_member = {[MEMBER_STARTS] = read_record, [MEMBER_ADOPTED] = follow_records},
    .next_ns = upload_next_ns,
    .idle_until_ns = idle_until_ns,
    .admits = admits,
    .after_bundle = after_bundle,
    .disk_complete = upload_complete,
    .forbids_checkpoint = takes_state,
    .keeps_stream = keeps_stream,
};
