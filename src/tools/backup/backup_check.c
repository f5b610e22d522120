/* lockstep backup check, and lockstep backup repair (backup_check.h). */
#include "tools/backup/backup_check.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/backup/backup_time.h"
#include "tools/backup/points.h"
#include "tools/cli.h"

static uint32_t count_pieces(const struct pieces *pieces)
{
    return (uint32_t)pieces->label.k + pieces->label.m;
}

/* ---- check ---- */

static void print_json_lacks(const struct lacked_shard *lacks, uint32_t count)
{
    fputs(", \"lacks\": [", stdout);
    for (const struct lacked_shard *lack = lacks; lack < lacks + count; lack++) {
        printf("%s{\"shard\": \"%s\", \"first_slot\": %" PRIu32 ", \"last_slot\": %" PRId64 ", \"from\": ",
               lack > lacks ? ", " : "", lack->name, lack->shard.first_slot, (int64_t)lack->shard.end_slot - 1);
        if (lack->since_ns != 0)
            printf("\"%s\"}", time_text(lack->since_ns).text);
        else
            fputs("null}", stdout);
    }
    putchar(']');
}

/* Programs that know of no partial points must not find them among the whole ones, so they have a list of their own. */
static void print_json_periods(const struct survey *surveys, uint32_t count, bool partial)
{
    const char *comma = "";
    printf(partial ? ", \"partial_periods\": [" : "{\"periods\": [");
    for (const struct survey *survey = surveys; survey < surveys + count; survey++) {
        for (const struct period *each = survey->periods; each < survey->periods + survey->period_count; each++) {
            if ((each->lack_count > 0) != partial)
                continue;
            printf("%s{\"from\": \"%s\", \"to\": \"%s\"", comma, time_text(each->from_ns).text,
                   time_text(each->to_ns).text);
            if (partial)
                print_json_lacks(each->lacks, each->lack_count);
            putchar('}');
            comma = ", ";
        }
    }
    putchar(']');
}

static void print_periods(const struct survey *surveys, uint32_t count)
{
    puts("FROM                      TO");
    for (const struct survey *survey = surveys; survey < surveys + count; survey++) {
        for (const struct period *each = survey->periods; each < survey->periods + survey->period_count; each++) {
            printf("%s  %s", time_text(each->from_ns).text, time_text(each->to_ns).text);
            for (uint32_t i = 0; i < each->lack_count; i++)
                printf("%s%s", i == 0 ? "  partial: it lacks " : ", ", lacks_text(&each->lacks[i], 1).text);
            putchar('\n');
        }
    }
}

/* A path that is not UTF-8 is null. */
static void print_json_text(const char *text)
{
    json_t *string = json_string(text);
    if (string == NULL || json_dumpf(string, stdout, JSON_ENCODE_ANY) != 0)
        fputs("null", stdout);
    json_decref(string);
}

static void print_json_pieces(const struct pieces *pieces)
{
    char text[PIECES_TEXT_SIZE];
    uint32_t printed = 0;
    printf(", \"encrypted\": %s, \"pieces\": %" PRIu32 ", \"needed_pieces\": %u, \"whole_pieces\": %" PRIu32
           ", \"troubles\": [",
           pieces->label.secret != SECRET_NONE ? "true" : "false", count_pieces(pieces), pieces->label.k,
           pieces_whole_count(pieces));
    for (const struct piece_file *file = pieces->files; file < pieces->files + pieces->file_count; file++) {
        if (pieces_trouble(pieces, file, text)) {
            fputs(printed++ > 0 ? ", " : "", stdout);
            print_json_text(text);
        }
    }
    putchar(']');
}

static void print_end(const struct backup_reader *reader, const char *path, const struct point *last, bool json)
{
    if (json) {
        printf(", \"latest\": \"%s\", \"groups\": %" PRIu32 ", \"unfinished_bytes\": %" PRIu64 ", \"file\": ",
               time_text(last->time_ns).text, last->count, reader->unfinished);
        print_json_text(path);
        if (reader->packed != NULL)
            print_json_pieces(reader->packed->pieces);
        puts("}");
        return;
    }
    printf("%s can be restored to these times\n", reader->name);
    if (reader->unfinished > 0)
        printf("its last %" PRIu64 " bytes do not count: a save is unfinished, or the file was cut\n",
               reader->unfinished);
}

static void judge_pieces(const struct pieces *pieces, bool json)
{
    uint32_t whole = pieces_whole_count(pieces);
    fflush(stdout);
    if (whole < count_pieces(pieces))
        moving_fail("%s can be restored, but only %" PRIu32 " of its %" PRIu32
                    " pieces are there and whole; `lockstep backup repair` mends the others",
                    pieces->name, whole, count_pieces(pieces));
    if (!json && whole > 1)
        printf("all %" PRIu32 " pieces are whole, and any %u of them restore it\n", whole, pieces->label.k);
}

