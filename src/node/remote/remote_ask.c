/* A remote member finds the leader of its group, and sends it requests.
 *
 * It asks a seat that it knows, and goes on to the leader that this names. A node that is silent, or has no replica,
 * is passed over. Once all seats have failed, it also asks other nodes of the cluster what they know of the group. */
#include "node/kernel/node_parts.h"
#include "node/remote/remote_internal.h"

enum { POLL_MS = 1000, POLL_MS_A_REMOTE = 2, IDLE_LOOK_S = 2 };

static bool is_up(const struct node *node, uint32_t id)
{
    const struct peer *peer = node_peer_of(node, id);
    return peer != NULL && (peer->connected || peer_is_dormant(peer));
}

void remote_take_seats(struct remote *remote, uint64_t version, struct span seats)
{
    struct group_spec *spec = &remote->member.instance.spec;
    if ((version <= remote->version && spec->member_count > 0) || seats.size < 4 || seats.size > sizeof remote->seats)
        return;
    remote->version = version;
    remote->standby_ns = 0;
    spec->member_count = (uint32_t)(seats.size / 4);
    for (uint32_t i = 0; i < spec->member_count; i++)
        remote->seats[i] = load_u32(seats.data + 4 * (size_t)i);
}

static void look_up_seats(struct remote *remote)
{
    const struct member *member = &remote->member;
    uint8_t bytes[4 * ROSTER_SEATS_MAX];
    uint64_t version;
    if (member->spec->member_count > 0 && node_roster_version(member->node, member->spec->group) <= remote->version)
        return;
    struct span seats = seats_encode(member->node, member->spec->group, bytes, &version);
    remote_take_seats(remote, version, seats);
}

/* ---- the line ---- */

void remote_redial(struct remote *remote, uint32_t server, int64_t delay_ns)
{
    struct node *node = remote->member.node;
    line_reset(&remote->line, node->heap, 0);
    remote->server = server;
    remote->dial_ns = node->now_ns + delay_ns;
    remote->is_open = remote->insists = false;
    remote->memory = MEMORY_ROOM;
    remote->member.orderer = 0;
    remote->has_news = true;
}

static uint32_t next_server(struct remote *remote)
{
    const struct node *node = remote->member.node;
    uint32_t count = remote->member.spec->member_count;
    if (remote->refusals > count && remote->refusals % (count + 1) == 0)
        for (uint32_t i = 0; i < node->peer_count; i++) {
            const struct peer *peer = &node->peers[(remote->refusals / (count + 1) + i) % node->peer_count];
            if (peer_is_node(peer) && peer->connected)
                return peer->id;
        }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t id = remote->seats[remote->tried++ % count];
        if (is_up(node, id))
            return id;
    }
    return count > 0 ? remote->seats[remote->tried++ % count] : 0;
}

static void submit_again(struct remote *remote, uint32_t orderer)
{
    struct member *member = &remote->member;
    member->orderer = orderer;
    remote->sent_number = 0;
    member_requests_take_back(member);
    for (uint32_t i = 0; i < member->counts.count; i++)
        member->counts.list[i].sent = false;
    member->counts.due = member->counts.count > 0;
}

static void dial(struct remote *remote)
{
    struct node *node = remote->member.node;
    bool is_first = remote->refusals == 0 && remote->term == 0;
    if (remote->server == 0 || remote->server == node->options->id)
        remote->server = next_server(remote);
    line_reset(&remote->line, node->heap, ++remotes_of(node)->lines);
    remote->serial = 0;
    remote->withdrawal = 0;
    remote->asked_ns = 0;
    remote->heard_ns = remote->leaderless_ns = node->now_ns;
    /* Requests that were never sent can fail with certainty, so after a failure they wait until a leader is known. */
    if (is_first && is_up(node, remote->server))
        submit_again(remote, remote->server);
}

