/* A node with an empty directory: is it new, or has it lost what it knew?
 *
 * Nobody can tell that alone, so it asks. Until it knows, no member of it starts.
 *
 *   - A majority of the others are members of a cluster: it was one of them, or is to be. It takes over the cluster's
 *     number, counts its starts on from the last one that they know, and begins a new life: START_AMNESIAC. (A majority,
 *     so that its new life is later than any that the group still counts.)
 *   - All others are as new, or were named as missing, and one of them may begin a cluster (node_options.founds): the first
 *     of them draws the cluster's number, stores the list of all with their present starts, and sends it. Nobody starts
 *     before all have stored it, or one that did so is a member already; and no list is ever replaced. Who finds a start
 *     in the list that its directory remembers has forgotten nothing: START_FIRST. Who finds an older one, or none, has.
 *   - A node that a member of any cluster has looked for takes part in no new one (node_founding.c).
 *
 * If a disk is lost while the list is on its way, the others may wait for ever for the node that has lost it; then
 * nothing was ever acknowledged, and the cluster can be begun anew with empty directories. */
#include <string.h>

#include "base/hash.h"
#include "base/ids.h"
#include "base/panic.h"
#include "base/time.h"
#include "contract/text.h"
#include "node/identity/identity_internal.h"
#include "node/identity/identity_rules.h"
#include "node/kernel/node_first_level.h"
#include "node/node_arrival.h"
#include "node/node_founding.h"

enum { AGAIN_MS = 100, LIFE_SIZE = 12 };

/* ---- who has said what ---- */

static bool is_other(const struct peer *peer)
{
    return peer->id != 0 && peer_is_node(peer);
}

/* It is no learner. */
static bool counts(const struct node *node, const struct peer *peer)
{
    const struct roster *cluster = node_known_roster(node, node->options->groups[0].group);
    return is_other(peer) && (cluster == NULL || roster_has(cluster, peer->id, SEAT_MEMBER));
}

static uint32_t others(const struct node *node)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->peer_count; i++)
        count += counts(node, &node->peers[i]);
    return count;
}

static bool is_named(const struct node *node, uint32_t id)
{
    return ids_have(node->options->missing, node->options->missing_count, id);
}

static uint32_t first_quorum(const struct node *node)
{
    const struct group_spec *spec = &node->options->groups[0];
    return (group_can(spec)->trust_one_node ? quorum_majority : quorum_byzantine)(others(node) + 1, spec->k);
}

/* Nodes that come late count as having lost their disks, and only a quorum of the others can fill them. So a cluster
 * that began without a quorum would never serve. */
static bool names_too_many(const struct node *node)
{
    uint32_t named = 0;
    for (uint32_t i = 0; i < node->peer_count; i++)
        named += counts(node, &node->peers[i]) && is_named(node, node->peers[i].id);
    return named > 0 && others(node) + 1 - named < first_quorum(node);
}

static bool is_missing(const struct node *node, uint32_t id)
{
    return is_named(node, id) && !names_too_many(node);
}

static bool is_member(const struct node *node, const struct peer *peer)
{
    return is_other(peer) && peer->connected && peer->card.standing == STANDING_MEMBER &&
           starts_of(node, peer)->told_known;
}

static bool is_new(const struct peer *peer)
{
    return is_other(peer) && peer->connected && peer->card.standing == STANDING_NEW;
}

/* ---- becoming a member ---- */

static void start_as(struct node *node, enum start_kind kind)
{
    node->arriving = false;
    node->inventory.birth_level = node->identity.birth_level;
    for (uint32_t i = 0; i < node->member_count; i++) {
        struct member *member = node->members[i];
        /* What a member that has no others ever promised is here, if anything is. */
        bool alone = member->spec->member_count == 1 && member->start.kind == START_RESTARTED;
        if (!alone)
            member->start.kind = kind;
        member->start.incarnation = node->incarnation;
        if (member->state_index == 0)
            member->sessions.level = member_first_level(member);
        member->touched = true;
    }
    node_lives_announce(node);
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (node->peers[i].connected)
            node_lives_greeted(node, &node->peers[i]);
    node->lives_due = true; /* what was heard of others meanwhile */
}

static bool store(struct node *node, const struct identity *identity)
{
    if (node_identity_write(node, identity) == OK)
        return true;
    identity_of(node)->arrive_again_ns = node->now_ns + AGAIN_MS * NS_PER_MS; /* the disk is full, say */
    return false;
}

