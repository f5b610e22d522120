/* Becoming a checkpoint that another member holds, and serving ours to others.
 *
 * The chunks are fetched in order, a few in flight, written to a file of our own, synced and verified; only then is
 * the service emptied and loaded from that file, a piece a turn. A crash on the way leaves either the old state or the
 * new one. The member stored what it must not forget (its term and vote) right before ADOPT, so the records that are
 * kept behind the adopted checkpoint begin there, or earlier where it says so, and the file is sealed only when all of
 * them are durable.
 *
 * Of an annex, only what this node lacks is fetched (storage/checkpoint_copy.h). So a transfer of many values goes on
 * where an earlier one from the same holder has ended, even if it is of a later checkpoint. */
#include <string.h>

#include "base/compare.h"
#include "base/panic.h"
#include "base/time.h"
#include "contract/message.h"
#include "node/kernel/node_increment.h"
#include "node/kernel/node_internal.h"
#include "node/kernel/node_loan.h"
#include "node/kernel/node_parts.h"
#include "storage/value_files.h"

enum { NODE_CHUNK_REQUEST = 2, NODE_CHUNK = 3, NODE_CHUNK_NONE = 4, NODE_CHUNK_ANNEXED = 15 };
enum { RETRY_MS = 100, RETRIES_MAX = 20, FULL_REST_MS = 1000, LOAD_BYTES = 512 * 1024 };
enum { SHARD_LOAD_BYTES = 128 * 1024 }; /* a node serves its other shards between the pieces */
enum { LOCAL_PIECE_INTERVAL_MS = 2, LOCAL_CHUNKS = 4, RENEW_LOAN_MS = 1000 };
enum { WINDOW_ROUND_TRIP_MS = 10 };    /* CHUNKS_INFLIGHT more are asked for ahead for each such part of a round trip */
enum { SEALED_AWAITS_DESCRIPTOR = 2 }; /* of adopting.sealed: the file is whole, and is opened at retry_at_ns */

#define CHUNK_REQUEST_FIELDS(FIELD, S) FIELD(S, U64, index) FIELD(S, U64, offset)
#define CHUNK_FIELDS(FIELD, S)                                                                               \
    FIELD(S, U64, index) FIELD(S, U64, offset) FIELD(S, U64, size) FIELD(S, U64, digest) FIELD(S, U64, part_size) \
    FIELD(S, U64, table_size) FIELD(S, BYTES, bytes)
#define ANNEXED_FIELDS(FIELD, S)                                                                                       \
    FIELD(S, U64, annex_size) FIELD(S, U64, list_at) FIELD(S, U64, list_size) CHUNK_FIELDS(FIELD, S)
#define CHUNK_NONE_FIELDS(FIELD, S) FIELD(S, U64, index)

MESSAGE_STRUCT(chunk_request, CHUNK_REQUEST_FIELDS)
MESSAGE_STRUCT(chunk, ANNEXED_FIELDS) /* of both kinds */
MESSAGE_STRUCT(chunk_none, CHUNK_NONE_FIELDS)

static const struct field chunk_request_fields[] = {MESSAGE_FIELDS(chunk_request, CHUNK_REQUEST_FIELDS)};
static const struct field chunk_fields[] = {MESSAGE_FIELDS(chunk, CHUNK_FIELDS)};
static const struct field annexed_fields[] = {MESSAGE_FIELDS(chunk, ANNEXED_FIELDS)};
static const struct field chunk_none_fields[] = {MESSAGE_FIELDS(chunk_none, CHUNK_NONE_FIELDS)};
static const struct message_type node_messages[] = {
    [NODE_CHUNK_REQUEST] = MESSAGE_TYPE("CHUNK_REQUEST", chunk_request, chunk_request_fields),
    [NODE_CHUNK] = MESSAGE_TYPE("CHUNK", chunk, chunk_fields),
    [NODE_CHUNK_NONE] = MESSAGE_TYPE("CHUNK_NONE", chunk_none, chunk_none_fields),
    [NODE_CHUNK_ANNEXED] = MESSAGE_TYPE("CHUNK_ANNEXED", chunk, annexed_fields),
};
enum { NODE_MESSAGES = sizeof(node_messages) / sizeof(node_messages[0]) };

