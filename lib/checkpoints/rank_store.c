/* One rank's checkpoints on its disk (rank_store.h). */
#include "lib/checkpoints/rank_store.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool fail_at(const struct rank_store *store, struct rank_trouble *trouble, const char *verb, const char *name,
                    int result)
{
    int error = result == -ENOSPC || result == -EDQUOT                      ? LOCKSTEP_ERROR_NO_SPACE
                : result == -EACCES || result == -EPERM || result == -EROFS ? LOCKSTEP_ERROR_PERMISSION
                                                                            : LOCKSTEP_ERROR_IO;
    return rank_fail(trouble, error, "cannot %s %s/%s: %s", verb, store->path, name, strerror(-result));
}

static const char *blocks_name(const struct rank_store *store, char out[RANK_FILE_NAME_SIZE])
{
    snprintf(out, RANK_FILE_NAME_SIZE, "%s.%u.blocks", store->name, store->rank);
    return out;
}

static const char *mark_name(const struct rank_store *store, char out[RANK_FILE_NAME_SIZE])
{
    snprintf(out, RANK_FILE_NAME_SIZE, "%s.%u.unfinished", store->name, store->rank);
    return out;
}

static void manifest_name(const char *name, uint32_t rank, const struct rank_manifest *manifest, bool whole,
                          char out[RANK_FILE_NAME_SIZE])
{
    snprintf(out, RANK_FILE_NAME_SIZE, "%s.%u.%" PRIu64 ".%016" PRIx64 ".%s", name, rank, manifest->number,
             manifest->id, whole ? "whole" : "tentative");
}

void rank_store_file_name(const struct rank_store *store, const struct rank_entry *entry, char out[RANK_FILE_NAME_SIZE])
{
    manifest_name(store->name, store->rank, &entry->manifest, entry->whole, out);
}

static bool sync_names(struct rank_store *store, struct rank_trouble *trouble)
{
    int result = store->files->sync_names(store->directory);
    return result == 0 || fail_at(store, trouble, "sync", "", result);
}

void rank_entry_free(struct rank_entry *entry)
{
    if (entry != NULL)
        free(entry->manifest.blocks);
    free(entry);
}

static void insert(struct rank_store *store, struct rank_entry *entry)
{
    struct rank_entry **at = &store->entries;
    while (*at != NULL && (*at)->manifest.number > entry->manifest.number)
        at = &(*at)->next;
    entry->next = *at;
    *at = entry;
}

/* ---- opening ---- */

struct listing {
    struct rank_store *store;
    struct rank_trouble *trouble;
};

/* A name counts only if it is exactly as it would be written. All other files are left alone. */
static void note_file(void *context, const char *name)
{
    struct listing *listing = context;
    struct rank_store *store = listing->store;
    size_t prefix = strlen(store->name);
    char again[RANK_FILE_NAME_SIZE], *end;
    if (strncmp(name, store->name, prefix) != 0 || name[prefix] != '.')
        return;
    store->unfinished |= strcmp(name, mark_name(store, again)) == 0;
    struct rank_entry found = {0};
    uint32_t rank = (uint32_t)strtoul(name + prefix + 1, &end, 10);
    found.manifest.number = *end == '.' ? strtoull(end + 1, &end, 10) : 0;
    found.manifest.id = *end == '.' ? strtoull(end + 1, &end, 16) : 0;
    found.whole = strcmp(end, ".whole") == 0;
    manifest_name(store->name, rank, &found.manifest, found.whole, again);
    if (strcmp(name, again) != 0 || found.manifest.number == 0 || found.manifest.number > INT64_MAX)
        return;
    if (rank != store->rank) {
        if (found.whole)
            memcpy(store->stranger, again, sizeof again);
        return;
    }
    struct rank_entry *entry = rank_allocate(listing->trouble, 1, sizeof *entry);
    if (entry != NULL) {
        *entry = found;
        insert(store, entry);
    }
}

/* Returns the decoder's result. A file that the device cannot read counts as damaged. */
static int read_manifest(struct rank_store *store, const char *name, struct rank_manifest *out,
                         struct rank_trouble *trouble)
{
    uint64_t size;
    int file = store->files->open(store->directory, name, RANK_OPEN_READ, &size);
    if (file < 0) {
        if (file != -EIO)
            fail_at(store, trouble, "open", name, file);
        return LOCKSTEP_ERROR_CORRUPT;
    }
    uint8_t *bytes = malloc(size + 1);
    int error = LOCKSTEP_ERROR_MEMORY;
    if (bytes != NULL)
        error = store->files->read(store->directory, file, 0, bytes, size) == 0 ? rank_manifest_decode(out, bytes, size)
                                                                                : LOCKSTEP_ERROR_CORRUPT;
    free(bytes);
    store->files->close(store->directory, file);
    return error;
}

