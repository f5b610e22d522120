/* Running rclone, and what its failures mean (rclone.h). Its version 1.60 has all that is used here. */
#include "tools/backup/store/rclone.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <uv.h>

#include "base/time.h"
#include "host/real/clock.h"
#include "tools/backup/store/child.h"
#include "tools/backup/store/landing.h"

enum { WORDS_MAX = 24, WHY_SIZE = 700, POLL_MS = 5, WARN_S = 60, PAUSE_MS_MIN = 100, PAUSE_MS_MAX = 5000 };
/* How long a run may show no progress: at first a third of the patience, within the first two, and then ever longer. */
enum { SILENCE_S_MIN = 5, SILENCE_S = 20, SILENCE_S_MAX = 600 };
enum { ROOT_TRIES = 5 }; /* before a mistyped bucket is reported, which takes 1.5 s */
enum { DELETION_TRIES = 4, FIRST_PATHS = 16 };
enum { STATUS_NO_FOLDER = 3, STATUS_NO_OBJECT, STATUS_HUNG = -1 }; /* the first two are rclone's */

struct request {
    const char *action; /* for messages: "cannot ACTION PATH" */
    const char *path;
    const char *words[WORDS_MAX / 2]; /* the verb and its options */
    struct span input;
    const char *directory; /* the target of a copy */
    bool may_miss;         /* the path need not exist */
    bool checks_missing;   /* and a wrong belief in that would do harm */
    bool may_fail;
};

/* Of one request. */
struct tries {
    int64_t began_ns, progress_ns, warn_ns, silence_ns;
    uint64_t progress; /* bytes so far */
    uint32_t failures;
    char why[WHY_SIZE];
    const char *advice; /* NULL: waiting may help */
};

/* `root` and `path`, with a zero behind them. */
static const char *join(struct buffer *out, const char *root, const char *path)
{
    char last = root[strlen(root) - 1];
    moving_append(out, span_string(root));
    moving_append(out, span_string(*path == '\0' || last == '/' || last == ':' ? "" : "/"));
    moving_append(out, span_of(path, strlen(path) + 1));
    return (const char *)out->data;
}

/* ---- one run ---- */

/* A version of rclone that does not know a variable ignores it, whereas it would refuse the option. */
static void prepare_environment(void)
{
    /* These would change which objects it sees and deletes, or make it ask, pretend, or draw into its answers. */
    static const char *const ignored[] = {
        "RCLONE_INCLUDE",  "RCLONE_INCLUDE_FROM", "RCLONE_EXCLUDE",        "RCLONE_EXCLUDE_FROM", "RCLONE_FILTER",
        "RCLONE_FILTER_FROM", "RCLONE_FILES_FROM", "RCLONE_FILES_FROM_RAW", "RCLONE_MIN_AGE",      "RCLONE_MAX_AGE",
        "RCLONE_MIN_SIZE", "RCLONE_MAX_SIZE",     "RCLONE_MAX_DEPTH",      "RCLONE_DELETE_EXCLUDED", "RCLONE_DRY_RUN",
        "RCLONE_INTERACTIVE", "RCLONE_PROGRESS"};
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        unsetenv(ignored[i]);
    setenv("RCLONE_S3_NO_CHECK_BUCKET", "true", 0); /* it would create a bucket that has been deleted */
    setenv("RCLONE_GCS_NO_CHECK_BUCKET", "true", 0);
    setenv("RCLONE_AZUREBLOB_NO_CHECK_CONTAINER", "true", 0);
    setenv("RCLONE_CONTIMEOUT", "10s", 0);
}

static struct child start(const struct rclone *rclone, const struct request *request)
{
    static const char *const always[] = {"--retries=1", "--low-level-retries=2", "--ask-password=false", "--"};
    const char *words[WORDS_MAX] = {"rclone"};
    struct buffer path = {0};
    size_t count = 1;
    for (const char *const *word = request->words; *word != NULL; word++)
        words[count++] = *word;
    for (size_t i = 0; i < sizeof always / sizeof *always; i++)
        words[count++] = always[i];
    words[count++] = join(&path, rclone->address.root, request->path);
    words[count] = request->directory;
    const struct child child = child_start(words, prepare_environment, request->input);
    buffer_free(&path);
    return child;
}