static void send_node_message(struct member *member, uint32_t to, uint16_t type, const void *body)
{
    node_send_own(member->node, member->spec->group, to, type, &node_messages[type], body);
}

/* Of the chunk at that offset. An annex is sent frame by frame. */
static size_t chunk_size(uint64_t offset, uint64_t annex_at)
{
    return offset >= annex_at ? CHECKPOINT_FRAME_CONTENT : (size_t)smaller(annex_at - offset, CHUNK_BYTES);
}

/* ---- serving ---- */

static void send_chunk(struct member *member, uint32_t to, const struct chunk *chunk)
{
    send_node_message(member, to, chunk->annex_size > 0 ? NODE_CHUNK_ANNEXED : NODE_CHUNK, chunk);
}

/* Whoever fetches the youngest checkpoint may have no other holder to ask, and an idle group would write no new one. */
static void replace_if_damaged(struct member *member, uint64_t index, int error)
{
    bool is_youngest = index > 0 && index == member->checkpoint_index;
    if (error != ERROR_CORRUPT && error != ERROR_IO && !(error == ERROR_NOT_FOUND && is_youngest))
        return;
    member_forget_base(member);
    if (!is_youngest || !member_may_save(member))
        return;
    member->checkpoint_is_damaged = member->cutting.asked = true;
    member_wake(member);
}

static bool read_from(struct member *member, struct checkpoint_reader *reader, const struct checkpoint_head *head,
                      uint64_t offset, struct chunk *out)
{
    if (offset >= head->size)
        return false;
    *out = (struct chunk){.annex_size = head->annex.size,
                          .list_at = head->annex.list_at,
                          .list_size = head->annex.list_size,
                          .index = head->index,
                          .offset = offset,
                          .size = head->size,
                          .digest = head->digest,
                          .part_size = head->part_size,
                          .table_size = head->table_size};
    int error = checkpoint_read(reader, offset, chunk_size(offset, head->size - head->annex.size), &out->bytes);
    if (error != OK && !member_annex_is_damaged(member, reader))
        replace_if_damaged(member, head->index, error);
    return error == OK;
}

/* False: the member has no such checkpoint, or cannot read it. The bytes are valid until the next call. */
static bool read_chunk(struct member *member, const struct chunk_request *request, struct chunk *out)
{
    struct node *node = member->node;
    if (member->lending.reader != NULL && member->lending.index != request->index) {
        checkpoint_reader_free(member->lending.reader);
        member->lending.reader = NULL;
    }
    if (member->lending.reader == NULL) {
        int error = checkpoint_open(&member->lending.reader, node->heap, node->disk, member->spec->group,
                                    request->index, &member->lending.head);
        if (error < 0)
            member->lending.reader = NULL;
        replace_if_damaged(member, request->index, error);
        member->lending.index = request->index;
    }
    member->lending.read_ns = node->now_ns;
    return member->lending.reader != NULL &&
           read_from(member, member->lending.reader, &member->lending.head, request->offset, out);
}

/* An open file keeps its room on the disk when it is removed, and many groups would use up the descriptors. */
static bool closes_file(const struct member *member, const struct chunk *chunk)
{
    bool is_costly = chunk->size > KEPT_OPEN_BYTES_MAX || directory_is_crowded(&member->node->directory);
    return is_costly && chunk->offset + chunk->bytes.size == chunk->size;
}

static void chunk_served(struct member *member, const struct chunk *chunk)
{
    if (closes_file(member, chunk)) {
        checkpoint_reader_free(member->lending.reader);
        member->lending.reader = NULL;
    }
}

