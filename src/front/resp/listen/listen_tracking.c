/* CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO (listening.h). Errors are texts that are valid until front->text
 * is used again. */
#include "base/number.h"
#include "front/resp/core/front_internal.h"
#include "front/resp/core/front_text.h"

enum { PREFIXES_MAX = 1024, OPTIONS_PLACE = 3, TRACKING_OPTS = TRACKING_OPTIN | TRACKING_OPTOUT };

static const char *const flag_names[] = {"on", "bcast", "optin", "optout", NULL, "noloop", "broken_redirect"};
static const char syntax[] = "ERR syntax error";

struct wish {
    struct tracking tracking;
    struct span prefixes[PREFIXES_MAX];
    uint32_t prefix_count;
};

static const char *read_redirect(const struct front *front, struct span text, struct tracking *out)
{
    int64_t id;
    if (out->redirect_id != 0)
        return "ERR A client can only redirect to a single other client";
    if (!number_parse_i64(text, &id))
        return "ERR value is not an integer or out of range";
    out->redirect_id = (uint64_t)id;
    for (; out->redirect_place < front->place_count; out->redirect_place++) {
        const struct connection *other = front->places[out->redirect_place].connection;
        if (other != NULL && other->caller.id == out->redirect_id && !other->broken)
            return NULL;
    }
    return "ERR The client ID you want redirect to does not exist";
}

static unsigned flag_of(struct span word)
{
    for (unsigned rest = TRACKING_BCAST | TRACKING_OPTS | TRACKING_NOLOOP; rest != 0; rest &= rest - 1)
        if (front_same(word, flag_names[__builtin_ctz(rest)]))
            return rest & -rest;
    return 0;
}

static const char *read_options(const struct front_call *call, struct wish *wish)
{
    const char *error = NULL;
    for (uint32_t at = OPTIONS_PLACE; error == NULL && at < call->words.count; at++) {
        struct span word = call_argument(call, at);
        bool more = at + 1 < call->words.count;
        if (flag_of(word) != 0)
            wish->tracking.flags |= flag_of(word);
        else if (more && front_same(word, "redirect"))
            error = read_redirect(call->front, call_argument(call, ++at), &wish->tracking);
        else if (!more || !front_same(word, "prefix"))
            error = syntax;
        else if (wish->prefix_count + listener_count(call->connection, AUDIENCE_PREFIXES) >= PREFIXES_MAX)
            error = "ERR a connection tracks at most 1024 prefixes";
        else
            wish->prefixes[wish->prefix_count++] = call_argument(call, ++at);
    }
    return error;
}

static const char *check_modes(unsigned before, const struct wish *wish)
{
    unsigned flags = wish->tracking.flags;
    if ((flags & TRACKING_BCAST) == 0 && wish->prefix_count > 0)
        return "ERR PREFIX option requires BCAST mode to be enabled";
    if (before != 0 && ((before ^ flags) & TRACKING_BCAST) != 0)
        return "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling "
               "it with a different mode.";
    if ((flags & TRACKING_BCAST) != 0 && (flags & TRACKING_OPTS) != 0)
        return "ERR OPTIN and OPTOUT are not compatible with BCAST";
    if ((flags & TRACKING_OPTS) == TRACKING_OPTS)
        return "ERR You can't specify both OPTIN mode and OPTOUT mode";
    if (((before | flags) & TRACKING_OPTS) == TRACKING_OPTS)
        return "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling "
               "it with a different mode.";
    return NULL;
}

static const char *check_pair(struct front *front, struct span one, const char *which, struct span other)
{
    size_t size = one.size < other.size ? one.size : other.size;
    if (!span_equal(span_of(one.data, size), span_of(other.data, size)))
        return NULL;
    buffer_clear(&front->text);
    front_print(&front->text,
                "ERR Prefix '%.*s' overlaps with %s prefix '%.*s'. Prefixes for a single client must not overlap.",
                (int)one.size, (const char *)one.data, which, (int)other.size, (const char *)other.data);
    return buffer_append(&front->text, "", 1) ? (const char *)front->text.data : syntax;
}

static const char *check_prefixes(const struct connection *connection, const struct wish *wish)
{
    const char *error = NULL;
    for (uint32_t i = 0; i < wish->prefix_count; i++) {
        for (uint32_t j = 0; error == NULL && j < listener_count(connection, AUDIENCE_PREFIXES); j++)
            error = check_pair(connection->front, wish->prefixes[i], "an existing",
                               listener_name(connection, AUDIENCE_PREFIXES, j));
        for (uint32_t j = i + 1; error == NULL && j < wish->prefix_count; j++)
            error = check_pair(connection->front, wish->prefixes[i], "another provided", wish->prefixes[j]);
    }
    return error;
}