void remote_hear_leader(struct remote *remote, uint32_t leader, uint64_t term)
{
    struct member *member = &remote->member;
    struct node *node = member->node;
    bool is_known = leader != 0 && term >= remote->term;
    bool changed = term != remote->term && remote->term != 0;
    if (is_known)
        remote->term = term;
    if (!is_known) {
        member->orderer = 0;
        return;
    }
    remote->leaderless_ns = node->now_ns;
    if (leader == remote->server || remote->insists) {
        remote->refusals = 0;
        if (member->orderer == 0 || changed)
            submit_again(remote, remote->server);
        if (leader == remote->server || !is_up(node, leader) || !changed)
            return;
    }
    /* A leader that does not answer this node may still hear its followers. */
    bool insists = leader == node->options->id || remote->refusals > 1;
    remote_redial(remote, insists ? remote->server : leader, remote->lacking > 0 ? NS_PER_MS : 0);
    remote->insists = insists;
}

/* ---- requests ---- */

static void step(struct member *member, const struct event *event)
{
    struct remote *remote = (struct remote *)member;
    const struct event_request *request = &event->request;
    if (event->kind != EVENT_REQUEST || remote->line.number == 0)
        return;
    remote->used_ns = member->node->now_ns;
    struct line_record record = {.kind = request->kind == REQUEST_UPDATE ? RECORD_UPDATE
                                         : request->kind == REQUEST_READ ? RECORD_READ
                                                                         : RECORD_COUNT,
                                 .number = request->first_number,
                                 .value = request->index,
                                 .bytes = request->bytes};
    /* A line loses nothing, so a large bundle is repeated only where a follower forwards it. */
    bool is_sent = record.kind == RECORD_UPDATE && request->first_number < remote->sent_number;
    if (is_sent && !remote->insists && (remote->line.out.size > 0 || request->bytes.size > NODE_FRAME_SIZE_MAX)) {
        if (remote->resent_turn != member->node->counters.turns)
            return;
    } else if (is_sent) {
        remote->resent_turn = member->node->counters.turns;
    }
    if (record.kind == RECORD_UPDATE && !is_sent)
        remote->sent_number = request->first_number + request->count;
    line_add(&remote->line, &record);
    line_end_unit(&remote->line);
}

const struct member_role remote_role = {.sends = HEADER_NODE, .step = step};

static void send_piece(struct remote *remote)
{
    struct member *member = &remote->member;
    const struct remote_ask ask = {.line = remote->line.number,
                                   .sequence = remote->line.sent,
                                   .after = member->state_index,
                                   .version = remote->version,
                                   .wants = remote_wants(remote),
                                   .resumes = remote->resumes,
                                   .insists = remote->insists,
                                   .bytes = line_piece(&remote->line)};
    remote_send(member->node, member->spec->group, remote->server, REMOTE_ASK, &ask);
    line_sent(&remote->line, ask.bytes.size);
    if ((remote->wants_sent & ~ask.wants & ~WANTS_TIES) != 0)
        remote->withdrawal = remote->line.sent;
    remote->wants_sent = ask.wants;
    if (remote->asked_ns == 0 || ask.bytes.size > NODE_FRAME_SIZE_MAX / 2)
        remote->asked_ns = member->node->now_ns;
}

/* ---- a turn ---- */

static bool has_requests(const struct member *member)
{
    return member->lanes[0].first_incomplete < member->lanes[0].next_number ||
           member->lanes[1].first_incomplete < member->lanes[1].next_number || member->counts.count > 0;
}

static int64_t poll_interval_ns(const struct node *node)
{
    return (POLL_MS + POLL_MS_A_REMOTE * (int64_t)node->remote_count) * NS_PER_MS;
}

/* When the replica is asked for a sign of life, which also shows whether the last piece was lost. */
static int64_t poll_ns(const struct remote *remote)
{
    const struct member *member = &remote->member;
    if (remote->asked_ns != 0)
        return remote->asked_ns + member_patience_ns(member) / 2 > member->node->now_ns
                   ? remote->asked_ns + member_patience_ns(member) / 2
                   : INT64_MAX;
    if (remote->phase == REMOTE_YIELDS)
        return remote->heard_ns + NS_PER_MS;
    if (has_requests(member) || remote->phase != REMOTE_SERVES || remote->memory == MEMORY_FULL)
        return remote->heard_ns + member->spec->tuning.heartbeat_ns;
    return remote->heard_ns + poll_interval_ns(member->node);
}

