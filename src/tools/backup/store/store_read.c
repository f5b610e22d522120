/* Reading a file in a store (store_internal.h).
 *
 * One run of rclone fetches all its objects. The data of the chosen chain is then moved into a temporary file, which is
 * read like any backup. It stays compressed and encrypted there. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/array.h"
#include "tools/backup/store/child.h"
#include "tools/backup/store/landing.h"
#include "tools/backup/store/store_internal.h"

struct object_path store_path_of(const char *folder, struct object_id id)
{
    struct object_path out;
    snprintf(out.text, sizeof out.text, "%s/%s", folder, object_name_of(id).text);
    return out;
}

static bool decode(const char *file, struct object_id id, struct span bytes, struct object *out)
{
    int error = object_decode(id, bytes, out);
    if (error == ERROR_VERSION)
        moving_fail("%s has a format that this build does not know; use the one that wrote it", file);
    return error == OK;
}

/* ---- single objects ---- */

/* Of the objects in one folder of a file. */
static char *list_objects(struct store *store, const char *folder, uint64_t number)
{
    struct object_path path = store_path_of(folder, (struct object_id){.number = number * OBJECTS_IN_FOLDER});
    *strrchr(path.text, '/') = '\0';
    return rclone_list(&store->rclone, path.text, RCLONE_OBJECTS);
}

static bool next_object(char **names, uint64_t folder_number, struct object_id *out)
{
    for (const char *name; (name = strsep(names, "\n")) != NULL;) {
        struct object_name whole;
        if (snprintf(whole.text, sizeof whole.text, "%06" PRIu64 "/%s", folder_number, name) < (int)sizeof whole.text &&
            object_parse_name(whole.text, out))
            return true;
    }
    return false;
}

static int descending(const void *one, const void *other)
{
    return *(const int *)other - *(const int *)one;
}

struct file_ends store_find_ends(struct store *store, const char *folder)
{
    struct file_ends out = {0};
    int *numbers = NULL;
    uint32_t count = 0, capacity = 0;
    char *names = rclone_list(&store->rclone, folder, RCLONE_FOLDERS);
    for (const char *name; (name = strsep(&names, "\n")) != NULL;)
        if (store_is_folder(name))
            moving_require_memory(
                array_append(moving_heap(), &numbers, &count, &capacity, (int)strtol(name, NULL, 10)));
    if (numbers != NULL)
        qsort(numbers, count, sizeof *numbers, descending);
    for (uint32_t i = 0; numbers != NULL && i < count && !out.has_manifest; i++) {
        names = list_objects(store, folder, (uint64_t)numbers[i]);
        for (struct object_id id; next_object(&names, (uint64_t)numbers[i], &id);) {
            out.next_number = id.number >= out.next_number ? id.number + 1 : out.next_number;
            if (id.is_manifest && (!out.has_manifest || object_order(id, out.manifest) > 0))
                out = (struct file_ends){out.next_number, true, id};
        }
    }
    heap_free(moving_heap(), numbers);
    return out;
}

bool store_get(const struct backup_paths *paths, struct object_id id, struct object *out)
{
    const struct object_path path = store_path_of(store_folder_of(paths), id);
    return decode(paths->list[0], id, rclone_get(&store_of(paths)->rclone, path.text, OBJECT_SIZE_MAX), out);
}

static bool get_first(const struct backup_paths *paths, struct object *out)
{
    struct object_id first = {.number = UINT64_MAX};
    char *names = list_objects(store_of(paths), store_folder_of(paths), 0);
    for (struct object_id id; next_object(&names, 0, &id);)
        if (id.number == 0 && (first.number != 0 || id.writer > first.writer))
            first = id;
    return first.number == 0 && store_get(paths, first, out);
}

struct packed *store_unlock(const struct backup_paths *paths, const struct secret *secret)
{
    struct object first;
    if (!get_first(paths, &first))
        return NULL;
    struct pieces *pieces = pieces_of_stream(paths->list[0], memory_file());
    if (pieces_take_head(pieces, first.data))
        return packed_open(pieces, secret);
    pieces_close(pieces);
    return NULL;
}

bool store_require_form(const struct backup_paths *paths, const struct backup_form *form)
{
    struct packed *packed = store_unlock(paths, form->secret);
    if (packed != NULL)
        packed_close(packed);
    return packed != NULL;
}

