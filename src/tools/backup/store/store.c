/* The series in a store: its listing, claims and floors (store.h). */
#include <sodium.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/real/clock.h"
#include "tools/backup/store/child.h"
#include "tools/backup/store/store_internal.h"
#include "tools/common/remote.h"

#define CLAIM "lockstep-writer-"
#define FLOOR "lockstep-first-"

enum { FOLLOW_S = 3 };     /* each save costs requests, and makes an object that a restore must fetch */
enum { RANDOM_BITS = 24 }; /* at the end of a claim */

/* ---- names ---- */

struct mark_name {
    char text[40];
};

static struct mark_name mark_name_of(const char *kind, uint64_t number)
{
    struct mark_name out;
    snprintf(out.text, sizeof out.text, "%s%016" PRIx64, kind, number);
    return out;
}

/* The number of a claim or a floor. 0: that is not the name of one. */
static uint64_t mark_number(const char *kind, const char *name)
{
    uint64_t number = strncmp(name, kind, strlen(kind)) == 0 ? strtoull(name + strlen(kind), NULL, 16) : 0;
    return number <= INT64_MAX && strcmp(name, mark_name_of(kind, number).text) == 0 ? number : 0;
}

const char *store_folder_of(const struct backup_paths *paths)
{
    const char *rest = paths->list[0] + strlen(store_of(paths)->rclone.address.name);
    return rest + (*rest == '/');
}

/* ---- listing ---- */

/* What a listing shows beside the highest claim and floor, as lines. */
struct listing {
    struct buffer files, dropped; /* the names of folders */
    struct buffer marks;          /* the claims and floors that are not the highest */
};

static void add_line(struct buffer *lines, const char *line)
{
    moving_append(lines, span_string(line));
    moving_append(lines, span_string("\n"));
}

static char *as_text(struct buffer *lines)
{
    moving_append(lines, span_of("", 1));
    return (char *)lines->data;
}

static void note_mark(struct listing *listing, const char *kind, const char *name, uint64_t *highest)
{
    uint64_t number = mark_number(kind, name), lower = number < *highest ? number : *highest;
    if (lower != 0)
        add_line(&listing->marks, mark_name_of(kind, lower).text);
    *highest = number > *highest ? number : *highest;
}

static struct listing list_root(struct store *store)
{
    struct listing out = {0};
    struct buffer folders = {0};
    char *rest = rclone_list(&store->rclone, "", RCLONE_ALL);
    if (rest == NULL)
        moving_fail("the bucket or directory of %s does not exist. Check its name, or create it with `rclone mkdir`",
                    store->rclone.address.name);
    store->claim = store->floor = 0;
    for (char *name; (name = strsep(&rest, "\n")) != NULL;) {
        note_mark(&out, CLAIM, name, &store->claim);
        note_mark(&out, FLOOR, name, &store->floor);
        if (*name != '\0' && name[strlen(name) - 1] == '/') {
            name[strlen(name) - 1] = '\0';
            add_line(&folders, name);
        }
    }
    rest = as_text(&folders);
    for (const char *name; (name = strsep(&rest, "\n")) != NULL;) {
        int64_t time_ns;
        uint64_t cluster;
        if (series_parse_name(name, &time_ns, &cluster))
            add_line((uint64_t)(time_ns / NS_PER_MS) < store->floor ? &out.dropped : &out.files, name);
    }
    buffer_free(&folders);
    return out;
}

static void listing_free(struct listing *listing)
{
    buffer_free(&listing->files);
    buffer_free(&listing->dropped);
    buffer_free(&listing->marks);
}

static void note_files(struct series *series, struct listing *listing)
{
    char *rest = as_text(&listing->files);
    series->count = 0;
    for (const char *name; (name = strsep(&rest, "\n")) != NULL;)
        series_note_file(series, series->directories.list[0], name);
}

static void list_series(struct series *series, bool reads)
{
    struct listing listing = list_root(store_of(&series->directories));
    note_files(series, &listing);
    listing_free(&listing);
    if (reads && series->count == 0)
        moving_fail("%s has no backup; give the path that `lockstep backup save` was given",
                    series->directories.list[0]);
}

static bool is_unfinished(const struct backup_paths *paths)
{
    return !store_find_ends(store_of(paths), store_folder_of(paths)).has_manifest;
}

/* ---- claims ---- */

static void judge_claim(const struct store *store)
{
    if (store->claim > store->writer)
        moving_fail("another `lockstep backup save` has begun writing to %s, so this one ends. Give each its own path",
                    store->rclone.address.name);
    if (store->claim == store->writer)
        return;
    moving_leaves("what it held may be lost; save again");
    moving_fail("%s was emptied while it was written, or its listings lack what was written",
                store->rclone.address.name);
}

void store_require_claim(struct store *store)
{
    struct listing listing = list_root(store);
    listing_free(&listing);
    judge_claim(store);
}

/* It begins with the time, so that the claim of a killed process does not end its successor if it lands late. */
static uint64_t next_claim(const struct store *store)
{
    uint64_t by_clock = (uint64_t)(clock_wall_ns() / (10 * NS_PER_MS));
    uint64_t by_listing = (store->claim >> RANDOM_BITS) + 1;
    return (by_clock > by_listing ? by_clock : by_listing) << RANDOM_BITS | randombytes_uniform(1 << RANDOM_BITS);
}

