/* The journal of lines (journal.h).
 *
 * Each *segment* is a file that is named after the serial number of its first line. The file "position" says how far
 * they count, and is replaced after they have been synced. */
#include "tools/follow/journal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/compare.h"
#include "base/crc32c.h"
#include "base/number.h"
#include "base/sorted.h"
#include "host/real/clock.h"
#include "host/real/durable.h"
#include "host/real/private.h"
#include "tools/common/moving.h"

#define SEGMENT_PREFIX "lines-"
#define STANDING_FORMAT "%08" PRIx32 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIx64 " %" PRIu64 " %" PRId64

enum { SEGMENT_BYTES = 64 << 20, BLOCK_BYTES = 256 << 10, NAME_DIGITS = 8, STANDING_SIZE = 256 };
enum { SEGMENTS_KEPT = 8 }; /* about so many cover the time for which lines are kept, unless they are full sooner */

/* The contents of "position". */
struct standing {
    uint32_t name;
    uint64_t last;          /* the serial number of the last line; 0: there is none */
    uint64_t segment, size; /* which ends so far into that segment */
    uint64_t filter;
    struct position position;
};

struct journal {
    const char *directory;
    uint64_t filter;
    int64_t keep_ns;
    struct standing standing;
    uint64_t *segments; /* ascending */
    uint32_t count, capacity;

    FILE *file; /* the last segment, or NULL */
    uint64_t last, size;
    size_t cached;
    int64_t begun_ns;

    int output;
    bool prints;
    uint32_t printed_place; /* among the segments, */
    uint64_t printed_size;  /* and how much of that one */
};

struct path {
    char text[PATH_MAX];
};

static struct path path_of(const struct journal *journal, uint64_t segment)
{
    struct path path;
    if (segment == 0)
        (void)snprintf(path.text, sizeof path.text, "%s/position", journal->directory);
    else
        (void)snprintf(path.text, sizeof path.text, "%s/" SEGMENT_PREFIX "%" PRIu64, journal->directory, segment);
    return path;
}

static void require(const struct journal *journal, bool is_done, const char *verb)
{
    if (!is_done)
        moving_fail("cannot %s the lines in %s: %s", verb, journal->directory, strerror(errno));
}

/* ---- opening ---- */

static size_t print_standing(const struct standing *standing, char out[STANDING_SIZE])
{
    int size = snprintf(out, STANDING_SIZE, STANDING_FORMAT, standing->name, standing->last, standing->segment,
                        standing->size, standing->filter, standing->position.index, standing->position.keyspace_ns);
    return (size_t)(size + snprintf(out + size, STANDING_SIZE - (size_t)size, " %08" PRIx32 "\n",
                                    crc32c(0, out, (size_t)size)));
}

static bool read_standing(const struct journal *journal, struct standing *out)
{
    char text[STANDING_SIZE] = "", again[STANDING_SIZE], *at = text;
    FILE *file = fopen(path_of(journal, 0).text, "re");
    require(journal, file != nullptr || errno == ENOENT, "read");
    if (file == nullptr)
        return false;
    (void)fread(text, 1, sizeof text - 1, file);
    (void)fclose(file);
    out->name = (uint32_t)strtoul(at, &at, 16);
    out->last = strtoull(at, &at, 10);
    out->segment = strtoull(at, &at, 10);
    out->size = strtoull(at, &at, 10);
    out->filter = strtoull(at, &at, 16);
    out->position.index = strtoull(at, &at, 10);
    out->position.keyspace_ns = strtoll(at, &at, 10);
    (void)print_standing(out, again);
    return strcmp(text, again) == 0;
}

static void list_segments(struct journal *journal)
{
    DIR *listing = opendir(journal->directory);
    require(journal, listing != nullptr, "list");
    for (const struct dirent *entry; (entry = readdir(listing)) != nullptr;) {
        int64_t first;
        if (!span_begins_with(span_string(entry->d_name), SEGMENT_PREFIX) ||
            !number_parse_i64(span_string(entry->d_name + strlen(SEGMENT_PREFIX)), &first) || first < 1)
            continue;
        moving_require_memory(array_reserve(moving_heap(), &journal->segments, &journal->capacity, journal->count + 1));
        sorted_insert(journal->segments, journal->count++, (uint64_t)first, listed > added);
    }
    closedir(listing);
}