void member_close_unserved(struct member *member)
{
    member_loans_expire(member, member->node->now_ns);
    if (member->lending.reader == NULL || member->lending.index == member->checkpoint_index ||
        member->node->now_ns - member->lending.read_ns < UNSERVED_S * NS_PER_S)
        return;
    checkpoint_reader_free(member->lending.reader);
    member->lending.reader = NULL;
}

static bool serve_member(struct member *member, uint32_t to, const struct chunk_request *request)
{
    struct loan *loan;
    struct chunk chunk;
    int error = member_lend(member, to, request->index, &loan);
    replace_if_damaged(member, request->index, error);
    if (error < 0)
        return false;
    bool is_read = read_from(member, loan->reader, &loan->head, request->offset, &chunk);
    if (is_read)
        send_chunk(member, to, &chunk);
    if (!is_read || closes_file(member, &chunk))
        member_loan_end(member, loan);
    return is_read;
}

/* Learners and replicas may be many, so they share one open file. On a tight disk, members do too. */
static bool serve_other(struct member *member, uint32_t to, const struct chunk_request *request)
{
    struct chunk chunk;
    if (!read_chunk(member, request, &chunk))
        return false;
    send_chunk(member, to, &chunk);
    chunk_served(member, &chunk);
    return true;
}

static void serve(struct member *member, struct peer *peer, const struct chunk_request *request)
{
    bool lends = spec_member_place(member->spec, peer->id) >= 0 && member_may_lend(member);
    if (!(lends ? serve_member(member, peer->id, request) : serve_other(member, peer->id, request)))
        send_node_message(member, peer->id, NODE_CHUNK_NONE, &(struct chunk_none){.index = request->index});
}

/* ---- fetching ---- */

static bool pauses(const struct member *member)
{
    return member->adopting.phase != ADOPT_NONE && member->adopting.pause_until_ns > member->node->now_ns;
}

/* The writer finds out what it lacks of an annex. */
static bool writer_looks(const struct adopting *state)
{
    return state->writer != NULL && state->staged.size == 0 && state->have == state->end;
}

bool member_adopt_busy(const struct member *member)
{
    const struct adopting *state = &member->adopting;
    if (pauses(member))
        return false;
    if (state->phase == ADOPT_LOAD) return true;
    if (state->phase == ADOPT_LEAVE) return !checkpoint_busy(state->writer);
    if (state->phase == ADOPT_FETCH && writer_looks(state))
        return checkpoint_wants_step(state->writer);
    if (state->phase == ADOPT_FETCH)
        return state->staged.size > 0 ? checkpoint_ready(state->writer) : state->is_local;
    if (state->phase != ADOPT_SEAL) return false;
    if (state->sealed == SEALED_AWAITS_DESCRIPTOR)
        return state->retry_at_ns <= member->node->now_ns;
    if (state->sealed != 0) return true;
    if (state->finish_called) return checkpoint_wants_step(state->writer);
    return wal_stored_position(member->node->wal, member->spec->group) >= state->sealed_after;
}

/* Rather than the disk, which may take its time. */
static bool awaits_chunk(const struct adopting *state)
{
    return state->phase == ADOPT_FETCH && state->staged.size == 0 && !writer_looks(state);
}

int64_t member_adopt_next_ns(const struct member *member)
{
    const struct adopting *state = &member->adopting;
    if (pauses(member))
        return state->pause_until_ns;
    bool awaits_descriptor = state->phase == ADOPT_SEAL && state->sealed == SEALED_AWAITS_DESCRIPTOR;
    return awaits_chunk(state) || awaits_descriptor || state->phase == ADOPT_REST ? state->retry_at_ns : INT64_MAX;
}

static void drop_files(struct adopting *state)
{
    if (state->writer != NULL) checkpoint_writer_free(state->writer);
    if (state->reader != NULL) checkpoint_reader_free(state->reader);
    state->writer = NULL;
    state->reader = NULL;
    if (state->staged.heap != NULL) buffer_free(&state->staged);
}

