/* Finds each student's files (grade.h). No symbolic link is followed, since it may lead to another's work. */
#include <dirent.h>
#include <errno.h>
#include <fts.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lab/cli/grade/grade.h"
#include "tools/words.h"

enum { DEPTH_MAX = 8, BYTES_MAX = GRADE_SUBMISSION_MIB_MAX << 20 };

struct found {
    const char *path, *name; /* the name is the path's end */
    int depth;
    struct stat status;
};
typedef GRADE_LIST(struct found) found_files;

static void remark(struct grade_submission *submission, const char *text)
{
    submission->remarks = grade_text("%s%s%s", submission->remarks, submission->remarks[0] != '\0' ? ". " : "",
                                     grade_escaped(span_string(text)));
}

/* What editors, archivers and version control leave behind. */
static bool is_litter(const char *name)
{
    return name[0] == '.' || strcmp(name, "__MACOSX") == 0 || strcmp(name, "__pycache__") == 0;
}

static bool is_archive(const char *name)
{
    static const char *const endings[] = {".zip", ".tar", ".gz", ".tgz", ".xz", ".bz2", ".7z", ".rar"};
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++)
        if (words_end_with(name, endings[i]))
            return true;
    return false;
}

/* ---- the files of one entry ---- */

static int by_name(const FTSENT **a, const FTSENT **b)
{
    return strcmp((*a)->fts_name, (*b)->fts_name);
}

static found_files list_files(struct grade_submission *submission, char *path)
{
    found_files files = {};
    const char *left_out = nullptr;
    FTS *walk = grade_need(fts_open((char *[]){path, nullptr}, FTS_PHYSICAL | FTS_NOCHDIR, by_name));
    for (FTSENT *at; (at = fts_read(walk)) != nullptr;) {
        const char *why = nullptr;
        if (at->fts_info == FTS_DP)
            continue;
        if (is_litter(at->fts_name))
            (void)fts_set(walk, at, FTS_SKIP);
        else if (at->fts_info == FTS_SL || at->fts_info == FTS_SLNONE)
            why = "it is a symbolic link";
        else if (at->fts_info == FTS_D && at->fts_level == DEPTH_MAX)
            why = grade_text("it lies %d folders deep", DEPTH_MAX);
        else if (at->fts_info == FTS_DEFAULT)
            why = "it is no regular file";
        else if (at->fts_info != FTS_D && (at->fts_info != FTS_F || access(at->fts_path, R_OK) != 0))
            why = "it cannot be read";
        else if (at->fts_info == FTS_F) {
            const char *copy = grade_text("%s", at->fts_path);
            *grade_push(&files) = (struct found){copy, strrchr(copy, '/') + 1, at->fts_level, *at->fts_statp};
        }
        if (why != nullptr)
            (void)fts_set(walk, at, FTS_SKIP);
        if (why != nullptr && left_out == nullptr)
            remark(submission, left_out = grade_text("%s is left out: %s", at->fts_name, why));
    }
    fts_close(walk);
    return files;
}

/* ---- which of them is the submitted one ---- */

enum likeness { SAME_NAME, OTHER_SPELLING, SAME_ENDING, UNLIKE };

static bool is_given(const struct grade_checks *checks, const char *name)
{
    for (uint32_t i = 0; i < checks->given.count; i++)
        if (strcasecmp(checks->given.at[i].name, name) == 0)
            return true;
    return false;
}

static enum likeness likeness(const struct grade_checks *checks, const struct found *file, const char *wanted)
{
    const char *ending = strrchr(wanted, '.'), *own = strrchr(file->name, '.');
    size_t length = strlen(wanted);
    if (strcmp(file->name, wanted) == 0)
        return SAME_NAME;
    if (strncasecmp(file->name, wanted, length) == 0 &&
        (file->name[length] == '\0' || strcasecmp(file->name + length, ".txt") == 0))
        return OTHER_SPELLING;
    if (file->depth > 0 && is_given(checks, file->name))
        return UNLIKE;
    if (ending != nullptr)
        return own != nullptr && strcasecmp(own, ending) == 0 ? SAME_ENDING : UNLIKE;
    bool program = (file->status.st_mode & S_IXUSR) != 0 || (file->depth == 0 && own == nullptr);
    return program && !is_archive(file->name) ? SAME_ENDING : UNLIKE;
}

/* The best likeness wins, and then the least depth. A file counts for the first of the names that it is most like.
 * NULL: there is none, or no single one. */