static int64_t give_up_ns(const struct remote *remote)
{
    const struct member *member = &remote->member;
    int64_t patience_ns = member_patience_ns(member) + node_late_ns(member->node);
    int64_t silent_ns = remote->asked_ns != 0 ? remote->asked_ns + patience_ns : INT64_MAX;
    return member->orderer == 0 ? earlier_ns(silent_ns, remote->leaderless_ns + patience_ns) : silent_ns;
}

static void stand_by(struct remote *remote, uint8_t wants)
{
    const struct member *member = &remote->member;
    for (uint32_t i = 0; wants != 0 && i < member->spec->member_count; i++)
        node_peer_need(member->node, remote->seats[i]);
    if (wants == 0 || (remote->standby_ns > member->node->now_ns && (wants & ~remote->wants_sent) == 0))
        return;
    remote->standby_ns = member->node->now_ns + 2 * poll_interval_ns(member->node);
    for (uint32_t i = 0; i < member->spec->member_count; i++)
        remote_send(member->node, member->spec->group, remote->seats[i], REMOTE_STANDBY,
                    &(struct remote_standby){member->spec->self, member->node->incarnation, wants});
}

static int64_t line_turn(struct remote *remote)
{
    struct node *node = remote->member.node;
    struct line *line = &remote->line;
    bool polls = line->sent == 0 || remote_wants(remote) != remote->wants_sent ||
                 (remote->asked_ns == 0 && poll_ns(remote) <= node->now_ns) ||
                 (remote->asked_ns != 0 && remote->due_ns <= node->now_ns && poll_ns(remote) == INT64_MAX);
    if (polls && line->out.size == 0)
        send_piece(remote);
    while (line_can_send(line, node, remote->server))
        send_piece(remote);
    int64_t next_ns = earlier_ns(poll_ns(remote), give_up_ns(remote));
    return next_ns > node->now_ns ? next_ns : node->now_ns + remote->member.spec->tuning.heartbeat_ns;
}

/* Pushes survive a broken line only if the next one resumes, so a request that may listen waits until that is certain.
 * The keyspace pushes nothing, and its blocking commands need not pay for this round trip. */
static bool may_lose_pushes(const struct remote *remote)
{
    return !remote->resumes && !remote->member.service->speaks_on_demand && member_has_ties(&remote->member);
}

void remote_turn(struct remote *remote)
{
    struct member *member = &remote->member;
    struct node *node = member->node;
    remote_hear_units(remote);
    look_up_seats(remote);
    uint8_t wants = remote_wants(remote);
    bool is_needed = wants != 0 || has_requests(member) || remote->memory == MEMORY_FULL ||
                     remote->phase != REMOTE_SERVES;
    /* The line may break before its server confirms that less is wanted, and a later listener must wait anew. */
    remote->wants &= wants;
    remote->excused &= wants;
    remote->misses_messages &= (wants & WANTS_MESSAGES) != 0;
    if (wants == 0)
        remote->resumes = false;
    if (remote->line.number != 0 && is_needed && give_up_ns(remote) <= node->now_ns) {
        remote->refusals++;
        remote_redial(remote, 0, 0);
    }
    stand_by(remote, wants);
    if (remote->line.number == 0 && is_needed && remote->dial_ns <= node->now_ns)
        dial(remote);
    int64_t next_ns = earlier_ns(member_mirror_turn(member), node->now_ns + IDLE_LOOK_S * NS_PER_S);
    member_requests_expire(member);
    bool holds_requests = may_lose_pushes(remote);
    if (!holds_requests)
        member_requests_turn(member);
    if (remote->line.number != 0 && (is_needed || remote->wants_sent != 0 || remote->line.out.size > 0))
        next_ns = earlier_ns(next_ns, line_turn(remote));
    else if (is_needed)
        next_ns = earlier_ns(next_ns, remote->dial_ns);
    if (!is_needed)
        remote->leaderless_ns = node->now_ns;
    if (node_member_of(node, member->spec->group) != NULL) /* the replica here may be ready for the exchange */
        next_ns = earlier_ns(next_ns, node->now_ns + member->spec->tuning.heartbeat_ns / 8);
    remote->due_ns = holds_requests ? next_ns : earlier_ns(next_ns, member_requests_next_ns(member));
    member->touched = remote->has_news = false;
    member->rest.calm = true;
}
