/* Looks through a running Redis for what lockstep cannot take, before a snapshot is asked for (source.h).
 *
 * Only a Redis that has modules or arrays can hold keys of other types. In such a one the type of every key is asked,
 * which takes a small part of the time that an import takes. What is missed here is found in the snapshot. */
#include <stdlib.h>

#include "base/error.h"
#include "tools/moving/source.h"
#include "service/commands.h"

struct looking {
    const struct source *source;
    struct unsupported *list;
    struct resp_client *client;
    int64_t keys;
    char why[SOURCE_WHY_SIZE];
};

static struct span text_of(const struct resp_value *value)
{
    return span_of(value->text, value->size);
}

/* In Valkey, Lua is a module. */
static bool may_have_other_types(const char *info)
{
    static const char module[] = "\nmodule:name=";
    const char *version = strstr(info, "\nredis_version:");
    unsigned major = 0, minor = 0;
    for (const char *at = info; (at = strstr(at, module)) != NULL; at++)
        if (strncmp(at + strlen(module), "lua,", 4) != 0)
            return true;
    return version != NULL && sscanf(version, " redis_version:%3u.%3u", &major, &minor) == 2 &&
           (major > 8 || (major == 8 && minor >= 8));
}

static void note_type(struct looking *looking, int64_t db, struct span key, const char *type)
{
    static const char *const usual[] = {"string", "hash", "list", "set", "zset", "stream", "none"};
    char why[512];
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++)
        if (strcmp(type, usual[i]) == 0)
            return;
    snprintf(why, sizeof why, UNSUPPORTED_MODULE, type);
    unsupported_key(looking->list, db, key,
                    strcmp(type, "array") == 0       ? UNSUPPORTED_ARRAY
                    : strcmp(type, "pathhash") == 0  ? UNSUPPORTED_PATH_HASH
                    : strcmp(type, "vectorset") == 0 ? UNSUPPORTED_VECTOR_SET
                                                     : why);
}

static bool look_at_keys(struct looking *looking, int64_t db, const struct resp_value *keys)
{
    for (const struct resp_value *key = keys->items; key < keys->items + keys->count; key++)
        moving_require_memory(resp_client_append(looking->client, 2, (const char *[]){"TYPE", key->text},
                                                 (size_t[]){strlen("TYPE"), key->size}) == OK);
    bool good = resp_client_flush(looking->client) == OK;
    snprintf(looking->why, sizeof looking->why, "the source does not answer TYPE");
    for (size_t i = 0; good && i < keys->count; i++) {
        struct resp_value type = {0};
        good = resp_client_read(looking->client, &type) == OK && type.type == '+';
        if (good)
            note_type(looking, db, text_of(&keys->items[i]), type.text);
        else if (resp_value_is_error(&type))
            snprintf(looking->why, sizeof looking->why, "the source refuses TYPE: %s", type.text);
        resp_value_free(&type);
    }
    looking->keys += (int64_t)keys->count;
    if (moving_progress_due())
        moving_say("looking at the types in %s: %" PRId64 " keys", source_address(looking->source), looking->keys);
    return good;
}

static bool look_at_database(struct looking *looking, int64_t db)
{
    char number[24], cursor[64] = "0";
    snprintf(number, sizeof number, "%" PRId64, db);
    bool good = db == 0 || source_ask(looking->client, (const char *[]){"SELECT", number, NULL}, NULL, looking->why);
    do {
        struct resp_value page = {0};
        good = good &&
               source_ask(looking->client, (const char *[]){"SCAN", cursor, "COUNT", "1000", NULL}, &page,
                          looking->why) &&
               page.count == 2 && page.items[0].text != NULL && look_at_keys(looking, db, &page.items[1]);
        snprintf(cursor, sizeof cursor, "%s", good ? page.items[0].text : "0");
        resp_value_free(&page);
    } while (strcmp(cursor, "0") != 0);
    return good;
}

/* Each library is a list of names and values: library_name, engine, and so on. */
static void look_at_libraries(struct looking *looking)
{
    enum { NAME = 1, ENGINE = 3 };
    struct resp_value libraries;
    if (!source_ask(looking->client, (const char *[]){"FUNCTION", "LIST", NULL}, &libraries, looking->why))
        return; /* Redis has had them only since version 7 */
    for (const struct resp_value *each = libraries.items; each < libraries.items + libraries.count; each++)
        if (each->count > ENGINE && !command_word_is(text_of(&each->items[ENGINE]), "lua"))
            unsupported_library(looking->list, text_of(&each->items[NAME]), UNSUPPORTED_ENGINE);
    resp_value_free(&libraries);
}

void source_find_unsupported(const struct source *source, struct unsupported *list)
{
    struct looking looking = {.source = source, .list = list};
    struct resp_value info;
    looking.client = source_log_in(source, source_address(source), looking.why);
    if (looking.client == NULL || !source_ask(looking.client, (const char *[]){"INFO", NULL}, &info, looking.why))
        moving_fail("%s", looking.why);
    bool looks = info.text != NULL && may_have_other_types(info.text);
    if (looks)
        look_at_libraries(&looking);
    for (char *at = info.text; at != NULL && (at = strstr(at, "\ndb")) != NULL;) {
        int64_t db = strtoll(at + strlen("\ndb"), &at, 10);
        if (strncmp(at, ":keys=", 6) != 0)
            continue;
        if (db >= KV_DATABASES)
            unsupported_database(list, db, strtoll(at + 6, NULL, 10));
        else if (looks && !(looks = look_at_database(&looking, db)))
            moving_say("the types of keys are checked only once the snapshot is here, because %s", looking.why);
    }
    resp_value_free(&info);
    resp_client_close(looking.client);
}