/* The disk may still read the writer's memory. */
static bool leaves_later(struct member *member, bool fails)
{
    struct adopting *state = &member->adopting;
    if (state->writer == NULL || !checkpoint_busy(state->writer)) return false;
    state->phase = ADOPT_LEAVE;
    state->fails = fails;
    return true;
}

static void tell_failure(struct member *member)
{
    struct event_state event = {.kind = STATE_FAILED, .index = member->adopting.index};
    member->adopting.phase = ADOPT_NONE;
    parts_on_member(member, MEMBER_ADOPT_FAILED);
    member_queue_state(member, &event, (struct span){0});
}

static void give_up(struct member *member, int error)
{
    struct adopting *state = &member->adopting;
    state->full = state->full || error == ERROR_NO_SPACE;
    if (error == ERROR_IO) {
        member->node->counters.checkpoints_failed++;
        member->node->counters.checkpoint_error = error;
    }
    if (leaves_later(member, true)) return;
    drop_files(state);
    if (!state->full) {
        tell_failure(member);
        return;
    }
    member_make_room(member);
    state->phase = ADOPT_REST;
    state->retry_at_ns = member->node->now_ns + FULL_REST_MS * NS_PER_MS;
}

void member_adopt_abandon(struct member *member)
{
    struct adopting *state = &member->adopting;
    if ((state->phase != ADOPT_FETCH && state->phase != ADOPT_REST) || leaves_later(member, true))
        return;
    drop_files(state);
    tell_failure(member);
}

static int64_t holder_round_trip_ns(const struct member *member)
{
    return node_round_trip_ns(member->node, member->adopting.holders[member->adopting.holder]);
}

static int64_t next_retry_ns(const struct member *member)
{
    return member->node->now_ns + RETRY_MS * NS_PER_MS + 2 * holder_round_trip_ns(member);
}

/* One window arrives in a round trip, so it grows with the distance, as far as the holder has room to send it. */
static uint64_t window_bytes(const struct member *member)
{
    uint64_t near = (uint64_t)CHUNKS_INFLIGHT * CHUNK_BYTES, room = member->node->options->peer_output_bytes_max / 64;
    uint64_t more = near * (uint64_t)(holder_round_trip_ns(member) / (WINDOW_ROUND_TRIP_MS * NS_PER_MS));
    return near + (more < room ? more : room) / CHUNK_BYTES * CHUNK_BYTES;
}

static void ask_for(struct member *member, uint64_t offset)
{
    const struct adopting *state = &member->adopting;
    const struct chunk_request request = {.index = state->index, .offset = offset};
    send_node_message(member, state->holders[state->holder], NODE_CHUNK_REQUEST, &request);
}

static void ask(struct member *member)
{
    struct adopting *state = &member->adopting;
    uint64_t end = smaller(state->have - state->staged.size + window_bytes(member), state->end);
    for (; !state->is_local && state->asked < end; state->asked += chunk_size(state->asked, state->annex_at))
        ask_for(member, state->asked);
}

static void begin_fetch(struct member *member)
{
    struct adopting *state = &member->adopting;
    drop_files(state);
    buffer_init(&state->staged, member->node->heap);
    node_wake_parts(member->node);
    state->phase = ADOPT_FETCH;
    state->head = (struct checkpoint_head){0};
    state->have = state->asked = 0;
    state->end = state->annex_at = 1; /* only the first chunk tells the size */
    state->sealed = 0;
    state->finish_called = false;
    state->retries = 0;
    state->retry_at_ns = next_retry_ns(member);
    ask(member);
}

static void prepare(struct member *member, const struct effect_adopt *effect)
{
    struct adopting *state = &member->adopting;
    invariant(state->phase == ADOPT_NONE && member->checkpointing.writer == NULL, "one CHECKPOINT or ADOPT at a time");
    invariant(effect->holder_count > 0, "ADOPT names who holds the checkpoint");
    *state = (struct adopting){.index = effect->index, .digest = effect->digest, .seal = effect->seal};
    uint32_t most = sizeof(state->holders) / sizeof(state->holders[0]);
    state->holder_count = effect->holder_count < most ? effect->holder_count : most;
    memcpy(state->holders, effect->holders, state->holder_count * sizeof(uint32_t));
    state->sealed_after = wal_next_position(member->node->wal, member->spec->group) - 1;
    state->keep_from = effect->keep_from != 0 ? effect->keep_from : state->sealed_after;
    buffer_init(&state->front, member->node->heap);
}

