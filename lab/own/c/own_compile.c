/* Compiles a protocol's file to a shared library in a private folder, and opens that. No shell is involved. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lab/own/c/own_c.h"

extern char **environ;

enum { COMPILER_SIZE = 512, COMPILER_WORDS_MAX = 32 };

static const char *const flags[] = {
    "-std=gnu11", "-fwrapv", "-U_FORTIFY_SOURCE",
    "-O1", /* finds uninitialised variables, and makes static tables that are never changed read-only */
    "-Wall", "-Wno-unused-function", "-Werror=implicit-function-declaration", "-Werror=incompatible-pointer-types",
    "-Werror=int-conversion", "-Werror=return-type", "-Werror=uninitialized",
    "-fsanitize=bounds", "-Wl,--wrap=__ubsan_handle_out_of_bounds", /* own_c.c takes the place of its library */
    "-gdwarf-4", "-fno-optimize-sibling-calls", "-fasynchronous-unwind-tables", /* to find the line of a crash */
    "-D__assert_fail=lockstep_assert_failed",
    "-fPIC", "-shared",
    "-nostdlib",      /* so every symbol of the library is the file's own */
    "-Wl,-Bsymbolic", /* its function send() is not the C library's */
};
enum { FLAG_COUNT = sizeof flags / sizeof flags[0] };

/* A local variable that is never set then has the same absurd value in every run. gcc has this since version 12. */
static const char fill_variables[] = "-ftrivial-auto-var-init=pattern";

/* The program holds the header, so that it needs no development package. */
static const unsigned char header[] = {
#embed "../../../include/lockstep_protocol.h"
};

struct workshop {
    char folder[PATH_MAX], header[PATH_MAX + 32], library[PATH_MAX + 32];
    char sources[PATH_MAX + 32]; /* the compiler lists the files that it has read there, as a rule for make */
};

static bool open_workshop(struct workshop *workshop, const char *path, char *why)
{
    const char *base = getenv("TMPDIR");
    base = base != NULL && base[0] != '\0' ? base : "/tmp";
    snprintf(workshop->folder, sizeof workshop->folder, "%s/lockstep-XXXXXX", base);
    if (mkdtemp(workshop->folder) == NULL)
        return own_refuse(why, path, "cannot make a folder in %.100s to compile it in: %s; set TMPDIR to another", base,
                          strerror(errno));
    snprintf(workshop->header, sizeof workshop->header, "%s/lockstep_protocol.h", workshop->folder);
    snprintf(workshop->library, sizeof workshop->library, "%s/protocol.so", workshop->folder);
    snprintf(workshop->sources, sizeof workshop->sources, "%s/protocol.d", workshop->folder);
    return true;
}

static void close_workshop(const struct workshop *workshop)
{
    unlink(workshop->library);
    unlink(workshop->sources);
    unlink(workshop->header);
    rmdir(workshop->folder);
}

/* ---- signals that end the process while the folder is there ---- */

