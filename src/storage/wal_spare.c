/* Spare segments: files of the log that wait for their use.
 *
 * A spare has the name and number that it will have in use. Numbers only rise, and the order of numbers is the order
 * of the log: so a spare whose number the current segment has passed gets a new one before it is used. A new file is
 * allocated as "new-<number>" and renamed when it is complete, so that a file of the log is never half there. */
#include "base/error.h"
#include "base/panic.h"
#include "base/sorted.h"
#include "storage/file_check.h"
#include "storage/wal_internal.h"

static int disk_failed(struct wal *wal, int status)
{
    wal->failed = status;
    return status;
}

/* A process that has no descriptor for another file waits as it does for a full disk. */
static int busy_as_full(int status)
{
    return status == ERROR_BUSY ? ERROR_NO_SPACE : status;
}

/* Submits; what the disk did at once is completed here. */
static int spare_submit(struct wal *wal, struct wal_request *request, const struct disk_request *disk_request)
{
    int status = wal->disk->submit(wal->disk, disk_request);
    if (status == DISK_PENDING)
        return OK;
    return wal_spare_complete(wal, request, status == DISK_DONE ? OK : status);
}

static void tell_renamed(const struct wal *wal, uint32_t from, uint32_t to)
{
    if (wal->renamed != NULL)
        wal->renamed(wal->renamed_context, from, to);
}

static int rename_submit(struct wal *wal, const char *prefix, uint32_t number, bool recycles)
{
    uint64_t token;
    struct wal_request *request = wal_request_new(wal, WAL_REQUEST_RENAME, &token);
    if (request == NULL)
        return ERROR_NO_MEMORY;
    request->number = wal->next_number++;
    request->recycles = recycles;
    wal->recycling |= recycles;
    wal_name(request->name, prefix, number);
    wal_name(request->name_to, "log", request->number);
    wal->spares_coming++;
    tell_renamed(wal, number, request->number);
    struct disk_request disk_request = {
        .op = DISK_RENAME, .name = request->name, .name_to = request->name_to, .token = token};
    return spare_submit(wal, request, &disk_request);
}

static int remove_submit(struct wal *wal, const char *prefix, uint32_t number, bool recycles)
{
    uint64_t token;
    struct wal_request *request = wal_request_new(wal, WAL_REQUEST_REMOVE, &token);
    if (request == NULL)
        return ERROR_NO_MEMORY;
    request->recycles = recycles;
    wal->recycling |= recycles;
    wal_name(request->name, prefix, number);
    return wal_spare_again(wal, request);
}

int wal_spare_again(struct wal *wal, struct wal_request *request)
{
    struct disk_request disk_request = {
        .op = DISK_REMOVE, .name = request->name, .token = wal_request_token(wal, request)};
    return spare_submit(wal, request, &disk_request);
}

/* Zeros save each write a fixed time, since the file system need not note which blocks have data. But they double what
 * the disk must write, which costs more than that when writes are few and large. */
static int allocate_submit(struct wal *wal)
{
    uint64_t token;
    struct wal_request *request = wal_request_new(wal, WAL_REQUEST_ALLOCATE, &token);
    if (request == NULL)
        return ERROR_NO_MEMORY;
    request->number = wal->next_number++;
    wal_name(request->name, "new", request->number);
    wal->allocating = true;
    wal->spares_coming++;
    struct disk_request disk_request = {.op = wal->writes_are_large ? DISK_RESERVE : DISK_ALLOCATE,
                                        .size = (size_t)wal->options.segment_bytes,
                                        .name = request->name,
                                        .token = token};
    return spare_submit(wal, request, &disk_request);
}

int wal_spares_ahead(struct wal *wal)
{
    int result = OK;
    /* A disk that completes at once has changed what is looked at when the submission returns. */
    while (result == OK && !wal->allocating && !wal->disk_full &&
           wal->spare_count + wal->spares_coming < wal->options.segments_ahead) {
        wal->disk_full = wal->leave_bytes > 0 && wal_disk_room(wal) < wal->options.segment_bytes;
        if (!wal->disk_full)
            result = allocate_submit(wal);
    }
    return result;
}

int wal_spare_add(struct wal *wal, uint32_t number, uint32_t handle)
{
    invariant(wal->spare_count < WAL_SPARES_MAX, "spares are bounded");
    struct wal_spare spare = {number, handle};
    sorted_insert(wal->spares, wal->spare_count++, spare, listed.number > added.number);
    return OK;
}

