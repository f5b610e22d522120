/* ONCE (kv_once.h): completion records, after Lee, Park, Kejriwal, Matsushita and Ousterhout, "Implementing
 * linearizability at large scale and low latency", SOSP 2015.
 *
 * The record of a command is made by the delivery that executes it, and is a value of the service's own database. So it
 * is in the same log entry, checkpoint and digest as the effect, and it expires by the agreed time like any key.
 *
 *     record = row of items, whose values together are the reply; the key of the first is u64 fingerprint, user
 *
 * From LEVEL_TRANSFERS on, a record names the key by which its command was routed, so that it can move with that key.
 * Its encoding is then ONCE_ROUTED, and the key of its first item goes on with the beginning of that key (nothing if it
 * has a hash tag), its u16 slot, and the u8 size of that beginning. From LEVEL_ONE_KEYSPACE on, a key with a hash tag
 * has its beginning too, and ROUTE_HAS_TAG beside its slot. If a record moves to a shard that has another of the same
 * token, it is stored under a name with its fingerprint.
 *
 * The record of a transaction over groups ends in an item without a value, whose key lists the other groups (u32 each).
 *
 * RPC-EO: while a token has a record, nothing executes under it, and every repetition gets that reply.
 *
 * Deviation: the paper numbers the calls of a client, which holds a lease. Redis clients have neither, and may repeat
 * from another process; so a token is any text, and each record has a lifetime of its own. */
#include "service/kv/once/kv_once.h"

#include "base/panic.h"
#include "contract/level.h"
#include "contract/reply_read.h"
#include "service/directory/directory_borders.h"
#include "service/directory/directory_keys.h"
#include "service/kv/call/kv_answer.h"
#include "service/kv/limits/kv_meter.h"
#include "service/kv/kv_rules.h"
#include "service/kv/call/kv_value.h"
#include "service/kv/once/kv_once_move.h"
#include "service/kv/shard/kv_shard.h"
#include "service/kv/shard/kv_shard_rules.h"
#include "service/kv/transfer/transfer.h"
#include "service/kv/tx/tx_internal.h"
#include "service/users/user.h"

enum {
    PREFIX_SIZE = sizeof ONCE_RECORD_PREFIX - 1,
    FINGERPRINT_SIZE = 8,
    ROUTE_TAIL_SIZE = 3,
    ROUTE_HAS_TAG = 1 << 15,
    PIECE_SIZE = 64 << 10, /* of a reply, so that a checkpoint writes a large one in pieces */
};

static const char ERROR_REUSED[] = "TOKENUSED the token belongs to another command, database or user, and that command "
                                   "was executed; this one was not: give each command a token of its own";
static const char SECOND_PREFIX[] = "once+"; /* the fingerprint and the token follow */
static const char REPLY_LOST[] = "-ERR the command was executed, but its answer was too large to keep\r\n";

/* ---- which command it is: what its client said, without what fronts add ---- */

static uint64_t fingerprint_add(const uint64_t hash_key[2], uint64_t sum, struct command command)
{
    for (bool wraps = true; wraps;) {
        struct command inner;
        struct span said = command.arguments;
        wraps = command_unwrap(&command, &inner);
        int added = wraps + ((command.flags & KV_FLAG_BORDERS) != 0) + ((command.flags & KV_FLAG_RIGHTS) != 0);
        for (; added > 0 && said.size > 0; added--)
            (void)directory_borders_take(&said);
        sum = hash_mix(sum, (uint64_t)command.op << 16 | (command.flags & KV_FLAG_DATABASE));
        sum = hash_mix(sum, hash_keyed(hash_key, said.data, said.size));
        command = wraps ? inner : command;
    }
    return sum;
}

/* What a transaction watches does not count: the versions are others by the time of a repetition. A command that is no
 * transaction begins with `sum`. */
static uint64_t fingerprint_of(const uint64_t hash_key[2], uint64_t sum, struct command command)
{
    if (command.op != OP_EXEC)
        return fingerprint_add(hash_key, sum, command);
    struct span rest = command.arguments, part;
    sum = OP_EXEC;
    for ((void)argument_next(&rest, &part); argument_next(&rest, &part) && command_open(part, &command);)
        sum = fingerprint_add(hash_key, sum, command);
    return sum;
}

