/* The copy of a rank's regions (rank_image.h). */
#include "lib/checkpoints/rank_image.h"

#include <string.h>
#include <sys/mman.h>
#ifdef __x86_64__
#include <emmintrin.h>
#endif

#include "base/bytes.h"
#include "base/huge_pages.h"

enum { COUNT_BYTES = 8, ROW_BYTES = 16, ALIGNMENT = 64, PAGE_BYTES = 4096 };

/* ---- regions ---- */

static uint32_t place_of(const struct rank_regions *regions, uint32_t id)
{
    uint32_t place = 0;
    while (place < regions->count && regions->all[place].id < id)
        place++;
    return place;
}

static bool is_at(const struct rank_regions *regions, uint32_t place, uint32_t id)
{
    return place < regions->count && regions->all[place].id == id;
}

int rank_regions_put(struct rank_regions *regions, struct rank_region region)
{
    uint32_t place = place_of(regions, region.id);
    if (!is_at(regions, place, region.id)) {
        if (regions->count == LOCKSTEP_CHECKPOINT_REGIONS_MAX)
            return LOCKSTEP_ERROR_TOO_LARGE;
        memmove(regions->all + place + 1, regions->all + place, (regions->count++ - place) * sizeof region);
    }
    regions->all[place] = region;
    return LOCKSTEP_OK;
}

int rank_regions_remove(struct rank_regions *regions, uint32_t id)
{
    uint32_t place = place_of(regions, id);
    if (!is_at(regions, place, id))
        return LOCKSTEP_ERROR_NOT_FOUND;
    memmove(regions->all + place, regions->all + place + 1, (--regions->count - place) * sizeof *regions->all);
    return LOCKSTEP_OK;
}

/* ---- writing the image ---- */

static size_t round_up(size_t size, size_t unit)
{
    return (size + unit - 1) / unit * unit;
}

static size_t table_bytes(size_t count)
{
    return COUNT_BYTES + count * ROW_BYTES;
}

void rank_image_free(struct rank_image *image)
{
    if (image->bytes != NULL)
        munmap(image->bytes, image->capacity);
    *image = (struct rank_image){0};
}

bool rank_image_resize(struct rank_image *image, size_t size, struct rank_trouble *trouble)
{
    if (size > image->capacity || size < image->capacity / 2) {
        rank_image_free(image);
        uint8_t *bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (bytes == MAP_FAILED)
            return rank_fail(trouble, LOCKSTEP_ERROR_MEMORY,
                             "there is no memory for a copy of the protected regions, which have %zu bytes", size);
        huge_pages_advise(bytes, size, true);
        for (size_t at = 0; at < size; at += PAGE_BYTES)
            bytes[at] = 0;
        *image = (struct rank_image){bytes, size, size};
    }
    image->size = size;
    return true;
}

bool rank_image_fit(struct rank_image *image, const struct rank_regions *regions, uint32_t block_bytes,
                    struct rank_trouble *trouble)
{
    size_t size = table_bytes(regions->count);
    for (uint32_t i = 0; i < regions->count; i++)
        size = round_up(size, ALIGNMENT) + regions->all[i].size;
    return rank_image_resize(image, round_up(size, block_bytes), trouble);
}

/* On AMD processors, glibc's large memcpy takes three times as long if the target begins slightly later within a page
 * than the source (4K aliasing), and the format fixes where a region lies in the image. So large regions are copied one
 * cache line at a time, with non-temporal stores, which is equally fast at all addresses. `to` begins a cache line. */
static void copy_region(uint8_t *to, const uint8_t *from, size_t size)
{
    size_t at = 0;
#ifdef __x86_64__
    enum { LARGE_BYTES = 4 << 20, PREFETCH_BYTES = 2048 };
    for (; size >= LARGE_BYTES && at + PREFETCH_BYTES < size; at += ALIGNMENT) {
        __m128i line[4], *target = (void *)(to + at);
        __builtin_prefetch(from + at + PREFETCH_BYTES);
        memcpy(line, from + at, sizeof line);
        _mm_stream_si128(target, line[0]);
        _mm_stream_si128(target + 1, line[1]);
        _mm_stream_si128(target + 2, line[2]);
        _mm_stream_si128(target + 3, line[3]);
    }
    _mm_sfence(); /* Another thread reads the image, and a lock alone does not order such stores. */
#endif
    memcpy(to + at, from + at, size - at);
}

void rank_image_fill(struct rank_image *image, const struct rank_regions *regions)
{
    size_t end = table_bytes(regions->count);
    store_u64(image->bytes, regions->count);
    for (uint32_t i = 0; i < regions->count; i++) {
        const struct rank_region *region = &regions->all[i];
        size_t start = round_up(end, ALIGNMENT);
        store_u64(image->bytes + table_bytes(i), region->id);
        store_u64(image->bytes + table_bytes(i) + 8, region->size);
        memset(image->bytes + end, 0, start - end);
        if (region->size > 0)
            copy_region(image->bytes + start, region->data, region->size);
        end = start + region->size;
    }
    memset(image->bytes + end, 0, image->size - end);
}

/* ---- reading it ---- */

static size_t stored_count(const struct rank_image *image)
{
    uint64_t count = load_u64(image->bytes);
    return count <= LOCKSTEP_CHECKPOINT_REGIONS_MAX && table_bytes(count) <= image->size ? count : 0;
}

bool rank_image_region_size(const struct rank_image *image, uint32_t id, size_t *size)
{
    for (size_t i = 0; i < stored_count(image); i++) {
        if (load_u64(image->bytes + table_bytes(i)) == id) {
            *size = load_u64(image->bytes + table_bytes(i) + 8);
            return true;
        }
    }
    return false;
}

bool rank_image_matches(const struct rank_image *image, const struct rank_regions *regions,
                        struct rank_trouble *trouble)
{
    size_t size, end = table_bytes(regions->count);
    for (size_t i = 0; i < stored_count(image); i++) {
        uint32_t id = (uint32_t)load_u64(image->bytes + table_bytes(i));
        if (!is_at(regions, place_of(regions, id), id))
            return rank_fail(trouble, LOCKSTEP_ERROR_INVALID,
                             "the checkpoint has a region %u, which is not protected; protect it before restoring", id);
    }
    for (uint32_t i = 0; i < regions->count; i++) {
        const struct rank_region *region = &regions->all[i];
        if (!rank_image_region_size(image, region->id, &size))
            return rank_fail(trouble, LOCKSTEP_ERROR_INVALID,
                             "the checkpoint has no region %u; protect a new region after restoring", region->id);
        if (size != region->size)
            return rank_fail(
                trouble, LOCKSTEP_ERROR_INVALID,
                "region %u has %zu bytes in the checkpoint, but %zu are protected; protect the size that "
                "lockstep_checkpoints_region_size gives, or use another name or directory to start from the beginning",
                region->id, size, region->size);
        end = round_up(end, ALIGNMENT) + size;
    }
    return end <= image->size ||
           rank_fail(trouble, LOCKSTEP_ERROR_CORRUPT, "the checkpoint is shorter than its regions");
}

void rank_image_copy_out(const struct rank_image *image, const struct rank_regions *regions)
{
    size_t at = table_bytes(regions->count);
    for (uint32_t i = 0; i < regions->count; i++) {
        at = round_up(at, ALIGNMENT);
        if (regions->all[i].size > 0)
            memcpy(regions->all[i].data, image->bytes + at, regions->all[i].size);
        at += regions->all[i].size;
    }
}