void member_adopt_begin(struct member *member, const struct effect_adopt *effect)
{
    prepare(member, effect);
    member->node->counters.adoptions++;
    begin_fetch(member);
}

/* A twin stores nothing before it adopts, and its own checkpoint may have released its last record. So the copy keeps
 * only the records that are yet to come. */
void member_adopt_from(struct member *member, const struct member *holder)
{
    uint64_t next = wal_next_position(member->node->wal, member->spec->group);
    prepare(member, &(struct effect_adopt){.holders = &member->spec->self,
                                           .holder_count = 1,
                                           .index = holder->checkpoint_index,
                                           .digest = holder->checkpoint_digest,
                                           .keep_from = next});
    member->adopting.is_local = true;
    member->adopting.group = holder->spec->group;
    begin_fetch(member);
}

void member_adopt_written(struct member *member, struct checkpoint_writer *writer)
{
    const struct checkpoint_head *head = checkpoint_written(writer);
    prepare(member,
            &(struct effect_adopt){
                .holders = &member->spec->self, .holder_count = 1, .index = head->index, .keep_from = head->keep_from});
    member->adopting.writer = writer;
    member->adopting.phase = ADOPT_SEAL;
    member->adopting.sealed = 1;
    node_wake_parts(member->node);
}

static void next_holder(struct member *member)
{
    if (leaves_later(member, false)) return;
    if (++member->adopting.holder == member->adopting.holder_count)
        give_up(member, 0);
    else begin_fetch(member);
}

static void follow_writer(struct member *member)
{
    struct adopting *state = &member->adopting;
    const struct checkpoint_range wanted = checkpoint_wanted(state->writer);
    if (wanted.offset == state->head.size) {
        state->phase = ADOPT_SEAL;
    } else if (wanted.offset < wanted.end) {
        state->have = state->asked = wanted.offset;
        state->end = wanted.end;
        state->retry_at_ns = next_retry_ns(member);
        ask(member);
    }
}

/* What waits is bounded by what is asked for ahead of it. */
static void add_staged(struct member *member)
{
    struct adopting *state = &member->adopting;
    if (state->staged.size == 0 || !checkpoint_ready(state->writer)) return;
    int error = checkpoint_add(state->writer, buffer_span(&state->staged));
    buffer_clear(&state->staged);
    state->retry_at_ns = next_retry_ns(member);
    if (error == OK && state->head.annex.size > 0 && state->have == state->annex_at)
        member_sweep_values(member); /* what attempts with other holders have left */
    if (error < 0)
        give_up(member, error);
    else if (state->have == state->end)
        follow_writer(member);
    else
        ask(member);
}

/* A file that is being removed must not be taken for one that is there. Looking may take longer than a loan lasts. */
static void let_writer_look(struct member *member)
{
    struct adopting *state = &member->adopting;
    int64_t now_ns = member->node->now_ns;
    if (value_files_figures(member->values).is_removing) {
        state->pause_until_ns = now_ns + NS_PER_MS;
        return;
    }
    if (!state->is_local && state->retry_at_ns <= now_ns) {
        state->retry_at_ns = now_ns + RENEW_LOAN_MS * NS_PER_MS;
        ask_for(member, 0);
    }
    int result = checkpoint_step(state->writer);
    if (result < 0)
        give_up(member, result);
    else
        follow_writer(member);
}

