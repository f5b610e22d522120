/* A session as a text, which needs no quoting in a cookie, a header or a URL:
 *
 *     token = cluster "-" version, any number of ("-" group "." index), perhaps "-x", "-" checksum
 *
 * The cluster's number has 16 hexadecimal digits, and the CRC32C of all before it has 8. The rest is decimal, and the
 * groups ascend. An index "x" is unknown, and "-x" says that those of all other groups are. The checksum is against
 * accidents: a token that was cut short would promise less without anybody noticing. It has no key, so anybody can
 * make up a token. That gives no rights, but it makes reads linearizable, also in the sessions to which it is passed
 * on, until answers have corrected it (read_session.h). */
#include <stdio.h>

#include "base/crc32c.h"
#include "front/resp/consistency/consistency_state.h"
#include "front/resp/consistency/read_session.h"
#include "front/resp/core/front_text.h"
#include "node/capabilities.h"
#include "node/node_members.h"

enum { CLUSTER_SIZE = 16, CHECKSUM_SIZE = 9 /* with its dash */, TOKEN_SIZE_MAX = 1 << 18 };

static const char malformed[] =
    "ERR this is not a session token, or not a whole one; pass on the reply of CLIENT TOKEN "
    "unchanged";

static void cluster_print(const struct front *front, char out[CLUSTER_SIZE + 1])
{
    snprintf(out, CLUSTER_SIZE + 1, "%016llx", (unsigned long long)node_cluster_number(front->node));
}

static void checksum_print(struct span text, char out[CHECKSUM_SIZE + 1])
{
    snprintf(out, CHECKSUM_SIZE + 1, "-%08x", (unsigned)crc32c(0, text.data, text.size));
}

/* ---- printing ---- */

static void floor_print(struct buffer *out, uint32_t group, uint64_t index)
{
    if (index == NODE_INDEX_UNKNOWN)
        front_print(out, "-%u.x", group);
    else
        front_print(out, "-%u.%llu", group, (unsigned long long)index);
}

static uint64_t floor_of_default(const struct connection *connection)
{
    const struct front *front = connection->front;
    struct node_group_status status;
    uint64_t floor = read_session_floor(connection->session, 0);
    if (!node_can(front->node)->see_progress || !node_group_status(front->node, 0, &status))
        return NODE_INDEX_UNKNOWN;
    return status.state_index > floor ? status.state_index : floor;
}

bool session_token_print(const struct connection *connection, struct buffer *out)
{
    enum { FLOOR_SIZE_MAX = 32, REST_SIZE_MAX = 128 };
    const struct read_session *session = connection->session;
    uint32_t count = session != NULL ? session->count : 0;
    uint64_t version = node_directory(connection->front->node)->version;
    size_t begin = out->size;
    char cluster[CLUSTER_SIZE + 1], checksum[CHECKSUM_SIZE + 1];
    if (!buffer_reserve(out, count * FLOOR_SIZE_MAX + REST_SIZE_MAX))
        return false;
    if (session != NULL && session->directory_version > version)
        version = session->directory_version;
    cluster_print(connection->front, cluster);
    front_print(out, "%s-%llu", cluster, (unsigned long long)version);
    floor_print(out, 0, floor_of_default(connection));
    for (uint32_t i = 0; i < count; i++)
        if (session->floors[i].group != 0 &&
            !read_session_is_gone(connection->front, session, session->floors[i].group))
            floor_print(out, session->floors[i].group, session->floors[i].index);
    if (session != NULL && session->has_forgotten)
        front_print(out, "-x");
    checksum_print(span_from(buffer_span(out), begin), checksum);
    return buffer_append(out, checksum, CHECKSUM_SIZE);
}

/* ---- reading ---- */

static struct span take_until(struct span *text, char separator)
{
    struct span piece = {text->data, 0};
    while (piece.size < text->size && text->data[piece.size] != (uint8_t)separator)
        piece.size++;
    *text = span_from(*text, piece.size + 1);
    return piece;
}