static const struct found *choose(struct grade_submission *submission, const struct grade_checks *checks,
                                  const found_files *files, const char **name)
{
    const struct found *best = nullptr, *rival = nullptr, *archive = nullptr;
    int best_rank = UNLIKE * (DEPTH_MAX + 1);
    for (const struct found *file = files->at; file < files->at + files->count; file++) {
        archive = is_archive(file->name) ? file : archive;
        for (uint32_t i = 0; i < checks->names.count; i++) {
            int rank = (int)likeness(checks, file, checks->names.at[i]) * (DEPTH_MAX + 1) + file->depth;
            if (rank == best_rank && best != nullptr && best != file)
                rival = file;
            if (rank >= best_rank)
                continue;
            best = file, best_rank = rank, rival = nullptr;
            *name = checks->names.at[i];
        }
    }
    if (rival != nullptr)
        remark(submission, grade_text("not checked: it has both %s and %s, so remove one", best->name, rival->name));
    else if (best == nullptr && archive != nullptr)
        remark(submission, grade_text("not checked: unpack %s into a folder", archive->name));
    else if (best == nullptr)
        remark(submission, grade_text("not checked: it has nothing like %s", checks->names.at[0]));
    return rival == nullptr ? best : nullptr;
}

/* ---- a submission ---- */

static int by_size(const void *a, const void *b)
{
    const struct found *one = a, *other = b;
    return one->status.st_size != other->status.st_size ? (one->status.st_size > other->status.st_size ? 1 : -1)
                                                        : strcmp(one->path, other->path);
}

/* What lies beside the submitted file may be its headers or modules. A video must not crowd them out. */
static void add_neighbours(struct grade_submission *submission, const struct grade_checks *checks, found_files *files,
                           struct found chosen)
{
    size_t folder = (size_t)(chosen.name - chosen.path);
    off_t bytes = chosen.status.st_size;
    qsort(files->at, files->count, sizeof *files->at, by_size);
    for (const struct found *file = files->at; file < files->at + files->count; file++) {
        bool skipped = file->path == chosen.path || strncmp(file->path, chosen.path, folder) != 0;
        for (uint32_t i = 0; i < checks->names.count && !skipped; i++)
            skipped = strcmp(file->path + folder, checks->names.at[i]) == 0;
        if (skipped)
            continue;
        if (file->status.st_size > BYTES_MAX - bytes || submission->files.count == GRADE_FILES_MAX) {
            remark(submission, grade_text("%s and larger files are left out: a submission may have %d files and %d MiB",
                                          file->name, GRADE_FILES_MAX, GRADE_SUBMISSION_MIB_MAX));
            return;
        }
        bytes += file->status.st_size;
        *grade_push(&submission->files) = (struct grade_file){file->path, file->path + folder};
    }
}

/* "Ann B. Lee.protocol.lua" is from Ann B. Lee. */
static const char *student_of(const char *file, const char *wanted)
{
    const char *whole = strchr(wanted, '.'), *last = strrchr(file, '.');
    size_t length = whole == nullptr || last == nullptr ? strlen(file)
                    : words_end_with(file, whole)       ? strlen(file) - strlen(whole)
                                                        : (size_t)(last - file);
    return grade_escaped(span_of(file, length));
}

static struct grade_submission take(char *path, const char *entry, const struct grade_checks *checks)
{
    struct grade_submission submission = {.entry = grade_escaped(span_string(entry)), .remarks = ""};
    submission.student = submission.entry;
    submission.results = grade_need(heap_alloc_zero(grade_heap(), checks->list.count * sizeof *submission.results));
    found_files files = list_files(&submission, path);
    const char *name = nullptr;
    const struct found *chosen = choose(&submission, checks, &files, &name);
    if (chosen == nullptr)
        return submission;
    if (chosen->depth == 0)
        submission.student = student_of(entry, name);
    else if (strcmp(chosen->name, name) != 0)
        remark(&submission, grade_text("%s is taken as %s", chosen->name, name));
    if (chosen->status.st_size > BYTES_MAX) {
        remark(&submission, grade_text("not checked: %s has more than %d MiB", chosen->name, GRADE_SUBMISSION_MIB_MAX));
        return submission;
    }
    *grade_push(&submission.files) = (struct grade_file){chosen->path, name};
    add_neighbours(&submission, checks, &files, *chosen);
    return submission;
}

/* ---- the class ---- */

static bool is_same_file(const char *path, const char *other)
{
    struct stat a, b;
    return other != nullptr && lstat(path, &a) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

static bool is_lecturers(const char *path, const struct grade_checks *checks, const char *checks_path)
{
    struct stat status;
    bool is = is_same_file(path, checks_path) ||
              (words_end_with(path, ".csv") && lstat(path, &status) == 0 && S_ISREG(status.st_mode));
    for (uint32_t i = 0; i < checks->given.count && !is; i++)
        is = is_same_file(path, checks->given.at[i].source);
    return is;
}

bool grade_submissions_find(grade_class *class, const char *folder, const struct grade_checks *checks,
                            const char *checks_path)
{
    struct dirent **entries;
    int count = scandir(folder, &entries, nullptr, alphasort);
    for (int i = 0; i < count; i++) {
        char *path = grade_text("%s/%s", folder, entries[i]->d_name);
        if (!is_litter(entries[i]->d_name) && !is_lecturers(path, checks, checks_path))
            *grade_push(class) = take(path, entries[i]->d_name, checks);
        free(entries[i]);
    }
    if (count >= 0)
        free(entries);
    return count >= 0;
}