static bool is_sane(const struct chunk *chunk)
{
    uint64_t own = chunk->size - chunk->annex_size;
    return chunk->annex_size < chunk->size && chunk->part_size <= own && chunk->table_size <= own - chunk->part_size &&
           chunk->list_size <= own && chunk->list_at <= own - chunk->list_size &&
           (chunk->annex_size == 0 ||
            (own % CHECKPOINT_FRAME_CONTENT == 0 && chunk->annex_size % CHECKPOINT_FRAME_CONTENT == 0));
}

/* Where the value files cannot be stored as such, they stay in the content like a backup's. */
static int begin_file(struct member *member, const struct chunk *chunk)
{
    struct adopting *state = &member->adopting;
    state->head = (struct checkpoint_head){.group = member->spec->group,
                                           .node = member->node->options->id,
                                           .cluster = member->node->options->cluster,
                                           .index = state->index,
                                           .keep_from = state->keep_from,
                                           .part_size = chunk->part_size,
                                           .table_size = chunk->table_size,
                                           .size = chunk->size,
                                           .digest = chunk->digest,
                                           .origin = PART_ADOPTED,
                                           .sealed = !group_can(member->spec)->checkpoint_alone ||
                                                     state->seal.size != 0,
                                           .seal = state->seal};
    if (chunk->annex_size > 0 && member->values != NULL && !state->head.sealed)
        state->head.annex = (typeof(state->head.annex)){chunk->annex_size, chunk->list_at, chunk->list_size};
    state->annex_at = chunk->size - chunk->annex_size;
    state->end = checkpoint_own_size(&state->head);
    state->asked = chunk_size(0, state->annex_at);
    checkpoint_follow(&state->head, &member->checkpoint_head);
    int error = checkpoint_begin(&state->writer, member->node->heap, member->node->disk, &state->head);
    if (error == OK)
        checkpoint_trust(state->writer, member->values);
    return error;
}

static void take_chunk(struct member *member, const struct chunk *chunk)
{
    struct adopting *state = &member->adopting;
    if (chunk->index != state->index || chunk->offset != state->have) return;
    if ((state->digest != 0 && chunk->digest != state->digest) ||
        (state->seal.size != 0 && chunk->size != state->seal.size)) {
        next_holder(member);
        return;
    }
    if (state->head.size == 0) {
        if (!is_sane(chunk)) {
            next_holder(member);
            return;
        }
        int error = begin_file(member, chunk);
        if (error < 0) {
            state->writer = NULL;
            give_up(member, error);
            return;
        }
    }
    /* Only the last chunk may be short. Otherwise a holder that lies could keep this member waiting byte by byte. */
    if (state->have == state->end || chunk->bytes.size != chunk_size(state->have, state->annex_at))
        return;
    if (!buffer_append(&state->staged, chunk->bytes.data, chunk->bytes.size)) return; /* asked for again */
    state->have += chunk->bytes.size;
    state->retries = 0;
    add_staged(member);
}

static void copy_chunks(struct member *member)
{
    struct adopting *state = &member->adopting;
    struct member *holder = node_member_of(member->node, state->group);
    struct chunk chunk;
    for (uint32_t i = 0; i < LOCAL_CHUNKS && awaits_chunk(state); i++) {
        if (holder == NULL || !read_chunk(holder, &(struct chunk_request){state->index, state->have}, &chunk)) {
            next_holder(member);
            return;
        }
        take_chunk(member, &chunk);
        chunk_served(holder, &chunk);
    }
}

/* Others would spoil what the holder sends, and one that lies could keep a member from every state that there is. */
static bool is_asked(const struct member *member, uint32_t node)
{
    const struct adopting *state = &member->adopting;
    return state->phase == ADOPT_FETCH && state->holders[state->holder] == node;
}

