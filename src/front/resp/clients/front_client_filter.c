/* The filters of CLIENT LIST and CLIENT KILL (front_client_filter.h). */
#include "front/resp/clients/front_client_filter.h"

#include "base/number.h"
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/core/front_text.h"

static const char *const names[FILTER_KINDS] = {"ID",       "TYPE",    "ADDR", "LADDR", "IP",   "USER",   "NAME",
                                                "LIB-NAME", "LIB-VER", "DB",   "FLAGS", "CAPA", "MAXAGE", "IDLE"};

/* Valkey's letters. No connection here ever has some of them. */
static const char FLAG_LETTERS[] = "ABEIMNOPRSTUbcdeirtux";

static bool has_all_letters(struct span letters, struct span wanted)
{
    for (size_t i = 0; i < wanted.size; i++)
        if (letters.size == 0 || memchr(letters.data, wanted.data[i], letters.size) == NULL)
            return false;
    return true;
}

/* --- Reading. A function that returns false has written the error. --- */

static bool refuse(struct buffer *reply, const char *error)
{
    (void)reply_error(reply, error);
    return false;
}

static bool refuse_word(const struct front_call *call, const char *head, struct span word, const char *tail,
                        struct buffer *reply)
{
    enum { SHOWN_MAX = 128 };
    struct buffer *text = &call->front->text;
    buffer_clear(text);
    front_print(text, "%s%.*s%s", head, (int)(word.size < SHOWN_MAX ? word.size : SHOWN_MAX), (const char *)word.data,
                tail);
    (void)resp_error_write(reply, buffer_span(text));
    return false;
}

static bool is_type(struct span word)
{
    return front_same(word, "normal") || front_same(word, "pubsub") || front_same(word, "master") ||
           front_same(word, "primary") || front_same(word, "replica") || front_same(word, "slave");
}

static bool check_number(const struct front_call *call, enum client_filter_kind kind, bool negated, struct span value,
                         struct buffer *reply)
{
    struct span name = span_string(kind == FILTER_MAXAGE ? "maxage"
                                   : kind == FILTER_IDLE ? "idle"
                                   : negated             ? "NOT-DB"
                                                         : "DB");
    int64_t number;
    if (!number_parse_i64(value, &number))
        return refuse_word(call, "ERR ", name, " is not an integer or out of range", reply);
    if (kind == FILTER_DB)
        return (number >= 0 && number < KV_DATABASES) ||
               refuse_word(call, "ERR ", name, " number should be between 0 and 15", reply);
    return number >= (kind == FILTER_IDLE) || refuse_word(call, "ERR ", name, " should be greater than 0", reply);
}

static bool check_value(const struct front_call *call, enum client_filter_kind kind, bool negated, struct span value,
                        struct buffer *reply)
{
    if (kind == FILTER_DB || kind == FILTER_MAXAGE || kind == FILTER_IDLE)
        return check_number(call, kind, negated, value, reply);
    if (kind == FILTER_TYPE && !is_type(value))
        return refuse_word(call, "ERR Unknown client type '", value, "'", reply);
    if (kind == FILTER_USER && users_find(&call->front->rights.users, value) == NULL)
        return refuse_word(call, "ERR No such user '", value, "'", reply);
    if (kind == FILTER_FLAGS && !has_all_letters(span_string(FLAG_LETTERS), value))
        return refuse_word(call,
                           negated ? "ERR Unknown flags found in the NOT-FLAGS filter: "
                                   : "ERR Unknown flags found in the provided filter: ",
                           value, "", reply);
    if (kind == FILTER_CAPA && !has_all_letters(span_string("r"), value))
        return refuse_word(call,
                           negated ? "ERR Unknown capa found in the NOT-CAPA filter: "
                                   : "ERR Unknown capa found in the provided filter: ",
                           value, "", reply);
    return true;
}

/* Takes all numbers that follow. As in Redis, LIST also takes those that no connection can have. */
static bool read_ids(const struct front_call *call, struct client_filter_values *ids, struct buffer *reply)
{
    static const char not_positive[] = "ERR client-id should be greater than 0";
    bool kills = call->spec->op == OP_CLIENT_KILL;
    int64_t id;
    for (ids->count = 0; ids->first + ids->count < call->words.count; ids->count++) {
        if (!number_parse_i64(call_argument(call, ids->first + ids->count), &id))
            break;
        if (kills && id < 1)
            return refuse(reply, not_positive);
    }
    return ids->count > 0 || refuse(reply, kills ? not_positive : "ERR Invalid client ID");
}

/* FILTER_KINDS: the word names no filter. */
static enum client_filter_kind kind_named(struct span word, bool *negated)
{
    size_t size = strlen("NOT-");
    *negated = word.size > size && front_same(span_of(word.data, size), "NOT-");
    for (enum client_filter_kind kind = 0; kind < (*negated ? FILTER_MAXAGE : FILTER_KINDS); kind++)
        if (front_same(*negated ? span_from(word, size) : word, names[kind]))
            return kind;
    return FILTER_KINDS;
}

bool client_filter_read(const struct front_call *call, struct client_filter *filter, struct buffer *reply)
{
    for (uint32_t at = 2; at < call->words.count;) {
        if (at + 1 == call->words.count)
            return refuse(reply, "ERR syntax error");
        struct span word = call_argument(call, at), value = call_argument(call, at + 1);
        if (front_same(word, "SKIPME") && (front_same(value, "yes") || front_same(value, "no"))) {
            filter->skips_caller = front_same(value, "yes");
            at += 2;
            continue;
        }
        bool negated;
        enum client_filter_kind kind = kind_named(word, &negated);
        if (kind == FILTER_KINDS)
            return refuse(reply, "ERR syntax error");
        struct client_filter_values *values = negated ? &filter->unwanted[kind] : &filter->wanted[kind];
        *values = (struct client_filter_values){.first = at + 1, .count = 1};
        if (kind == FILTER_ID ? !read_ids(call, values, reply) : !check_value(call, kind, negated, value, reply))
            return false;
        at = values->first + values->count;
    }
    return true;
}

