/* The ledger (ledger.h).
 *
 * In a checkpoint: u32 0xffffffff, with which no session table begins; u32 count; then for each row u32 kind, u32 who,
 * u64 number, u64 index, u64 value, u32 flags, u32 size, and the bytes. */
#include "node/speech/ledger.h"

#include "base/array.h"
#include "base/crc32c.h"
#include "base/hash.h"
#include "base/panic.h"

#define MARK UINT32_MAX
enum { HEAD_SIZE = 8, ROW_SIZE = 40 };

static uint64_t owner_of(uint32_t kind, uint32_t who)
{
    return (uint64_t)kind << 32 | who;
}

/* Of the first row that is not below that key. */
static uint32_t place_of(const struct ledger *ledger, uint64_t owner, uint64_t number)
{
    uint32_t low = 0, high = ledger->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        const struct row *row = &ledger->rows[middle];
        uint64_t its = owner_of(row->kind, row->who);
        if (its < owner || (its == owner && row->number < number))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct row *ledger_find(const struct ledger *ledger, uint32_t kind, uint32_t who, uint64_t number)
{
    uint32_t place = place_of(ledger, owner_of(kind, who), number);
    if (place == ledger->count)
        return NULL;
    struct row *row = &ledger->rows[place];
    return row->kind == kind && row->who == who && row->number == number ? row : NULL;
}

struct row *ledger_open(struct ledger *ledger, uint32_t kind, uint32_t who, uint64_t number)
{
    struct row *row = ledger_find(ledger, kind, who, number);
    if (row != NULL)
        return row;
    uint32_t place = place_of(ledger, owner_of(kind, who), number);
    invariant(array_reserve(ledger->heap, &ledger->rows, &ledger->capacity, ledger->count + 1),
              "a ledger has room in the node's heap");
    row = &ledger->rows[place];
    memmove(row + 1, row, (ledger->count++ - place) * sizeof *row);
    *row = (struct row){.kind = kind, .who = who, .number = number};
    return row;
}

static struct row *between(const struct ledger *ledger, uint64_t from, uint64_t to, uint32_t *count)
{
    uint32_t first = place_of(ledger, from, 0);
    *count = place_of(ledger, to, 0) - first;
    return *count > 0 ? &ledger->rows[first] : NULL;
}

struct row *ledger_kind(const struct ledger *ledger, uint32_t kind, uint32_t *count)
{
    return between(ledger, owner_of(kind, 0), owner_of(kind + 1, 0), count);
}

struct row *ledger_whose(const struct ledger *ledger, uint32_t kind, uint32_t who, uint32_t *count)
{
    return between(ledger, owner_of(kind, who), owner_of(kind, who) + 1, count);
}

void ledger_keep(struct ledger *ledger, struct row *row, struct span bytes)
{
    heap_free(ledger->heap, row->bytes);
    ledger->kept_bytes = ledger->kept_bytes - row->size + bytes.size;
    row->bytes = NULL;
    row->size = (uint32_t)bytes.size;
    if (bytes.size == 0)
        return;
    row->bytes = heap_alloc(ledger->heap, bytes.size);
    invariant(row->bytes != NULL, "a ledger's bytes have room in the node's heap");
    memcpy(row->bytes, bytes.data, bytes.size);
}

void ledger_remove(struct ledger *ledger, struct row *first, uint32_t count)
{
    if (count == 0)
        return;
    for (uint32_t i = 0; i < count; i++)
        ledger_keep(ledger, &first[i], (struct span){0});
    ledger->count -= count;
    memmove(first, first + count, (size_t)(ledger->rows + ledger->count - first) * sizeof *first);
}

void ledger_clear(struct ledger *ledger)
{
    ledger_remove(ledger, ledger->rows, ledger->count);
    heap_free(ledger->heap, ledger->rows);
    *ledger = (struct ledger){.heap = ledger->heap};
}

static void encode(const struct row *row, uint8_t out[ROW_SIZE])
{
    store_u32(out, row->kind);
    store_u32(out + 4, row->who);
    store_u64(out + 8, row->number);
    store_u64(out + 16, row->index);
    store_u64(out + 24, row->value);
    store_u32(out + 32, row->flags);
    store_u32(out + 36, row->size);
}

bool ledger_write(const struct ledger *ledger, struct buffer *out)
{
    if (ledger->count == 0)
        return true;
    uint8_t *at = buffer_grow(out, HEAD_SIZE + (size_t)ledger->count * ROW_SIZE + ledger->kept_bytes);
    if (at == NULL)
        return false;
    store_u32(at, MARK);
    store_u32(at + 4, ledger->count);
    at += HEAD_SIZE;
    for (const struct row *row = ledger->rows; row < ledger->rows + ledger->count; row++) {
        encode(row, at);
        if (row->size > 0)
            memcpy(at + ROW_SIZE, row->bytes, row->size);
        at += ROW_SIZE + row->size;
    }
    return true;
}

bool ledger_read(struct ledger *ledger, struct span *rest)
{
    ledger_clear(ledger);
    if (rest->size < HEAD_SIZE || load_u32(rest->data) != MARK)
        return true;
    uint32_t count = load_u32(rest->data + 4);
    *rest = span_of(rest->data + HEAD_SIZE, rest->size - HEAD_SIZE);
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *at = rest->data;
        if (rest->size < ROW_SIZE || rest->size - ROW_SIZE < load_u32(at + 36))
            return false;
        struct row *row = ledger_open(ledger, load_u32(at), load_u32(at + 4), load_u64(at + 8));
        if (row != ledger->rows + i)
            return false; /* keys must ascend */
        row->index = load_u64(at + 16);
        row->value = load_u64(at + 24);
        row->flags = load_u32(at + 32);
        ledger_keep(ledger, row, span_of(at + ROW_SIZE, load_u32(at + 36)));
        *rest = span_of(at + ROW_SIZE + row->size, rest->size - ROW_SIZE - row->size);
    }
    return true;
}

uint64_t ledger_digest(const struct ledger *ledger, uint64_t digest)
{
    for (uint32_t i = 0; i < ledger->count; i++) {
        const struct row *row = &ledger->rows[i];
        uint8_t head[ROW_SIZE];
        encode(row, head);
        digest = hash_mix(digest, crc32c(crc32c(0, head, sizeof head), row->bytes, row->size));
    }
    return digest;
}
