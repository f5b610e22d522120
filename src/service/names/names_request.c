/* Composing commands (names_request.h). */
#include "service/names/names_request.h"

#include "service/names/names_wire.h"

static uint8_t *grow(struct names_writer *writer, size_t size)
{
    uint8_t *to = writer->failed ? NULL : buffer_grow(writer->out, size);
    writer->failed = to == NULL;
    return to;
}

static void add_u8(struct names_writer *writer, uint32_t number)
{
    uint8_t *to = grow(writer, 1);
    if (to != NULL)
        *to = wire_enum(number);
}

static void add_flags(struct names_writer *writer, bool first, bool second, bool third)
{
    add_u8(writer, (first ? 1u : 0) | (second ? 2u : 0) | (third ? 4u : 0));
}

static void add_u32(struct names_writer *writer, uint32_t number)
{
    uint8_t *to = grow(writer, 4);
    if (to != NULL)
        store_u32(to, number);
}

static void add_i64(struct names_writer *writer, int64_t number)
{
    uint8_t *to = grow(writer, 8);
    if (to != NULL)
        wire_put_i64(to, number);
}

static void add_bytes(struct names_writer *writer, struct span bytes)
{
    uint8_t *to = grow(writer, 4 + bytes.size);
    if (to != NULL)
        wire_put_bytes(to, bytes);
}

static struct names_writer begin(struct buffer *out, enum names_op op)
{
    struct names_writer writer = {.out = out, .start = out->size};
    writer.failed = command_begin(out, (uint16_t)op, 0, 1) == SIZE_MAX;
    add_u32(&writer, 0);
    return writer;
}

bool names_end(struct names_writer *writer)
{
    struct buffer *out = writer->out;
    if (writer->failed) {
        out->size = writer->start;
        return false;
    }
    size_t argument_at = writer->start + COMMAND_HEADER_SIZE;
    store_u32(out->data + argument_at, (uint32_t)(out->size - argument_at - ARGUMENT_HEADER_SIZE));
    command_end(out, writer->start);
    return true;
}

struct names_writer names_begin_kv(struct buffer *out)
{
    return begin(out, NAMES_OP_KV);
}

static void add_range(struct names_writer *writer, const struct names_range *range)
{
    uint8_t *to = grow(writer, wire_range_size(range));
    if (to != NULL)
        wire_put_range(to, range);
}

void names_write_range(struct names_writer *writer, const struct names_range *range)
{
    add_u8(writer, NAMES_RANGE);
    add_range(writer, range);
}

void names_write_put(struct names_writer *writer, const struct names_put *put)
{
    writer->writes = true;
    add_u8(writer, NAMES_PUT);
    add_flags(writer, put->prev_kv, put->ignore_value, put->ignore_lease);
    add_bytes(writer, put->key);
    add_bytes(writer, put->value);
    add_i64(writer, put->lease);
}

void names_write_delete(struct names_writer *writer, const struct names_delete *deletion)
{
    writer->writes = true;
    add_u8(writer, NAMES_DELETE);
    add_flags(writer, deletion->prev_kv, deletion->in_steps, false);
    add_bytes(writer, deletion->key);
    add_bytes(writer, deletion->end);
}

void names_write_long_lists(struct names_writer *writer)
{
    add_u8(writer, NAMES_LONG_LISTS);
}

void names_write_txn(struct names_writer *writer, const struct names_txn *txn)
{
    add_u8(writer, NAMES_TXN);
    add_u32(writer, txn->compares);
    add_u32(writer, txn->successes);
    add_u32(writer, txn->failures);
}

void names_write_compare(struct names_writer *writer, const struct names_compare *compare)
{
    add_u8(writer, compare->target);
    add_u8(writer, compare->relation);
    add_bytes(writer, compare->key);
    add_bytes(writer, compare->end);
    add_i64(writer, compare->number);
    add_bytes(writer, compare->value);
}

bool names_compose_compare(struct buffer *out, const struct names_compare *compare)
{
    struct names_writer writer = begin(out, NAMES_OP_COMPARE);
    names_write_compare(&writer, compare);
    return names_end(&writer);
}

bool names_add_note(struct buffer *command, const struct names_compare_note *note)
{
    struct names_writer writer = {.out = command};
    add_i64(&writer, note->oldest);
    add_i64(&writer, note->newest);
    add_bytes(&writer, note->next);
    return !writer.failed && names_end(&writer);
}

struct names_writer names_begin_load(struct buffer *out, int64_t revision)
{
    struct names_writer writer = begin(out, NAMES_OP_LOAD);
    writer.writes = true;
    add_i64(&writer, revision);
    return writer;
}

void names_write_kv(struct names_writer *writer, const struct names_kv *kv)
{
    uint8_t *to = grow(writer, wire_kv_size(kv));
    if (to != NULL)
        wire_put_kv(to, kv);
}

