/* Values that are read ahead (cold_fetch.h). */
#include "node/cold/cold_fetch.h"

#include "base/array.h"
#include "base/error.h"
#include "base/panic.h"
#include "base/time.h"

enum { FETCHES_MAX = 256, FETCHED_BYTES_MAX = 32 << 20, KEPT_MS = 1000 };
static const uint64_t FETCH_TOKEN = UINT64_C(1) << 32; /* those of the files' writes are below it */

struct fetch {
    struct value_fetch value; /* its place is 0 while this is free */
    enum { IS_READING, IS_READ, HAS_FAILED } state;
    uint32_t number;
    int64_t wanted_ns;
};

static struct fetch *find(const struct fetches *fetches, uint64_t place)
{
    for (uint32_t i = 0; i < fetches->count; i++)
        if (fetches->list[i].value.place == place)
            return &fetches->list[i];
    return nullptr;
}

static void drop(struct fetches *fetches, struct fetch *fetch)
{
    heap_free(fetches->heap, fetch->value.block);
    fetches->bytes -= fetch->value.size;
    fetch->value = (struct value_fetch){};
    while (fetches->count > 0 && fetches->list[fetches->count - 1].value.place == 0)
        fetches->count--;
}

/* A value above the limit is read ahead only while no other is. */
static struct fetch *begin(struct fetches *fetches, struct value_files *files, uint64_t place, size_t size)
{
    const struct fetch *unused = find(fetches, 0);
    uint32_t position = unused != nullptr ? (uint32_t)(unused - fetches->list) : fetches->count;
    if (position == FETCHES_MAX || (fetches->bytes > 0 && fetches->bytes + size > FETCHED_BYTES_MAX) ||
        !array_reserve(fetches->heap, &fetches->list, &fetches->capacity, position + 1))
        return nullptr;
    struct fetch *fetch = &fetches->list[position];
    int result = value_files_fetch(files, place, size, disk_token(DISK_TOKEN_VALUES, FETCH_TOKEN + position),
                                   &fetch->value);
    if (result < 0)
        return nullptr;
    fetch->state = result == DISK_PENDING ? IS_READING : IS_READ;
    fetch->number = fetches->last_number = fetches->last_number % UINT32_MAX + 1;
    fetches->count += position == fetches->count;
    fetches->bytes += size;
    return fetch;
}

uint32_t fetches_want(struct fetches *fetches, struct value_files *files, uint64_t place, size_t size, int64_t now_ns)
{
    struct fetch *fetch = find(fetches, place);
    if (fetch == nullptr)
        fetch = begin(fetches, files, place, size);
    if (fetch == nullptr)
        return 0;
    fetch->wanted_ns = now_ns;
    return fetch->state == IS_READING ? fetch->number : 0;
}

bool fetches_is_reading(const struct fetches *fetches, uint32_t number)
{
    for (uint32_t i = 0; i < fetches->count; i++)
        if (fetches->list[i].number == number)
            return fetches->list[i].state == IS_READING;
    return false;
}

bool fetches_take(struct fetches *fetches, uint64_t place, uint8_t *out)
{
    struct fetch *fetch = find(fetches, place);
    if (fetch == nullptr || fetch->state == IS_READING)
        return false;
    bool is_whole = fetch->state == IS_READ && value_fetch_copy(&fetch->value, out);
    drop(fetches, fetch);
    return is_whole;
}

bool fetches_complete(struct fetches *fetches, uint64_t token, int status, int64_t now_ns)
{
    if (disk_token_value(token) < FETCH_TOKEN)
        return false;
    uint64_t position = disk_token_value(token) - FETCH_TOKEN;
    invariant(position < fetches->count && fetches->list[position].state == IS_READING,
              "COLD what completes was begun");
    fetches->list[position].state = status == OK ? IS_READ : HAS_FAILED;
    fetches->list[position].wanted_ns = now_ns;
    return true;
}

void fetches_expire(struct fetches *fetches, int64_t now_ns)
{
    for (uint32_t i = 0; i < fetches->count; i++) {
        struct fetch *fetch = &fetches->list[i];
        if (fetch->value.place != 0 && fetch->state != IS_READING && now_ns - fetch->wanted_ns > KEPT_MS * NS_PER_MS)
            drop(fetches, fetch);
    }
}
