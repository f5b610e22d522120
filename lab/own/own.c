/* Loading a protocol's file, once in a process (own.h). */
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/hash.h"
#include "lab/own/own_internal.h"

static struct own *loaded;
static const struct own *latest;  /* that own_load() has returned */
static const struct own *running; /* whose member was created last */

bool own_refuse(char *why, const char *path, const char *format, ...)
{
    enum { PATH_SHOWN_MAX = 120 };
    size_t size = strlen(path), cut = size > PATH_SHOWN_MAX ? size - PATH_SHOWN_MAX : 0;
    size_t length = (size_t)snprintf(why, OWN_WHY_SIZE, "%s%s: ", cut > 0 ? "..." : "", path + cut);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why + length, OWN_WHY_SIZE - length, format, arguments);
    va_end(arguments);
    return false;
}

void own_mix_file(const char *path, uint64_t *digest)
{
    FILE *in = fopen(path, "r");
    if (in == NULL)
        return;
    for (int byte; (byte = getc(in)) != EOF;)
        *digest = hash_mix(*digest, (uint64_t)byte + 1);
    fclose(in);
}

static bool ends_with(const char *name, const char *ending)
{
    return strlen(name) > strlen(ending) && strcmp(name + strlen(name) - strlen(ending), ending) == 0;
}

/* ".c", ".lua" or NULL. */
static const char *ending_of(const char *name)
{
    return ends_with(name, ".c") ? ".c" : ends_with(name, ".lua") ? ".lua" : NULL;
}

bool own_is_file(const char *name)
{
    return ending_of(name) != NULL || strncmp(name, "./", 2) == 0;
}

/* The name is one word in reports and rules, whatever the file is called. */
static void take_name(struct own *own, const char *path)
{
    const char *slash = strrchr(path, '/'), *file = slash != NULL ? slash + 1 : path, *ending = ending_of(path);
    size_t stem = strlen(file) - strlen(ending), room = OWN_NAME_SIZE - 1 - strlen(ending);
    snprintf(own->name, sizeof own->name, "%.*s%s", (int)(stem < room ? stem : room), file, ending);
    for (char *at = own->name; *at != '\0'; at++)
        if (strchr("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-", *at) == NULL)
            *at = '_';
}

static bool is_readable(struct own *own, const char *path)
{
    struct stat status;
    if (stat(path, &status) == 0 && !S_ISREG(status.st_mode))
        return own_refuse(own->why, path, "this is not a regular file");
    FILE *in = fopen(path, "r");
    if (in == NULL)
        return own_refuse(own->why, path, "cannot read it: %s", strerror(errno));
    fclose(in);
    return true;
}

static bool load(struct own *own, const char *path)
{
    take_name(own, path);
    own->protocol.name = own->name;
    if (!is_readable(own, path) || !(ends_with(path, ".c") ? own_c_load(own, path) : own_lua_load(own, path)))
        return false;
    own_member_fill(&own->protocol);
    own_exhibit_fill(own);
    return true;
}

/* Links are followed only in the folders. The target of a last one may lack the ".c", and the headers beside it. */
static char *whole_path(const char *path)
{
    char given[PATH_MAX + 2], folder[PATH_MAX];
    const char *slash = strrchr(path, '/'), *file = slash != NULL ? slash + 1 : path;
    snprintf(given, sizeof given, "%.*s.", (int)(file - path), path);
    if (access(path, F_OK) != 0 || realpath(given, folder) == NULL)
        return NULL;
    size_t size = strlen(folder) + strlen(file) + 2;
    char *whole = malloc(size);
    if (whole != NULL)
        snprintf(whole, size, "%s/%s", strcmp(folder, "/") == 0 ? "" : folder, file);
    return whole;
}

/* Adds the ending of the one language in which the file is there. */
static bool choose_language(const char *stem, char path[PATH_MAX], char *why)
{
    const char *slash = strrchr(stem, '/'), *name = slash != NULL ? slash + 1 : stem;
    while (strncmp(stem, "./", 2) == 0)
        stem += 2;
    bool in_c = snprintf(path, PATH_MAX, "%s.c", stem) < PATH_MAX && access(path, F_OK) == 0;
    bool in_lua = snprintf(path, PATH_MAX, "%s" OWN_LUA_ENDING, stem) < PATH_MAX && access(path, F_OK) == 0;
    if (in_c && in_lua)
        return own_refuse(why, stem, "both %.60s.c and %.60s" OWN_LUA_ENDING " are there; move one away, or name one",
                          name, name);
    if (in_c)
        snprintf(path, PATH_MAX, "%s.c", stem);
    return in_c || in_lua || own_refuse(why, stem, "neither %.60s.c nor %.60s" OWN_LUA_ENDING " is there", name, name);
}

const struct protocol *own_load(const char *path, char why[OWN_WHY_SIZE])
{
    char chosen[PATH_MAX];
    if (ending_of(path) == NULL && !choose_language(path, chosen, why))
        return NULL;
    path = ending_of(path) != NULL ? path : chosen;
    char *whole = whole_path(path);
    if (whole == NULL) {
        own_refuse(why, path, "cannot read it: %s%s", strerror(errno),
                   errno == ENOENT ? "; `lockstep new protocol FILE` writes one" : "");
        return NULL;
    }
    struct own *own = loaded;
    while (own != NULL && strcmp(own->path, whole) != 0)
        own = own->next;
    if (own == NULL && (own = calloc(1, sizeof *own)) != NULL) {
        own->path = whole;
        own->next = loaded;
        loaded = own;
        (void)load(own, path);
    } else {
        free(whole);
    }
    snprintf(why, OWN_WHY_SIZE, "%s", own != NULL ? own->why : "no memory to load a protocol");
    if (why[0] != '\0')
        return NULL;
    latest = own;
    return &own->protocol;
}

void own_set_running(const struct own *own)
{
    running = own;
}

const struct own *own_current(void)
{
    return running != NULL ? running : latest;
}

const struct exhibit *own_exhibit(struct span name)
{
    if (latest != NULL && span_equal(span_string(latest->name), name))
        return &latest->exhibit;
    for (const struct own *own = loaded; own != NULL; own = own->next)
        if (own->why[0] == '\0' && span_equal(span_string(own->name), name))
            return &own->exhibit;
    return NULL;
}

static const struct own *own_of(const struct protocol *protocol)
{
    const struct own *own = loaded;
    while (own != NULL && &own->protocol != protocol)
        own = own->next;
    return own;
}

const struct service *own_service(const struct protocol *protocol)
{
    const struct own *own = own_of(protocol);
    return own != NULL ? &own->service : NULL;
}

const char *own_path(const struct protocol *protocol)
{
    const struct own *own = own_of(protocol);
    return own != NULL ? own->path : NULL;
}

uint64_t own_digest(const struct protocol *protocol)
{
    const struct own *own = own_of(protocol);
    return own != NULL ? own->digest : 0;
}

uint32_t own_dead(const struct protocol *protocol)
{
    const struct own *own = own_of(protocol);
    return own != NULL ? (uint32_t)own->code->dead : 0;
}
