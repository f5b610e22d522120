/* The name service (names.h): from a delivery to its command, and the frame around each answer. */
#include "base/time.h"
#include "contract/reply.h"
#include "service/commands.h"
#include "service/names/names_state.h"

enum {
    ANSWER_HEAD_SIZE = 17,
    ANSWER_BYTES_MAX = 1 << 30,
    SCRATCH_KEPT_MAX = 64 << 10,
    STEP_BYTES = 1 << 20, /* a few milliseconds of work. Members must agree on it, so it can change only with a level */
};
static const int64_t REVISION_MAX = INT64_C(1) << 62, REFOUNDING_STEP = 1000000000;

enum names_error names_wait(struct names_call *call)
{
    call->deferred = call->may_wait;
    return NAMES_BUSY;
}

/* ---- answers ---- */

uint8_t *names_reply(struct names_call *call, size_t size)
{
    uint8_t *to = call->unbuilt || call->reply->size + size > call->reply_max ? NULL : buffer_grow(call->reply, size);
    call->unbuilt = to == NULL;
    return to;
}

bool names_reply_kv(struct names_call *call, const struct names_kv *kv)
{
    uint8_t *to = names_reply(call, wire_kv_size(kv));
    if (to != NULL)
        wire_put_kv(to, kv);
    return to != NULL;
}

static size_t built_max(const struct delivery *delivery, const struct service_out *out)
{
    size_t most = out->built_max != 0 && out->built_max < ANSWER_BYTES_MAX ? out->built_max : ANSWER_BYTES_MAX;
    return delivery->unawaited || most < SERVICE_ANSWER_KEPT_MAX ? SERVICE_ANSWER_KEPT_MAX : most;
}

/* Makes a bulk string of what stands in the buffer from `start` on. */
static bool frame(struct buffer *reply, size_t start)
{
    size_t size = reply->size - start, line_size = 3;
    for (size_t rest = size; rest > 0; rest /= 10)
        line_size++;
    if (buffer_grow(reply, line_size + 2) == NULL)
        return false;
    uint8_t *to = reply->data + start;
    memmove(to + line_size, to, size);
    to[0] = '$';
    for (size_t rest = size, at = line_size - 3; rest > 0; rest /= 10, at--)
        to[at] = (uint8_t)('0' + rest % 10);
    memcpy(to + line_size - 2, "\r\n", 2);
    memcpy(to + line_size + size, "\r\n", 2);
    return true;
}

static void finish_answer(struct names_call *call, size_t start, enum names_error error)
{
    const struct names_numbers *numbers = &call->names->state.numbers;
    struct buffer *reply = call->reply;
    if (!call->unbuilt && !call->deferred) {
        reply->data[start] = (uint8_t)error;
        wire_put_i64(wire_put_i64(reply->data + start + 1, numbers->revision),
                     numbers->compacted > 0 ? numbers->compacted : 0);
        if (frame(reply, start))
            return;
    }
    reply->size = start;
    (void)reply_append(reply, span_string(call->deferred ? SERVICE_DEFERRED : SERVICE_UNBUILT));
}

/* ---- commands ---- */