static void pass_time(struct rclone *rclone, const struct tries *tries)
{
    const struct medium_waiting *waiting = rclone->waiting;
    uv_sleep(POLL_MS);
    if (waiting->meanwhile == NULL || clock_monotone_ns() - rclone->meanwhile_ns < NS_PER_S)
        return;
    waiting->meanwhile(waiting->context, clock_monotone_ns() - tries->began_ns);
    rclone->meanwhile_ns = clock_monotone_ns();
}

static void add_size(void *sum, const char *name, uint64_t size)
{
    (void)name;
    *(uint64_t *)sum += size;
}

static bool has_progressed(const struct request *request, const struct child *child, struct tries *tries)
{
    struct stat status;
    uint64_t size = fstat(child->output, &status) == 0 ? (uint64_t)status.st_size : 0;
    if (request->directory != NULL)
        landing_each(request->directory, add_size, &size);
    if (size <= tries->progress)
        return false;
    if (request->directory != NULL && size >> 20 > tries->progress >> 20)
        fprintf(stderr, "%s: %" PRIu64 " MiB fetched\n", request->path, size >> 20);
    tries->progress = size;
    tries->progress_ns = clock_monotone_ns();
    return true;
}

/* Returns the exit status, or STATUS_HUNG. */
static int run(struct rclone *rclone, const struct request *request, struct tries *tries, struct buffer *errors)
{
    struct child child = start(rclone, request);
    int64_t heard_ns = clock_monotone_ns(), looked_ns = heard_ns;
    int status;
    while (!child_has_ended(&child, &status)) {
        if (clock_monotone_ns() - looked_ns > NS_PER_S) {
            heard_ns = has_progressed(request, &child, tries) ? clock_monotone_ns() : heard_ns;
            looked_ns = clock_monotone_ns();
        }
        if (looked_ns - heard_ns > tries->silence_ns) {
            status = STATUS_HUNG;
            break;
        }
        pass_time(rclone, tries);
    }
    if (status != 0)
        (void)has_progressed(request, &child, tries);
    rclone->has_answered |= status == 0;
    child_end(&child, &rclone->answer, errors);
    moving_append(&rclone->answer, span_of("", 1));
    rclone->answer.size--;
    return status;
}

/* ---- failures ---- */

/* rclone has no exit statuses for these. */
static const struct {
    const char *signs[10], *advice;
} causes[] = {
    {{"didn't find section in config file", "find backend", "find type field"},
     "rclone does not know that remote. `rclone listremotes` shows those that it has, and `rclone config` adds one"},
    {{"unable to decrypt configuration", "password, most likely wrong"},
     "Give the password of rclone's configuration in RCLONE_CONFIG_PASS"},
    {{"config name contains", "config parameters may", "config parameter can't", "couldn't parse config item"},
     "Check the remote's name and its parameters"},
    {{"InvalidAccessKeyId", "SignatureDoesNotMatch", "AccessDenied", "Forbidden", "Unauthorized",
      "AuthenticationFailed", "AuthorizationPermissionMismatch", "unable to authenticate", "permission denied"},
     "Check the remote's credentials, and that they allow listing, reading and writing there"},
    {{"NoSuchBucket", "ContainerNotFound"}, "The bucket does not exist; create it with `rclone mkdir REMOTE:BUCKET`"},
    {{"unknown flag"}, "Install rclone 1.60 or later"},
};

static const char *advice_for(const struct request *request, const char *said)
{
    if (request->directory != NULL && strstr(said, "no space left") != NULL)
        return "A backup is fetched into TMPDIR, so name a place with more room there";
    for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
        for (const char *const *sign = causes[i].signs; *sign != NULL; sign++)
            if (strstr(said, *sign) != NULL)
                return causes[i].advice;
    return NULL;
}

