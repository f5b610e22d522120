/* Any bytes as a file of Redis, for the readers of `lockstep import`: as a manifest, and as a snapshot with commands
 * behind it. The functions of moving.h are replaced here, so that a refusal ends the input instead of the process. */
#include <setjmp.h>

#include "base/panic.h"
#include "tools/moving/aof.h"
#include "tools/moving/rdb_file.h"
#include "tools/moving/rewrite.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static jmp_buf refused;
static struct heap *heap;

void moving_fail(const char *format, ...)
{
    (void)format;
    longjmp(refused, 1);
}

void moving_say(const char *format, ...)
{
    (void)format;
}

bool moving_progress_due(void)
{
    return true;
}

const char *moving_quoted(struct span bytes)
{
    (void)rdb_checksum(0, bytes);
    return "";
}

void moving_print_quoted(FILE *out, struct span bytes)
{
    fputs(moving_quoted(bytes), out);
}

struct heap *moving_heap(void)
{
    return heap;
}

void moving_require_memory(bool enough)
{
    if (!enough)
        longjmp(refused, 1);
}

void moving_append(struct buffer *buffer, struct span bytes)
{
    buffer->heap = heap;
    moving_require_memory(buffer_append(buffer, bytes.data, bytes.size));
}

void moving_release(struct span file, size_t read, size_t *released)
{
    invariant(*released <= read && read <= file.size, "FUZZ a reader stays within its file");
    *released = read;
}

static void read_manifest(struct span bytes)
{
    struct aof_manifest manifest;
    aof_manifest_read("", bytes, &manifest);
    for (uint32_t i = 0; i < manifest.count; i++)
        invariant(strchr(manifest.files[i].text, '/') == NULL, "FUZZ a manifest names only files of its directory");
}

static void repeat_commands(struct span commands)
{
    struct request_words words = {0}, again = {0};
    struct requests written = {0};
    while (aof_take(&commands, &words)) {
        (void)rewrite_command(&words);
        requests_clear(&written);
        requests_repeat(&written, &words);
        struct span rest = buffer_span(&written.bytes);
        invariant(request_read(&rest, &again) == REQUEST_WHOLE && rest.size == 0 && again.count == words.count,
                  "FUZZ a rewritten command is one command");
    }
    invariant(commands.size == 0, "FUZZ the commands that count are whole");
}

static void read_data(struct span bytes)
{
    struct rdb_file file;
    size_t from = 0;
    (void)rdb_file_saved_s(bytes);
    if (!aof_begins(bytes)) {
        rdb_file_open(&file, "", bytes);
        for (struct rdb_record record; rdb_file_next(&file, &record);)
            invariant(record.unsupported[0] != '\0' || rdb_record_is_library(&record) || record.db < KV_DATABASES,
                      "FUZZ a key that is taken has a database");
        from = rdb_file_position(&file);
    }
    repeat_commands(aof_check("", bytes, from, true));
}

static void try_reader(void (*read)(struct span bytes), struct span bytes)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[8 << 20];
    heap = heap_init(region, sizeof region);
    if (setjmp(refused) == 0)
        read(bytes);
    heap_check(heap);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    try_reader(read_manifest, span_of(data, size));
    try_reader(read_data, span_of(data, size));
    return 0;
}