static void spare_drop(struct wal *wal, uint32_t place)
{
    wal->spare_count--;
    for (uint32_t i = place; i < wal->spare_count; i++)
        wal->spares[i] = wal->spares[i + 1];
}

/* A file of the wanted size has the name log-<number> now. */
static int spare_arrived(struct wal *wal, uint32_t number)
{
    const struct wal_segment *current = wal_current(wal);
    if (current != NULL && number < current->number)
        return rename_submit(wal, "log", number, false);
    char name[DISK_NAME_SIZE_MAX];
    uint32_t handle;
    wal_name(name, "log", number);
    int result = wal->disk->open(wal->disk, name, false, &handle);
    if (result == ERROR_BUSY || result == ERROR_NOT_FOUND) { /* another is made after a pause */
        wal->disk_full = true;
        wal->counters.allocations_refused++;
        return remove_submit(wal, "log", number, false);
    }
    if (result < 0)
        return disk_failed(wal, result);
    return wal_spare_add(wal, number, handle);
}

static int allocate_complete(struct wal *wal, uint32_t number, int status)
{
    wal->allocating = false;
    wal->spares_coming--;
    if (status == ERROR_NO_SPACE) {
        wal->disk_full = true;
        wal->counters.allocations_refused++;
        return remove_submit(wal, "new", number, false); /* what there is of it takes up room */
    }
    if (status < 0)
        return disk_failed(wal, status);
    wal->disk_full = false;
    return rename_submit(wal, "new", number, false);
}

static int rename_complete(struct wal *wal, const struct wal_request *request, int status)
{
    wal->spares_coming--;
    if (status == ERROR_NO_SPACE || status == ERROR_NOT_FOUND) { /* somebody has deleted it */
        uint32_t number = 0;
        const char *prefix = wal_name_parse(request->name, "log", &number) ? "log" : "new";
        (void)wal_name_parse(request->name, prefix, &number);
        wal->disk_full |= !request->recycles; /* else the next would be allocated at once, and fare the same */
        return remove_submit(wal, prefix, number, request->recycles);
    }
    return status < 0 ? disk_failed(wal, status) : spare_arrived(wal, request->number);
}

static int remove_complete(struct wal *wal, const struct wal_request *request, int status)
{
    if (status < 0)
        return disk_failed(wal, status);
    if (request->recycles)
        wal->disk_full = false; /* room came back */
    return OK;
}

int wal_spare_complete(struct wal *wal, struct wal_request *request, int status)
{
    /* Even to remove a file may take room. Nothing else is recycled before it is gone. */
    if (request->kind == WAL_REQUEST_REMOVE && status == ERROR_NO_SPACE) {
        wal_request_wait(wal, request);
        return OK;
    }
    struct wal_request done = *request;
    wal_request_done(request);
    if (done.recycles)
        wal->recycling = false;
    if (done.kind == WAL_REQUEST_ALLOCATE)
        return allocate_complete(wal, done.number, busy_as_full(status));
    if (done.kind == WAL_REQUEST_RENAME)
        return rename_complete(wal, &done, status);
    return remove_complete(wal, &done, status);
}

static uint64_t bytes_of_files(const struct wal *wal)
{
    return wal->counters.segment_bytes + (wal->spare_count + wal->spares_coming) * wal->options.segment_bytes;
}

/* At least one is kept even when none is allocated ahead: recycling costs nothing, and to allocate one means to write
 * all of it. More are not where others need the room. */
static bool spares_enough(const struct wal *wal)
{
    uint32_t count = wal->spare_count + wal->spares_coming;
    if (count > 0 && wal->leave_bytes > 0 && wal_disk_room(wal) == 0)
        return true;
    return count >= WAL_SPARES_MAX ||
           (count >= wal->options.segments_ahead + 2 && bytes_of_files(wal) >= wal->options.bytes_max);
}

/* Spares that the current segment has overtaken, which only happens when one was allocated at once, are renamed. */
static int overtaken_rename(struct wal *wal)
{
    const struct wal_segment *current = wal_current(wal);
    while (current != NULL && wal->spare_count > 0 && wal->spares[0].number < current->number) {
        struct wal_spare spare = wal->spares[0];
        spare_drop(wal, 0);
        wal->disk->close(wal->disk, spare.handle);
        int result = rename_submit(wal, "log", spare.number, false);
        if (result != OK)
            return result;
    }
    return OK;
}