/* ---- all of a file ---- */

struct fetched {
    const char *name; /* of the file */
    struct landing landing;
    struct buffer bytes; /* of the object that was loaded last */
    struct chain_entry *entries;
    uint32_t count, capacity;
};

static bool load(struct fetched *fetched, struct object_id id, bool removes, struct object *out)
{
    char path[PATH_MAX + sizeof(struct object_name)];
    snprintf(path, sizeof path, "%s/%s", fetched->landing.path, object_name_of(id).text);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0)
        moving_fail("cannot open the temporary file %s: %s", path, strerror(errno));
    memory_file_read(file, OBJECT_SIZE_MAX, &fetched->bytes);
    close(file);
    if (removes)
        unlink(path);
    return decode(fetched->name, id, buffer_span(&fetched->bytes), out);
}

static void note_object(void *context, const char *name, uint64_t size)
{
    struct fetched *fetched = context;
    struct chain_entry entry = {0};
    struct object_id id;
    (void)size;
    if (!object_parse_name(name, &id))
        return;
    entry.is_whole = load(fetched, id, false, &entry.object);
    entry.object.data.data = entry.object.ending.data = NULL;
    moving_require_memory(array_append(moving_heap(), &fetched->entries, &fetched->count, &fetched->capacity, entry));
}

static int spool_chosen(struct fetched *fetched)
{
    int spool = moving_spool();
    for (uint32_t place = 0; place < fetched->count; place++) {
        struct object object;
        if (!fetched->entries[place].is_chosen)
            continue;
        if (!load(fetched, fetched->entries[place].object.self.id, true, &object))
            moving_fail("a temporary file in %s has changed while it was read", fetched->landing.path);
        moving_spool_write(spool, object.data);
    }
    return spool;
}

static void note_flaw(struct backup_reader *reader, const struct chain_entry *entry)
{
    struct object_name name = object_name_of(entry->is_whole ? entry->object.previous.id : entry->object.self.id);
    if (entry->is_whole)
        *strrchr(name.text, '.') = '\0'; /* its kind is not known */
    reader->damaged = true;
    snprintf(reader->damage, sizeof reader->damage, "%s its object %s", entry->is_whole ? "lacks" : "is damaged in",
             name.text);
}

/* A copy succeeds with whatever its listings have shown, so an earlier listing must not have shown more. */
static void require_fetched(const struct fetched *fetched, uint32_t last, const struct file_ends *ends)
{
    if (ends->has_manifest &&
        (last == CHAIN_NONE || object_order(fetched->entries[last].object.self.id, ends->manifest) < 0))
        moving_fail("the store has listed the object %s of %s, and then has not given it; try again",
                    object_name_of(ends->manifest).text, fetched->name);
}

void store_read(struct backup_reader *out, const struct backup_paths *paths, const struct secret *secret)
{
    struct fetched fetched = {.name = paths->list[0]};
    (void)store_require_form(paths, &(struct backup_form){.secret = secret}); /* a wrong one need not wait for all */
    const struct file_ends ends = store_find_ends(store_of(paths), store_folder_of(paths));
    landing_begin(&fetched.landing);
    rclone_fetch(&store_of(paths)->rclone, store_folder_of(paths), OBJECT_PATTERN, fetched.landing.path);
    landing_each(fetched.landing.path, note_object, &fetched);
    if (fetched.count == 0)
        moving_warn("%s does not exist, or has no objects", fetched.name);
    uint32_t last = chain_find(fetched.entries, fetched.count);
    require_fetched(&fetched, last, &ends);
    int spool = spool_chosen(&fetched);
    landing_end(&fetched.landing);
    backup_read_pieces(out, pieces_open(paths, O_RDONLY, spool), secret);
    if (last != CHAIN_NONE && fetched.entries[last].flaw != CHAIN_NONE && !out->damaged)
        note_flaw(out, &fetched.entries[fetched.entries[last].flaw]);
    for (uint32_t place = last == CHAIN_NONE ? 0 : last + 1; place < fetched.count; place++)
        out->unfinished += fetched.entries[place].object.data.size;
    buffer_free(&fetched.bytes);
    heap_free(moving_heap(), fetched.entries);
}