/* A member executes the log of its ended instances while the directory is opened (succession/instance_restore.c).
 * Without a checkpoint it begins at the cluster's first level, which a node without an identity takes for the newest.
 */
static bool has_executed_at_wrong_level(const struct node *node, uint32_t birth_level)
{
    for (uint32_t i = 0; i < node->member_count && birth_level != LEVEL_NEWEST; i++)
        if (node->members[i]->checkpoint_index == 0 && node->members[i]->state_index > 0)
            return true;
    return false;
}

/* A state that was computed at the wrong level is only in memory, so another start computes the right one. */
static void become_member(struct node *node, struct identity *identity, enum start_kind kind)
{
    bool again = has_executed_at_wrong_level(node, identity->birth_level);
    identity->standing = STANDING_MEMBER;
    identity->life_count = 0;
    identity->forgot |= again && kind == START_AMNESIAC;
    if (!store(node, identity))
        return;
    if (!again) {
        start_as(node, kind);
        return;
    }
    node->begins_anew = true;
    node_fail(node, "%s",
              "it has learnt the level at which its cluster began, and must start again to execute its log at that "
              "level. A server does that by itself",
              OK);
}

/* The cluster that enough of the members name. */
static const struct peer *find_cluster(const struct node *node)
{
    uint32_t needed = node_witnesses(node);
    for (uint32_t i = 0; i < node->peer_count; i++) {
        uint32_t say = 0;
        for (uint32_t j = 0; j < node->peer_count && is_member(node, &node->peers[i]); j++)
            say += is_member(node, &node->peers[j]) && node->peers[j].card.cluster == node->peers[i].card.cluster &&
                   node->peers[j].card.birth_level == node->peers[i].card.birth_level &&
                   node->peers[j].card.tag == node->peers[i].card.tag;
        if (say >= needed)
            return &node->peers[i];
    }
    return NULL;
}

/* The last start of this node that enough of them know of. */
static uint64_t last_start(const struct node *node)
{
    uint32_t needed = node_witnesses(node);
    uint64_t last = 0;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        uint32_t say = 0;
        for (uint32_t j = 0; j < node->peer_count; j++)
            say += is_member(node, &node->peers[j]) &&
                   starts_of(node, &node->peers[j])->known_of_self >= starts_of(node, &node->peers[i])->known_of_self;
        if (is_member(node, &node->peers[i]) && say >= needed && starts_of(node, &node->peers[i])->known_of_self > last)
            last = starts_of(node, &node->peers[i])->known_of_self;
    }
    return last;
}

static bool has_data(const struct node *node)
{
    for (uint32_t i = 0; i < node->member_count; i++)
        if (node->members[i]->kept.is_noted)
            return true;
    return false;
}

/* Its files bear a tag that is not the cluster's: the addresses have changed since that began. Where nothing was stored
 * yet the next opening makes them anew (aside.h). */
static void take_tag(struct node *node, struct identity *identity, uint64_t tag)
{
    if (has_data(node)) {
        node_fail(
            node,
            "its data directory has lost its identity, and its data is another cluster's than the other nodes'; give "
            "the right --data: %s (%s)",
            "the identity", ERROR_WRONG_CLUSTER);
        return;
    }
    identity->tag = tag;
    identity->standing = STANDING_NEW;
    int error = node_identity_write(node, identity);
    node->begins_anew = error == OK || error == ERROR_NO_SPACE; /* a start waits for room */
    node_fail(node, "its empty directory takes over the tag of its cluster: %s (%s)", "the identity was written",
              error);
}

static void join(struct node *node)
{
    uint32_t members = 0;
    for (uint32_t i = 0; i < node->peer_count; i++)
        members += is_member(node, &node->peers[i]) && counts(node, &node->peers[i]);
    const struct peer *of = members >= others(node) / 2 + 1 ? find_cluster(node) : NULL;
    if (of == NULL)
        return;
    struct identity identity = node->identity;
    if (of->card.tag != 0 && of->card.tag != node->options->cluster) {
        take_tag(node, &identity, of->card.tag);
        return;
    }
    uint64_t last = last_start(node);
    if (last > node->incarnation)
        node_set_incarnation(node, last + 1);
    identity.cluster = of->card.cluster;
    identity.birth_level = of->card.birth_level;
    identity.level = identity.birth_level;
    identity.incarnation = identity.since = node->incarnation;
    node_forget_starts(&identity);
    identity.initialised = false;
    become_member(node, &identity, START_AMNESIAC);
}

