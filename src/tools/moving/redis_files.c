/* From a path to the files that Redis would load (redis_files.h). */
#define _GNU_SOURCE /* statx */
#include "tools/moving/redis_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/time.h"
#include "tools/moving/aof.h"
#include "tools/moving/rdb_file.h"
#include "tools/words.h"

enum { SAVING_S = 60, QUICK_SAVING_S = 2 };

static char *joined(const char *directory, const char *name)
{
    size_t length = strlen(directory), size = length + strlen(name) + 2;
    char *path = moving_allocate(size);
    snprintf(path, size, "%s%s%s", directory, length == 0 || directory[length - 1] == '/' ? "" : "/", name);
    return path;
}

static const char *directory_of(const char *path)
{
    return dirname(joined("", path));
}

static bool is_directory(const char *path)
{
    struct stat about;
    return stat(path, &about) == 0 && S_ISDIR(about.st_mode);
}

static struct redis_file opened(const char *path)
{
    struct stat about;
    bool piped = strcmp(path, "-") == 0;
    int descriptor = piped ? STDIN_FILENO : open(path, O_RDONLY);
    if (descriptor < 0 || fstat(descriptor, &about) != 0)
        moving_fail("cannot open %s: %s", path, strerror(errno));
    const char *name = piped ? "the input" : path;
    int64_t changed_s = about.st_mtime < INT64_MAX / NS_PER_S ? about.st_mtime : INT64_MAX / NS_PER_S - 1;
    return (struct redis_file){name, moving_map(name, descriptor),
                               changed_s > 0 ? changed_s * NS_PER_S + about.st_mtim.tv_nsec : 0};
}

static void add(struct redis_files *files, struct redis_file file)
{
    moving_require_memory(array_append(moving_heap(), &files->list, &files->count, &files->capacity, file));
}

static void add_manifest(struct redis_files *files, const char *path)
{
    struct aof_manifest manifest;
    aof_manifest_read(path, opened(path).bytes, &manifest);
    for (uint32_t i = 0; i < manifest.count; i++)
        add(files, opened(joined(directory_of(path), manifest.files[i].text)));
}

/* --- looking through a directory --- */

/* Returns the path of the file that an entry of a directory stands for, or NULL if it is not of the wanted kind. */
typedef const char *finder(const char *path);

/* Returns what the only entry of that kind stands for, or NULL. Among several, the one with Redis' usual name wins.
 * Redis' temporary files do not count. */
static const char *find(const char *directory, finder *kind, const char *usual)
{
    struct dirent **entries;
    const char *first = NULL, *second = NULL, *preferred = NULL;
    int count = scandir(directory, &entries, NULL, alphasort);
    if (count < 0)
        moving_fail("cannot list the directory %s: %s", directory, strerror(errno));
    for (int i = 0; i < count; free(entries[i++])) {
        const char *name = entries[i]->d_name;
        const char *found = name[0] == '.' || strncmp(name, "temp-", 5) == 0 ? NULL : kind(joined(directory, name));
        if (found == NULL)
            continue;
        *(first == NULL ? &first : &second) = found;
        preferred = strcmp(name, usual) == 0 ? found : preferred;
    }
    free(entries);
    if (second != NULL && preferred == NULL)
        moving_fail("%s holds both %s and %s; name the one to import", directory, first, second);
    return preferred != NULL ? preferred : first;
}

static bool is_part(const char *path)
{
    return words_end_with(path, ".incr.aof") || words_end_with(path, ".base.aof") || words_end_with(path, ".base.rdb");
}

static const char *as_dump(const char *path)
{
    return words_end_with(path, ".rdb") && !is_part(path) ? path : NULL;
}

/* Is asked only where no manifest was found. */
static const char *as_single_aof(const char *path)
{
    if (is_part(path))
        moving_fail("%s is a part of an append-only file, but the manifest that lists the parts is missing", path);
    return words_end_with(path, ".aof") ? path : NULL;
}

static const char *as_manifest(const char *path)
{
    return words_end_with(path, ".manifest") ? path : NULL;
}

/* Other directories may be unreadable, but the usual one must have its manifest. Otherwise an older dump would be taken
 * for all that there is. */
static const char *as_aof_directory(const char *path)
{
    bool usual = words_end_with(path, "/appendonlydir");
    if (!is_directory(path) || (!usual && access(path, R_OK) != 0))
        return NULL;
    const char *manifest = find(path, as_manifest, "appendonly.aof.manifest");
    if (manifest == NULL && usual)
        (void)find(path, as_single_aof, "");
    return manifest;
}