/* rclone's last message sums up. It begins with the time, and may go on in indented lines. */
static void take_last_message(const char *said, char out[WHY_SIZE])
{
    const char *last = said;
    int skipped = 0;
    size_t size = 0;
    for (const char *at = said; (at = strchr(at, '\n')) != NULL;)
        if (*++at > ' ' && strncmp(at, "caused by", strlen("caused by")) != 0)
            last = at;
    (void)sscanf(last, "%*4[0-9]/%*2[0-9]/%*2[0-9] %*8[0-9:] %n", &skipped);
    for (last += skipped; *last != '\0' && size + 1 < WHY_SIZE; last++)
        if ((unsigned char)*last > ' ' || (size > 0 && out[size - 1] != ' '))
            out[size++] = (unsigned char)*last > ' ' ? *last : ' ';
    while (size > 0 && (out[size - 1] == ' ' || out[size - 1] == '.'))
        size--;
    out[size] = '\0';
}

/* The summary of a deletion only counts the failures. The message before it has the reason for one of them. */
static void drop_count_of_failures(char *said)
{
    char *count = strstr(said, "Attempt 1/1 failed with");
    if (count == NULL || strstr(said, "Couldn't delete") == NULL)
        return;
    while (count > said && count[-1] != '\n')
        count--;
    *count = '\0';
}

static void explain(const struct rclone *rclone, const struct request *request, int status, struct buffer *errors,
                    struct tries *tries)
{
    store_address_hide(&rclone->address, errors);
    moving_append(errors, span_of("", 1));
    drop_count_of_failures((char *)errors->data);
    take_last_message((const char *)errors->data, tries->why);
    tries->advice = advice_for(request, tries->why);
    if (status == CHILD_NOT_STARTED) {
        tries->advice = "The program rclone cannot be started. Install it (Debian's package is `rclone`), or add its "
                        "directory to PATH";
    } else if (status == STATUS_HUNG) {
        snprintf(tries->why, WHY_SIZE, "rclone has not answered for %" PRId64 " s", tries->silence_ns / NS_PER_S);
        tries->advice = NULL;
        if (tries->silence_ns < SILENCE_S_MAX * NS_PER_S / 2)
            tries->silence_ns *= 2; /* the link may be slow */
    } else if (status == STATUS_NO_FOLDER && request->checks_missing) {
        snprintf(tries->why, WHY_SIZE, "the store answers that it does not exist");
    } else if (status > 128 || tries->why[0] == '\0') {
        snprintf(tries->why, WHY_SIZE, "rclone has ended with status %d", status);
    }
}

/* ---- repeating ---- */

static struct tries tries_begin(const struct rclone *rclone)
{
    int64_t began_ns = clock_monotone_ns(), third_ns = rclone->waiting->patience_ns / 3;
    int64_t silence_ns = third_ns < SILENCE_S * NS_PER_S ? third_ns : SILENCE_S * NS_PER_S;
    silence_ns = silence_ns > SILENCE_S_MIN * NS_PER_S ? silence_ns : SILENCE_S_MIN * NS_PER_S;
    return (struct tries){.began_ns = began_ns, .progress_ns = began_ns, .silence_ns = silence_ns};
}

/* After a failure: warns and pauses. False: the request may fail, and is given up. */
static bool may_repeat(struct rclone *rclone, const struct request *request, struct tries *tries)
{
    struct buffer path = {0};
    const char *name = join(&path, rclone->address.name, request->path);
    bool is_hopeless = tries->advice != NULL || clock_monotone_ns() - tries->progress_ns > rclone->waiting->patience_ns;
    const char *advice = tries->advice != NULL     ? tries->advice
                         : request->input.size > 0 ? "Check the network, and raise --patience if it is slow"
                                                   : "Check the remote's endpoint and the network";
    if (is_hopeless && !request->may_fail && !rclone->waiting->is_endless)
        moving_fail("cannot %s %s: %s. %s", request->action, name, tries->why, advice);
    bool repeats = !request->may_fail || (!is_hopeless && tries->failures + 1 < DELETION_TRIES);
    rclone->deletions_fail |= !repeats;
    if (!repeats || clock_monotone_ns() >= tries->warn_ns) {
        moving_warn("cannot %s %s: %s. %s", request->action, name, tries->why,
                    repeats ? "It is tried again" : "That is left for a later save");
        tries->warn_ns = clock_monotone_ns() + WARN_S * NS_PER_S;
    }
    buffer_free(&path);
    int64_t pause_ms = (int64_t)PAUSE_MS_MIN << (tries->failures < 8 ? tries->failures : 8);
    int64_t until_ns = clock_monotone_ns() + (pause_ms < PAUSE_MS_MAX ? pause_ms : PAUSE_MS_MAX) * NS_PER_MS;
    for (tries->failures++; repeats && clock_monotone_ns() < until_ns;)
        pass_time(rclone, tries);
    return repeats;
}