bool names_compose_range(struct buffer *out, const struct names_range *range)
{
    struct names_writer writer = names_begin_kv(out);
    names_write_range(&writer, range);
    return names_end(&writer);
}

bool names_compose_put(struct buffer *out, const struct names_put *put)
{
    struct names_writer writer = names_begin_kv(out);
    names_write_put(&writer, put);
    return names_end(&writer);
}

bool names_compose_delete(struct buffer *out, const struct names_delete *deletion)
{
    struct names_writer writer = names_begin_kv(out);
    names_write_delete(&writer, deletion);
    return names_end(&writer);
}

static bool compose_numbers(struct buffer *out, enum names_op op, const int64_t *numbers, size_t count)
{
    struct names_writer writer = begin(out, op);
    for (size_t i = 0; i < count; i++)
        add_i64(&writer, numbers[i]);
    return names_end(&writer);
}

bool names_compose_compact(struct buffer *out, int64_t revision)
{
    return compose_numbers(out, NAMES_OP_COMPACT, &revision, 1);
}

bool names_compose_lease_grant(struct buffer *out, int64_t id, int64_t ttl)
{
    return compose_numbers(out, NAMES_OP_LEASE_GRANT, (int64_t[]){id, ttl}, 2);
}

bool names_compose_lease_revoke(struct buffer *out, int64_t id)
{
    return compose_numbers(out, NAMES_OP_LEASE_REVOKE, &id, 1);
}

bool names_compose_lease_revoke_as_of(struct buffer *out, int64_t id, int64_t revision)
{
    return compose_numbers(out, NAMES_OP_LEASE_REVOKE, (int64_t[]){id, revision}, 2);
}

bool names_compose_lease_renew(struct buffer *out, int64_t id)
{
    return compose_numbers(out, NAMES_OP_LEASE_RENEW, &id, 1);
}

bool names_compose_lease_time(struct buffer *out, int64_t id, bool keys)
{
    return compose_numbers(out, NAMES_OP_LEASE_TIME, (int64_t[]){id, keys}, 2);
}

bool names_compose_lease_keys_from(struct buffer *out, int64_t id, struct span next)
{
    struct names_writer writer = begin(out, NAMES_OP_LEASE_TIME);
    add_i64(&writer, id);
    add_i64(&writer, WIRE_LIST_IN_STEPS);
    if (next.size > 0)
        add_bytes(&writer, next);
    return names_end(&writer);
}

bool names_compose_leases_from(struct buffer *out, struct span next)
{
    struct names_writer writer = begin(out, NAMES_OP_LEASES);
    add_i64(&writer, WIRE_LIST_IN_STEPS);
    if (next.size > 0)
        add_bytes(&writer, next);
    return names_end(&writer);
}

bool names_compose_status(struct buffer *out)
{
    return compose_numbers(out, NAMES_OP_STATUS, NULL, 0);
}

bool names_compose_events(struct buffer *out, const struct names_watch *watch)
{
    struct names_writer writer = begin(out, NAMES_OP_EVENTS);
    add_u8(&writer, (uint32_t)(watch->prev_kv | watch->no_put << 1 | watch->no_delete << 2 | watch->in_steps << 3 |
                               watch->goes_on << 4));
    add_i64(&writer, watch->from);
    add_u32(&writer, watch->bytes);
    add_bytes(&writer, watch->key);
    add_bytes(&writer, watch->end);
    if (watch->skip > 0)
        add_i64(&writer, (int64_t)watch->skip);
    return names_end(&writer);
}

bool names_compose_piece(struct buffer *out, const struct names_range *range, struct names_moment moment)
{
    struct names_writer writer = begin(out, NAMES_OP_PIECE);
    uint8_t *to = grow(&writer, WIRE_MOMENT_SIZE);
    if (to != NULL)
        wire_put_moment(to, moment);
    add_range(&writer, range);
    return names_end(&writer);
}

bool names_compose_signers(struct buffer *out, struct span added)
{
    struct names_writer writer = begin(out, NAMES_OP_SIGNERS);
    writer.failed = writer.failed || !buffer_append(out, added.data, added.size);
    return names_end(&writer);
}

bool names_compose_prolong(struct buffer *out, int64_t wall_ns, struct span uses)
{
    struct names_writer writer = begin(out, NAMES_OP_PROLONG);
    add_i64(&writer, wall_ns);
    writer.failed = writer.failed || !buffer_append(out, uses.data, uses.size);
    return names_end(&writer);
}

bool names_compose_token_end(struct buffer *out, uint64_t id)
{
    return compose_numbers(out, NAMES_OP_TOKEN_END, &(int64_t){(int64_t)id}, 1);
}
