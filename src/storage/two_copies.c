/* A file with two copies (two_copies.h). */
#include "storage/two_copies.h"

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/error.h"

static struct copy copy_read(struct disk *disk, const struct two_copies_format *format, uint32_t handle, unsigned which,
                             uint8_t *block)
{
    int result = disk->read(disk, handle, (uint64_t)which * COPY_SIZE, block, COPY_SIZE);
    if (result != OK)
        return (struct copy){.status = result == ERROR_INVALID ? ERROR_CORRUPT : result};
    if (load_u64(block + 8) != format->magic || load_u32(block) != crc32c(0, block + 4, COPY_SIZE - 4))
        return (struct copy){.status = ERROR_CORRUPT};
    return format->is_known(block) ? (struct copy){OK, load_u64(block + 16)} : (struct copy){.status = ERROR_VERSION};
}

int two_copies_read(struct disk *disk, const struct two_copies_format *format, uint8_t *blocks,
                    struct copy out[COPY_COUNT])
{
    uint32_t handle;
    int result = disk->open(disk, format->name, false, &handle);
    if (result != OK)
        return result;
    for (unsigned i = 0; i < COPY_COUNT; i++)
        out[i] = copy_read(disk, format, handle, i, blocks + (size_t)i * COPY_SIZE);
    disk->close(disk, handle);
    return out[1].number > out[0].number;
}

struct disk_request two_copies_writing_request(const struct two_copies_writing *writing)
{
    return (struct disk_request){.op = writing->step == WRITING_WRITE ? DISK_WRITE_DURABLE : DISK_FETCH,
                                 .handle = writing->handle,
                                 .offset = (uint64_t)writing->copy * COPY_SIZE,
                                 .data = writing->blocks,
                                 .size = COPY_SIZE};
}

int two_copies_writing_advance(struct two_copies_writing *writing, int status)
{
    if (writing->step == WRITING_WRITE || status == ERROR_NO_MEMORY) {
        writing->step = WRITING_CHECK;
        return status;
    }
    uint8_t *block = writing->blocks;
    uint64_t found = 0;
    if (status == OK)
        found = copy_read(writing->disk, writing->format, writing->handle, writing->copy, block + COPY_SIZE).number;
    if (writing->step == WRITING_CHECK) {
        writing->copy = 1 - writing->copy;
        writing->step = ++writing->copies_done < COPY_COUNT ? WRITING_WRITE : WRITING_DONE;
        return found == writing->number ? OK : ERROR_IO;
    }
    if (writing->copy == 0) {
        writing->number = found;
        writing->copy = 1;
        return OK;
    }
    writing->copy = found < writing->number;
    writing->number = (found > writing->number ? found : writing->number) + 1;
    writing->step = WRITING_WRITE;
    store_u64(block + 8, writing->format->magic);
    store_u64(block + 16, writing->number);
    store_u32(block, crc32c(0, block + 4, COPY_SIZE - 4));
    return OK;
}

int two_copies_write(struct disk *disk, const struct two_copies_format *format, uint8_t *blocks, bool create)
{
    struct two_copies_writing writing = {.disk = disk, .format = format, .blocks = blocks};
    int result = create ? disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = format->name_new}) : OK;
    if (result == OK)
        result = disk->open(disk, create ? format->name_new : format->name, create, &writing.handle);
    if (result != OK)
        return result;
    while (result == OK && writing.step != WRITING_DONE) {
        const struct disk_request request = two_copies_writing_request(&writing);
        /* Who may wait for the disk needs no fetch before a read. */
        result = two_copies_writing_advance(&writing, request.op == DISK_FETCH ? OK : disk->now(disk, &request));
    }
    disk->close(disk, writing.handle);
    const struct disk_request rename = {.op = DISK_RENAME, .name = format->name_new, .name_to = format->name};
    return result == OK && create ? disk->now(disk, &rename) : result;
}
