/* Guests at a replica, and their requests.
 *
 * A request stays in its line until the replica has room for it, so none is lost or overtaken. A replica that does not
 * lead drops requests, and names the leader instead. If it leads again before the guest has heard that, the session
 * keeps later updates from overtaking the dropped ones. Reads have no session, so a later read breaks the line. */
#include "base/array.h"
#include "node/memory/first_grant.h"
#include "node/node_members.h"
#include "node/remote/remote_internal.h"
#include "node/succession/succession.h"

enum { AGAIN_MS = 2, SWEEP_S = 5, SILENT_S = 20 };

struct guest *guest_find(const struct member *member, uint32_t node)
{
    const struct guests *guests = guests_of(member);
    for (uint32_t i = 0; i < guests->count; i++)
        if (guests->list[i]->node == node)
            return guests->list[i];
    return NULL;
}

static void sum_up_wants(struct member *member)
{
    struct guests *guests = guests_of(member);
    uint8_t wants = 0;
    for (uint32_t i = 0; i < guests->count; i++)
        wants |= guests->list[i]->wants;
    guests->journals = wants != 0;
    member->guests.any = guests->count > 0;
    member->guests.wants = wants & (uint8_t)~WANTS_TIES;
    member->notices_wanted = member->node->notices_wanted | member->guests.wants;
}

static void remove_from(struct guest **list, uint32_t *count, const struct guest *guest)
{
    uint32_t place = 0;
    while (list[place] != guest)
        place++;
    memmove(list + place, list + place + 1, (--*count - place) * sizeof(struct guest *));
}

static void guest_free(struct guest *guest)
{
    struct member *member = guest->member;
    struct remotes *remotes = remotes_of(member->node);
    remove_from(guests_of(member)->list, &guests_of(member)->count, guest);
    remove_from(remotes->guests, &remotes->guest_count, guest);
    line_reset(&guest->line, member->node->heap, 0);
    heap_free(member->node->heap, guest);
    sum_up_wants(member);
    if (guests_of(member)->count == 0)
        journal_trim(guests_of(member), guests_of(member)->journal.size);
}

/* The guest of that incarnation, a new one if need be. NULL: a later incarnation is known, or there is no memory. */
static struct guest *guest_of(struct member *member, uint32_t id, uint64_t incarnation)
{
    struct node *node = member->node;
    struct guests *guests = guests_of(member);
    struct remotes *remotes = remotes_of(node);
    struct guest *former = guest_find(member, id), *guest;
    if (former != NULL && former->incarnation >= incarnation)
        return former->incarnation == incarnation ? former : NULL;
    if (!array_reserve(node->heap, &guests->list, &guests->capacity, guests->count + 1) ||
        !array_reserve(node->heap, &remotes->guests, &remotes->guest_capacity, remotes->guest_count + 1) ||
        (guest = heap_alloc_zero(node->heap, sizeof *guest)) == NULL)
        return NULL;
    *guest = (struct guest){.member = member, .node = id, .incarnation = incarnation, .heard_ns = node->now_ns};
    guest->since = guest->came_index = member_executed_index(member);
    guest->came_untied = session_find(&member->sessions, id, incarnation) == NULL;
    guests->journal.heap = node->heap;
    guests->list[guests->count++] = remotes->guests[remotes->guest_count++] = guest;
    if (!member->guests.any)
        node_wake_parts(node);
    member->guests.any = true;
    if (former != NULL) { /* its listeners may have been handed over */
        guest->wants = former->wants;
        guest->since = former->since;
        guest_free(former);
    }
    return guest;
}

static void take_wants(struct guest *guest, uint8_t wants)
{
    guest->heard_ns = guest->member->node->now_ns;
    if (wants == guest->wants)
        return;
    /* The journal has the news of all ties, as long as it is kept at all. */
    if (guest->wants == 0 || (wants & ~guest->wants & ~WANTS_TIES) != 0)
        guest->since = member_executed_index(guest->member);
    guest->wants = wants;
    guest->state_due = guest->line.number != 0;
    sum_up_wants(guest->member);
}

static void refuse(struct node *node, uint32_t group, uint32_t to, uint64_t line, enum refuse_reason reason)
{
    uint8_t seats[4 * ROSTER_SEATS_MAX];
    struct remote_refuse refusal = {.line = line, .reason = (uint8_t)reason};
    refusal.seats = seats_encode(node, group, seats, &refusal.version);
    remote_send(node, group, to, REMOTE_REFUSE, &refusal);
}