static void load(struct rank_store *store, struct rank_entry *entry, struct rank_trouble *trouble)
{
    char name[RANK_FILE_NAME_SIZE];
    struct rank_manifest read;
    rank_store_file_name(store, entry, name);
    int error = read_manifest(store, name, &read, trouble);
    if (error == LOCKSTEP_ERROR_MEMORY)
        rank_fail(trouble, error, "there is no memory to read %s/%s", store->path, name);
    if (error == LOCKSTEP_ERROR_VERSION || (error == 0 && read.block_bytes != store->block_bytes))
        rank_fail(trouble, LOCKSTEP_ERROR_VERSION, "%s/%s has a later format than version %d; use a newer liblockstep",
                  store->path, name, RANK_MANIFEST_VERSION);
    if (error != 0)
        return;
    if (read.number != entry->manifest.number || read.id != entry->manifest.id ||
        read.group.ranks[read.group.place] != store->rank)
        rank_fail(trouble, LOCKSTEP_ERROR_WRONG_CLUSTER,
                  "%s/%s was written under another name, by rank %u for checkpoint %" PRIu64 "; move it away",
                  store->path, name, read.group.ranks[read.group.place], read.number);
    if (read.ranks != store->ranks && entry->whole)
        rank_fail(trouble, LOCKSTEP_ERROR_WRONG_CLUSTER,
                  "%s/%s is of a job with %u ranks, and this one has %u; start as many, or use another directory",
                  store->path, name, read.ranks, store->ranks);
    if (trouble->error == 0 && read.ranks == store->ranks)
        entry->manifest = read;
    else
        free(read.blocks);
}

bool rank_store_open(struct rank_store *store, struct rank_trouble *trouble)
{
    char name[RANK_FILE_NAME_SIZE];
    uint64_t size;
    int result = store->files->open(store->directory, blocks_name(store, name), RANK_OPEN_LOCKED, &size);
    if (result == -EWOULDBLOCK)
        return rank_fail(trouble, LOCKSTEP_ERROR_BUSY, "%s/%s is in use; end the process that has it open%s",
                         store->path, name,
                         store->ranks == 1 ? ", or set options.ranks if both are ranks of one job" : "");
    if (result < 0)
        return fail_at(store, trouble, "open", name, result);
    store->blocks = result;
    store->slot_count = size / store->block_bytes;
    result = store->files->list(store->directory, note_file, &(struct listing){store, trouble});
    if (result != 0)
        return fail_at(store, trouble, "list", "", result);
    for (struct rank_entry *entry = store->entries; entry != NULL && trouble->error == 0; entry = entry->next)
        load(store, entry, trouble);
    /* A process that was killed may have left names that are not durable yet. */
    return trouble->error == 0 && sync_names(store, trouble);
}

void rank_store_close(struct rank_store *store)
{
    while (store->entries != NULL) {
        struct rank_entry *entry = store->entries;
        store->entries = entry->next;
        rank_entry_free(entry);
    }
    if (store->blocks >= 0)
        store->files->close(store->directory, store->blocks);
    free(store->taken);
}

bool rank_store_mark(struct rank_store *store, bool unfinished, struct rank_trouble *trouble)
{
    char name[RANK_FILE_NAME_SIZE];
    uint64_t size;
    if (!unfinished && !store->unfinished)
        return true;
    store->unfinished = true; /* after a failure the file may be there */
    mark_name(store, name);
    int result = unfinished ? store->files->open(store->directory, name, RANK_OPEN_EMPTY, &size)
                            : store->files->remove(store->directory, name);
    if (result < 0 && (unfinished || result != -ENOENT))
        return fail_at(store, trouble, unfinished ? "write" : "remove", name, result);
    if (unfinished)
        store->files->close(store->directory, result);
    if (!sync_names(store, trouble))
        return false;
    store->unfinished = unfinished;
    return true;
}

/* ---- blocks ---- */

int rank_store_read(struct rank_store *store, const struct rank_block *block, uint8_t *out)
{
    int result = store->files->read(store->directory, store->blocks, block->slot * store->block_bytes, out,
                                    store->block_bytes);
    return result != 0 ? result : rank_hash_equal(rank_hash_of(out, store->block_bytes), block->hash) ? 0 : -EBADMSG;
}