int backup_check(const struct backup_wish *wish, const struct backup_paths *paths)
{
    struct backup_reader reader;
    backup_read(&reader, paths, &wish->secret);
    if (reader.damaged)
        backup_refuse_damage(&reader, survey_last_time(&reader, INT64_MAX));
    struct survey *surveys = moving_allocate(reader.chapter_count * sizeof *surveys);
    const struct point *last = &surveys[reader.chapter_count - 1].last;
    for (uint32_t i = 0; i < reader.chapter_count; i++) {
        survey_with_partial(&reader.chapters[i], INT64_MAX, &surveys[i]);
        revival_free(surveys[i].first);
    }
    if (wish->json != 0) {
        print_json_periods(surveys, reader.chapter_count, false);
        print_json_periods(surveys, reader.chapter_count, true);
    } else {
        print_periods(surveys, reader.chapter_count);
    }
    if (last->count == 0)
        moving_fail("the last save of %s has no point over all groups; save again", reader.name);
    print_end(&reader, paths->list[0], last, wish->json != 0);
    if (reader.packed != NULL)
        judge_pieces(reader.packed->pieces, wish->json != 0);
    fflush(stdout);
    if (reader.plain.lacks_magic)
        moving_fail("%s can be restored, but is not whole; check its disk, and save to a new file", reader.name);
    if (last->lack_count > 0 && !wish->allows_partial)
        moving_fail("the last save of %s lacks %s. Save again when all shards serve, or accept that with "
                    "--allow-partial",
                    reader.name, lacks_text(last->lacks, last->lack_count).text);
    return CLI_OK;
}

/* ---- repair ---- */

static void scan_for_repair(struct pieces *pieces)
{
    struct stripe_place place = STRIPE_FIRST;
    struct stripe last;
    char damage[200];
    pieces_sync(pieces);
    while (pieces_scan(pieces, &place, &last))
        continue;
    pieces_tell_troubles(pieces);
    pieces_damage_text(pieces, &last, damage, sizeof damage);
    if (pieces->damaged)
        moving_fail("%s %s. It cannot be repaired, and is left as it is", pieces->name, damage);
    if (pieces->saved.offset == STRIPE_FIRST.offset)
        moving_fail("%s ends before its first save is complete, so there is nothing to repair", pieces->name);
}

int backup_repair(const struct backup_wish *wish, const struct backup_paths *paths)
{
    struct pieces *pieces = pieces_open(paths, O_RDWR, -1);
    const char *busy = pieces_lock(pieces);
    (void)wish;
    if (busy != NULL)
        moving_fail("another `lockstep backup` is writing %s; stop it before you repair that file", busy);
    if (pieces->files->state == PIECE_PLAIN)
        moving_fail("%s is not in pieces, so it has no parity to repair it from", pieces->files->path);
    if (pieces->label.k == 0) {
        backup_refuse_foreign(pieces, true);
        moving_fail("%s ends before its first save is complete, so there is nothing to repair", pieces->name);
    }
    scan_for_repair(pieces);
    uint32_t count = count_pieces(pieces), mended = count - pieces_whole_count(pieces);
    if (mended == 0) {
        moving_say("%s is whole, and needs no repair", pieces->name);
        return CLI_OK;
    }
    pieces_repair(pieces);
    moving_say("repaired %" PRIu32 " of the %" PRIu32 " pieces of %s; all are whole now", mended, count, pieces->name);
    return CLI_OK;
}

/* ---- a series ---- */

/* Each file gets a process, because a failure ends it. */
int backup_each(const struct backup_wish *wish, const struct series *series,
                int (*verb)(const struct backup_wish *wish, const struct backup_paths *paths))
{
    struct backup_paths paths = {0};
    uint32_t failed = 0, left_out = 0;
    for (uint32_t place = 0; place < series->count; place++) {
        int status;
        series_paths(series, series->times[place], &paths);
        if (paths.medium->is_unfinished != NULL && paths.medium->is_unfinished(&paths)) {
            moving_warn("%s has no complete save, and is left out", paths.list[0]);
            left_out++;
            continue;
        }
        pid_t child = fork();
        if (child == 0) {
            (void)prctl(PR_SET_PDEATHSIG, SIGKILL); /* or it would outlast a signal to the command */
            return verb(wish, &paths);
        }
        if (child < 0 || waitpid(child, &status, 0) < 0)
            moving_fail("cannot run a process for %s: %s", paths.list[0], strerror(errno));
        if (WIFSIGNALED(status))
            moving_warn("the process for %s has ended: %s", paths.list[0], strsignal(WTERMSIG(status)));
        failed += status != 0;
    }
    if (left_out == series->count)
        moving_fail("%s has no complete save, so nothing can be restored from it", series->directories.list[0]);
    if (failed > 0)
        moving_fail("that has failed for %" PRIu32 " of the %" PRIu32 " backups in %s", failed, series->count,
                    series->directories.list[0]);
    return CLI_OK;
}