void guest_refuse(struct guest *guest, enum refuse_reason reason)
{
    struct member *member = guest->member;
    if (guest->line.number != 0)
        refuse(member->node, member->spec->group, guest->node, guest->line.number, reason);
    line_reset(&guest->line, member->node->heap, 0);
    guest->is_open = guest->state_due = guest->rows_due = false;
}

static struct member *replica_of(const struct node *node, uint32_t group)
{
    struct member *member = node_member_of(node, group);
    bool serves = member != NULL && member->has_stream && member->role->holds_copy &&
                  group_can(member->spec)->serve_outsiders;
    return serves && !node->arriving ? member : NULL;
}

void guest_stands_by(struct node *node, const struct header *header, const struct remote_standby *standby)
{
    struct member *member = replica_of(node, header->group);
    struct guest *guest = member != NULL ? guest_of(member, standby->node, standby->incarnation) : NULL;
    if (guest == NULL)
        return;
    bool is_latest = guest->line.number == 0 && standby->node == header->sender;
    take_wants(guest, is_latest ? standby->wants : guest->wants | standby->wants);
}

void guest_stands_in(struct member *replica, uint8_t wants)
{
    const struct node *node = replica->node;
    struct guest *guest = wants != 0 ? guest_of(replica, node->options->id, node->incarnation)
                                     : guest_find(replica, node->options->id);
    if (guest != NULL && wants != 0)
        take_wants(guest, wants);
    else if (guest != NULL)
        guest_free(guest);
}

static bool is_filled_newcomer(const struct member *member, const struct seat *seat)
{
    return (seat->flags & (SEAT_PLANNED | SEAT_MEMBER)) == SEAT_PLANNED &&
           node_is_filled(member->node, member->spec->group, seat->node);
}

static void introduce(const struct member *member, uint32_t to)
{
    for (uint32_t i = 0; i < guests_of(member)->count; i++) {
        const struct guest *guest = guests_of(member)->list[i];
        if (guest->wants != 0 && guest->node != to && guest->node != GUEST_EXPECTED)
            remote_send(member->node, member->spec->group, to, REMOTE_STANDBY,
                        &(struct remote_standby){guest->node, guest->incarnation, guest->wants});
    }
}

/* This is sent before the end of the instance is, so the new replica's journal has all of the next instance. */
void guests_introduce(struct member *member)
{
    const struct roster *roster = member->instance.roster;
    uint32_t filled_count = 0;
    for (uint32_t i = 0; i < roster->seat_count; i++)
        filled_count += is_filled_newcomer(member, &roster->seats[i]);
    for (uint32_t i = 0; filled_count > guests_of(member)->filled_count && i < roster->seat_count; i++)
        if (is_filled_newcomer(member, &roster->seats[i]))
            introduce(member, roster->seats[i].node);
    guests_of(member)->filled_count = filled_count;
}

static void begin_line(struct guest *guest, const struct remote_ask *ask)
{
    struct node *node = guest->member->node;
    line_reset(&guest->line, node->heap, ask->line);
    guest->last_line = ask->line;
    guest->serial = ++remotes_of(node)->serials;
    guest->after = ask->after;
    guest->resumes = ask->resumes != 0;
    guest->insists = ask->insists != 0;
    guest->is_open = guest->has_dropped = false;
    guest->again_ns = 0;
    guest->answer_bytes = 0;
}

/* A learner names the leader but forwards nothing, so a guest that insists there would stay and get no answer. Only the
 * leader's own node may stay with one that has a seat: it listens there until its own replica takes over. */
static bool strands_guest(const struct member *member, uint32_t guest)
{
    uint32_t leader = replica_leader(member);
    return member_follows(member) || (!member->role->votes && leader != 0 && leader != guest);
}

void guest_hears_piece(struct node *node, const struct header *header, const struct remote_ask *ask)
{
    struct member *member = replica_of(node, header->group);
    if (member == NULL || !member->started || member_is_outdated(member) || member->adopting.phase != ADOPT_NONE ||
        (ask->insists != 0 && strands_guest(member, header->sender))) {
        refuse(node, header->group, header->sender, ask->line, REFUSE_ABSENT);
        return;
    }
    struct guest *guest = guest_of(member, header->sender, header->incarnation);
    if (guest == NULL || ask->line < guest->last_line || ask->line == 0)
        return;
    if (ask->line > guest->last_line)
        begin_line(guest, ask);
    if (guest->line.number == 0) {
        refuse(node, header->group, header->sender, ask->line, REFUSE_BROKEN);
        return;
    }
    if (!line_receive(&guest->line, ask->sequence, ask->bytes)) {
        guest_refuse(guest, REFUSE_BROKEN);
        return;
    }
    take_wants(guest, ask->wants);
    guest->version = ask->version;
    guest->state_due |= ask->bytes.size == 0 || !guest->is_open;
    guest_open(guest);
    if (ask->bytes.size > 0 || (ask->sequence == 0 && member->orderer != node->options->id))
        member_wake(member);
}