static const int endings[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
static const struct workshop *volatile in_use;

static void on_ending(int number)
{
    close_workshop(in_use);
    signal(number, SIG_DFL);
    raise(number);
}

/* Leaves those alone that are ignored, or that somebody else handles. */
static void swap_handlers(void (*from)(int), void (*to)(int))
{
    for (size_t i = 0; i < sizeof endings / sizeof endings[0]; i++) {
        struct sigaction present;
        if (sigaction(endings[i], NULL, &present) == 0 && present.sa_handler == from)
            sigaction(endings[i], &(struct sigaction){.sa_handler = to}, NULL);
    }
}

/* ---- compiling ---- */

static bool write_header(const struct workshop *workshop, const char *path, char *why)
{
    FILE *out = fopen(workshop->header, "w");
    bool written = out != NULL && fwrite(header, 1, sizeof header, out) == sizeof header;
    if (out != NULL && fclose(out) == 0 && written)
        return true;
    return own_refuse(why, path, "cannot write in %.100s: %s; set TMPDIR to another folder", workshop->folder,
                      strerror(errno));
}

/* Splits $CC at blanks, as in "ccache gcc". Returns the number of words, or 0 if it is too long. */
static size_t compiler_words(char text[COMPILER_SIZE], const char **words)
{
    const char *given = getenv("CC");
    size_t count = 0;
    char *rest;
    if (snprintf(text, COMPILER_SIZE, "%s", given != NULL ? given : "") >= COMPILER_SIZE)
        return 0;
    for (char *word = strtok_r(text, " \t", &rest); word != NULL; word = strtok_r(NULL, " \t", &rest)) {
        if (count == COMPILER_WORDS_MAX)
            return 0;
        words[count++] = word;
    }
    if (count == 0)
        words[count++] = "cc";
    return count;
}

int own_spawn(const char **words, int output, int errors, int *status)
{
    posix_spawn_file_actions_t actions;
    pid_t process;
    int error = posix_spawn_file_actions_init(&actions);
    if (error != 0)
        return error;
    fflush(NULL);
    const int targets[] = {[STDOUT_FILENO] = output, [STDERR_FILENO] = errors};
    for (int stream = STDOUT_FILENO; stream <= STDERR_FILENO && error == 0; stream++)
        error = targets[stream] < 0 ? posix_spawn_file_actions_addopen(&actions, stream, "/dev/null", O_WRONLY, 0)
                                    : posix_spawn_file_actions_adddup2(&actions, targets[stream], stream);
    if (error == 0)
        error = posix_spawnp(&process, words[0], &actions, NULL, (char *const *)(uintptr_t)words, environ);
    posix_spawn_file_actions_destroy(&actions);
    while (error == 0 && waitpid(process, status, 0) < 0)
        error = errno == EINTR ? 0 : errno;
    return error;
}

/* `words` has the compiler's `count` words, and room behind them. */
static bool knows_flag(const char **words, size_t count, const char *flag)
{
    const char *const trial[] = {flag, "-E", "-xc", "/dev/null", NULL};
    int status = 0;
    memcpy(words + count, trial, sizeof trial);
    return own_spawn(words, -1, -1, &status) == 0 && status == 0;
}

static bool compile(const struct workshop *workshop, const char *path, char *why)
{
    char compiler[COMPILER_SIZE], source[PATH_MAX + 2];
    const char *const files[] = {"-isystem", workshop->folder,  "-MMD", "-MT", "all", "-MF", workshop->sources,
                                 "-o",       workshop->library, source, "-lc", "-lgcc", NULL};
    const char *words[COMPILER_WORDS_MAX + 1 + FLAG_COUNT + sizeof files / sizeof files[0]];
    size_t count = compiler_words(compiler, words);
    if (count == 0)
        return own_refuse(why, path, "CC may have %d words and %d bytes", COMPILER_WORDS_MAX, COMPILER_SIZE - 1);
    snprintf(source, sizeof source, "%s%s", path[0] == '-' || path[0] == '@' ? "./" : "", path); /* is no option */
    if (knows_flag(words, count, fill_variables))
        words[count++] = fill_variables;
    memcpy(words + count, flags, sizeof flags);
    memcpy(words + count + FLAG_COUNT, files, sizeof files);
    int status = 0, error = own_spawn(words, STDERR_FILENO, STDERR_FILENO, &status);
    if (error != 0)
        return own_refuse(why, path, "cannot run the C compiler '%.100s': %s; install gcc or clang, or name one in CC",
                          words[0], strerror(error));
    if (WIFSIGNALED(status))
        return own_refuse(why, path, "the C compiler '%.100s' was ended by a signal: %s", words[0],
                          strsignal(WTERMSIG(status)));
    return status == 0 || own_refuse(why, path, "it does not compile; the messages of %.100s are above", words[0]);
}

/* ---- the digest ---- */

/* The next word of a rule for make, without its escapes. False at the end. */
static bool next_source(FILE *rule, char name[PATH_MAX])
{
    size_t length = 0;
    for (int byte; (byte = getc(rule)) != EOF;) {
        bool escaped = byte == '\\' || byte == '$';
        if (escaped)
            byte = getc(rule);
        bool ends = byte == '\n' || (byte == ' ' && !escaped);
        if (ends && length > 0)
            break;
        if (!ends && length < PATH_MAX - 1)
            name[length++] = (char)byte;
    }
    name[length] = '\0';
    return length > 0;
}

static void mix_sources(const struct workshop *workshop, const char *path, uint64_t *digest)
{
    char name[PATH_MAX];
    own_mix_file(path, digest); /* even if the compiler has made no list */
    FILE *rule = fopen(workshop->sources, "r");
    if (rule == NULL)
        return;
    for (int place = 0; next_source(rule, name); place++)
        if (place >= 2) /* behind the rule's target and the file itself */
            own_mix_file(name, digest);
    fclose(rule);
}

void *own_compile(const char *path, uint64_t *digest, int *file, char *why)
{
    struct workshop workshop;
    void *library = NULL;
    if (!open_workshop(&workshop, path, why))
        return NULL;
    in_use = &workshop;
    swap_handlers(SIG_DFL, on_ending);
    if (write_header(&workshop, path, why) && compile(&workshop, path, why) &&
        own_symbols_fit(workshop.library, path, why)) {
        mix_sources(&workshop, path, digest);
        *file = open(workshop.library, O_RDONLY | O_CLOEXEC);
        library = dlopen(workshop.library, RTLD_NOW | RTLD_LOCAL);
        if (library == NULL)
            own_refuse(why, path, "cannot load it: %.160s; if programs may not run in that folder, set TMPDIR",
                       dlerror());
    }
    close_workshop(&workshop);
    swap_handlers(on_ending, SIG_DFL);
    in_use = NULL;
    return library;
}