/* ---- beginning a cluster ---- */

/* One that was named as missing. Without the rule that all must be there, in the laboratory, also who has not said that
 * it is new, once a majority has. */
static bool is_done_without(const struct node *node, const struct peer *peer)
{
    uint32_t news = 1;
    for (uint32_t i = 0; i < node->peer_count; i++)
        news += is_new(&node->peers[i]);
    bool enough = rule_is_off(&node->options->groups[0], ABLATION_BEGIN_BY_MAJORITY) && 2 * news > others(node) + 1;
    return is_missing(node, peer->id) || (enough && !is_new(peer));
}

/* Do all that are to take part stand before the beginning, and may one of them begin it? */
static bool all_new(const struct node *node)
{
    bool founds = node->options->founds;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        const struct peer *peer = &node->peers[i];
        if (is_other(peer) && is_named(node, peer->id) && peer->connected && peer->card.standing == STANDING_MEMBER)
            return false;
        if (!is_other(peer) || is_done_without(node, peer))
            continue;
        if (!is_new(peer))
            return false;
        founds = founds || peer->card.founds;
    }
    return founds && identity_of(node)->seeker == 0 && !node_knows_rosters(node) && node->members[0]->role->votes;
}

static bool is_first(const struct node *node)
{
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (is_other(&node->peers[i]) && node->peers[i].id < node->options->id &&
            !is_done_without(node, &node->peers[i]))
            return false;
    return true;
}

static void send_birth(struct node *node)
{
    const struct identity *identity = &node->identity;
    uint8_t lives[(IDENTITY_LIVES_MAX + 1) * LIFE_SIZE];
    for (uint32_t i = 0; i < identity->life_count; i++) {
        store_u32(lives + i * LIFE_SIZE, identity->lives[i].node);
        store_u64(lives + i * LIFE_SIZE + 4, identity->lives[i].since);
    }
    const struct node_birth birth = {.cluster = identity->cluster,
                                     .level = (uint8_t)identity->birth_level,
                                     .lives = span_of(lives, identity->life_count * LIFE_SIZE)};
    for (uint32_t i = 0; i < node->peer_count; i++)
        if (is_new(&node->peers[i]))
            identity_send(node, &node->peers[i], NODE_BIRTH, &birth);
}

/* Draws the number, and stores the list before anybody else has it. */
static void found(struct node *node)
{
    struct identity identity = node->identity;
    identity.cluster = founding_number(node->wall_ns, hash_mix(node->options->seed, node->options->cluster), true);
    identity.standing = STANDING_BORN;
    identity.incarnation = node->incarnation;
    identity.since = 0;
    identity.birth_level = LEVEL_NEWEST;
    identity.life_count = 0;
    identity.lives[identity.life_count++] = (struct identity_life){.node = node->options->id,
                                                                   .since = node->incarnation};
    for (uint32_t i = 0; i < node->peer_count && identity.life_count < IDENTITY_LIVES_MAX; i++) {
        const struct peer *peer = &node->peers[i];
        if (!is_other(peer) || is_done_without(node, peer))
            continue;
        identity.lives[identity.life_count++] = (struct identity_life){.node = peer->id, .since = peer->incarnation};
        if (peer->card.level < identity.birth_level)
            identity.birth_level = peer->card.level;
    }
    identity.level = identity.birth_level;
    if (!store(node, &identity))
        return;
    node_lives_announce(node);
    send_birth(node);
}

static const struct identity_life *listed(const struct identity *identity, uint32_t node)
{
    for (uint32_t i = 0; i < identity->life_count; i++)
        if (identity->lives[i].node == node)
            return &identity->lives[i];
    return NULL;
}

/* Where nodes may lie, a correct one must be waiting for the beginning too. Otherwise a list could make a node that has
 * lost its disk vote as a new one, or bind it to a cluster that does not exist. A true list is sent again. */
static bool may_be_beginning(const struct node *node)
{
    uint32_t waiting = 0;
    for (const struct peer *peer = node->peers; peer < node->peers + node->peer_count; peer++)
        waiting += counts(node, peer) && (is_new(peer) || (peer->connected && peer->card.standing == STANDING_BORN));
    return !node_doubts(node) || waiting >= node_witnesses(node);
}