/* The listeners of a shard's slots stay listeners when it splits. They find the heir's journal complete, unless this
 * copy has gone past the split before it started. */
static void inherit(struct member *heir, const struct member *parent)
{
    for (uint32_t i = 0; parent != NULL && i < guests_of(parent)->count; i++) {
        const struct guest *former = guests_of(parent)->list[i];
        bool watches = former->wants != 0 && former->node != heir->spec->self && former->node != GUEST_EXPECTED;
        struct guest *guest = watches ? guest_of(heir, former->node, former->incarnation) : NULL;
        if (guest == NULL || guest->wants != 0)
            continue;
        take_wants(guest, former->wants);
        if (replica_is_newborn(heir))
            guest->since = 0;
    }
}

void guests_expect(struct member *member)
{
    const struct directory *directory = &member->node->directory;
    const struct directory_group *listed = directory_find_number(directory, member->spec->group);
    if (!member->role->holds_copy || listed == NULL || !group_is_heard_from_birth(listed))
        return;
    if (listed->shard.standing == SHARD_RESERVED)
        inherit(member, node_member_of(member->node, listed->shard.parent));
    if (member->start.kind != START_FIRST || !replica_is_newborn(member))
        return;
    struct guest *expected = guest_of(member, GUEST_EXPECTED, UINT64_MAX);
    bool inherits = directory_is_shard(listed) && listed->shard.parent != 0 &&
                    listed->shard.parent != SHARD_NO_PARENT; /* so its monitors are guests already */
    if (expected != NULL)
        take_wants(expected, WANTS_MESSAGES | (inherits ? 0 : WANTS_COMMANDS));
}

/* Commands must leave room in the journal for the messages, which subscribers cannot do without. */
void guests_expect_commands(struct member *member, size_t size)
{
    enum { JOURNAL_BYTES_WITH_COMMANDS = 1 << 20 };
    if ((member->guests.wants & WANTS_COMMANDS) == 0 ||
        guests_of(member)->journal.size + size <= JOURNAL_BYTES_WITH_COMMANDS)
        return;
    struct guest *expected = guest_find(member, GUEST_EXPECTED);
    if (expected == NULL || (expected->wants & WANTS_COMMANDS) == 0)
        return;
    expected->wants = WANTS_MESSAGES;
    sum_up_wants(member);
}

void guests_free(struct member *member)
{
    struct guests *guests = guests_of(member);
    while (guests->count > 0) {
        guest_flush(guests->list[0]);
        guest_refuse(guests->list[0], REFUSE_ABSENT);
        guest_free(guests->list[0]);
    }
    heap_free(member->node->heap, guests->list);
    if (guests->journal.heap != NULL)
        buffer_free(&guests->journal);
    *guests = (struct guests){0};
}

void guests_sweep(struct node *node)
{
    struct remotes *remotes = remotes_of(node);
    remotes->sweep_ns = node->now_ns + SWEEP_S * NS_PER_S;
    for (uint32_t i = remotes->guest_count; i-- > 0;) {
        struct guest *guest = remotes->guests[i];
        struct guests *guests = guests_of(guest->member);
        if (guest == guests->list[0]) {
            journal_trim(guests, guests->journal_old);
            guests->journal_old = guests->journal.size;
        }
        if (guest->heard_ns + SILENT_S * NS_PER_S > node->now_ns)
            continue;
        guest_refuse(guest, REFUSE_BROKEN);
        guest_free(guest);
    }
}

/* ---- requests ---- */

uint32_t replica_leader(const struct member *member)
{
    bool is_self = member->orderer == member->node->options->id;
    if (member->instance.stopped || (is_self && (!member->role->votes || member->stand_in != NULL)))
        return 0;
    return member->orderer;
}

static bool takes_requests(const struct guest *guest)
{
    const struct member *member = guest->member;
    if (!member->role->votes || member->stand_in != NULL || replica_leader(member) == 0)
        return false;
    return guest->insists || replica_leader(member) == member->node->options->id;
}