uint64_t once_fingerprint(const uint64_t hash_key[2], struct span commands)
{
    uint64_t sum = OP_EXEC;
    for (struct command command; command_next(&commands, &command);)
        sum = fingerprint_add(hash_key, sum, command);
    return sum;
}

/* Creating or dropping a group can make a repetition span groups although the first attempt did not, or the other way
 * round. So from LEVEL_ROUTE_RESULTS on, every record has the fingerprint that fronts take of what spans groups. Older
 * records of one group have one that is taken with the group's hash key. */
static bool shares_fingerprints(const struct kv *kv)
{
    return kv->level == 0 || kv->level >= LEVEL_ROUTE_RESULTS;
}

static uint64_t shared_fingerprint(struct command command)
{
    return fingerprint_of((const uint64_t[2]){command.op != OP_EXEC, 0}, OP_EXEC, command);
}

/* ---- records ---- */

struct record {
    struct spot spot;
    uint8_t key[ONCE_NAME_SIZE_MAX];
};

static void record_find(const struct kv *kv, struct span token, struct record *out)
{
    memcpy(out->key, ONCE_RECORD_PREFIX, PREFIX_SIZE);
    memcpy(out->key + PREFIX_SIZE, token.data, token.size);
    if (rule_is_off(kv->spec, SHARD_ONCE_FORGOTTEN)) /* each shard looks under another name */
        out->key[PREFIX_SIZE] ^= (uint8_t)kv->shard.group;
    out->spot = kv_store_find(kv, KV_OWN, span_of(out->key, PREFIX_SIZE + token.size));
}

static size_t route_size(struct span head, enum kv_encoding encoding)
{
    size_t size = encoding == ONCE_ROUTED && head.size > 0 ? ROUTE_TAIL_SIZE + (size_t)head.data[head.size - 1] : 0;
    return FINGERPRINT_SIZE + size <= head.size ? size : 0;
}

/* The fingerprint and the user. */
static struct span head_of(const struct items *row, enum kv_encoding encoding)
{
    struct span head = items_at(row, 0).key;
    return span_of(head.data, head.size - route_size(head, encoding));
}

static struct span record_head(struct kv *kv, const struct record *record)
{
    struct items row = entry_items(kv, record->spot.entry);
    return head_of(&row, (enum kv_encoding)record->spot.entry->encoding);
}

static struct span second_name(struct span token, uint64_t fingerprint, uint8_t out[ONCE_NAME_SIZE_MAX])
{
    memcpy(out, SECOND_PREFIX, PREFIX_SIZE);
    store_u64(out + PREFIX_SIZE, fingerprint);
    memcpy(out + PREFIX_SIZE + FINGERPRINT_SIZE, token.data, token.size);
    return span_of(out, PREFIX_SIZE + FINGERPRINT_SIZE + token.size);
}

/* Finds the record of that command, or else whatever has the token's first name. */
static void record_find_for(const struct kv *kv, struct span token, uint64_t fingerprint, struct record *out)
{
    out->spot.entry = NULL;
    if (kv->shard.transfer.number != 0)
        out->spot = kv_store_find(kv, KV_OWN, second_name(token, fingerprint, out->key));
    if (out->spot.entry == NULL)
        record_find(kv, token, out);
}

static bool record_is_of(struct kv *kv, const struct record *record, struct span user)
{
    struct span head = record_head(kv, record);
    return head.size >= FINGERPRINT_SIZE && span_equal(span_from(head, FINGERPRINT_SIZE), user);
}

static struct span record_other_groups(struct kv *kv, const struct record *record)
{
    struct items row = entry_items(kv, record->spot.entry);
    uint64_t last = items_count(&row) - 1;
    return last > 0 ? items_at(&row, last).key : (struct span){0};
}

/* False: the heap is full. */
static bool record_gather(struct kv *kv, const struct record *record, struct buffer *out)
{
    struct items row = entry_items(kv, record->spot.entry);
    struct items_cursor cursor = items_from(&row, 0);
    bool gathered = true;
    for (struct item piece; gathered && items_next(&cursor, &piece);)
        gathered = buffer_append(out, piece.value.data, piece.value.size);
    return gathered;
}

