/* Any bytes as a backup: walked as they are, and then with checksums taken for right, up to the first group's revival.
 */
#include "base/error.h"
#include "base/heap_system.h"
#include "node/backup/revival.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct heap *small_region(size_t size)
{
    (void)size;
    return heap_create_system(256 << 20);
}

static bool revive(struct revival **revival, struct archive_record *record)
{
    struct archive_base base;
    struct stream_delivery delivery;
    if (record->kind == ARCHIVE_GROUP && archive_base_decode(record->body, &base)) {
        revival_free(*revival);
        *revival = revival_create(&base, &(struct revival_memory){small_region, .region_free = heap_destroy_system});
    }
    if (record->kind == ARCHIVE_STATE)
        return revival_load(*revival, span_of(record->body.data + 8, record->body.size - 8)) == NULL;
    while (record->kind == ARCHIVE_DELIVERIES && stream_next(&record->body, &delivery))
        if (revival_apply(*revival, &delivery) != NULL)
            return false;
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct archive_place walked = {0}, place = {0};
    struct archive_record record;
    struct revival *revival = NULL;
    struct span rest = {data, size};
    while (walked.size < size &&
           archive_walk(span_of(data + walked.size, size - walked.size), &walked) <= ARCHIVE_AT_SAVED)
        continue;
    while (archive_next(&rest, &record) && archive_follow(&place, &record) == OK)
        if (record.group == 0 && !revive(&revival, &record))
            break;
    revival_free(revival);
    return 0;
}
