/* What a replica tells its guests, and its journal.
 *
 * The journal has the notices and the news of ties of the last five to ten seconds, in the order of their indices, as
 * long as any guest watches or is expected. Answers are not in it, since the session table keeps them. */
#include "base/panic.h"
#include "node/node_maxmemory.h"
#include "node/remote/remote_internal.h"

enum { JOURNAL_BYTES_MAX = 8 << 20, SERIAL_SHIFT = 32, SERIAL_BITS = NODE_DOOR_SHIFT - SERIAL_SHIFT };

static uint64_t index_now(const struct member *member)
{
    return member_executed_index(member) + 1;
}

static void add_to_line(struct guest *guest, const struct line_record *record)
{
    if (record->kind == RECORD_READ || record->kind == RECORD_UPDATE || record->kind == RECORD_REPLY)
        guest->answer_bytes += record->bytes.size;
    line_add(&guest->line, record);
}

static void tell(struct guest *guest, struct line_record record)
{
    record.index = index_now(guest->member);
    add_to_line(guest, &record);
}

static void tell_rows(struct guest *guest, uint64_t connection)
{
    struct buffer rows = {.heap = guest->member->node->heap};
    invariant(member_mirror_write(guest->member, &(struct asker_id){guest->node, connection}, &rows),
              "the rows of a guest have room in the node's heap");
    tell(guest, (struct line_record){.kind = RECORD_ROWS, .number = connection, .bytes = buffer_span(&rows)});
    buffer_free(&rows);
}

/* Before an answer. `guest` is NULL if that goes to nobody. */
static void tell_denials(const struct node *node, struct guest *guest)
{
    struct buffer *denials = &remotes_of(node)->denials;
    struct line_record record;
    if (denials->size == 0)
        return;
    for (struct span rest = buffer_span(denials); guest != NULL && line_record_next(&rest, &record);)
        tell(guest, record);
    buffer_free(denials);
}

/* ---- the journal ---- */

void journal_trim(struct guests *guests, size_t size)
{
    struct span rest = buffer_span(&guests->journal);
    struct line_record record;
    while (guests->journal.size - rest.size < size && line_record_next(&rest, &record))
        guests->lost_index = record.index;
    size = guests->journal.size - rest.size;
    guests->journal_old -= size < guests->journal_old ? size : guests->journal_old;
    if (rest.size == 0)
        buffer_free(&guests->journal);
    else
        buffer_consume(&guests->journal, size);
}

static bool concerns(const struct guest *guest, const struct line_record *record)
{
    if (record->kind == RECORD_NOTICES)
        return (guest->wants & ~WANTS_TIES) != 0;
    return record->who == guest->node && record->index > guest->came_index;
}

bool guest_journal_reaches(const struct guest *guest, uint64_t after)
{
    return guest->since <= after && (guest->came_untied || guest->came_index <= after) &&
           guests_of(guest->member)->lost_index <= after;
}

bool guest_journal_next(const struct guest *guest, uint64_t after, struct span *rest, struct line_record *out)
{
    while (line_record_next(rest, out))
        if (out->index > after && concerns(guest, out))
            return true;
    return false;
}

static void publish(struct member *member, struct line_record record)
{
    struct guests *guests = guests_of(member);
    record.index = index_now(member);
    for (uint32_t i = 0; i < guests->count; i++)
        if (guests->list[i]->is_open && concerns(guests->list[i], &record))
            add_to_line(guests->list[i], &record);
    if (!guests->journals)
        return;
    if (guests->journal.size > JOURNAL_BYTES_MAX)
        journal_trim(guests, guests->journal.size / 2);
    line_record_append(&guests->journal, &record);
}

/* The journal of a new group has all its messages, but may lack the other notices. Caches can be invalidated instead,
 * and monitors are closed. */
static bool has_kept_messages(const struct guest *guest)
{
    return guest_find(guest->member, GUEST_EXPECTED) != NULL && guests_of(guest->member)->lost_index <= guest->after &&
           guest->came_untied && (guest->after == 0 || (guest->wants & WANTS_COMMANDS) == 0);
}

/* A node's first line to a shard may show writes from before the split, which the parent has yet to tell that node. */
static bool may_overtake_parent(const struct guest *guest)
{
    return guest->resumes && guest->after == 0 && guest->member->spec->is_shard;
}

static void tell_notice(struct guest *guest, enum notice_kind kind)
{
    uint8_t notice[COMMAND_HEADER_SIZE] = {0};
    store_u16(notice + 4, (uint16_t)kind);
    tell(guest, (struct line_record){.kind = RECORD_NOTICES, .bytes = {notice, sizeof notice}});
}

/* For a guest that has only the journal of a new group to go by. */
static bool must_close_monitors(const struct guest *guest)
{
    return (guest->wants & ~guest_find(guest->member, GUEST_EXPECTED)->wants & WANTS_COMMANDS) != 0;
}