int wal_spare_recycle(struct wal *wal, uint32_t number, uint32_t handle, uint64_t size)
{
    wal->disk->close(wal->disk, handle);
    bool is_kept = size == wal->options.segment_bytes && !spares_enough(wal);
    int result = is_kept ? rename_submit(wal, "log", number, true) : remove_submit(wal, "log", number, true);
    /* If the first file of the log were a spare, damage to it would look like the loss of the oldest records. */
    bool spare_is_first = wal->spare_count > 0 && wal->segment_count > 0 &&
                          wal->spares[0].number < wal->segments[0]->number;
    return result == OK && spare_is_first ? overtaken_rename(wal) : result;
}

int wal_spare_recycle_now(struct wal *wal, uint32_t number, uint32_t handle, uint64_t size)
{
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
    wal->disk->close(wal->disk, handle);
    wal_name(name, "log", number);
    struct disk_request request = {.op = DISK_REMOVE, .name = name};
    if (size != wal->options.segment_bytes || spares_enough(wal))
        return wal->disk->now(wal->disk, &request);
    uint32_t number_to = wal->next_number++;
    wal_name(name_to, "log", number_to);
    request.op = DISK_RENAME;
    request.name_to = name_to;
    int result = wal->disk->now(wal->disk, &request);
    if (result == OK)
        result = wal->disk->open(wal->disk, name_to, false, &handle);
    return result == OK ? wal_spare_add(wal, number_to, handle) : result;
}

/* Makes and names a segment at once: for a record that has one of its own, or when a burst has used up the spare ones.
 * Its blocks are not written first, which costs the first write to them a little and the waiting much less. */
static int allocate_now(struct wal *wal, uint64_t size, uint32_t number, uint32_t *handle)
{
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
    wal_name(name, "new", number);
    wal_name(name_to, "log", number);
    struct disk_request request = {.op = DISK_RESERVE, .name = name, .size = (size_t)size};
    int result = wal->disk->now(wal->disk, &request);
    if (result == OK)
        result = wal->disk->now(wal->disk, &(struct disk_request){.op = DISK_RENAME, .name = name, .name_to = name_to});
    if (result != OK) {
        request.op = DISK_REMOVE;
        (void)wal->disk->now(wal->disk, &request); /* the first error counts; opening removes it too */
        return result;
    }
    result = wal->disk->open(wal->disk, name_to, false, handle);
    if (result != ERROR_BUSY)
        return result;
    request = (struct disk_request){.op = DISK_REMOVE, .name = name_to};
    result = wal->disk->now(wal->disk, &request);
    return result == OK ? ERROR_BUSY : result;
}

static int spare_remove_last(struct wal *wal)
{
    struct wal_spare spare = wal->spares[--wal->spare_count];
    wal->disk->close(wal->disk, spare.handle);
    return remove_submit(wal, "log", spare.number, false);
}

/* Spares count as room for the log, but a record that needs a larger segment cannot use them. So if that segment would
 * take of the room that is left to others, spares are removed in exchange. Otherwise they would promise the same room
 * to one large record after the other. They stay if the segment does not fit even without them. */
static int spares_give_way(struct wal *wal, uint64_t size)
{
    if (wal->spare_count == 0)
        return OK;
    uint64_t room = wal->disk->room(wal->disk), segment = wal->options.segment_bytes;
    uint64_t needed = size + wal->leave_least, wanted = size + (room < wal->leave_bytes ? room : wal->leave_bytes);
    if (room < needed && needed - room > wal->spare_count * segment)
        return OK;
    int result = OK;
    for (; result == OK && wal->spare_count > 0 && (room < needed || room < wanted); room += segment)
        result = spare_remove_last(wal);
    return result;
}

/* Nor do they stay beside such segments once the log has its full size. */
static int spares_trim(struct wal *wal, uint64_t size)
{
    int result = OK;
    while (result == OK && wal->spare_count > wal->options.segments_ahead + 2 &&
           bytes_of_files(wal) + size > wal->options.bytes_max)
        result = spare_remove_last(wal);
    return result;
}

