/* Writing a file in a store (store_internal.h).
 *
 * The records are packed into a file in memory, which is emptied into an object when it has enough for one, and at the
 * end of each save. While the store is down, the save waits. So a writer needs memory for one object, and no disk. */
#include <errno.h>
#include <sodium.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/backup/store/child.h"
#include "tools/backup/store/store_internal.h"

enum { TAGS_SIZE = 16 };

struct upload {
    struct backup_carrier carrier; /* first, so that it stands for the upload */
    struct store *store;
    struct series_name folder;
    uint64_t next_number;
    struct object_link last, committed;
};

static struct upload *upload_of(const struct backup_writer *writer)
{
    return (struct upload *)(uintptr_t)writer->carrier;
}

static int stream_of(const struct backup_writer *writer)
{
    return writer->packed->pieces->files->file;
}

static void empty_stream(const struct backup_writer *writer)
{
    if (ftruncate(stream_of(writer), 0) != 0 || lseek(stream_of(writer), 0, SEEK_SET) != 0)
        moving_fail("cannot empty a file in memory: %s", strerror(errno));
}

/* ---- endings ---- */

static struct stripe stripe_of(struct span ending)
{
    return (struct stripe){.place.previous = load_u64(ending.data),
                           .tag = load_u64(ending.data + 8),
                           .size = (uint32_t)(ending.size - TAGS_SIZE)};
}

static bool is_encrypted(const struct packed *packed)
{
    return packed->pieces->label.secret != SECRET_NONE;
}

static void write_ending(const struct backup_writer *writer, struct buffer *out)
{
    uint8_t tags[TAGS_SIZE], seal[SEAL_SIZE] = {0};
    randombytes_buf(tags, sizeof tags);
    moving_append(out, span_of(tags, sizeof tags));
    object_state_encode(writer->packed->pieces->saved, &writer->saved, out);
    if (!is_encrypted(writer->packed))
        return;
    moving_append(out, span_of(seal, sizeof seal));
    const struct stripe stripe = stripe_of(buffer_span(out));
    secret_seal(writer->packed->key, &stripe, out->data + TAGS_SIZE);
}

static bool take_ending(struct backup_writer *writer, struct span ending)
{
    struct packed *packed = writer->packed;
    size_t seal_size = is_encrypted(packed) ? SEAL_SIZE : 0;
    if (ending.size <= TAGS_SIZE + seal_size)
        return false;
    const struct stripe stripe = stripe_of(ending);
    struct buffer state = {0};
    moving_append(&state, span_of(ending.data + TAGS_SIZE, stripe.size - seal_size));
    bool taken = (seal_size == 0 || secret_unseal(packed->key, &stripe, ending.data + TAGS_SIZE, state.data)) &&
                 object_state_decode(buffer_span(&state), &packed->pieces->saved, &writer->saved);
    buffer_free(&state);
    return taken;
}

/* ---- objects ---- */

static void put_object(struct backup_writer *writer, struct span data, struct span ending)
{
    struct upload *upload = upload_of(writer);
    struct buffer bytes = {0};
    if (upload->next_number > OBJECT_NUMBER_MAX)
        moving_fail("%s has as many objects as a file can have, a billion; use --new-file-every", writer->name);
    struct object object = {.self.id = {upload->next_number++, upload->store->writer, ending.size > 0},
                            .previous = upload->last,
                            .data = data,
                            .ending = ending};
    object_encode(&object, &bytes);
    rclone_put(&upload->store->rclone, store_path_of(upload->folder.text, object.self.id).text, buffer_span(&bytes));
    buffer_free(&bytes);
    store_require_claim(upload->store);
    upload->last = object.self;
}

/* With an ending, the last object is a manifest. */
static void put_stream(struct backup_writer *writer, struct span ending)
{
    struct buffer data = {0};
    memory_file_read(stream_of(writer), SIZE_MAX, &data);
    empty_stream(writer);
    struct span rest = buffer_span(&data);
    while (rest.size > OBJECT_DATA_SIZE_MAX)
        put_object(writer, span_of(span_take(&rest, OBJECT_DATA_SIZE_MAX), OBJECT_DATA_SIZE_MAX), (struct span){0});
    put_object(writer, rest, ending);
    buffer_free(&data);
}

/* An ordinary record has at most a few MiB, so it still fits into the object. */
static void carry(struct backup_writer *writer)
{
    if (lseek(stream_of(writer), 0, SEEK_CUR) >= OBJECT_DATA_SIZE_MAX / 4 * 3)
        put_stream(writer, (struct span){0});
}

static void commit(struct backup_writer *writer)
{
    struct buffer ending = {0};
    write_ending(writer, &ending);
    put_stream(writer, buffer_span(&ending));
    buffer_free(&ending);
    upload_of(writer)->committed = upload_of(writer)->last;
}

/* The parts that were written stay, and their numbers are not used again. */
static void abandon(struct backup_writer *writer)
{
    empty_stream(writer);
    writer->packed->pieces->written = writer->packed->pieces->saved;
    upload_of(writer)->last = upload_of(writer)->committed;
}

static void end(struct backup_writer *writer)
{
    heap_free(moving_heap(), upload_of(writer));
}

/* ---- opening ---- */

static void begin_file(struct backup_writer *writer, const struct backup_form *form)
{
    const struct pieces_label shape = {.k = 1, .compressed = true};
    struct upload *upload = upload_of(writer);
    writer->packed = packed_begin(pieces_of_stream(writer->name, memory_file()), shape, form->secret);
    put_stream(writer, (struct span){0});
    upload->committed = upload->last;
    upload->store->begun_file = true;
}

static bool go_on(struct backup_writer *writer, const struct backup_paths *paths, const struct backup_form *form)
{
    struct upload *upload = upload_of(writer);
    struct object manifest;
    const struct file_ends ends = store_find_ends(upload->store, upload->folder.text);
    store_require_claim(upload->store);
    if (!ends.has_manifest || (writer->packed = store_unlock(paths, form->secret)) == NULL ||
        !store_get(paths, ends.manifest, &manifest) || !take_ending(writer, manifest.ending))
        return false;
    upload->next_number = ends.next_number;
    upload->committed = manifest.self;
    backup_abandon(writer);
    return true;
}

/* A series may decline only a file that exists, and names only a new one otherwise. */
bool store_append(struct backup_writer *out, const struct backup_paths *paths, const struct backup_form *form,
                  bool may_decline)
{
    struct upload *upload = moving_allocate(sizeof *upload);
    *upload = (struct upload){{carry, commit, abandon, end}, .store = store_of(paths)};
    snprintf(upload->folder.text, sizeof upload->folder.text, "%s", store_folder_of(paths));
    if (upload->store->writer == 0)
        moving_fail("%s is one file of a series; save to the path above it", paths->list[0]);
    *out = (struct backup_writer){.name = paths->list[0], .carrier = &upload->carrier, .file = -1};
    if (!may_decline) {
        begin_file(out, form);
        return true;
    }
    bool goes_on = go_on(out, paths, form);
    if (!goes_on)
        backup_write_end(out);
    return goes_on;
}
