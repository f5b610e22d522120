/* What clients of the name service ask (world_names.h): a few keys, so that they meet, and values that all differ.
 * Each client keeps one watch, which it resumes behind the last revision that it has covered, at whichever node. */
#include <inttypes.h>
#include <stdarg.h>

#include "lab/world/workload/workload.h"
#include "lab/world/world_names.h"

enum { TEXT_SIZE = 256, SERIALS_A_PHASE = 100000000 };

struct asking {
    struct world *world;
    struct client *client;
    struct names_client *own;
    uint32_t node;
    /* All is drawn beforehand, since compilers evaluate arguments in different orders. */
    char key, other, end; /* `other` differs from `key`, and `end` lies behind `key` */
    int64_t serial;       /* unlike any other of the run */
    int64_t recent, old;  /* revisions near the last that it has seen */
    int small;            /* from 0 to 3 */
};

__attribute__((format(printf, 2, 3))) static void say(const struct asking *asking, const char *format, ...)
{
    char text[TEXT_SIZE] = "etcd/tcp ";
    size_t length = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text + length, sizeof text - length, format, arguments);
    va_end(arguments);
    workload_say(asking->world, asking->client, asking->node, text);
}

static int64_t draw_revision(struct asking *asking, int64_t before, int64_t after)
{
    int64_t revision = asking->own->revision + random_between(&asking->client->random, -before, after);
    return revision > 0 ? revision : 1;
}

static void draw(struct asking *asking)
{
    struct client *client = asking->client;
    uint64_t count = asking->world->key_count, key = random_below(&client->random, count);
    asking->key = (char)('a' + key);
    asking->other = (char)('a' + (key + 1 + random_below(&client->random, count - 1)) % count);
    asking->end = (char)('a' + key + 1 + random_below(&client->random, count - key));
    asking->serial = ((int64_t)++client->value_number + asking->world->healed * SERIALS_A_PHASE) * 100 + client->number;
    asking->recent = draw_revision(asking, 6, 2);
    asking->old = draw_revision(asking, 25, 1);
    asking->small = (int)random_below(&client->random, 4);
}

static void ask_txn(const struct asking *a)
{
    static const char *const relations[] = {"=", ">", "<", "!="};
    const char *relation = relations[a->small];
    uint64_t drawn = random_below(&a->client->random, 4);
    if (drawn == 0)
        say(a, "TXN CREATE,%c,=,0 THEN PUT,%c,v%" PRId64 " ELSE RANGE,%c,-", a->key, a->key, a->serial, a->key);
    else if (drawn == 1)
        say(a, "TXN MOD,%c,%s,%" PRId64 " THEN PUT,%c,v%" PRId64 " PUT,%c,w%" PRId64 " RANGE,a,z ELSE DELETE,%c,-",
            a->key, relation, a->recent, a->other, a->serial, a->key, a->serial, a->other);
    else if (drawn == 2)
        say(a, "TXN VERSION,%c,%s,2 LEASE,%c,=,0 THEN DELETE,%c,- PUT,%c,v%" PRId64 " ELSE RANGE,a,z", a->key, relation,
            a->other, a->key, a->other, a->serial);
    else
        say(a, "TXN VALUE,%c,%s,v3 THEN RANGE,%c,%c ELSE RANGE,%c,-", a->key, relation, a->key, a->end, a->other);
}

/* Mostly about its own lease, and sometimes about another client's. */
static void ask_lease(const struct asking *a)
{
    uint64_t drawn = random_below(&a->client->random, 10);
    int64_t lease = a->world->names->clients[(a->client->number + (a->small == 0)) % a->world->client_count].lease;
    if (drawn < 2 || lease == 0)
        say(a, "GRANT %" PRId64 " %d", a->own->lease = a->serial, 2 + a->small);
    else if (drawn < 7)
        say(a, "PUT %c v%" PRId64 " %" PRId64, a->key, a->serial, lease);
    else
        say(a, "%s %" PRId64, drawn < 9 ? "RENEW" : "REVOKE", lease);
}

/* Only a watch that begins before what the client has seen can ask for its progress: etcd drops that request if the
 * watch begins in the future. */
static void ask_watch(const struct asking *a, bool resumes)
{
    int64_t from = resumes ? a->own->cursor : a->old;
    int count = a->small == 0 && (from == 0 || from > a->own->revision) ? 1 : a->small;
    say(a, "WATCH %s %" PRId64 " %d", a->client->number % 3 == 2 ? "b d" : "a z", from, count);
}

static bool ask(struct world *world, struct client *client, uint32_t node)
{
    struct asking asking = {
        .world = world, .client = client, .own = &world->names->clients[client->number], .node = node};
    const struct asking *a = &asking;
    bool owes_progress = world->healed && !client->wrote_after_heal;
    uint64_t drawn = random_below(&client->random, 100);
    draw(&asking);
    if (owes_progress && a->own->healed_written != 0)
        say(a, "WATCH a z %" PRId64 " 0", a->own->healed_written);
    else if (owes_progress || drawn < 18)
        say(a, "PUT %c v%" PRId64, a->key, a->serial);
    else if (drawn < 30)
        say(a, "RANGE %c %c 0 %d", a->key, a->end, a->small);
    else if (drawn < 38)
        say(a, "RANGE %c %c %" PRId64 " %d", a->key, a->end, a->small < 2 ? a->recent : a->old, a->small);
    else if (drawn < 43)
        say(a, "DELETE %c %c", a->key, a->small < 2 ? '-' : a->end);
    else if (drawn < 58)
        ask_txn(a);
    else if (drawn < 80)
        ask_lease(a);
    else if (drawn < 83)
        say(a, "COMPACT %" PRId64, a->small == 0 ? a->recent : a->old);
    else
        ask_watch(a, drawn < 97);
    return true;
}

const struct workload names_workload = {.service = "names", .model = MODEL_REVISIONS, .speaks_resp = true, .ask = ask};