/* Like allocate_now, with account kept of a full disk. */
static int make_now(struct wal *wal, uint64_t size, uint32_t number, uint32_t *handle)
{
    int result = spares_trim(wal, size);
    if (result == OK)
        result = spares_give_way(wal, size);
    if (result != OK)
        return result;
    bool left = wal->leave_least > 0 && wal->disk->room(wal->disk) < wal->leave_least + size;
    result = left ? ERROR_NO_SPACE : busy_as_full(allocate_now(wal, size, number, handle));
    if (result == ERROR_NO_SPACE) {
        wal->disk_full = true;
        wal->counters.allocations_refused++;
    } else if (result < 0) {
        return disk_failed(wal, result);
    }
    return result;
}

int wal_spare_take(struct wal *wal, uint64_t size, uint32_t *number, uint32_t *handle)
{
    /* A larger segment would overtake them again, and spares that are being renamed cannot give way to it. */
    int result = size == wal->options.segment_bytes ? overtaken_rename(wal) : OK;
    if (result != OK)
        return result;
    if (size == wal->options.segment_bytes && wal->spare_count > 0) {
        *number = wal->spares[0].number;
        *handle = wal->spares[0].handle;
        spare_drop(wal, 0);
        return OK;
    }
    *number = wal->next_number++;
    return make_now(wal, size, *number, handle);
}

int wal_spare_give(struct wal *wal, uint64_t size, uint32_t number, uint32_t *handle)
{
    if (size != wal->options.segment_bytes || wal->spare_count == 0)
        return make_now(wal, size, number, handle);
    struct wal_spare spare = wal->spares[0];
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
    wal_name(name, "log", spare.number);
    wal_name(name_to, "log", number);
    struct disk_request request = {.op = DISK_RENAME, .name = name, .name_to = name_to};
    int result = wal->disk->now(wal->disk, &request);
    if (result == ERROR_NO_SPACE)
        return result;
    spare_drop(wal, 0);
    if (result < 0) {
        wal->disk->close(wal->disk, spare.handle);
        return result == ERROR_NOT_FOUND ? make_now(wal, size, number, handle) : disk_failed(wal, result);
    }
    *handle = spare.handle;
    tell_renamed(wal, spare.number, number);
    return OK;
}

int wal_spare_discard(struct wal *wal, uint32_t number)
{
    char name[DISK_NAME_SIZE_MAX];
    uint32_t place = 0;
    while (place < wal->spare_count && wal->spares[place].number != number)
        place++;
    if (place == wal->spare_count)
        return OK;
    wal_name(name, "log", number);
    int result = wal->disk->now(wal->disk, &(struct disk_request){.op = DISK_REMOVE, .name = name});
    if (result == ERROR_NO_SPACE)
        return result;
    wal->disk->close(wal->disk, wal->spares[place].handle); /* after any other error its name may be gone, too */
    spare_drop(wal, place);
    return result == OK ? wal_spares_ahead(wal) : disk_failed(wal, result);
}

int wal_spare_create_first(struct wal *wal, const struct wal_head *head)
{
    char name[DISK_NAME_SIZE_MAX], name_to[DISK_NAME_SIZE_MAX];
    void *block;
    uint8_t *encoded = disk_memory(wal->heap, WAL_BLOCK_SIZE, &block);
    if (encoded == NULL)
        return ERROR_NO_MEMORY;
    wal_head_encode(head, encoded);
    wal_name(name, "new", head->number);
    wal_name(name_to, "log", head->number);
    struct disk_request request = {.op = DISK_ALLOCATE, .name = name, .size = (size_t)head->size};
    int result = wal->disk->now(wal->disk, &request);
    uint32_t handle = 0;
    if (result == OK)
        result = wal->disk->open(wal->disk, name, false, &handle);
    if (result == OK) {
        request = (struct disk_request){
            .op = DISK_WRITE_DURABLE, .handle = handle, .data = encoded, .size = WAL_BLOCK_SIZE};
        result = wal->disk->now(wal->disk, &request);
        wal->disk->close(wal->disk, handle);
    }
    if (result == OK) {
        request = (struct disk_request){.op = DISK_RENAME, .name = name, .name_to = name_to};
        result = wal->disk->now(wal->disk, &request);
    }
    heap_free(wal->heap, block);
    return result;
}