static bool floor_parse(struct span text, struct read_floor *out)
{
    uint64_t group;
    if (!front_number(take_until(&text, '.'), &group) || group > UINT32_MAX)
        return false;
    *out = (struct read_floor){.group = (uint32_t)group, .index = NODE_INDEX_UNKNOWN};
    return front_same(text, "x") || front_number(text, &out->index);
}

/* `text` is what stands between the cluster and the checksum. `out` has room for a floor behind each dash. */
static bool session_parse(struct span text, struct read_session *out)
{
    if (!front_number(take_until(&text, '-'), &out->directory_version))
        return false;
    while (text.size > 0 && !front_same(text, "x")) {
        struct read_floor *floor = &out->floors[out->count++];
        if (!floor_parse(take_until(&text, '-'), floor) || (out->count > 1 && floor[-1].group >= floor->group))
            return false;
    }
    out->has_forgotten = text.size > 0;
    return true;
}

static void merge(struct connection *connection, const struct read_session *taken)
{
    struct read_session *session = read_session_of(connection);
    if (session == NULL)
        return;
    read_session_prune(connection);
    if (taken->directory_version > node_directory(connection->front->node)->version)
        session->version_taken_ns = freshness_clock_ns(connection->front);
    if (taken->directory_version > session->directory_version)
        session->directory_version = taken->directory_version;
    for (uint32_t i = 0; i < session->count; i++)
        if (read_session_floor(taken, session->floors[i].group) == NODE_INDEX_UNKNOWN)
            session->floors[i].index = NODE_INDEX_UNKNOWN;
    for (uint32_t i = 0; i < taken->count; i++)
        if (!read_session_is_gone(connection->front, taken, taken->floors[i].group))
            read_session_claim(connection, taken->floors[i].group, taken->floors[i].index);
    connection->session->has_forgotten |= taken->has_forgotten;
}

/* NULL, or the error for a token whose size, checksum or cluster is wrong. */
static const char *check_frame(const struct front *front, struct span token)
{
    char cluster[CLUSTER_SIZE + 1], checksum[CHECKSUM_SIZE + 1];
    if (token.size > TOKEN_SIZE_MAX)
        return "ERR a session token has at most 256 KiB; pass on the reply of CLIENT TOKEN unchanged";
    if (token.size <= CLUSTER_SIZE + CHECKSUM_SIZE || token.data[CLUSTER_SIZE] != '-')
        return malformed;
    checksum_print(span_of(token.data, token.size - CHECKSUM_SIZE), checksum);
    if (memcmp(token.data + token.size - CHECKSUM_SIZE, checksum, CHECKSUM_SIZE) != 0)
        return malformed;
    cluster_print(front, cluster);
    return memcmp(token.data, cluster, CLUSTER_SIZE) == 0
               ? NULL
               : "ERR the session token is of another cluster, or from before a restore or a promotion; begin a new "
                 "session without it";
}

const char *session_token_take(struct connection *connection, struct span token)
{
    struct front *front = connection->front;
    const char *error = check_frame(front, token);
    if (error != NULL)
        return error;
    struct span text = span_of(token.data + CLUSTER_SIZE + 1, token.size - CLUSTER_SIZE - 1 - CHECKSUM_SIZE);
    size_t dashes = 0;
    for (size_t i = 0; i < text.size; i++)
        dashes += text.data[i] == '-';
    if (dashes > UINT16_MAX)
        return malformed;
    struct read_session *taken = heap_alloc_zero(front->heap, sizeof *taken + dashes * sizeof *taken->floors);
    if (taken == NULL)
        return "OOM no memory left to hold the request";
    bool good = session_parse(text, taken);
    if (good)
        merge(connection, taken);
    heap_free(front->heap, taken);
    return good ? NULL : malformed;
}