static bool has_line(const char *lines, const char *name)
{
    size_t length = strlen(name);
    for (const char *at = lines; (at = strstr(at, name)) != NULL; at++)
        if ((at == lines || at[-1] == '\n') && at[length] == '/')
            return true;
    return false;
}

/* Looks for each part of the path in the folder above it. False also if a listing fails. */
static bool is_unlisted(struct rclone *rclone, const char *path, const struct tries *tries)
{
    char above[PATH_MAX], name[PATH_MAX];
    struct buffer errors = {0};
    bool unlisted = false;
    for (size_t at = 0; !unlisted && at < strlen(path); at += strlen(name) + 1) {
        struct tries own = *tries;
        snprintf(above, sizeof above, "%.*s", (int)(at > 0 ? at - 1 : 0), path);
        snprintf(name, sizeof name, "%.*s", (int)strcspn(path + at, "/"), path + at);
        if (run(rclone, &(struct request){"list", above, {"lsf", "--dirs-only"}, .may_miss = true}, &own, &errors) != 0)
            break;
        unlisted = !has_line((const char *)rclone->answer.data, name);
    }
    buffer_free(&errors);
    return unlisted;
}

static bool seems_missing(const struct request *request, int status)
{
    return request->may_miss && (status == STATUS_NO_FOLDER || status == STATUS_NO_OBJECT);
}

static bool is_missing(struct rclone *rclone, const struct request *request, int status, const struct tries *tries)
{
    if (!seems_missing(request, status))
        return false;
    if (!request->checks_missing)
        return true;
    return (!rclone->has_answered && tries->failures + 1 >= ROOT_TRIES) || is_unlisted(rclone, request->path, tries);
}

/* False: the path does not exist, or the request was given up. */
static bool ask_until_answered(struct rclone *rclone, const struct request *request, struct tries *tries)
{
    struct buffer errors = {0};
    int status;
    while ((status = run(rclone, request, tries, &errors)) != 0) {
        if (is_missing(rclone, request, status, tries))
            break;
        /* Most likely the name is mistaken. That is told after the last try, and needs no warning before it. */
        if (!rclone->has_answered && seems_missing(request, status))
            tries->warn_ns = clock_monotone_ns() + WARN_S * NS_PER_S;
        explain(rclone, request, status, &errors, tries);
        if (!may_repeat(rclone, request, tries))
            break;
    }
    buffer_free(&errors);
    return status == 0;
}

static void tell_recovery(const struct tries *tries)
{
    if (tries->failures > 0)
        fputs("the store answers again\n", stderr);
}

static bool ask(struct rclone *rclone, const struct request *request)
{
    struct tries tries = tries_begin(rclone);
    bool done = !(request->may_fail && rclone->deletions_fail) && ask_until_answered(rclone, request, &tries);
    if (done)
        tell_recovery(&tries);
    return done;
}

/* ---- requests ---- */

char *rclone_list(struct rclone *rclone, const char *folder, enum rclone_entries entries)
{
    static const char *const options[] = {[RCLONE_FOLDERS] = "--dirs-only", [RCLONE_OBJECTS] = "--files-only"};
    const struct request request = {
        "list", folder, {"lsf", options[entries]}, .may_miss = true, .checks_missing = true};
    return ask(rclone, &request) ? (char *)rclone->answer.data : NULL;
}

struct option_text {
    char text[48];
};

static struct request get_request(const char *path, size_t size_max, struct option_text *option)
{
    snprintf(option->text, sizeof option->text, "--head=%zu", size_max);
    return (struct request){"read", path, {"cat", option->text}, .may_miss = true};
}