static enum names_error compact(struct names_call *call)
{
    struct names_numbers *numbers = &call->names->state.numbers;
    int64_t revision = wire_i64(&call->argument);
    if (!wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    if (revision <= numbers->compacted)
        return NAMES_COMPACTED;
    if (revision > numbers->revision)
        return NAMES_FUTURE_REVISION;
    names_compact(call->names, revision);
    names_sweep(call->names);
    return NAMES_OK;
}

static uint64_t item_count(const void *self)
{
    const struct names *names = self;
    uint64_t count = items_count(&names->state.rows[ROW_KEYS]);
    return count - names_count_dead(names, (struct ranks){0, count}, names_present(names));
}

static enum names_error status(struct names_call *call)
{
    struct names *names = call->names;
    uint8_t *to = names_reply(call, 24);
    if (to != NULL) {
        to = wire_put_i64(to, (int64_t)item_count(names));
        to = wire_put_i64(to, (int64_t)items_count(names_row(names, ROW_LEASES)));
        wire_put_i64(to, (int64_t)names_bytes(names));
    }
    /* While a deletion is pending, a put that lacks room waits for it, and is not refused. */
    if (row_store_refuses(&names->store) && !names_has_pending(names) && (to = names_reply(call, 1)) != NULL)
        *to = 1;
    return NAMES_OK;
}

/* A watcher that has caught up waits for the next revision, so even that one must be compacted. */
static void raise_revision(struct names *names, int64_t least)
{
    struct names_numbers *numbers = &names->state.numbers;
    numbers->compacted = numbers->revision = least > numbers->revision + 2 ? least : numbers->revision + 2;
    names_keep_from(names, numbers->compacted);
}

static bool is_loadable(const struct names_kv *kv, int64_t revision)
{
    return kv->key.size > 0 &&
           (kv->version == 0 || (kv->version > 0 && kv->version < REVISION_MAX && kv->create_revision > 0 &&
                                 kv->create_revision <= kv->mod_revision && kv->mod_revision <= revision));
}

static enum names_error load(struct names_call *call)
{
    struct names *names = call->names;
    int64_t revision = wire_i64(&call->argument);
    uint64_t bytes = 0;
    struct names_kv kv;
    if (call->argument.bad || revision < 0 || revision >= REVISION_MAX)
        return NAMES_MALFORMED;
    if (revision < names->state.numbers.revision)
        return NAMES_COMPACTED;
    for (struct wire wire = call->argument; wire.rest.size > 0;) {
        wire_kv(&wire, &kv);
        if (wire.bad || !is_loadable(&kv, revision))
            return NAMES_MALFORMED;
        if (kv.version > 0 && kv.lease != 0 && !names_lease_exists(names, kv.lease))
            return NAMES_LEASE_NOT_FOUND;
        bytes += kv.version > 0 ? names_put_bytes(kv.key, kv.value.size) : 0;
    }
    if (bytes > 0 && !names_has_room(call, bytes))
        return NAMES_NO_SPACE;
    while (call->argument.rest.size > 0) {
        wire_kv(&call->argument, &kv);
        names_load_kv(names, &kv);
    }
    raise_revision(names, revision + 1);
    return NAMES_OK;
}

/* The revision is at least the time in microseconds, so that two restores of one backup do not share revisions. */
static enum names_error refound(struct names_call *call)
{
    struct names *names = call->names;
    int64_t now_us = wire_i64(&call->argument) / NS_PER_US, far = names->state.numbers.revision + REFOUNDING_STEP;
    if (!wire_is_used_up(&call->argument))
        return NAMES_MALFORMED;
    raise_revision(names, now_us > far ? now_us : far);
    names_leases_renew_all(names);
    return NAMES_OK;
}

static enum names_error tick(struct names *names)
{
    names_leases_expire(names);
    names_grace_tick(names);
    if (names_needs_sweep(names))
        names_sweep(names);
    return NAMES_OK;
}

static enum names_error grant(struct names_call *call)
{
    struct names *names = call->names;
    return row_store_grant(&names->store, call->delivery->origin, call->argument.rest, names->state.numbers.seen_ms)
               ? NAMES_OK
               : NAMES_MALFORMED;
}

static enum names_error execute(struct names_call *call, uint16_t op)
{
    if (call->argument.rest.size > (call->names->takes_steps ? NAMES_REQUEST_BYTES_MAX : NAMES_OLD_REQUEST_BYTES_MAX))
        return NAMES_TOO_LARGE;
    switch (op) {
    case NAMES_OP_KV:
        return names_kv(call);
    case NAMES_OP_LEASE_TIME:
        return names_lease_time(call);
    case NAMES_OP_LEASES:
        return names_lease_list(call);
    case NAMES_OP_STATUS:
        return status(call);
    case NAMES_OP_EVENTS:
        return names_events(call);
    case NAMES_OP_PIECE:
        return names_piece(call);
    case NAMES_OP_COMPARE:
        return names_compare_piece(call);
    case NAMES_OP_SIGNERS:
        return names_signers(call);
    case NAMES_OP_TOKEN_END:
        return names_token_end(call);
    default:
        break;
    }
    if (call->delivery->read)
        return NAMES_MALFORMED;
    switch (op) {
    case OP_TICK:
        return tick(call->names);
    case NAMES_OP_COMPACT:
        return compact(call);
    case NAMES_OP_LEASE_GRANT:
        return names_lease_grant(call);
    case NAMES_OP_LEASE_REVOKE:
        return names_lease_revoke(call);
    case NAMES_OP_LEASE_RENEW:
        return names_lease_renew(call);
    case NAMES_OP_PROLONG:
        return names_prolong(call);
    case NAMES_OP_LOAD:
        return load(call);
    case NAMES_OP_GRANT:
        return grant(call);
    case NAMES_OP_REFOUND:
        return refound(call);
    default:
        return NAMES_MALFORMED;
    }
}

/* A deferred command comes again inside OP_TX_AWAIT (access/await.h), which says how long its client will still wait.
 */
static struct command unwrap(struct names_call *call)
{
    struct command command = call->delivery->command, inner;
    struct span rest = command.arguments, times, bytes;
    call->may_wait = true;
    if (command.op != OP_TX_AWAIT || !argument_next(&rest, &times) || times.size < 8 || !argument_next(&rest, &bytes) ||
        !command_open(bytes, &inner))
        return command;
    call->may_wait = load_u32(times.data + 4) > 0;
    return inner;
}

static void after_update(struct names *names, struct service_out *out)
{
    const struct names_numbers *numbers = &names->state.numbers;
    names_clock_plan(names);
    names_give_way(names);
    row_store_updated(&names->store);
    int64_t due_ms = names_needs_sweep(names) ? numbers->seen_ms : names_grace_ends_ms(names);
    if (numbers->due_ms != 0 && numbers->due_ms < due_ms)
        due_ms = numbers->due_ms;
    out->tick_at_ns = due_ms < INT64_MAX / NS_PER_MS ? due_ms * NS_PER_MS : SERVICE_NO_TICK;
}

static void deliver(void *self, const struct delivery *delivery, struct service_out *out)
{
    struct names *names = self;
    size_t start = out->reply->size;
    struct names_call call = {
        .names = names, .delivery = delivery, .reply = out->reply, .reply_max = start + built_max(delivery, out)};
    struct command command = unwrap(&call);
    (void)argument_next(&command.arguments, &call.argument.rest);
    names->store.level = delivery->level;
    names->store.pool.usage = (struct item_usage){0};
    names->takes_steps = delivery->level == 0 || delivery->level >= LEVEL_STEPS;
    names->deleted_bytes = 0;
    if (!delivery->read)
        names_clock_advance(names, delivery->time_ns / NS_PER_MS);
    (void)names_reply(&call, ANSWER_HEAD_SIZE);
    finish_answer(&call, start, command.argc <= 1 ? execute(&call, command.op) : NAMES_MALFORMED);
    if (!delivery->read)
        after_update(names, out);
}

/* ---- the rest of the service ---- */

static bool is_sound(const void *read, const uint64_t *counts)
{
    const struct names_numbers *numbers = read;
    return numbers->revision > 0 && numbers->compacted <= numbers->revision &&
           (uint64_t)numbers->swept <= counts[ROW_HISTORY];
}

static const struct names_numbers first_numbers = {.revision = 1, .compacted = -1};
static const struct row_layout layout = {.magic = "names001",
                                         .first_numbers = &first_numbers,
                                         .number_count = sizeof first_numbers / 8,
                                         .row_count = ROW_COUNT,
                                         .item_bytes_max = 6 * (size_t)NAMES_REQUEST_BYTES_MAX,
                                         .is_sound = is_sound,
                                         .bytes = names_bytes,
                                         .history_bytes = names_history_bytes,
                                         .contents = names_contents};

static void *create(struct heap *heap, const struct group_spec *spec)
{
    struct names *names = heap_alloc(heap, sizeof *names);
    if (names == NULL)
        return NULL;
    *names = (struct names){.step_bytes = STEP_BYTES,
                            .grace_ms = rule_is_off(spec, SAFEGUARD_NAMES_COMPACTED) ? 0 : NAMES_GRACE_MS,
                            .record.heap = heap,
                            .sought.heap = heap,
                            .plain_key.heap = heap};
    row_store_init(&names->store, &layout, heap, spec, &names->state.numbers, names->state.rows);
    return names;
}

static bool tidy(void *self)
{
    struct names *names = self;
    struct buffer *scratch[] = {&names->record, &names->sought, &names->plain_key};
    for (size_t i = 0; i < sizeof scratch / sizeof *scratch; i++)
        if (scratch[i]->capacity > SCRATCH_KEPT_MAX)
            buffer_free(scratch[i]);
    return row_store_tidy(&names->store);
}

static bool propose_grant(const struct memory_grant *grant, struct buffer *out)
{
    return bound_grant_compose(NAMES_OP_GRANT, grant, out);
}

const struct service names_service = {
    .name = NAMES_SERVICE,
    .needs_order = ORDER_TOTAL,
    .needs_atomic = true,
    .create = create,
    .deliver = deliver,
    .checkpoint_begin = row_store_checkpoint_begin,
    .checkpoint_next = row_store_checkpoint_next,
    .checkpoint_end = row_store_checkpoint_end,
    .restore_begin = row_store_restore_begin,
    .restore_next = row_store_restore_next,
    .restore_end = row_store_restore_end,
    .digest = row_store_digest,
    .slice = row_store_slice,
    .bytes_used = names_bytes,
    .item_count = item_count,
    .tidy = tidy,
    .memory = row_store_memory,
    .grant = propose_grant,
};