bool once_arrange_answers(struct span record, struct buffer *out)
{
    uint64_t count;
    size_t head_size;
    if (!resp_aggregate(record, &count, &head_size))
        return reply_append(out, record);
    struct span known = resp_elements(record), appended = known;
    for (uint64_t i = 0; i < count && appended.size > 0; i++)
        (void)resp_next(&appended);
    bool whole = reply_array(out, count);
    for (uint64_t i = 0; whole && i < count && known.size > 0; i++) {
        struct span answer = resp_next(&known);
        whole = reply_append(out, span_equal(answer, span_string(ONCE_PLACEHOLDER)) ? resp_next(&appended) : answer);
    }
    return whole;
}

/* For a MULTI whose first attempt spanned groups. */
static void record_answer_arranged(struct kv_call *call, const struct record *record)
{
    struct buffer stored = {.heap = call->kv->heap}, arranged = stored;
    bool whole = record_gather(call->kv, record, &stored) && once_arrange_answers(buffer_span(&stored), &arranged);
    kv_answer_append(call, whole ? buffer_span(&arranged) : span_string(REPLY_LOST));
    buffer_free(&stored);
    buffer_free(&arranged);
    (void)kv_answer_fits(call);
}

static void record_answer(struct kv_call *call, const struct record *record)
{
    struct items row = entry_items(call->kv, record->spot.entry);
    struct items_cursor cursor = items_from(&row, 0);
    if (span_equal(items_at(&row, 0).value, span_string("*-1\r\n"))) { /* RESP3 has no such null */
        kv_call_null_array(call);
        return;
    }
    for (struct item piece; items_next(&cursor, &piece);)
        kv_answer_append(call, piece.value);
    (void)kv_answer_fits(call);
}

/* Answers with an error, and returns true, if the record is that of another command or user. */
static bool record_is_refused(struct kv_call *call, const struct record *record, uint64_t fingerprint, uint64_t older,
                              struct span user)
{
    if (!record_is_of(call->kv, record, user))
        return kv_call_failed(call, ERROR_REUSED);
    uint64_t stored = item_key_number(record_head(call->kv, record), 0, FINGERPRINT_SIZE);
    return kv_call_failed(call, stored == fingerprint || stored == older ? NULL : ERROR_REUSED);
}

/* The command has taken effect, so its record may pass the limit of the data, but not what the heap can bear. */
static bool may_keep(const struct kv_call *call, size_t size)
{
    struct kv *kv = call->kv;
    bool room = size <= PIECE_SIZE || (kv->bytes + size <= kv->admitted_max + kv->admitted_max / 8 &&
                                       kv_meter_has_scratch(kv, size) && kv_store_has_room(kv, size));
    return room && kv_answer_position(call) <= call->built_max;
}

static void pieces_append(struct items *row, uint64_t fingerprint, struct span user, struct span rest)
{
    struct item_key head = {.tail = user};
    item_key_add(&head, fingerprint, FINGERPRINT_SIZE);
    do {
        struct span piece = span_of(rest.data, rest.size < PIECE_SIZE ? rest.size : PIECE_SIZE);
        items_insert(row, items_count(row), row->root == NULL ? &head : NULL, piece);
        rest = span_from(rest, piece.size);
    } while (rest.size > 0);
}

static bool is_any_key(void *context, struct span key)
{
    (void)context;
    (void)key;
    return true;
}

/* What a transaction watches does not count. */
static bool find_first_key_of(struct command command, struct span *out)
{
    struct span rest = command.arguments, bytes;
    if (command.op != OP_EXEC)
        return command.op != OP_ONCE && command_find_key(&command, is_any_key, NULL, out);
    for ((void)argument_next(&rest, &bytes); argument_next(&rest, &bytes) && command_open(bytes, &command);)
        if (command_find_key(&command, is_any_key, NULL, out))
            return true;
    return false;
}

/* Of whole commands, one behind the other. False: they have none. */
static bool find_first_key(struct span commands, struct span *out)
{
    for (struct command command; command_next(&commands, &command);)
        if (command.op == OP_ONCE_KNOWS ? argument_next(&command.arguments, out) : find_first_key_of(command, out))
            return true;
    return false;
}

