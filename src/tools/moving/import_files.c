/* Imports RDB files and append-only files (import.h). Nobody uses the cluster meanwhile, so the transactions in a file
 * need not stay whole, and may have any size. */
#include "tools/moving/import.h"
#include "tools/moving/redis_files.h"

/* One path of the command line. Only its first file can begin with a snapshot. */
struct input {
    const char *path;
    struct shard shard;
    struct redis_files files;
    struct rdb_file snapshot;
    struct span *commands; /* of each file */
    int64_t command_count;
};

/* Returns where the file's commands begin. A dump that has been renamed can be the beginning of an append-only file
 * without saying so. */
static size_t check_snapshot(struct input *input, const struct redis_file *file)
{
    struct aof_scan scan = {0};
    if (aof_begins(file->bytes))
        return 0;
    rdb_file_open(&input->snapshot, file->name, file->bytes);
    import_check_snapshot(&input->shard, &input->snapshot);
    size_t end = scan.scanned = rdb_file_position(&input->snapshot);
    if (end < file->bytes.size && !input->snapshot.begins_aof && aof_scan_next(&scan, file->bytes) != REQUEST_WHOLE)
        moving_fail("%s goes on behind its end, at byte %zu, with something that is no command", file->name, end);
    return end;
}

/* Checks or repeats all commands of the input. Each file begins in database 0. */
static void read_commands(struct input *input, bool check_only)
{
    struct request_words words = {0};
    int64_t count = 0;
    for (uint32_t i = 0; i < input->files.count; i++) {
        const struct redis_file *file = &input->files.list[i];
        size_t released = 0;
        input->shard.db = 0;
        for (struct span rest = input->commands[i]; aof_take(&rest, &words); count++) {
            if (check_only) {
                (void)import_check_command(&input->shard, &words);
            } else {
                import_command(&input->shard, &words);
                batch_divide(&input->shard.import->batch);
            }
            moving_release(file->bytes, (size_t)(rest.data - file->bytes.data), &released);
            if (moving_progress_due())
                moving_say("%s %s: %zu %%", check_only ? "checking the commands of" : "repeating", file->name,
                           100 * (size_t)(rest.data - file->bytes.data) / file->bytes.size);
        }
    }
    input->command_count = count;
    buffer_free(&words.memory);
}

static void check(struct input *input)
{
    redis_files_open(input->path, &input->files);
    input->commands = moving_allocate(input->files.count * sizeof *input->commands);
    for (uint32_t i = 0; i < input->files.count; i++) {
        const struct redis_file *file = &input->files.list[i];
        if (file->name != input->path && strcmp(input->path, "-") != 0)
            moving_say("reading %s", file->name);
        input->commands[i] = aof_check(file->name, file->bytes, i == 0 ? check_snapshot(input, file) : 0,
                                       i + 1 == input->files.count);
    }
    read_commands(input, true);
}

/* The order between the commands of two files is not known, so they must have no keys in common. */
static void refuse_overlap(const struct input *one, const struct input *other)
{
    struct slots common = one->shard.slots;
    if (one->command_count + other->command_count > 0 && slots_intersect(&common, &other->shard.slots) > 0)
        moving_fail("%s and %s both have keys of the same hash slots, so their commands cannot be put in one order. If "
                    "slots have moved between these shards, BGREWRITEAOF or SAVE on each, and import the new files",
                    one->path, other->path);
}

void import_files(struct import *import, char *const *paths, uint32_t count)
{
    struct input *inputs = moving_allocate(count * sizeof *inputs), *end = inputs + count;
    int64_t writes = 0;
    bool copied = false;
    for (struct input *input = inputs; input < end; input++) {
        *input = (struct input){paths[input - inputs], .shard = {import, .alone = count == 1}};
        check(input);
        for (const struct input *earlier = inputs; earlier < input; earlier++)
            refuse_overlap(earlier, input);
    }
    import_begin_writing(import);
    for (struct input *input = inputs; input < end; input++) {
        if (input->shard.version == 0)
            continue;
        import_copy_snapshot(&input->shard, &input->snapshot);
        copied = true;
    }
    if (copied)
        import_end_snapshots(import);
    for (struct input *input = inputs; input < end; input++) {
        read_commands(input, false);
        writes += input->shard.writes;
    }
    batch_commit(&import->batch);
    if (writes > 0)
        moving_say("repeated: writes %" PRId64, writes);
    batch_close(&import->batch);
}