/* --- Matching --- */

void client_print_flags(const struct connection *connection, struct buffer *out)
{
    size_t begin = out->size;
    bool blocked = connection->held || connection->wait != NULL || connection->stall.reason == &for_time;
    listener_print_flags(connection, out);
    front_print(out, "%s%s%s%s%s%s", front_multi_open(connection) ? "x" : "", blocked ? "b" : "",
                connection->ending ? "A" : "", connection->readonly ? "r" : "",
                client_wishes_of(connection)->no_evict ? "e" : "", connection->no_touch ? "T" : "");
    if (out->size == begin)
        front_print(out, "N");
}

static bool has_flags(const struct connection *connection, struct span wanted)
{
    struct buffer flags;
    buffer_init(&flags, connection->front->heap);
    client_print_flags(connection, &flags);
    bool has = has_all_letters(buffer_span(&flags), wanted);
    buffer_free(&flags);
    return has;
}

/* The address without its port, and without the brackets of IPv6. */
static struct span host_of(const char *address)
{
    const char *colon = strrchr(address, ':');
    struct span host = colon != NULL ? span_of(address, (size_t)(colon - address)) : span_string(address);
    return host.size >= 2 && host.data[0] == '[' ? span_of(host.data + 1, host.size - 2) : host;
}

/* A text that was never set equals nothing. */
static bool text_is(const char *text, struct span value)
{
    return text != NULL && span_equal(span_string(text), value);
}

static bool matches(const struct connection *connection, enum client_filter_kind kind, struct span value)
{
    int64_t now_ns = connection->front->now_ns, number = 0;
    (void)number_parse_i64(value, &number);
    switch (kind) {
    case FILTER_ID:
        return connection->caller.id == (uint64_t)number;
    case FILTER_TYPE:
        return front_same(value, listener_subscribes(connection) ? "pubsub" : "normal");
    case FILTER_ADDR:
        return text_is(connection->peer, value);
    case FILTER_LADDR:
        return text_is(connection->local, value);
    case FILTER_IP:
        return span_equal(host_of(connection->peer), value);
    case FILTER_USER:
        return span_equal(connection_user(connection), value);
    case FILTER_NAME:
        return text_is(connection->name, value);
    case FILTER_LIB_NAME:
        return text_is(client_wishes_of(connection)->library_name, value);
    case FILTER_LIB_VER:
        return text_is(client_wishes_of(connection)->library_version, value);
    case FILTER_DB:
        return connection->caller.db == number;
    case FILTER_FLAGS:
        return has_flags(connection, value);
    case FILTER_CAPA:
        return value.size == 0 || client_wishes_of(connection)->takes_redirects;
    case FILTER_MAXAGE:
        return (now_ns - connection->created_ns) / NS_PER_S >= number;
    case FILTER_IDLE:
        return (now_ns - connection->active_ns) / NS_PER_S >= number;
    case FILTER_KINDS:
        break;
    }
    return false;
}

static bool matches_any(const struct front_call *call, const struct connection *connection,
                        enum client_filter_kind kind, struct client_filter_values values)
{
    for (uint32_t i = 0; i < values.count; i++)
        if (matches(connection, kind, call_argument(call, values.first + i)))
            return true;
    return false;
}

bool client_filter_passes(const struct front_call *call, const struct client_filter *filter,
                          const struct connection *connection)
{
    for (enum client_filter_kind kind = 0; kind < FILTER_KINDS; kind++)
        if ((filter->wanted[kind].count > 0 && !matches_any(call, connection, kind, filter->wanted[kind])) ||
            matches_any(call, connection, kind, filter->unwanted[kind]))
            return false;
    return !filter->skips_caller || connection != call->connection;
}

static bool matches_outside(const struct front_call *call, const struct outside_place *place,
                            enum client_filter_kind kind, struct client_filter_values values)
{
    const struct outside_client *client = place->client;
    struct span value = call_argument(call, values.first);
    int64_t seconds;
    switch (kind) {
    case FILTER_ADDR:
        return text_is(client->address, value);
    case FILTER_LADDR:
        return text_is(client->local, value);
    case FILTER_IP:
        return span_equal(host_of(client->address), value);
    case FILTER_USER:
        return place->user != NULL && span_equal(place->user->name, value);
    case FILTER_TYPE:
        return front_same(value, "normal");
    case FILTER_MAXAGE:
        return number_parse_i64(value, &seconds) && (call->front->now_ns - client->since_ns) / NS_PER_S >= seconds;
    default:
        return false;
    }
}

bool client_filter_passes_outside(const struct front_call *call, const struct client_filter *filter,
                                  const struct outside_place *place)
{
    const struct client_filter_values *wanted = filter->wanted, *unwanted = filter->unwanted;
    if (wanted[FILTER_USER].count + wanted[FILTER_ADDR].count + wanted[FILTER_LADDR].count + wanted[FILTER_IP].count ==
        0)
        return false;
    for (enum client_filter_kind kind = 0; kind < FILTER_KINDS; kind++)
        if ((wanted[kind].count > 0 && !matches_outside(call, place, kind, wanted[kind])) ||
            (unwanted[kind].count > 0 && matches_outside(call, place, kind, unwanted[kind])))
            return false;
    return true;
}
