/* Values that are read ahead (cold_fetch.h). */
#include "node/cold/cold_fetch.h"

#include "base/error.h"
#include "base/hash.h"
#include "base/list.h"
#include "base/panic.h"
#include "base/time.h"

enum { FETCHES_MAX = 1024, FETCHED_BYTES_MAX = 16 << 20 };
/* For how long a value is kept that nobody has taken; and for how long if another one needs its room. */
enum { KEPT_MS = 1000, KEPT_MS_MIN = 20 };
static const uint64_t FETCH_TOKEN = UINT64_C(1) << 32; /* those of the files' writes are below it */

struct fetch {
    struct link link; /* in one of the table's lists */
    struct fetch *next_in_bucket;
    struct value_fetch value; /* its place is 0 once it has been taken or dropped */
    int64_t wanted_ns;
    uint32_t number; /* modulo FETCHES_MAX, it is its position in the table, which its token has too */
    bool is_reading; /* a completion will come */
    bool has_failed;
};

struct fetch_table {
    struct link unused, reading, read; /* in each the oldest comes first */
    uint64_t bytes;
    struct fetch *buckets[FETCHES_MAX];
    struct fetch all[FETCHES_MAX];
};

static bool make_table(struct fetches *fetches)
{
    struct fetch_table *table = fetches->table = heap_alloc_zero(fetches->heap, sizeof *table);
    if (table == nullptr)
        return false;
    list_init(&table->unused);
    list_init(&table->reading);
    list_init(&table->read);
    for (uint32_t position = 0; position < FETCHES_MAX; position++) {
        table->all[position].number = position;
        list_append(&table->unused, &table->all[position].link);
    }
    return true;
}

static struct fetch *fetch_at(struct link *link)
{
    return LINK_OWNER(link, struct fetch, link);
}

static uint64_t token_of(const struct fetch *fetch)
{
    return disk_token(DISK_TOKEN_VALUES, FETCH_TOKEN + fetch->number % FETCHES_MAX);
}

/* The value may straddle blocks, and its memory is aligned. */
static uint64_t bytes_for(size_t value_size)
{
    return value_size + 2 * (uint64_t)DISK_ALIGNMENT;
}

/* The pointer to the place's fetch, or the null pointer that ends its bucket. */
static struct fetch **link_to(struct fetch_table *table, uint64_t place)
{
    struct fetch **link = &table->buckets[hash_mix(0, place) % FETCHES_MAX];
    while (*link != nullptr && (*link)->value.place != place)
        link = &(*link)->next_in_bucket;
    return link;
}

/* The disk no longer writes to its memory, but its token stays in use until the completion. */
static void drop(struct fetches *fetches, struct fetch *fetch)
{
    struct fetch_table *table = fetches->table;
    *link_to(table, fetch->value.place) = fetch->next_in_bucket;
    table->bytes -= bytes_for(fetch->value.size);
    heap_free(fetches->heap, fetch->value.block);
    fetch->value = (struct value_fetch){};
    if (!fetch->is_reading)
        list_append(&table->unused, &fetch->link);
}

/* False: none has been unwanted for so long. */
static bool drop_oldest(struct fetches *fetches, int64_t now_ns, int64_t kept_ms)
{
    struct link *read = &fetches->table->read;
    if (list_is_empty(read) || now_ns - fetch_at(read->next)->wanted_ns <= kept_ms * NS_PER_MS)
        return false;
    drop(fetches, fetch_at(read->next));
    return true;
}

/* A value above the limit is read ahead only while no other is. */
static bool make_room(struct fetches *fetches, size_t size, int64_t now_ns)
{
    const struct fetch_table *table = fetches->table;
    while (list_is_empty(&table->unused) || (table->bytes > 0 && table->bytes + bytes_for(size) > FETCHED_BYTES_MAX))
        if (!drop_oldest(fetches, now_ns, KEPT_MS_MIN))
            return false;
    return true;
}