/* Drops what does not count. False: some of what counts is missing. */
static bool cut(struct journal *journal)
{
    const struct standing *standing = &journal->standing;
    const struct path path = path_of(journal, standing->segment);
    struct stat about;
    while (journal->count > 0 && journal->segments[journal->count - 1] > standing->segment)
        require(journal, unlink(path_of(journal, journal->segments[--journal->count]).text) == 0, "delete");
    journal->last = standing->last;
    journal->size = standing->size;
    if (standing->last == 0 || stat(path.text, &about) != 0 || (uint64_t)about.st_size < standing->size)
        return false;
    require(journal, truncate(path.text, (off_t)standing->size) == 0, "cut");
    return true;
}

void journal_reset(struct journal *journal)
{
    if (journal->file != nullptr)
        (void)fclose(journal->file);
    journal->file = nullptr;
    require(journal, unlink(path_of(journal, 0).text) == 0 || errno == ENOENT, "delete");
    require(journal, durable_sync_name(path_of(journal, 0).text), "sync");
    journal->standing = (struct standing){.filter = journal->filter};
    require(journal, getentropy(&journal->standing.name, sizeof journal->standing.name) == 0, "name");
    (void)cut(journal);
}

struct journal *journal_open(const char *directory, uint64_t filter, int64_t keep_ns, int output)
{
    struct journal *journal = moving_allocate(sizeof *journal);
    *journal = (struct journal){directory, filter, keep_ns, .output = output};
    list_segments(journal);
    if (read_standing(journal, &journal->standing) && cut(journal))
        return journal;
    if (access(path_of(journal, 0).text, F_OK) == 0)
        moving_warn("the lines in %s are damaged, so earlier positions cannot be resumed from", directory);
    journal_reset(journal);
    return journal;
}

bool journal_stands_at(const struct journal *journal, struct position *out)
{
    *out = journal->standing.position;
    return journal->standing.last > 0 && journal->standing.filter == journal->filter;
}

/* ---- adding ---- */

void journal_next_position(const struct journal *journal, char out[JOURNAL_POSITION_SIZE])
{
    (void)snprintf(out, JOURNAL_POSITION_SIZE, "%08" PRIx32 "-%" PRIu64, journal->standing.name, journal->last + 1);
}

static void sync_segment(struct journal *journal)
{
    require(journal, fflush(journal->file) == 0 && fdatasync(fileno(journal->file)) == 0, "write");
}

static void begin_segment(struct journal *journal)
{
    if (journal->file != nullptr) {
        sync_segment(journal);
        (void)fclose(journal->file);
    }
    const struct path path = path_of(journal, journal->last + 1);
    journal->file = private_create(path.text);
    require(journal, journal->file != nullptr && durable_sync_name(path.text), "write");
    moving_require_memory(
        array_append(moving_heap(), &journal->segments, &journal->count, &journal->capacity, journal->last + 1));
    journal->size = journal->cached = 0;
    journal->begun_ns = clock_monotone_ns();
}

void journal_add(struct journal *journal, struct span line)
{
    bool is_first = journal->last == journal->standing.last;
    if (journal->file == nullptr || journal->size >= SEGMENT_BYTES ||
        (is_first && clock_monotone_ns() - journal->begun_ns > journal->keep_ns / SEGMENTS_KEPT))
        begin_segment(journal);
    require(journal,
            fwrite(line.data, 1, line.size, journal->file) == line.size && fputc('\n', journal->file) != EOF &&
                durable_write_behind(fileno(journal->file), line.size + 1, &journal->cached),
            "write");
    journal->size += line.size + 1;
    journal->last++;
}

/* Only what has been printed, and never the last segment. */
static void delete_old_segments(struct journal *journal)
{
    struct stat about;
    while (journal->count > 1 && journal->printed_place > 0 &&
           stat(path_of(journal, journal->segments[0]).text, &about) == 0 &&
           clock_wall_ns() - about.st_mtim.tv_sec * NS_PER_S - about.st_mtim.tv_nsec > journal->keep_ns) {
        require(journal, unlink(path_of(journal, journal->segments[0]).text) == 0, "delete");
        memmove(journal->segments, journal->segments + 1, --journal->count * sizeof *journal->segments);
        journal->printed_place--;
    }
}

