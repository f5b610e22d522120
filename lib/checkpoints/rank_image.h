/* The copy of a rank's regions, which is what a checkpoint stores.
 *
 * It begins with a table (u64 count, and u64 id and size of each region), so that parity covers the table too. The
 * regions follow in order of id, each at a multiple of 64 bytes. Zeros fill the gaps and the last block. */
#ifndef LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_IMAGE_H
#define LOCKSTEP_HOST_REAL_CHECKPOINTS_RANK_IMAGE_H

#include "lib/checkpoints/rank_link.h"

struct rank_regions {
    uint32_t count;
    struct rank_region {
        uint32_t id;
        void *data;
        size_t size;
    } all[LOCKSTEP_CHECKPOINT_REGIONS_MAX]; /* in ascending order of id */
};

struct rank_image {
    uint8_t *bytes;
    size_t size, capacity;
};

int rank_regions_put(struct rank_regions *regions, struct rank_region region);
int rank_regions_remove(struct rank_regions *regions, uint32_t id);

/* Its contents are undefined afterwards. New memory is touched now, so that a later copy meets no page faults. */
bool rank_image_resize(struct rank_image *image, size_t size, struct rank_trouble *trouble);
void rank_image_free(struct rank_image *image);

/* Resizes the image for these regions. */
bool rank_image_fit(struct rank_image *image, const struct rank_regions *regions, uint32_t block_bytes,
                    struct rank_trouble *trouble);
/* Copies the regions into an image that fits. */
void rank_image_fill(struct rank_image *image, const struct rank_regions *regions);

/* These read an image that was filled or restored. */
bool rank_image_region_size(const struct rank_image *image, uint32_t id, size_t *size);
bool rank_image_matches(const struct rank_image *image, const struct rank_regions *regions,
                        struct rank_trouble *trouble);
void rank_image_copy_out(const struct rank_image *image, const struct rank_regions *regions);

#endif