void member_adopt_message(struct member *member, struct peer *peer, uint16_t type, struct span body)
{
    uint64_t decoded[MESSAGE_STRUCT_SIZE_MAX / sizeof(uint64_t)] = {0};
    if (type >= NODE_MESSAGES || node_messages[type].name == NULL) {
        node_reject(member->node, REJECT_TYPE);
        return;
    }
    if (!message_decode(&node_messages[type], body, decoded)) {
        node_reject(member->node, REJECT_BODY);
        return;
    }
    if (type == NODE_CHUNK_REQUEST) serve(member, peer, (const struct chunk_request *)decoded);
    if (!is_asked(member, peer->id)) return;
    if (type == NODE_CHUNK || type == NODE_CHUNK_ANNEXED)
        take_chunk(member, (const struct chunk *)decoded);
    if (type == NODE_CHUNK_NONE && ((const struct chunk_none *)decoded)->index == member->adopting.index)
        next_holder(member);
}

/* ---- sealing and loading ---- */

/* The file may have got its name although the directory could not be synced. A restart would then begin from it, so
 * the member must not go on as if it had adopted nothing. */
static bool has_its_name(const struct member *member)
{
    struct checkpoint_reader *reader;
    struct checkpoint_head head;
    if (checkpoint_open(&reader, member->node->heap, member->node->disk, member->spec->group, member->adopting.index,
                        &head) != OK)
        return false;
    checkpoint_reader_free(reader);
    return head.origin == PART_ADOPTED && head.keep_from == member->adopting.keep_from;
}

static void open_sealed(struct member *member)
{
    struct adopting *state = &member->adopting;
    struct checkpoint_head head;
    int error = checkpoint_open(&state->reader, member->node->heap, member->node->disk, member->spec->group,
                                state->index, &head);
    if (error == ERROR_BUSY) {
        state->sealed = SEALED_AWAITS_DESCRIPTOR;
        state->retry_at_ns = member->node->now_ns + RETRY_MS * NS_PER_MS;
        return;
    }
    checkpoint_writer_free(state->writer);
    state->writer = NULL;
    if (error < 0) {
        node_fail(member->node, "the adopted checkpoint cannot be opened: %s (%s)", "checkpoint", error);
        return;
    }
    state->head = head;
    state->phase = ADOPT_LOAD;
}

static void seal_file(struct member *member)
{
    struct adopting *state = &member->adopting;
    bool stored = wal_stored_position(member->node->wal, member->spec->group) >= state->sealed_after;
    if (state->sealed == 0 && !state->finish_called && stored) {
        state->finish_called = true;
        state->sealed = checkpoint_finish(state->writer, &state->head);
    } else if (state->sealed == 0 && state->finish_called) {
        state->sealed = checkpoint_step(state->writer);
    }
    if (state->sealed == 0) return;
    if (state->sealed == ERROR_CORRUPT) {
        next_holder(member); /* this one lied, or its messages were damaged */
        return;
    }
    if (state->sealed == ERROR_IO && has_its_name(member))
        node_fail(member->node, "the name of an adopted checkpoint cannot be synced: %s (%s); check the disk",
                  "data directory", state->sealed);
    else if (state->sealed < 0)
        give_up(member, state->sealed);
    else
        open_sealed(member);
}

int member_load_piece(struct member *member, struct checkpoint_reader *reader, const struct checkpoint_head *head)
{
    struct adopting *state = &member->adopting;
    uint64_t front = head->part_size + head->table_size, end = head->size - head->annex.size;
    if (state->loaded == 0) {
        buffer_init(&state->front, member->node->heap);
        member_increments_end(member);
        member_unpack_begin(member, head->annex.size > 0);
    }
    struct span bytes = {0};
    if (state->loaded < end) {
        size_t size = (size_t)smaller(end - state->loaded, member->spec->is_shard ? SHARD_LOAD_BYTES : LOAD_BYTES);
        int error = checkpoint_read(reader, state->loaded, size, &bytes);
        if (error < 0) return error;
        if (bytes.size == 0) return ERROR_CORRUPT;
        state->loaded += bytes.size;
        uint64_t missing = front - state->front.size;
        size_t mine = missing < bytes.size ? (size_t)missing : bytes.size;
        if (mine > 0 && !buffer_append(&state->front, bytes.data, mine)) return ERROR_NO_MEMORY;
        bytes.data += mine;
        bytes.size -= mine;
        error = member_unpack(member, bytes);
        if (error < 0)
            return error;
    }
    if (state->loaded < end)
        return 0;
    struct span table = {state->front.data + head->part_size, head->table_size};
    if (!member_tables_read(member, table))
        return ERROR_CORRUPT;
    if (member_unpack_end(member) != OK)
        return ERROR_CORRUPT;
    member->state_index = head->index;
    member->checkpoint_index = head->index;
    member->saving.saved_wall_ns = member->node->wall_ns;
    member->checkpoint_digest = head->digest;
    member->checkpoint_head = *head;
    member->instance.part.size = 0;
    if (!buffer_append(&member->instance.part, state->front.data, head->part_size))
        return ERROR_NO_MEMORY;
    parts_on_member(member, MEMBER_REPLACED);
    parts_on_member(member, MEMBER_LOADED);
    return 1;
}