static struct fetch *begin(struct fetch_table *table, struct value_files *files, uint64_t place, size_t size)
{
    struct fetch *fetch = fetch_at(table->unused.next);
    int result = value_files_fetch(files, place, size, token_of(fetch), &fetch->value);
    if (result < 0)
        return nullptr;
    do
        fetch->number += FETCHES_MAX;
    while (fetch->number == 0);
    fetch->is_reading = result == DISK_PENDING;
    fetch->has_failed = !fetch->is_reading && !value_fetch_is_whole(&fetch->value);
    fetch->next_in_bucket = nullptr;
    *link_to(table, place) = fetch;
    list_append(fetch->is_reading ? &table->reading : &table->read, &fetch->link);
    table->bytes += bytes_for(size);
    return fetch;
}

static void keep(struct fetch_table *table, struct fetch *fetch, int64_t now_ns)
{
    fetch->wanted_ns = now_ns;
    list_append(&table->read, &fetch->link);
}

uint32_t fetches_want(struct fetches *fetches, struct value_files *files, uint64_t place, size_t size, int64_t now_ns)
{
    if (fetches->table == nullptr && !make_table(fetches))
        return 0;
    struct fetch_table *table = fetches->table;
    struct fetch *fetch = *link_to(table, place);
    if (fetch == nullptr && !make_room(fetches, size, now_ns))
        return list_is_empty(&table->reading) ? 0 : fetch_at(table->reading.previous)->number;
    if (fetch == nullptr && (fetch = begin(table, files, place, size)) == nullptr)
        return 0;
    if (fetch->is_reading)
        return fetch->number;
    keep(table, fetch, now_ns);
    return 0;
}

bool fetches_is_reading(const struct fetches *fetches, uint32_t number)
{
    const struct fetch *fetch = fetches->table != nullptr ? &fetches->table->all[number % FETCHES_MAX] : nullptr;
    return fetch != nullptr && fetch->number == number && fetch->is_reading;
}

bool fetches_has_failed(const struct fetches *fetches, uint64_t place)
{
    const struct fetch *fetch = fetches->table != nullptr ? *link_to(fetches->table, place) : nullptr;
    return fetch != nullptr && fetch->has_failed;
}

bool fetches_take(struct fetches *fetches, uint64_t place, uint8_t *out)
{
    struct fetch *fetch = fetches->table != nullptr ? *link_to(fetches->table, place) : nullptr;
    if (fetch == nullptr)
        return false;
    if (fetch->is_reading && !fetches->disk->await_read(fetches->disk, token_of(fetch)))
        return false;
    bool is_whole = fetch->is_reading ? value_fetch_is_whole(&fetch->value) : !fetch->has_failed;
    if (is_whole)
        value_fetch_copy(&fetch->value, out);
    drop(fetches, fetch);
    return is_whole;
}

/* One that has failed is kept too, so that its command does not ask for it again. */
bool fetches_complete(struct fetches *fetches, uint64_t token, int status, int64_t now_ns)
{
    if (disk_token_value(token) < FETCH_TOKEN)
        return false;
    struct fetch_table *table = fetches->table;
    uint64_t position = disk_token_value(token) - FETCH_TOKEN;
    invariant(table != nullptr && position < FETCHES_MAX && table->all[position].is_reading,
              "COLD what completes was begun");
    struct fetch *fetch = &table->all[position];
    fetch->is_reading = false;
    fetch->has_failed = status != OK || (fetch->value.place != 0 && !value_fetch_is_whole(&fetch->value));
    if (fetch->value.place != 0)
        keep(table, fetch, now_ns);
    else
        list_append(&table->unused, &fetch->link);
    return true;
}

void fetches_expire(struct fetches *fetches, int64_t now_ns)
{
    while (fetches->table != nullptr && drop_oldest(fetches, now_ns, KEPT_MS))
        continue;
}