static void add_route(struct items *row, struct span key, bool keeps_tagged)
{
    struct item first = items_at(row, 0);
    bool has_tag = key_has_tag(key);
    struct key_prefix begin = key_prefix_of(has_tag && !keeps_tagged ? (struct span){0} : key);
    struct buffer bytes = {.heap = row->pool->heap};
    uint8_t tail[ROUTE_TAIL_SIZE] = {[2] = begin.size};
    store_u16(tail, (uint16_t)(slot_of_key(key) | (has_tag && keeps_tagged ? ROUTE_HAS_TAG : 0)));
    size_t head_size = first.key.size + begin.size + sizeof tail;
    invariant(buffer_append(&bytes, first.key.data, first.key.size) && buffer_append(&bytes, begin.bytes, begin.size) &&
                  buffer_append(&bytes, tail, sizeof tail) && buffer_append(&bytes, first.value.data, first.value.size),
              "KV-ONCE the heap has the room that the limit of the data leaves");
    items_erase(row, 0, 1);
    items_insert(row, 0, &(struct item_key){.tail = span_of(bytes.data, head_size)},
                 span_from(buffer_span(&bytes), head_size));
    buffer_free(&bytes);
}

/* Below LEVEL_ONE_KEYSPACE only `default` and the shards note the key. */
static void record_store(struct kv *kv, struct record *record, struct items row, struct span commands)
{
    struct span key;
    bool is_routed = (kv->level == 0 || kv->level >= LEVEL_TRANSFERS) &&
                     (kv->directory != NULL || kv_has_one_keyspace(kv)) && find_first_key(commands, &key) &&
                     kv_shard_has(&kv->shard, key, slot_of_key(key));
    if (is_routed)
        add_route(&row, key, kv_has_one_keyspace(kv));
    kv_store_give_row(kv, &record->spot, row, TYPE_LIST, is_routed ? ONCE_ROUTED : ENCODING_PACKED,
                      kv->now_ms + ONCE_KEPT_MS);
    transfer_note_change(kv, &record->spot); /* the store has told it before the record had its row */
}

static void record_make(struct kv_call *call, struct record *record, uint64_t fingerprint, struct span user,
                        struct span command)
{
    struct items row = {.pool = &call->kv->pool};
    struct span reply = kv_answer_since(call, call->reply_begin);
    pieces_append(&row, fingerprint, user, may_keep(call, reply.size) ? reply : span_string(REPLY_LOST));
    record_store(call->kv, record, row, command);
}

/* ---- the commands ---- */

/* Only a new token needs memory. A repetition that was told OOM would believe that nothing has happened. */
static bool has_memory(const struct kv_call *call)
{
    const struct kv *kv = call->kv;
    return (call->command->flags & KV_FLAG_FULL) == 0 && kv->bytes <= kv_call_data_max(call) &&
           kv_call_may_grow(call, 0);
}

bool once_reply_asks_again(struct span reply)
{
    static const char *const errors[] = {"-OOM ", "-NOSCRIPT ", "-ERR Function not found"};
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++)
        if (reply.size >= strlen(errors[i]) && memcmp(reply.data, errors[i], strlen(errors[i])) == 0)
            return true;
    return false;
}

/* Was the command turned away, in a way that asks its client to try again? Every other error is its outcome: without a
 * record, a copy that is still on its way could execute after the client has heard of the failure. */
static bool is_to_be_tried_again(const struct kv_call *call, uint16_t op)
{
    static const char LOCKED[] = "-TRYAGAIN ";
    struct span reply = kv_answer_since(call, call->reply_begin);
    if (kv_meter_turned_away(call->kv))
        return true;
    if (call->kv->answer.needed != 0 || reply.data == NULL)
        return call->kv->answer.needed != 0;
    if (op == OP_EXEC && reply.data[0] == '_')
        return true; /* a watched key has changed */
    if (op == OP_EXEC && reply.size >= strlen(LOCKED) && memcmp(reply.data, LOCKED, strlen(LOCKED)) == 0)
        return true; /* a script has met a transaction's lock, and everything was undone */
    return !call->kv->change_counted && !call->kv->script_began && once_reply_asks_again(reply);
}