/* No value can go cold while the disk has a batch of them, so a slow one would let the loading fill the memory. */
static bool outruns_disk(const struct member *member)
{
    if (member->values == NULL || !value_files_figures(member->values).is_writing)
        return false;
    uint64_t cache_bytes = member->memory->cache.heap_bytes;
    return beyond(heap_used(member->service_heap), cache_bytes) > cache_bytes / 8;
}

static void load(struct member *member)
{
    struct adopting *state = &member->adopting;
    if (outruns_disk(member)) {
        state->pause_until_ns = member->node->now_ns + NS_PER_MS;
        return;
    }
    int result = member_load_piece(member, state->reader, &state->head);
    if (result == 0) return;
    if (result < 0) {
        node_fail(member->node, "the adopted checkpoint cannot be loaded: %s (%s)", "checkpoint", result);
        return;
    }
    drop_files(state);
    member_checkpoint_kept(member);
    state->phase = ADOPT_NONE;
    state->loaded = 0;
    member->tick.at_ns = 0;
    wal_release(member->node->wal, member->spec->group, state->head.keep_from);
    struct event_state event = {.kind = STATE_ADOPTED,
                                .index = state->head.index,
                                .position = state->head.keep_from,
                                .digest = state->head.digest,
                                .seal = state->head.seal};
    member_queue_state(member, &event, (struct span){state->front.data, (size_t)state->head.part_size});
    buffer_free(&state->front);
    if (member->role->is_silent)
        return;
    member_notices_missed(member);
    member_answers_from_sessions(member);
    parts_on_member(member, MEMBER_ADOPTED);
    member->lanes[0].hand_in = member->lanes[1].hand_in = true;
}

void member_adopt_drive(struct member *member)
{
    struct adopting *state = &member->adopting;
    if (pauses(member))
        return;
    if (state->is_local)
        state->pause_until_ns = member->node->now_ns + LOCAL_PIECE_INTERVAL_MS * NS_PER_MS;
    switch (state->phase) {
    case ADOPT_NONE: return;
    case ADOPT_FETCH:
        add_staged(member);
        if (state->phase == ADOPT_FETCH && writer_looks(state))
            let_writer_look(member);
        if (state->is_local)
            copy_chunks(member);
        if (state->phase != ADOPT_FETCH || !awaits_chunk(state) || state->retry_at_ns > member->node->now_ns) return;
        if (++state->retries > RETRIES_MAX) {
            next_holder(member);
            return;
        }
        state->asked = state->have;
        state->retry_at_ns = next_retry_ns(member);
        ask(member);
        return;
    case ADOPT_LEAVE:
        if (checkpoint_busy(state->writer)) return;
        if (state->fails)
            give_up(member, 0);
        else next_holder(member);
        return;
    case ADOPT_REST:
        if (state->retry_at_ns <= member->node->now_ns)
            tell_failure(member);
        return;
    case ADOPT_SEAL: seal_file(member); return;
    case ADOPT_LOAD: load(member); return;
    }
}