void node_arrive_birth(struct node *node, const struct node_birth *birth)
{
    if (!node->arriving || node->identity.standing != STANDING_NEW || !may_be_beginning(node))
        return;
    if (identity_of(node)->seeker != 0 && identity_of(node)->seeker_cluster != birth->cluster)
        return;
    if (birth->lives.size % LIFE_SIZE != 0 || birth->lives.size / LIFE_SIZE > IDENTITY_LIVES_MAX || birth->level == 0 ||
        birth->level > LEVEL_NEWEST || birth->cluster == 0) {
        node_reject(node, REJECT_BODY);
        return;
    }
    struct identity identity = node->identity;
    const struct identity_life *own = listed(&identity, node->options->id);
    uint64_t first = own != NULL ? own->since : node->incarnation; /* of its starts with this directory */
    identity.cluster = birth->cluster;
    identity.birth_level = identity.level = birth->level;
    identity.standing = STANDING_BORN;
    identity.incarnation = node->incarnation;
    identity.life_count = (uint32_t)(birth->lives.size / LIFE_SIZE);
    for (uint32_t i = 0; i < identity.life_count; i++)
        identity.lives[i] = (struct identity_life){.node = load_u32(birth->lives.data + i * LIFE_SIZE),
                                                   .since = load_u64(birth->lives.data + i * LIFE_SIZE + 4)};
    own = listed(&identity, node->options->id);
    bool whole = own != NULL && own->since >= first && own->since <= node->incarnation;
    identity.since = whole ? 0 : node->incarnation;
    if (!whole)
        node_forget_starts(&identity);
    if (store(node, &identity))
        node_lives_announce(node);
}

static bool has_list(const struct node *node, const struct peer *peer)
{
    return peer->connected && peer->card.cluster == node->identity.cluster;
}

/* All that are listed have stored the list, or one of them knows that they have. */
static bool stored_by_all(const struct node *node)
{
    bool all = true;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        const struct peer *peer = &node->peers[i];
        if (!is_other(peer) || listed(&node->identity, peer->id) == NULL)
            continue;
        bool same = has_list(node, peer);
        if (same && peer->card.standing == STANDING_MEMBER)
            return true;
        all = all && same;
    }
    return all;
}

static void begin(struct node *node)
{
    struct identity identity = node->identity;
    bool whole = identity.since == 0;
    identity.initialised = whole;
    become_member(node, &identity, whole ? START_FIRST : START_AMNESIAC);
}

/* ---- each turn ---- */

void node_arrive_turn(struct node *node)
{
    if (!node->arriving || node->failed)
        return;
    if (node->identity.standing == STANDING_BORN) {
        if (stored_by_all(node))
            begin(node);
        else if (identity_of(node)->arrive_again_ns <= node->now_ns)
            send_birth(node);
    } else if (all_new(node)) {
        if (is_first(node))
            found(node);
    } else {
        join(node);
    }
    if (!node->arriving || identity_of(node)->arrive_again_ns > node->now_ns)
        return;
    identity_of(node)->arrive_again_ns = node->now_ns + AGAIN_MS * NS_PER_MS;
    node_lives_announce(node); /* who has not answered is asked again */
}

int64_t node_arrive_next_ns(const struct node *node)
{
    return node->arriving ? identity_of(node)->arrive_again_ns : INT64_MAX;
}

enum node_arrival node_arrival(const struct node *node)
{
    return node->arriving ? ARRIVAL_PENDING : node->identity.since == 0 ? ARRIVAL_FOUNDED : ARRIVAL_LATER;
}

/* ---- what it waits for ---- */

static bool is_awaited(const struct node *node, const struct peer *peer)
{
    if (node->identity.standing == STANDING_BORN)
        return listed(&node->identity, peer->id) != NULL && !has_list(node, peer);
    return !is_missing(node, peer->id) && !is_member(node, peer) && !is_new(peer);
}

/* "2,3": those who have not said what is needed of them. */
static void list_silent(const struct node *node, struct text *out)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        const struct peer *peer = &node->peers[i];
        if (!is_other(peer) || !is_awaited(node, peer))
            continue;
        text_add(out, count++ == 0 ? "" : ",");
        text_add_u64(out, peer->id);
    }
    if (count == 0)
        text_add(out, "none");
}

static void advise_on_silent(const struct node *node, struct text *out)
{
    if (!names_too_many(node)) {
        text_add(out, ". If they are gone for good and the cluster is new, start the node with the lowest number with "
                      "--init --init-without and their numbers");
        return;
    }
    text_add(out, ". --init-without is ignored, because a cluster of ");
    text_add_u64(out, others(node) + 1);
    text_add(out, " nodes needs ");
    text_add_u64(out, first_quorum(node));
    text_add(out, " of them to begin: start the other nodes, or name fewer");
}