void kv_once(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span token = kv_call_next(call), user = kv_call_next(call);
    struct command command;
    if (call->nested || call->argc != 3 || !command_unwrap(call->command, &command) ||
        !command_may_wrap(OP_ONCE, command_by_op(command.op))) {
        kv_call_error(call, "ERR malformed ONCE");
        return;
    }
    if (kv_call_failed(call, once_token_suits(token) ? NULL : ONCE_ERROR_TOKEN))
        return;
    struct record record;
    bool shares = shares_fingerprints(kv);
    uint64_t fingerprint = shares ? shared_fingerprint(command) : fingerprint_of(kv->spec->hash_key, 0, command);
    record_find_for(kv, token, fingerprint, &record);
    if (record.spot.entry != NULL) {
        if (record_is_refused(call, &record, fingerprint, fingerprint_of(kv->spec->hash_key, 0, command), user))
            return;
        if (shares && command.op == OP_EXEC && record_other_groups(kv, &record).size > 0)
            record_answer_arranged(call, &record);
        else
            record_answer(call, &record);
        return;
    }
    if (kv_call_failed(call, has_memory(call) ? NULL : KV_ERROR_MEMORY))
        return;
    kv_answer_build_everywhere(call);
    struct kv_call inner = *call;
    inner.nested = command.op != OP_EXEC; /* so nothing waits */
    kv->script_began = false;
    kv_execute(&inner, &command);
    if (kv->tx.hindrance.kind == HINDERED_NOT && !is_to_be_tried_again(call, command.op))
        record_make(call, &record, fingerprint, user, command.whole);
}

/* ---- transactions over several groups ---- */

static void record_answer_as_bulk(struct kv_call *call, const struct record *record)
{
    struct buffer whole = {.heap = call->kv->heap};
    bool gathered = record_gather(call->kv, record, &whole);
    kv_call_bulk(call, gathered ? buffer_span(&whole) : span_string(REPLY_LOST));
    buffer_free(&whole);
    (void)kv_answer_fits(call);
}

/* The reply of a step that has decided is an array of its commands' answers and an empty parcel. */
static struct span answers_of_step(struct span reply)
{
    size_t begin = 1, parcel_size = strlen("$0\r\n\r\n");
    while (begin < reply.size && reply.data[begin - 1] != '\n')
        begin++;
    return span_of(reply.data + begin, reply.size - begin > parcel_size ? reply.size - begin - parcel_size : 0);
}

static void record_make_for_transaction(struct kv_call *call, struct record *record, uint64_t fingerprint,
                                        struct span user, struct span identity, struct span known,
                                        struct span other_groups)
{
    struct items row = {.pool = &call->kv->pool};
    struct span own = answers_of_step(kv_answer_since(call, call->reply_begin));
    if (span_equal(known, span_string(ONCE_PLACEHOLDER))) { /* the step's one command is all there is */
        known = own;
        own.size = 0;
    }
    bool whole = known.size > 0 && may_keep(call, known.size + own.size);
    pieces_append(&row, fingerprint, user, whole ? known : span_string(REPLY_LOST));
    if (whole && own.size > 0)
        pieces_append(&row, fingerprint, user, own);
    items_insert(&row, items_count(&row), &(struct item_key){.tail = other_groups}, (struct span){0});
    record_store(call->kv, record, row, identity.size != FINGERPRINT_SIZE ? identity : (struct span){0});
}

/* A split can make a repetition span shards although the first attempt did not. Both have the same fingerprint. */
static uint64_t fingerprint_of_identity(const struct kv *kv, struct span identity, bool shares)
{
    struct span rest = identity;
    struct command command;
    if (identity.size == FINGERPRINT_SIZE)
        return load_u64(identity.data);
    if (!command_next(&rest, &command))
        command.op = 0;
    if (command.op == OP_ONCE_KNOWS && command.arguments.size >= FINGERPRINT_SIZE)
        return load_u64(command.arguments.data + command.arguments.size - FINGERPRINT_SIZE);
    if ((kv->shard.has_range || kv_has_one_keyspace(kv)) && command.op == OP_ONCE && command_next(&rest, &command))
        return shares ? shared_fingerprint(command) : fingerprint_of(kv->spec->hash_key, 0, command);
    return once_fingerprint(shares ? (const uint64_t[2]){0, 0} : kv->spec->hash_key, identity);
}

/* Then the record may be in another shard, and its absence here says nothing. */
static bool first_key_has_moved(const struct kv *kv, struct span identity)
{
    struct span key;
    return kv_shard_checks_keys(kv) && identity.size != FINGERPRINT_SIZE && find_first_key(identity, &key) &&
           (!kv_shard_owns(&kv->shard, key) || (kv_has_one_keyspace(kv) && kv_key_is_claimed(kv, key)));
}