bool rank_store_begin(struct rank_store *store, struct rank_trouble *trouble)
{
    free(store->taken);
    store->next_slot = store->written_bytes = 0;
    store->taken_count = store->slot_count;
    store->taken = rank_allocate(trouble, store->taken_count, 1);
    if (store->taken == NULL)
        return false;
    /* Only a damaged file is shorter than a manifest says. The blocks beyond its end are lost anyway. */
    for (const struct rank_entry *entry = store->entries; entry != NULL; entry = entry->next) {
        uint64_t count = entry->manifest.blocks != NULL ? rank_manifest_blocks(&entry->manifest) : 0;
        for (uint64_t i = 0; i < count; i++)
            if (entry->manifest.blocks[i].slot < store->taken_count)
                store->taken[entry->manifest.blocks[i].slot] = 1;
    }
    return true;
}

void rank_store_write(struct rank_store *store, struct rank_block *block, const uint8_t *bytes,
                      struct rank_trouble *trouble)
{
    char name[RANK_FILE_NAME_SIZE];
    if (trouble->error != 0)
        return;
    while (store->next_slot < store->taken_count && store->taken[store->next_slot])
        store->next_slot++;
    block->slot = store->next_slot++;
    int result = store->files->write(store->directory, store->blocks, block->slot * store->block_bytes, bytes,
                                     store->block_bytes);
    if (result != 0) {
        fail_at(store, trouble, "write", blocks_name(store, name), result);
        return;
    }
    store->written_bytes += store->block_bytes;
    if (store->slot_count < store->next_slot)
        store->slot_count = store->next_slot;
}

void rank_store_give_back(struct rank_store *store)
{
    if (store->files->truncate(store->directory, store->blocks, store->taken_count * store->block_bytes) == 0)
        store->slot_count = store->taken_count;
}

/* ---- manifests ---- */

static int write_manifest(struct rank_store *store, const char *name, const struct rank_manifest *manifest)
{
    uint64_t size_before;
    size_t size = rank_manifest_size(manifest);
    uint8_t *bytes = malloc(size);
    int file = bytes != NULL ? store->files->open(store->directory, name, RANK_OPEN_EMPTY, &size_before) : -ENOMEM;
    int result = file;
    if (file >= 0) {
        rank_manifest_encode(manifest, bytes);
        result = store->files->write(store->directory, file, 0, bytes, size);
        if (result == 0)
            result = store->files->sync(store->directory, file);
        store->files->close(store->directory, file);
    }
    free(bytes);
    return result;
}

bool rank_store_add(struct rank_store *store, struct rank_entry *entry, struct rank_trouble *trouble)
{
    char name[RANK_FILE_NAME_SIZE];
    insert(store, entry);
    if (trouble->error != 0)
        return false;
    int result = store->files->sync(store->directory, store->blocks);
    if (result != 0)
        return fail_at(store, trouble, "sync", blocks_name(store, name), result);
    rank_store_file_name(store, entry, name);
    result = write_manifest(store, name, &entry->manifest);
    return result == 0 ? sync_names(store, trouble) : fail_at(store, trouble, "write", name, result);
}

static void forget(struct rank_entry **at)
{
    struct rank_entry *entry = *at;
    *at = entry->next;
    rank_entry_free(entry);
}

bool rank_store_commit(struct rank_store *store, struct rank_entry *entry, struct rank_trouble *trouble)
{
    char from[RANK_FILE_NAME_SIZE], to[RANK_FILE_NAME_SIZE];
    manifest_name(store->name, store->rank, &entry->manifest, false, from);
    manifest_name(store->name, store->rank, &entry->manifest, true, to);
    int result = store->files->rename(store->directory, from, to);
    if (result != 0)
        return fail_at(store, trouble, "rename", from, result);
    for (struct rank_entry **at = &store->entries; *at != NULL;) {
        if (*at != entry && (*at)->manifest.number == entry->manifest.number &&
            (*at)->manifest.id == entry->manifest.id)
            forget(at);
        else
            at = &(*at)->next;
    }
    entry->whole = true;
    return sync_names(store, trouble);
}

bool rank_store_drop(struct rank_store *store, struct rank_trouble *trouble)
{
    char name[RANK_FILE_NAME_SIZE];
    bool any = false;
    for (const struct rank_entry *entry = store->entries; entry != NULL; entry = entry->next) {
        if (!entry->doomed)
            continue;
        any = true;
        rank_store_file_name(store, entry, name);
        int result = store->files->remove(store->directory, name);
        if (result != 0 && result != -ENOENT)
            return fail_at(store, trouble, "remove", name, result);
    }
    /* Until the removal is durable, a power failure could bring the manifest back, so its slots are not free. */
    if (any && !sync_names(store, trouble))
        return false;
    for (struct rank_entry **at = &store->entries; *at != NULL;) {
        if ((*at)->doomed)
            forget(at);
        else
            at = &(*at)->next;
    }
    return true;
}