/* Returns the path that stands for those files, or NULL. */
static const char *add_append_only(struct redis_files *files, const char *directory)
{
    const char *manifest = find(directory, as_manifest, "appendonly.aof.manifest");
    if (manifest == NULL)
        manifest = find(directory, as_aof_directory, "appendonlydir");
    if (manifest != NULL) {
        add_manifest(files, manifest);
        return manifest;
    }
    const char *single = find(directory, as_single_aof, "appendonly.aof");
    if (single != NULL)
        add(files, opened(single));
    return single;
}

/* --- a dump beside append-only files ---
 *
 * Redis loads its append-only files if `appendonly` is on, but it leaves them behind when that is turned off. A dump,
 * and the base of append-only files, say in which second they were begun. The commands have only their file's time of
 * modification, which a copy may have lost. */

static bool is_dump_newer(const struct redis_files *files, const struct redis_file *dump, int64_t saved_s)
{
    for (uint32_t i = 0; i < files->count; i++)
        if (files->list[i].changed_ns / NS_PER_S >= saved_s)
            return false;
    return dump->changed_ns / NS_PER_S + 1 >= saved_s;
}

/* 0: the file system does not say. */
static int64_t made_ns(const char *path)
{
    struct statx about;
    bool known = statx(AT_FDCWD, path, 0, STATX_BTIME, &about) == 0 && (about.stx_mask & STATX_BTIME) != 0;
    return known ? about.stx_btime.tv_sec * NS_PER_S + about.stx_btime.tv_nsec : 0;
}

/* A copy without timestamps gives itself away by a dump that was modified long after it was begun. One that was made
 * at once takes the append-only files and their directory together, so that the dump's time is not between theirs. */
static bool is_dump_older(const struct redis_files *files, const struct redis_file *dump, int64_t saved_s)
{
    const struct redis_file *first = files->list, *last = first + files->count - 1;
    if (saved_s > 0 && first->bytes.size > 0 && !aof_begins(first->bytes) && rdb_file_saved_s(first->bytes) > saved_s)
        return true;
    int64_t changed_s = dump->changed_ns / NS_PER_S;
    if (changed_s + 1 < saved_s || changed_s - SAVING_S > saved_s || last->changed_ns <= dump->changed_ns)
        return false;
    if (first->changed_ns < dump->changed_ns || last->changed_ns - dump->changed_ns > SAVING_S * NS_PER_S)
        return true;
    return files->count > 1 && changed_s - QUICK_SAVING_S <= saved_s &&
           made_ns(directory_of(first->name)) < dump->changed_ns;
}

static void add_directory(struct redis_files *files, const char *directory)
{
    const char *dump = find(directory, as_dump, "dump.rdb"), *append_only = add_append_only(files, directory);
    if (dump == NULL && files->count == 0)
        moving_fail("%s holds no RDB file (*.rdb), no append-only file (*.aof) and no manifest of such files",
                    directory);
    if (dump == NULL)
        return;
    struct redis_file file = opened(dump);
    int64_t saved_s = rdb_file_saved_s(file.bytes);
    if (files->count > 0 && !is_dump_newer(files, &file, saved_s)) {
        if (files->count == 1 && files->list[0].bytes.size == 0)
            moving_fail("%s is empty; to import %s instead, name that file", append_only, dump);
        if (!is_dump_older(files, &file, saved_s))
            moving_fail("the timestamps in %s do not show which files are outdated. If that Redis last ran with "
                        "`appendonly yes`, name %s; otherwise name %s",
                        directory, append_only, dump);
        moving_say("%s is not used, because the append-only files are newer", dump);
        return;
    }
    if (files->count > 0)
        moving_say("%s is used, because it is newer than the append-only files", dump);
    files->count = 0;
    add(files, file);
}

void redis_files_open(const char *path, struct redis_files *out)
{
    *out = (struct redis_files){0};
    if (is_directory(path)) {
        add_directory(out, path);
    } else if (as_manifest(path) != NULL) {
        add_manifest(out, path);
    } else {
        add(out, opened(path));
        if (out->list[0].bytes.size == 0)
            moving_fail("%s is empty", out->list[0].name);
        if (words_end_with(path, ".incr.aof"))
            moving_fail("%s holds only the latest writes; name the directory with its manifest and its base", path);
        if (is_part(path))
            moving_fail("%s lacks the writes since Redis wrote it; name its directory, or pipe it into `lockstep "
                        "import -` to do without them",
                        path);
    }
}