void guest_open(struct guest *guest)
{
    struct member *member = guest->member;
    const struct guests *guests = guests_of(member);
    if (guest->is_open || guest->line.number == 0 || member_executed_index(member) < guest->after)
        return;
    bool lacks = guest->resumes && !guest_journal_reaches(guest, guest->after);
    if (lacks && !has_kept_messages(guest)) {
        guest_refuse(guest, REFUSE_LACKS);
        return;
    }
    if ((lacks || may_overtake_parent(guest)) && (guest->wants & WANTS_KEYS) != 0)
        tell_notice(guest, NOTICE_FLUSHED);
    if (lacks && must_close_monitors(guest))
        tell_notice(guest, NOTICE_COMMANDS_MISSED);
    struct line_record record;
    struct span rest = buffer_span(&guests->journal);
    while (guest->resumes && guest_journal_next(guest, guest->after, &rest, &record))
        add_to_line(guest, &record);
    guest->is_open = guest->rows_due = guest->state_due = true;
    if (guest_has_input(guest))
        member_wake(member);
}

/* ---- deliveries ---- */

/* A guest that only stands by needs the notices of its subscriptions, which are made only for the asker. */
bool guest_asks(struct member *member, const struct bundle *bundle)
{
    struct guest *guest = guest_find(member, bundle->node);
    guests_of(member)->asking = guest;
    guests_expect_commands(member, bundle->commands.size);
    if (guest == NULL || guest->incarnation != bundle->incarnation || member_sent_bundle(member, bundle))
        return false;
    struct command command;
    for (struct span rest = bundle->commands; !guest->is_open && command_next(&rest, &command);)
        if (command.op == OP_FROM)
            return guest->wants != 0;
    return guest->is_open;
}

/* The connection that a tied command names, or 0. */
static uint64_t connection_of(const struct command *command)
{
    struct span rest = command->arguments, head;
    return command->op == OP_FROM && argument_next(&rest, &head) && head.size == 12 ? load_u64(head.data + 4) : 0;
}

static void tell_answer(struct guest *guest, const struct command *command, const struct client_answer *answer)
{
    if (connection_of(command) != 0)
        tell_rows(guest, connection_of(command));
    struct span bytes = answer->lost ? (struct span){0} : answer->bytes;
    bool lost = answer->lost &&
                !large_reply_find(guest->member, guest->node, guest->incarnation, answer->number, &bytes);
    tell(guest, (struct line_record){.kind = RECORD_UPDATE,
                                     .flags = lost ? FLAG_LOST : 0,
                                     .number = answer->number,
                                     .value = answer->index,
                                     .bytes = bytes});
}

void guest_answer(struct member *member, const struct peer *to, const struct command *command,
                  const struct client_answer *answer)
{
    struct guest *guest = guests_of(member)->asking;
    (void)to;
    tell_denials(member->node, guest->is_open ? guest : NULL);
    if (guest->is_open)
        tell_answer(guest, command, answer);
}

void guest_tell_kept(struct guest *guest, const struct session *session, const struct command *command, uint64_t number)
{
    struct client_answer answer = {.number = number};
    answer.lost = !session_reply(session, number, &answer.bytes);
    tell_answer(guest, command, &answer);
}

void guest_news(struct member *member, enum guest_news news, const struct asker_id *asker, struct span bytes)
{
    struct guest *guest = guest_find(member, asker->node);
    if (guest == NULL)
        return;
    if (news == GUEST_STANDING)
        guest->rows_due |= guest->is_open && guest->wants != 0;
    else if (session_find(&member->sessions, guest->node, guest->incarnation) != NULL)
        publish(member,
                (struct line_record){.kind = news, .who = asker->node, .number = asker->connection, .bytes = bytes});
}

/* ---- reads and counts, which go through a door of the node as a front's do ---- */

uint64_t guest_cookie(const struct guest *guest, uint64_t number)
{
    uint64_t serial = guest->serial & ((UINT64_C(1) << SERIAL_BITS) - 1);
    return (uint64_t)GUEST_DOOR << NODE_DOOR_SHIFT | serial << SERIAL_SHIFT | (uint32_t)number;
}

static struct guest *guest_of_cookie(struct guest *const *list, uint32_t count, uint64_t cookie)
{
    for (uint32_t i = 0; i < count; i++)
        if (list[i]->is_open && guest_cookie(list[i], cookie) == cookie)
            return list[i];
    return NULL;
}

/* A cookie has the lower half of a read's number. */
static uint64_t read_number_of(const struct guest *guest, uint64_t cookie)
{
    return guest->read_number + (uint64_t)(int64_t)(int32_t)((uint32_t)cookie - (uint32_t)guest->read_number);
}

