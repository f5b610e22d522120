/* The registries of the server: the database's own lists, and those of lessons.so (lessons.h). */
#include "tools/lessons.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "base/panic.h"
#include "protocol/protocol_list.h"
#include "protocol/registry.h"
#include "service/registry.h"
#include "service/service_list.h"
#include "tools/build.h"
#include "tools/installed.h"

enum { LISTED_MAX = 256 };

PROTOCOL_LIST(PICTURE_DECLARE)

static const struct protocol *protocols[LISTED_MAX + 1] = {PROTOCOL_LIST(PROTOCOL_ADDRESS)};
static const struct service *services[LISTED_MAX + 1] = {SERVICE_LIST(SERVICE_ADDRESS)};
static const struct protocol_picture pictures[] = {PROTOCOL_LIST(PICTURE_ROW){0}};
static const struct lessons *loaded;
static char missing[INSTALLED_PATH_SIZE + 256];

/* NULL: `missing` says why. The module is never unloaded. */
static const struct lessons *open_module(void)
{
    char path[INSTALLED_PATH_SIZE];
    if (!installed_find(INSTALLED_MODULE, "lessons.so", path)) {
        (void)snprintf(missing, sizeof missing, "PBFT and the lessons are not installed. " INSTALLED_ADVICE);
        return NULL;
    }
    void *module = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    const struct lessons *lessons = module != NULL ? dlsym(module, "lockstep_lessons") : NULL;
    if (lessons == NULL)
        (void)snprintf(missing, sizeof missing, "PBFT and the lessons cannot be loaded: %s", dlerror());
    else if (strcmp(lessons->source_hash, cli_source_hash()) != 0)
        (void)snprintf(missing, sizeof missing, "%s belongs to another version. " INSTALLED_ADVICE, path);
    return missing[0] == '\0' ? lessons : NULL;
}

static void load_once(void)
{
    loaded = open_module();
    if (loaded == NULL)
        return;
    size_t place = 0;
    while (protocols[place] != NULL)
        place++;
    for (const struct protocol *const *at = loaded->protocols; *at != NULL; at++) {
        invariant(place < LISTED_MAX, "all protocols have room");
        protocols[place++] = *at;
    }
    for (place = 0; services[place] != NULL;)
        place++;
    for (const struct service *const *at = loaded->services; *at != NULL; at++) {
        invariant(place < LISTED_MAX, "all services have room");
        services[place++] = *at;
    }
}

static void load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, load_once);
}

const struct protocol *const *protocol_registry(void)
{
    load();
    return protocols;
}

const struct service *const *service_registry(void)
{
    load();
    return services;
}

const char *lessons_missing(void)
{
    load();
    return loaded != NULL ? NULL : missing;
}

const struct exhibit_picture *exhibit_picture_of(struct span protocol)
{
    const struct exhibit_picture *found = picture_find(pictures, protocol);
    if (found == NULL && lessons_missing() == NULL)
        found = picture_find(loaded->pictures, protocol);
    return found != NULL ? found : &plain_picture;
}
