/* ACL LOG: what this front has denied lately (rights.h). The same denial within a minute is one entry with a count. */
#include <stdio.h>

#include "base/time.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"
#include "front/resp/log/audit.h"

enum { LIKE_LOOKED_AT = 10, SHOWN_USUAL = 10, CLIENT_SIZE_MAX = 1024 };
static const int64_t LIKE_NS = 60 * NS_PER_S;

struct denial_entry {
    struct denial_entry *older;
    uint64_t id, count;
    int64_t created_ns, updated_ns;
    enum denial_kind kind;
    const char *context;
    bool unclaimed;
    char user[USER_NAME_SIZE_MAX + 1], object[USER_NAME_SIZE_MAX + 1], client[CLIENT_SIZE_MAX];
};

void rights_log_trim(struct front *front, uint64_t count_max)
{
    struct denial_entry **place = &front->rights.log;
    for (uint64_t i = 0; i < count_max && *place != NULL; i++)
        place = &(*place)->older;
    for (struct denial_entry *entry; (entry = *place) != NULL; heap_free(front->heap, entry))
        *place = entry->older;
}

/* Takes it out of the log. NULL: there is none. */
static struct denial_entry *take_like(struct rights *rights, const struct denial_entry *fresh)
{
    struct denial_entry **place = &rights->log, *entry;
    for (int i = 0; i < LIKE_LOOKED_AT && (entry = *place) != NULL; i++, place = &entry->older) {
        if (entry->kind == fresh->kind && fresh->created_ns - entry->updated_ns <= LIKE_NS &&
            strcmp(entry->context, fresh->context) == 0 && strcmp(entry->user, fresh->user) == 0 &&
            strcmp(entry->object, fresh->object) == 0) {
            *place = entry->older;
            return entry;
        }
    }
    return NULL;
}

static void claim(struct denial_entry *entry, const struct connection *connection)
{
    struct buffer line;
    buffer_init(&line, connection->front->heap);
    front_client_describe(connection, &line);
    struct text client = text_begin(entry->client, sizeof entry->client);
    text_add_bytes(&client, (const char *)line.data, line.size);
    buffer_free(&line);
    entry->unclaimed = false;
}

void rights_log_claim(const struct connection *connection)
{
    struct rights *rights = &connection->front->rights;
    for (struct denial_entry *entry = rights->log; entry != NULL && entry->unclaimed; entry = entry->older)
        claim(entry, connection);
}

/* Makes it the newest entry, without its client. NULL: the heap is full. */
static struct denial_entry *enter(struct front *front, const char *context, struct span user, enum denial_kind kind,
                                  struct span object)
{
    struct rights *rights = &front->rights;
    struct denial_entry fresh = {.id = rights->log_next_id,
                                 .created_ns = front->wall_ns,
                                 .kind = kind == DENIED_SORT ? DENIED_KEY : kind,
                                 .context = context};
    front->counters.denied[fresh.kind]++;
    user_quote(&(struct text){.out = fresh.user, .size = sizeof fresh.user}, user);
    user_quote(&(struct text){.out = fresh.object, .size = sizeof fresh.object},
               kind == DENIED_SORT ? span_string("*") : object);
    struct denial_entry *entry = take_like(rights, &fresh);
    if (entry == NULL) {
        if ((entry = heap_alloc(front->heap, sizeof *entry)) == NULL)
            return NULL;
        *entry = fresh;
        rights->log_next_id++;
    }
    entry->count++;
    entry->updated_ns = front->wall_ns;
    entry->older = rights->log;
    return rights->log = entry;
}

void rights_log(struct front *front, const struct connection *connection, struct span user, enum denial_kind kind,
                struct span object)
{
    const char *context = connection == NULL ? "lua" : front_multi_open(connection) ? "multi" : "toplevel";
    struct denial_entry *entry = enter(front, context, user, kind, object);
    if (entry == NULL)
        return;
    if (connection != NULL || front->listening.reader != NULL)
        claim(entry, connection != NULL ? connection : front->listening.reader);
    else
        entry->unclaimed = front->script_unclaimed = true;
    rights_log_trim(front, front->rights.log_count_max);
}

void rights_log_outside(void *context, const struct outside_denial *denial)
{
    struct front *front = context;
    struct denial_entry *entry = enter(front, denial->front, denial->user, denial->kind, denial->object);
    if (entry != NULL)
        snprintf(entry->client, sizeof entry->client, "addr=%s", denial->address);
    rights_log_trim(front, front->rights.log_count_max);
    if (denial->kind == DENIED_LOGIN)
        audit_failed_login(front, denial->address, denial->user);
}

/* ---- showing ---- */

static struct buffer *field(struct buffer *reply, const char *name)
{
    (void)reply_bulk(reply, span_string(name));
    return reply;
}

static void reply_entry(const struct front *front, const struct denial_entry *entry, struct buffer *reply)
{
    static const char *const reasons[] = {
        [DENIED_COMMAND] = "command", [DENIED_KEY] = "key", [DENIED_CHANNEL] = "channel", [DENIED_LOGIN] = "auth"};
    int64_t age_ms = (front->wall_ns - entry->updated_ns) / NS_PER_MS;
    (void)reply_map(reply, 10);
    (void)reply_integer(field(reply, "count"), (int64_t)entry->count);
    (void)reply_bulk(field(reply, "reason"), span_string(reasons[entry->kind]));
    (void)reply_bulk(field(reply, "context"), span_string(entry->context));
    (void)reply_bulk(field(reply, "object"), span_string(entry->object));
    (void)reply_bulk(field(reply, "username"), span_string(entry->user));
    (void)reply_double(field(reply, "age-seconds"), (double)age_ms / 1000);
    (void)reply_bulk(field(reply, "client-info"), span_string(entry->client));
    (void)reply_integer(field(reply, "entry-id"), (int64_t)entry->id);
    (void)reply_integer(field(reply, "timestamp-created"), entry->created_ns / NS_PER_MS);
    (void)reply_integer(field(reply, "timestamp-last-updated"), entry->updated_ns / NS_PER_MS);
}

void front_acl_log(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    int64_t wanted = SHOWN_USUAL, count = 0;
    if (call->words.count > 3) {
        front_wrong_subcommand(call, reply);
    } else if (call->words.count == 3 && front_same(call_argument(call, 2), "reset")) {
        rights_log_trim(front, 0);
        (void)reply_simple(reply, "OK");
    } else if (call->words.count == 3 && !number_parse_i64(call_argument(call, 2), &wanted)) {
        (void)reply_error(reply, "ERR value is not an integer or out of range");
    } else {
        const struct denial_entry *end = front->rights.log;
        for (; end != NULL && count < wanted; end = end->older)
            count++;
        (void)reply_array(reply, (uint64_t)count);
        for (const struct denial_entry *entry = front->rights.log; entry != end; entry = entry->older)
            reply_entry(front, entry, reply);
    }
}

void rights_print_stats(const struct front *front, struct buffer *out)
{
    const uint64_t *denied = front->counters.denied;
    front_print(out,
                "acl_access_denied_auth:%llu\r\nacl_access_denied_cmd:%llu\r\nacl_access_denied_key:%llu\r\n"
                "acl_access_denied_channel:%llu\r\nacl_version:%llu\r\nacl_confirmed:%d\r\n",
                (unsigned long long)denied[DENIED_LOGIN], (unsigned long long)denied[DENIED_COMMAND],
                (unsigned long long)denied[DENIED_KEY], (unsigned long long)denied[DENIED_CHANNEL],
                (unsigned long long)front->rights.users.version, front->rights.users.confirmed);
}