void kv_tx_once(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span token = kv_call_next(call), user = kv_call_next(call), identity = kv_call_next(call);
    struct span known = kv_call_next(call), step_bytes = kv_call_next(call);
    struct command command;
    struct tx_step step;
    bool decides = command_open(step_bytes, &command) && step_open(&command, &step) &&
                   (step.head.flags & (TX_DECIDE | TX_LEND | TX_HOST)) == TX_DECIDE;
    bool sound = !call->nested && once_token_suits(token) && (decides || step_bytes.size == 0);
    if (kv_call_failed(call, sound ? NULL : TX_ERROR_MALFORMED))
        return;
    uint64_t fingerprint = fingerprint_of_identity(kv, identity, shares_fingerprints(kv));
    struct record record;
    record_find_for(kv, token, fingerprint, &record);
    if (record.spot.entry != NULL) {
        if (!record_is_refused(call, &record, fingerprint, fingerprint_of_identity(kv, identity, false), user))
            record_answer_as_bulk(call, &record);
        return;
    }
    /* No step need have used the first key: a GUARD may have refused its command, or a script may not have needed it.
     */
    bool checks_home = !decides || kv->level == 0 || kv->level >= LEVEL_TRANSFERS;
    if (kv_call_failed(call, checks_home && first_key_has_moved(kv, identity) ? TX_ERROR_STRAYS : NULL))
        return;
    if (!decides) {
        kv_call_null(call);
        return;
    }
    if (kv_call_failed(call, has_memory(call) ? NULL : KV_ERROR_MEMORY))
        return;
    kv_answer_build_everywhere(call);
    struct kv_call inner = *call;
    kv_execute(&inner, &command);
    struct span reply = kv_answer_since(call, call->reply_begin);
    bool committed = !tx_is_hindered(kv) && reply.data != NULL && reply.data[0] == '*';
    if (!committed || rule_is_off(kv->spec, SAFEGUARD_TOKEN_AT_HOME))
        return;
    record_find(kv, token, &record); /* the step has changed the table that the spot pointed into */
    record_make_for_transaction(call, &record, fingerprint, user, identity, known, step.others);
}

/* ---- acknowledging ---- */

static bool record_lists_group(struct kv *kv, const struct record *record, struct span group)
{
    struct span groups = record_other_groups(kv, record);
    for (const uint8_t *listed; (listed = span_take(&groups, 4)) != NULL;)
        if (span_equal(span_of(listed, 4), group))
            return true;
    return false;
}

/* Unless `group` is NULL, only the records that list it are forgotten. */
static void acknowledge(struct kv_call *call, const struct span *group)
{
    struct span user = kv_call_next(call);
    int64_t count = 0;
    while (kv_call_more(call)) {
        struct span token = kv_call_next(call);
        struct record record;
        if (!once_token_suits(token))
            continue;
        record_find(call->kv, token, &record);
        count += record.spot.entry != NULL && record_is_of(call->kv, &record, user) &&
                 (group == NULL || record_lists_group(call->kv, &record, *group)) &&
                 kv_store_drop(call->kv, &record.spot) == NULL;
    }
    kv_call_count(call, count);
}

void kv_once_ack(struct kv_call *call)
{
    (void)kv_call_next(call); /* the key has brought it to this group */
    acknowledge(call, NULL);
}

void kv_once_ack_for(struct kv_call *call)
{
    struct span group = kv_call_next(call);
    acknowledge(call, group.size == 0 && call->kv->shard.has_range ? NULL : &group);
}

static bool is_live_record(const struct kv_call *call, const struct entry *entry)
{
    struct span key = entry_key(entry);
    return key.size > PREFIX_SIZE && memcmp(key.data, ONCE_RECORD_PREFIX, PREFIX_SIZE) == 0 &&
           entry_deadline_ms(entry) > call->time_ms;
}