static const char *turn_on(struct connection *connection, struct wish *wish)
{
    struct tracking before = listener_tracking(connection);
    const char *error = listen_refusal(connection);
    if (error != NULL || (error = check_modes(before.flags, wish)) != NULL ||
        (error = check_prefixes(connection, wish)) != NULL)
        return error;
    if ((wish->tracking.flags & TRACKING_BCAST) != 0 && wish->prefix_count == 0)
        wish->prefixes[wish->prefix_count++] = span_string("");
    bool joined = listener_join(connection, AUDIENCE_TRACKERS, span_string(""));
    for (uint32_t i = 0; joined && i < wish->prefix_count; i++)
        joined = listener_join(connection, AUDIENCE_PREFIXES, wish->prefixes[i]);
    if (!joined)
        return "OOM no memory left to track keys";
    wish->tracking.stamp = before.stamp != 0 ? before.stamp : ++connection->front->listening.stamps;
    connection->listener->tracking = wish->tracking;
    return NULL;
}

static const char *turn(struct connection *connection, struct span word, struct wish *wish)
{
    if (front_same(word, "on"))
        return turn_on(connection, wish);
    if (!front_same(word, "off"))
        return syntax;
    listener_leave_all(connection, AUDIENCE_PREFIXES);
    listener_leave_all(connection, AUDIENCE_TRACKERS);
    if (connection->listener != NULL)
        connection->listener->tracking = (struct tracking){0};
    return NULL;
}

static void choose_mode(struct front_call *call, struct buffer *reply)
{
    struct wish wish = {.tracking.flags = TRACKING_ON};
    const char *error = read_options(call, &wish);
    if (error != NULL || (error = turn(call->connection, call_argument(call, 2), &wish)) != NULL)
        (void)resp_error_write(reply, span_string(error));
    else
        (void)reply_simple(reply, "OK");
}

/* It waits for the answers before it, which were asked for in the former mode. */
enum front_outcome front_client_tracking(struct front_call *call)
{
    if (connection_unanswered(call->connection) > 0)
        return front_stall(call->connection, &for_answers);
    if (front_same(call_argument(call, 2), "on") && listen_flow_holds(call->connection, AUDIENCE_TRACKERS))
        return FRONT_STALL;
    enum front_outcome outcome = front_execute_plain(call, choose_mode);
    if (listener_tracking(call->connection).flags == 0)
        listener_leave_all(call->connection, AUDIENCE_TRACKERS);
    return outcome;
}

static const char *check_caching(unsigned flags, struct span word)
{
    bool yes = front_same(word, "yes");
    if (flags == 0)
        return "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode "
               "enabled";
    if (!yes && !front_same(word, "no"))
        return syntax;
    if ((flags & (yes ? TRACKING_OPTIN : TRACKING_OPTOUT)) != 0)
        return NULL;
    return yes ? "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
               : "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.";
}

void front_client_caching(struct front_call *call, struct buffer *reply)
{
    struct connection *connection = call->connection;
    const char *error = check_caching(listener_tracking(connection).flags, call_argument(call, 2));
    if (error != NULL) {
        (void)reply_error(reply, error);
        return;
    }
    /* In a transaction it has had its effect when it was collected. */
    if (connection->transaction == NULL || connection->transaction->count == 0)
        connection->listener->tracking.flags |= TRACKING_CACHING;
    (void)reply_simple(reply, "OK");
}

void front_client_getredir(struct front_call *call, struct buffer *reply)
{
    (void)reply_integer(reply, listener_redirect(call->connection));
}

static void reply_flags(struct buffer *reply, unsigned flags)
{
    const char *caching = (flags & TRACKING_OPTIN) != 0 ? "caching-yes" : "caching-no";
    (void)reply_set(reply, (uint64_t)__builtin_popcount(flags | TRACKING_ON));
    if (flags == 0)
        (void)reply_bulk(reply, span_string("off"));
    for (; flags != 0; flags &= flags - 1) {
        const char *name = flag_names[__builtin_ctz(flags)];
        (void)reply_bulk(reply, span_string(name != NULL ? name : caching));
    }
}

void front_client_trackinginfo(struct front_call *call, struct buffer *reply)
{
    const struct connection *connection = call->connection;
    (void)reply_map(reply, 3);
    (void)reply_bulk(reply, span_string("flags"));
    reply_flags(reply, listener_tracking(connection).flags);
    (void)reply_bulk(reply, span_string("redirect"));
    (void)reply_integer(reply, listener_redirect(connection));
    (void)reply_bulk(reply, span_string("prefixes"));
    (void)reply_array(reply, listener_count(connection, AUDIENCE_PREFIXES));
    for (uint32_t i = 0; i < listener_count(connection, AUDIENCE_PREFIXES); i++)
        (void)reply_bulk(reply, listener_name(connection, AUDIENCE_PREFIXES, i));
}