/* These return false if the replica has no room now, or has broken the line. */
static bool submit_updates(struct guest *guest, const struct bundle *bundle, struct span bytes)
{
    struct member *member = guest->member;
    const struct session *session = session_find(&member->sessions, guest->node, guest->incarnation);
    uint64_t end = bundle->first_number + bundle->count, number = bundle->first_number;
    if (session != NULL && (end - 1 <= session->last_executed || end <= session->first_incomplete)) {
        struct command command;
        for (struct span rest = bundle->commands; command_next(&rest, &command); number++)
            if (number >= session->first_incomplete)
                guest_tell_kept(guest, session, &command, number);
        return true;
    }
    if (member_lacks_first_grant(member))
        return false;
    struct event event = {.kind = EVENT_REQUEST};
    event.request = (struct event_request){.kind = REQUEST_UPDATE,
                                           .origin = bundle->node,
                                           .incarnation = bundle->incarnation,
                                           .first_number = bundle->first_number,
                                           .count = bundle->count,
                                           .first_incomplete = bundle->first_incomplete,
                                           .bytes = bytes};
    return member_step_for_client(member, &event);
}

static bool submit_reads(struct guest *guest, const struct bundle *bundle)
{
    struct node *node = guest->member->node;
    const struct lane *lane = &guest->member->lanes[1];
    uint32_t group = guest->member->spec->group;
    uint64_t open = lane->next_number - lane->first_incomplete, number = bundle->first_number;
    if (guest->has_dropped && bundle->first_number > bundle->first_incomplete) {
        guest_refuse(guest, REFUSE_BROKEN);
        return false;
    }
    guest->has_dropped = false;
    if (lane->awaits_order || (open > 0 && open + bundle->count > node->options->window))
        return false;
    struct command command;
    for (struct span rest = bundle->commands; command_next(&rest, &command); number++) {
        if (!node_request_room(node, group, true))
            break;
        guest->read_number = number;
        if (buffer_append(node_request_begin(node, group, true), command.whole.data, command.whole.size))
            node_request_commit(node, group, true, guest_cookie(guest, number));
        else
            node_request_abandon(node, group, true);
    }
    return true;
}

static bool submit(struct guest *guest, const struct line_record *record)
{
    struct member *member = guest->member;
    struct bundle bundle;
    if (guest_backlog(guest) > member->node->options->peer_output_bytes_max)
        return false;
    if (record->kind == RECORD_COUNT) {
        node_request_count(member->node, member->spec->group, record->value, guest_cookie(guest, record->number));
        return true;
    }
    if (!bundle_open(record->bytes, &bundle) || bundle.count == 0 || bundle.first_number == 0 ||
        bundle.node != guest->node || bundle.incarnation != guest->incarnation || bundle.level > COMMAND_LEVEL) {
        node_reject(member->node, REJECT_BODY);
        return true;
    }
    return record->kind == RECORD_READ ? submit_reads(guest, &bundle) : submit_updates(guest, &bundle, record->bytes);
}

bool guest_has_input(const struct guest *guest)
{
    struct span unit;
    return guest->is_open && line_unit(&guest->line, &unit);
}

void guests_warn(struct member *member)
{
    for (uint32_t i = 0; member->guests.any && i < guests_of(member)->count; i++)
        if (guest_has_input(guests_of(member)->list[i]) && takes_requests(guests_of(member)->list[i])) {
            member_warn_for_guest(member);
            return;
        }
}

void guests_submit(struct member *member)
{
    bool any = false;
    for (uint32_t i = 0; member->guests.any && i < guests_of(member)->count; i++) {
        struct guest *guest = guests_of(member)->list[i];
        struct span unit;
        struct line_record record;
        while (guest->is_open && guest->again_ns <= member->node->now_ns && line_unit(&guest->line, &unit)) {
            struct span rest = unit;
            guest->state_due |= !takes_requests(guest);
            any = true;
            bool has_record = line_record_next(&rest, &record);
            guest->has_dropped |= has_record && record.kind == RECORD_READ && !takes_requests(guest);
            if (has_record && takes_requests(guest) && !submit(guest, &record))
                guest->again_ns = member->node->now_ns + AGAIN_MS * NS_PER_MS;
            else
                line_take(&guest->line, unit);
        }
    }
    if (any)
        member_requests_turn(member); /* their reads join this turn's round */
}