/* Below that size rclone sends the input in one request, with its checksum, and needs no temporary file. */
static struct request put_request(const char *path, struct span bytes, struct option_text *option)
{
    snprintf(option->text, sizeof option->text, "--streaming-upload-cutoff=%zuB", bytes.size + 1);
    return (struct request){"write", path, {"rcat", option->text}, .input = bytes};
}

/* It is picked from its folder's listing. Given the object's own path, rclone would take any failure to look it up for
 * a sign that this is an empty folder, and succeed. */
struct span rclone_get(struct rclone *rclone, const char *path, size_t size_max)
{
    struct option_text option;
    struct buffer folder = {0};
    const char *name = strrchr(path, '/');
    moving_append(&folder, span_of(path, (size_t)(name - path)));
    moving_append(&folder, span_of("", 1));
    struct request request = get_request((const char *)folder.data, size_max, &option);
    request.words[2] = "--max-depth=1";
    request.words[3] = "--include";
    request.words[4] = name;
    request.checks_missing = true;
    bool found = ask(rclone, &request);
    buffer_free(&folder);
    return found ? buffer_span(&rclone->answer) : (struct span){0};
}

void rclone_put(struct rclone *rclone, const char *path, struct span bytes)
{
    struct option_text options[2];
    const struct request put = put_request(path, bytes, options), get = get_request(path, bytes.size + 1, options + 1);
    struct tries tries = tries_begin(rclone);
    for (;;) {
        (void)ask_until_answered(rclone, &put, &tries);
        if (ask_until_answered(rclone, &get, &tries) && span_equal(buffer_span(&rclone->answer), bytes))
            break;
        snprintf(tries.why, WHY_SIZE, "it does not read back as it was written");
        tries.advice = NULL;
        (void)may_repeat(rclone, &put, &tries);
    }
    tell_recovery(&tries);
}

/* The objects have hashes of their own. A damaged one must be fetched too, so that what precedes it can be used. */
void rclone_fetch(struct rclone *rclone, const char *folder, const char *pattern, const char *directory)
{
    (void)ask(rclone, &(struct request){"fetch",
                                        folder,
                                        {"copy", "--include", pattern, "--max-depth=2", "--transfers=16", "--size-only",
                                         "--ignore-checksum", "--use-server-modtime"},
                                        .directory = directory,
                                        .may_miss = true,
                                        .checks_missing = true});
}

/* Old versions of rclone delete as many at once as they transfer, and new ones as many as they check. */
bool rclone_delete(struct rclone *rclone, const char *folder, const char *pattern)
{
    return ask(rclone,
               &(struct request){"delete",
                                 folder,
                                 {"delete", "--include", pattern, "--max-depth=1", "--transfers=16", "--checkers=16"},
                                 .may_miss = true,
                                 .may_fail = true});
}

char *rclone_list_to_delete(struct rclone *rclone, const char *folder)
{
    const struct request request = {"list", folder, {"lsf", "--dirs-only"}, .may_miss = true, .may_fail = true};
    return ask(rclone, &request) ? (char *)rclone->answer.data : NULL;
}

void rclone_delete_empty(struct rclone *rclone, const char *folder)
{
    (void)ask(rclone, &(struct request){"delete", folder, {"rmdirs"}, .may_miss = true, .may_fail = true});
}

/* The paths pile up in a store that refuses to delete, so a few of them go first. */
void rclone_delete_listed(struct rclone *rclone, struct span paths)
{
    size_t size = 0;
    for (int lines = 0; size < paths.size && lines < FIRST_PATHS; size++)
        lines += paths.data[size] == '\n';
    const struct span parts[] = {span_of(paths.data, size), span_of(paths.data + size, paths.size - size)};
    for (size_t i = 0; i < 2 && parts[i].size > 0; i++)
        (void)ask(rclone, &(struct request){"delete old claims in",
                                            "",
                                            {"delete", "--files-from-raw=-", "--max-depth=1"},
                                            .input = parts[i],
                                            .may_miss = true,
                                            .may_fail = true});
}