/* Positions are hashes, whose order is the same at all members. */
static void search_for_group(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct span group = kv_call_next(call), position = kv_call_next(call);
    const struct table *table = kv->databases[KV_OWN]->table;
    struct table_cursor cursor;
    struct record record = {0};
    if (kv_call_failed(call, group.size == 4 && position.size == 8 ? NULL : "ERR malformed ONCE"))
        return;
    bool is_own = load_u32(group.data) == kv->shard.group, found = false;
    kv_table_seek(table, load_u64(position.data), &cursor);
    for (uint32_t seen = 0; !found && (record.spot.entry = kv_table_next(table, &cursor)) != NULL; seen++) {
        if (seen == ONCE_SEARCH_PIECE) {
            uint8_t next[8];
            store_u64(next, kv_table_hash(table, entry_key(record.spot.entry)));
            kv_call_bulk(call, span_of(next, sizeof next));
            return;
        }
        found = is_live_record(call, record.spot.entry) &&
                (is_own ? record_other_groups(kv, &record).size > 0 : record_lists_group(kv, &record, group));
    }
    kv_call_count(call, found);
}

void kv_once_knows(struct kv_call *call)
{
    if (call->argc > 1) {
        if (call->argc == 2 && (call->kv->level == 0 || call->kv->level >= LEVEL_SHARDS))
            search_for_group(call);
        else
            kv_call_error_arity(call);
        return;
    }
    struct span token = kv_call_next(call);
    struct record record = {0};
    if (once_token_suits(token))
        record_find(call->kv, token, &record);
    kv_call_count(call, record.spot.entry != NULL);
}

/* ---- moving (kv_once_move.h) ---- */

/* Empty if that is not the name of a record. */
static struct span token_in(struct span name)
{
    bool is_first = name.size > PREFIX_SIZE && memcmp(name.data, ONCE_RECORD_PREFIX, PREFIX_SIZE) == 0;
    bool is_second = name.size > PREFIX_SIZE + FINGERPRINT_SIZE && memcmp(name.data, SECOND_PREFIX, PREFIX_SIZE) == 0;
    return is_first || is_second ? span_from(name, PREFIX_SIZE + (is_second ? FINGERPRINT_SIZE : 0u))
                                 : (struct span){0};
}

/* Returns the slot with its flag, or SLOT_COUNT if the record names no key. */
static uint32_t route_of(struct kv *kv, const struct entry *entry, struct span *beginning)
{
    struct items row = entry_items(kv, entry);
    struct span head = items_at(&row, 0).key;
    size_t size = route_size(head, (enum kv_encoding)entry->encoding);
    *beginning = size > 0 ? span_of(head.data + head.size - size, size - ROUTE_TAIL_SIZE) : (struct span){0};
    return size > 0 ? load_u16(head.data + head.size - ROUTE_TAIL_SIZE) & (ROUTE_HAS_TAG | (SLOT_COUNT - 1u))
                    : SLOT_COUNT;
}

static bool is_record(struct kv *kv, const struct entry *entry)
{
    return token_in(entry_key(entry)).size > 0 && entry_items_view(kv, entry).root != NULL;
}

bool once_record_route(struct kv *kv, const struct entry *entry, uint32_t *slot, struct span *key)
{
    if (!is_record(kv, entry))
        return false;
    *slot = route_of(kv, entry, key);
    key->size = (*slot & ROUTE_HAS_TAG) != 0 ? 0 : key->size;
    *slot &= ~(uint32_t)ROUTE_HAS_TAG;
    return true;
}

bool once_has_prefix(struct kv *kv, struct span prefix)
{
    const struct table *table = kv->databases[KV_OWN]->table;
    struct table_cursor cursor;
    struct span beginning;
    kv_table_seek(table, 0, &cursor);
    for (const struct entry *entry; (entry = kv_table_next(table, &cursor)) != NULL;)
        if (is_record(kv, entry) && entry_deadline_ms(entry) > kv->now_ms &&
            route_of(kv, entry, &beginning) != SLOT_COUNT && key_begins_with(beginning, prefix))
            return true;
    return false;
}

struct span once_record_place(struct kv *kv, struct span name, const struct items *row, enum kv_encoding encoding,
                              uint8_t out[ONCE_NAME_SIZE_MAX])
{
    struct span token = token_in(name), head = head_of(row, encoding);
    struct record first;
    if (!once_token_suits(token) || head.size < FINGERPRINT_SIZE)
        return (struct span){0};
    record_find(kv, token, &first);
    if (first.spot.entry != NULL && !span_equal(record_head(kv, &first), head))
        return second_name(token, item_key_number(head, 0, FINGERPRINT_SIZE), out);
    memcpy(out, first.key, first.spot.key.size);
    return span_of(out, first.spot.key.size);
}