void guest_door_answer(void *context, uint64_t cookie, const struct answer *answer)
{
    const struct node *node = context;
    struct guest *guest = guest_of_cookie(remotes_of(node)->guests, remotes_of(node)->guest_count, cookie);
    tell_denials(node, guest);
    if (guest != NULL && answer->kind == ANSWER_COUNT)
        tell(guest, (struct line_record){.kind = RECORD_COUNT, .number = (uint32_t)cookie, .value = answer->count});
    else if (guest != NULL && node->answering.lane != NULL)
        tell(guest, (struct line_record){.kind = RECORD_READ,
                                         .flags = answer->kind != ANSWER_VALUE ? FLAG_LOST : 0,
                                         .number = read_number_of(guest, cookie),
                                         .value = answer->index,
                                         .bytes = answer->bytes});
}

void guest_notices(struct member *member, const struct delivery *delivery, const struct notices *notices,
                   uint64_t cookie)
{
    const struct guests *guests = guests_of(member);
    struct line_record record = {.kind = RECORD_NOTICES,
                                 .flags = notices->missed ? FLAG_LOST : 0,
                                 .who = delivery != NULL ? delivery->origin : 0,
                                 .bytes = notices->list};
    struct guest *reader = cookie != 0 ? guest_of_cookie(guests->list, guests->count, cookie) : NULL;
    if (reader != NULL) {
        record.kind = RECORD_READ_NOTICES;
        record.who = reader->node;
        record.number = read_number_of(reader, cookie);
        record.value = reader->incarnation;
        tell(reader, record);
    }
    bool for_stand_in = member->stand_in != NULL && delivery != NULL && delivery->asked_here && !delivery->read;
    if ((member->executing.for_guest || for_stand_in) && delivery != NULL) {
        record.number = member->executing.asked_number;
        record.value = member->executing.for_guest ? guests->asking->incarnation : member->node->incarnation;
    }
    if (reader == NULL && (delivery == NULL || !delivery->read) && (notices->list.size > 0 || notices->missed))
        publish(member, record);
}

/* ---- the end of a turn ---- */

static void tell_state(struct guest *guest)
{
    const struct member *member = guest->member;
    struct node *node = member->node;
    if (guest->rows_due)
        tell_rows(guest, 0);
    if (node_roster_version(node, member->spec->group) > guest->version) {
        uint8_t seats[4 * ROSTER_SEATS_MAX];
        struct span bytes = seats_encode(node, member->spec->group, seats, &guest->version);
        tell(guest, (struct line_record){.kind = RECORD_SEATS, .value = guest->version, .bytes = bytes});
    }
    /* Terms of a later instance are higher than all of an earlier one. A learner knows none. */
    uint64_t term = ((uint64_t)member->spec->instance + 1) << 44 | (member->role->votes ? member->view_number : 0);
    uint8_t received[8];
    store_u64(received, guest->line.received);
    tell(guest, (struct line_record){
                    .kind = RECORD_STATE,
                    .flags = (guest->is_open ? 0u : FLAG_LOST) | (uint32_t)node->memory << MEMORY_SHIFT |
                             (node_is_overfull(node) ? FLAG_OVERFULL : 0u) | (uint32_t)guest->wants << WANTS_SHIFT,
                    .who = replica_leader(member),
                    .number = term,
                    .value = member_executed_index(member),
                    .bytes = {received, (guest->wants & ~WANTS_TIES) != 0 ? sizeof received : 0}});
    line_end_unit(&guest->line);
    guest->state_due = guest->rows_due = false;
}

void guest_flush(struct guest *guest)
{
    struct member *member = guest->member;
    struct line *line = &guest->line;
    if (line->number == 0)
        return;
    if (member->adopting.phase != ADOPT_NONE) {
        guest_refuse(guest, REFUSE_ABSENT);
        return;
    }
    guest_open(guest);
    if (line->number != 0 && (line->unit_at != 0 || guest->state_due || guest->rows_due))
        tell_state(guest);
    while (line_can_send(line, member->node, guest->node)) {
        const struct remote_tell piece = {line->number, line->sent, guest->serial, line_piece(line)};
        remote_send(member->node, member->spec->group, guest->node, REMOTE_TELL, &piece);
        line_sent(line, piece.bytes.size);
    }
    /* A guest that takes nothing must not fill the memory. Answers do not count, since a new line would only ask for
     * them again. They are limited by the guest's memory for clients, and its further requests wait meanwhile. */
    if (guest->answer_bytes > guest_backlog(guest))
        guest->answer_bytes = guest_backlog(guest);
    if (guest_backlog(guest) - guest->answer_bytes >
        member->node->options->peer_output_bytes_max + member->spec->tuning.command_bytes_max)
        guest_refuse(guest, REFUSE_BROKEN);
}