/* A member that may have forgotten promises does not count before it was filled. */
static bool member_waits(const struct node *node, struct text *out)
{
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct member *member = node->members[i];
        struct member_status status;
        struct member_progress progress;
        if (member->rest.state == REST_RESTS) /* it has all that its group has */
            continue;
        member_status(member, &status);
        if ((status.voter && !status.doubts) || !member->role->has_state)
            continue;
        if (member->role->is_fed && member->orderer != 0)
            continue;
        if (member->role->is_fed) {
            const struct roster *roster = node_known_roster(node, member->spec->group);
            bool leaves = node_is_removed(node) ||
                          (roster != NULL && roster_has(roster, node->options->id, SEAT_LEAVES));
            text_add(out, leaves ? "it was removed, and hears of no leader of group "
                                 : "it is being filled with the data of group ");
            text_add(out, member->spec->name);
            return true;
        }
        text_add(out, !status.doubts ? "the disk was lost or damaged"
                      : node->identity.copied
                          ? "the data directory may be an old copy (if it is certainly the latest, "
                            "create the file data-is-current in it, and restart the node)"
                          : "the last write cannot be read (it counts as torn 30 s after the start)");
        text_add(out, ". In group '");
        text_add(out, member->spec->name);
        text_add(out, "' the node does not count before it is filled from the others; missing answers of nodes: ");
        uint32_t count = 0;
        for (uint32_t place = 0;
             member->protocol->progress != NULL && member->protocol->progress(member->runner.core, place, &progress);
             place++) {
            if (!progress.awaited)
                continue;
            text_add(out, count++ == 0 ? "" : ", ");
            text_add_u64(out, progress.node);
        }
        if (count == 0)
            text_add(out,
                     "none. If this lasts, the other members may be too few to elect a leader; see lockstep doctor");
        return true;
    }
    return false;
}

static void add_transfers(const struct node *node, struct text *out)
{
    uint64_t fetched = 0, all = 0;
    for (uint32_t i = 0; i < node->member_count; i++) {
        const struct adopting *adopting = &node->members[i]->adopting;
        if (adopting->phase == ADOPT_NONE)
            continue;
        fetched += adopting->phase == ADOPT_FETCH ? adopting->have : adopting->head.size;
        all += adopting->head.size;
    }
    if (all >> 20 == 0)
        return;
    text_add(out, ". Of the checkpoints that are on their way, it has ");
    text_add_u64(out, fetched >> 20);
    text_add(out, " of ");
    text_add_u64(out, all >> 20);
    text_add(out, " MiB");
}

bool node_waits(const struct node *node, char *out, size_t size)
{
    struct text text = text_begin(out, size);
    if (!node->arriving) {
        bool waits = member_waits(node, &text);
        if (waits)
            add_transfers(node, &text);
        return waits;
    }
    uint32_t members = 0, news = 0;
    for (uint32_t i = 0; i < node->peer_count; i++) {
        members += is_member(node, &node->peers[i]);
        news += is_new(&node->peers[i]);
    }
    text_add(&text, node->members[0]->kept.is_noted ? "the data directory has lost its identity. "
                                                    : "the data directory is empty. ");
    if (node->identity.standing == STANDING_BORN) {
        text_add(&text, "A new cluster begins once all its nodes have stored its first list; missing: ");
        list_silent(node, &text);
    } else if (members > 0) {
        text_add(&text, "The node joins its cluster again once a majority of the others has answered; missing: ");
        list_silent(node, &text);
    } else if (identity_of(node)->seeker != 0) {
        text_add(&text, "It founds no cluster, because node ");
        text_add_u64(&text, identity_of(node)->seeker);
        text_add(&text, " has the data of one with this name and address. If most members have lost their disks, run "
                        "`lockstep recover` on the directories that are left. To begin anew, stop the nodes that have "
                        "data, and restart this one");
    } else if (news == others(node) && !all_new(node)) {
        text_add(&text, "So are those of all other nodes: start one of them with --init to begin a new cluster");
    } else {
        text_add(&text, "It is not known yet whether its cluster is new; missing answers of nodes: ");
        list_silent(node, &text);
        advise_on_silent(node, &text);
    }
    return true;
}