void journal_commit(struct journal *journal, struct position position)
{
    char text[STANDING_SIZE];
    if (journal->last != journal->standing.last)
        sync_segment(journal);
    journal->standing =
        (struct standing){journal->standing.name, journal->last,   journal->segments[journal->count - 1],
                          journal->size,          journal->filter, position};
    require(journal,
            durable_replace(path_of(journal, 0).text, span_of(text, print_standing(&journal->standing, text)),
                            PRIVATE_FILE_MODE),
            "write");
    delete_old_segments(journal);
}

/* ---- printing ---- */

static bool parse_position(const char *text, uint32_t *name, uint64_t *serial)
{
    int64_t number;
    if (strspn(text, "0123456789abcdef") != NAME_DIGITS || text[NAME_DIGITS] != '-' ||
        !number_parse_i64(span_string(text + NAME_DIGITS + 1), &number) || number < 1)
        return false;
    *name = (uint32_t)strtoul(text, nullptr, 16);
    *serial = (uint64_t)number;
    return true;
}

bool journal_is_position(const char *text)
{
    return parse_position(text, &(uint32_t){}, &(uint64_t){});
}

/* Gives the next bytes that count, and moves behind them. 0: there are none. */
static size_t read_block(struct journal *journal, uint8_t block[BLOCK_BYTES])
{
    for (; journal->printed_place < journal->count; journal->printed_place++, journal->printed_size = 0) {
        uint64_t segment = journal->segments[journal->printed_place];
        bool is_last = segment >= journal->standing.segment;
        size_t size = is_last ? smaller(BLOCK_BYTES, journal->standing.size - journal->printed_size) : BLOCK_BYTES;
        if (size == 0)
            return 0;
        int file = open(path_of(journal, segment).text, O_RDONLY | O_CLOEXEC);
        ssize_t count = file >= 0 ? pread(file, block, size, (off_t)journal->printed_size) : -1;
        require(journal, count >= 0, "read");
        close(file);
        journal->printed_size += (size_t)count;
        if (count > 0 || is_last)
            return (size_t)count;
    }
    return 0;
}

static void pass_lines(struct journal *journal, uint64_t count)
{
    static uint8_t block[BLOCK_BYTES];
    while (count > 0) {
        size_t size = read_block(journal, block), at = 0;
        if (size == 0)
            moving_fail("the lines in %s are damaged; begin again with --from snapshot", journal->directory);
        for (const uint8_t *end; count > 0 && (end = memchr(block + at, '\n', size - at)) != nullptr; count--)
            at = (size_t)(end - block) + 1;
        if (count == 0)
            journal->printed_size -= size - at;
    }
}

void journal_print_after(struct journal *journal, const char *position)
{
    uint32_t name = 0;
    uint64_t serial = 0;
    (void)parse_position(position, &name, &serial);
    if (name != journal->standing.name || serial > journal->standing.last)
        moving_fail("no line in %s has the position %s; name the directory of the earlier run with --data, or begin "
                    "again with --from snapshot",
                    journal->directory, position);
    if (journal->standing.filter != journal->filter)
        moving_fail("the position %s is from a run with other prefixes; name the same, or begin again with --from "
                    "snapshot",
                    position);
    if (serial + 1 < journal->segments[0])
        moving_fail(
            "the lines behind %s are older than --keep, and have been deleted; begin again with --from snapshot",
            position);
    journal->prints = true;
    while (journal->printed_place + 1 < journal->count && journal->segments[journal->printed_place + 1] <= serial + 1)
        journal->printed_place++;
    pass_lines(journal, serial + 1 - journal->segments[journal->printed_place]);
}

void journal_print_new(struct journal *journal)
{
    journal->prints = true;
    journal->printed_place = journal->count > 0 ? journal->count - 1 : 0;
    journal->printed_size = journal->size;
}

void journal_print(struct journal *journal)
{
    static uint8_t block[BLOCK_BYTES];
    for (size_t size; journal->prints && (size = read_block(journal, block)) > 0;) {
        for (size_t done = 0; done < size;) {
            ssize_t count = write(journal->output, block + done, size - done);
            if (count < 0 && errno != EINTR)
                moving_fail("cannot print its lines: %s. To go on, start it again with --from and the last position "
                            "that the reader has stored",
                            errno == EPIPE ? "their reader has gone" : strerror(errno));
            done += count > 0 ? (size_t)count : 0;
        }
    }
}
