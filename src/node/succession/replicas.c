/* Read replicas: the nodes that keep a copy of groups in which they have no seat (struct replica in roster.h).
 *
 * Only the first group lists them, so a replica costs another group neither a seat nor an entry in its log. The
 * replica's member there is a learner for good, and submits commands as a remote member does (BUNDLE_OF_NODE).
 *
 *   list    = u32 mark, u32 count, replicas
 *   replica = u32 node, u8 flags, u8 size of site, u8 size of groups, site, groups */
#include "node/succession/succession_internal.h"
#include "service/directory/directory_shards.h"
#include "service/kv/shard/kv_shard_state.h"

#define REPLICAS_MARK UINT32_C(0x4c504552)
enum { LIST_HEAD_SIZE = 8, REPLICA_HEAD_SIZE = 7 };
enum { FLAG_PROMOTED = 1, FLAG_SHARES = 2 };

/* ---- the list ---- */

bool replicas_put(struct followers *followers, const struct replica *replica)
{
    uint32_t place = followers_replica_place(followers, replica->node);
    struct replica *at = followers->replicas + place;
    if (place == followers->replica_count || at->node != replica->node) {
        if (followers->replica_count == ROSTER_NODES_MAX)
            return false;
        memmove(at + 1, at, (followers->replica_count++ - place) * sizeof *at);
    }
    *at = *replica;
    return true;
}

void replicas_prune(struct followers *followers, const struct roster *roster)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < followers->replica_count; i++) {
        uint32_t node = followers->replicas[i].node;
        if (roster_place(roster, node) >= 0 || followers_place(followers, node) >= 0)
            followers->replicas[kept++] = followers->replicas[i];
    }
    followers->replica_count = kept;
}

bool replicas_equal(const struct followers *one, const struct followers *other)
{
    bool equal = one->replica_count == other->replica_count;
    for (uint32_t i = 0; equal && i < one->replica_count; i++) {
        const struct replica *a = &one->replicas[i], *b = &other->replicas[i];
        equal = a->node == b->node && a->promoted == b->promoted && a->shares == b->shares &&
                strcmp(a->site, b->site) == 0 && strcmp(a->groups, b->groups) == 0;
    }
    return equal;
}

/* ---- bytes ---- */

size_t replica_encode(const struct replica *replica, uint8_t out[REPLICA_BYTES_MAX])
{
    size_t site = strlen(replica->site), groups = strlen(replica->groups);
    store_u32(out, replica->node);
    out[4] = (replica->promoted ? FLAG_PROMOTED : 0) | (replica->shares ? FLAG_SHARES : 0);
    out[5] = (uint8_t)site;
    out[6] = (uint8_t)groups;
    memcpy(out + REPLICA_HEAD_SIZE, replica->site, site);
    memcpy(out + REPLICA_HEAD_SIZE + site, replica->groups, groups);
    return REPLICA_HEAD_SIZE + site + groups;
}

bool replica_decode(struct span *rest, struct replica *out)
{
    const uint8_t *head = span_take(rest, REPLICA_HEAD_SIZE);
    if (head == NULL || head[5] >= REPLICA_SITE_SIZE || head[6] >= REPLICA_GROUPS_SIZE ||
        span_take(rest, (size_t)head[5] + head[6]) == NULL)
        return false;
    *out = (struct replica){
        .node = load_u32(head), .promoted = (head[4] & FLAG_PROMOTED) != 0, .shares = (head[4] & FLAG_SHARES) != 0};
    memcpy(out->site, head + REPLICA_HEAD_SIZE, head[5]);
    memcpy(out->groups, head + REPLICA_HEAD_SIZE + head[5], head[6]);
    return true;
}

bool replicas_write(const struct followers *followers, struct buffer *out)
{
    uint8_t bytes[REPLICA_BYTES_MAX];
    if (followers == NULL || followers->replica_count == 0)
        return true;
    store_u32(bytes, REPLICAS_MARK);
    store_u32(bytes + 4, followers->replica_count);
    bool whole = buffer_append(out, bytes, LIST_HEAD_SIZE);
    for (uint32_t i = 0; whole && i < followers->replica_count; i++)
        whole = buffer_append(out, bytes, replica_encode(&followers->replicas[i], bytes));
    return whole;
}

bool replicas_read(struct followers *out, struct span *rest)
{
    out->replica_count = 0;
    if (rest->size < LIST_HEAD_SIZE || load_u32(rest->data) != REPLICAS_MARK)
        return true;
    uint32_t count = load_u32(span_take(rest, LIST_HEAD_SIZE) + 4);
    for (uint32_t last = 0; out->replica_count < count; last = out->replicas[out->replica_count++].node) {
        struct replica *replica = &out->replicas[out->replica_count];
        if (count > ROSTER_NODES_MAX || !replica_decode(rest, replica) || replica->node <= last)
            return false;
    }
    return true;
}

/* ---- which groups ---- */

bool node_copies_group(const struct node *node, const struct directory_group *group)
{
    const struct replica *own = node_replica(node, node->options->id);
    return own != NULL && replica_copies(own, group) &&
           (!own->shares || !directory_is_shard(group) || node_share_has(node, group));
}

bool member_is_copied_by(const struct member *member, uint32_t id)
{
    const struct replica *replica = node_replica(member->node, id);
    if (id == member->spec->self && succession_of(member)->is_given_up && replica != NULL && replica->shares)
        return false;
    return replica != NULL && member->has_stream && group_can(member->spec)->serve_outsiders &&
           (member == member->node->members[0] || replica_follows(replica, member->spec->name));
}

/* ---- a group whose members have never changed ----
 *
 * It has no roster, and a learner needs one. So a replica asks the founders until their leader has ordered an empty
 * plan. The roster then comes as any other does. */

void member_want_roster(struct member *member)
{
    struct succession *state = succession_of(member);
    const struct group_spec *spec = member->spec;
    if (!member->started || (spec->is_shard && !spec_begins_empty(spec)) || !member_follows(member))
        return;
    if (member_repeats(member, &state->say_ns))
        for (uint32_t i = 0; i < spec->member_count; i++)
            succession_send(member->node, spec->group, spec->members[i], FILL_ASK,
                            &(struct fill_ask){member->state_index, WANT_HOLD});
    state->next_ns = state->say_ns;
}

void member_give_roster(struct member *member)
{
    char why[NODE_WHY_SIZE];
    if (!member_learns(member) && member_is_speaker(member) && member_repeats(member, &succession_of(member)->say_ns))
        (void)node_plan(member->node, &(struct member_plan){.group = member->spec->group}, NODE_COOKIE_OWN, why);
}