/* A save with a wrong secret, or of another cluster, is refused before it could end the right one. */
static void take_series(struct series *series, uint64_t cluster, const struct backup_form *form)
{
    struct store *store = store_of(&series->directories);
    series_require_cluster(series, cluster);
    series_require_form(series, form);
    store->writer = next_claim(store);
    rclone_put(&store->rclone, mark_name_of(CLAIM, store->writer).text,
               span_string("The name of this object says which `lockstep backup save` may write here.\n"));
    struct listing listing = list_root(store);
    judge_claim(store);
    note_files(series, &listing);
    series_require_cluster(series, cluster);
    if (series->count == 0 && store->floor != 0) /* a new file could lie below that floor */
        moving_fail("the backups in %s were deleted by hand; delete its object %s too, or save to a new path",
                    store->rclone.address.name, mark_name_of(FLOOR, store->floor).text);
    if (listing.marks.size > 0)
        rclone_delete_listed(&store->rclone, buffer_span(&listing.marks));
    listing_free(&listing);
}

/* ---- dropping ---- */

/* A thousand objects at a time, because a run of rclone for all of them would be taken to hang. */
static void delete_file(struct store *store, const char *file)
{
    struct buffer folders = {0};
    const char *listed = rclone_list_to_delete(&store->rclone, file);
    bool goes_on = listed != NULL;
    add_line(&folders, goes_on ? listed : "");
    char *rest = as_text(&folders);
    for (const char *name; goes_on && (name = strsep(&rest, "\n")) != NULL;) {
        struct object_path path;
        snprintf(path.text, sizeof path.text, "%s/%.6s", file, name);
        goes_on = !store_is_folder(name) || rclone_delete(&store->rclone, path.text, FOLDER_PATTERN);
    }
    if (goes_on)
        rclone_delete_empty(&store->rclone, file);
    buffer_free(&folders);
}

/* Another cluster's file can only have been put there by hand, and stays. */
static void sweep(struct store *store, uint64_t own_cluster, struct listing *listing)
{
    char *rest = as_text(&listing->dropped);
    store->rclone.deletions_fail = false;
    for (const char *file; (file = strsep(&rest, "\n")) != NULL;) {
        int64_t time_ns;
        uint64_t cluster;
        if (series_parse_name(file, &time_ns, &cluster) && cluster == own_cluster)
            delete_file(store, file);
    }
    if (listing->marks.size > 0)
        rclone_delete_listed(&store->rclone, buffer_span(&listing->marks));
}

/* A day's objects take minutes to delete, and a follower goes on saving meanwhile. */
static void sweep_aside(struct store *store, uint64_t own_cluster, struct listing *listing)
{
    if (store->sweeper != 0 && waitpid(store->sweeper, NULL, WNOHANG) == 0)
        return;
    store->sweeper = child_fork();
    if (store->sweeper != 0)
        return;
    store->medium.waiting.meanwhile = NULL;
    sweep(store, own_cluster, listing);
    _exit(EXIT_SUCCESS);
}

/* The last file that was begun by that time and has a save. The files before it are not needed. */
static uint32_t first_needed(const struct series *series, int64_t needed_ns)
{
    struct backup_paths paths = {0};
    uint32_t place = series->count - 1;
    for (; place > 0; place--) {
        series_paths(series, series->times[place], &paths);
        if (series->times[place] <= needed_ns && !is_unfinished(&paths))
            break;
    }
    series_paths_free(&paths);
    return place;
}

static void raise_floor(struct series *series, uint32_t first)
{
    struct backup_paths paths = {0};
    rclone_put(&store_of(&series->directories)->rclone,
               mark_name_of(FLOOR, (uint64_t)(series->times[first] / NS_PER_MS)).text,
               span_string("The name of this object says which backups here have been dropped.\n"));
    for (uint32_t place = 0; place < first; place++) {
        series_paths(series, series->times[place], &paths);
        moving_say("dropped %s, which --keep no longer needs", paths.list[0]);
    }
    series_paths_free(&paths);
    series->count -= first;
    memmove(series->times, series->times + first, series->count * sizeof *series->times);
}

static void drop_files(struct series *series, int64_t needed_ns)
{
    struct store *store = store_of(&series->directories);
    if (!store->begun_file)
        return;
    uint32_t first = first_needed(series, needed_ns);
    if (first > 0)
        raise_floor(series, first);
    struct listing listing = list_root(store);
    (store->medium.waiting.is_endless ? sweep_aside : sweep)(store, series->cluster, &listing);
    listing_free(&listing);
}

/* ---- the medium ---- */

static bool is_series(const struct backup_paths *paths)
{
    return *store_folder_of(paths) == '\0';
}

bool store_is_named(const char *argument)
{
    return strncmp(argument, STORE_PREFIX, strlen(STORE_PREFIX)) == 0;
}

/* How much of the argument is the series' path. The rest is the name of a file. */
static size_t series_length(const char *argument)
{
    size_t length = strlen(argument), name_size = strlen(series_name_of(NS_PER_S, 0).text);
    int64_t time_ns;
    uint64_t cluster;
    bool names_file = length > name_size && strchr("/:", argument[length - name_size - 1]) != NULL &&
                      series_parse_name(argument + length - name_size, &time_ns, &cluster);
    return names_file ? length - name_size : length;
}

struct backup_paths store_paths_of(const char *argument)
{
    struct store *store = moving_allocate(sizeof *store);
    size_t length = series_length(argument);
    char *series = memcpy(moving_allocate(length + 1), argument, length);
    store->medium = (struct backup_medium){.follow_ns = FOLLOW_S * NS_PER_S,
                                           .waiting.patience_ns = (struct remote)REMOTE_USUAL.patience_ns,
                                           .is_series = is_series,
                                           .list = list_series,
                                           .take = take_series,
                                           .drop = drop_files,
                                           .is_unfinished = is_unfinished,
                                           .read = store_read,
                                           .require_form = store_require_form,
                                           .append = store_append};
    store->rclone = (struct rclone){.address = store_address_of(series), .waiting = &store->medium.waiting};
    return (struct backup_paths){1, {store_address_of(argument).name}, &store->medium};
}
