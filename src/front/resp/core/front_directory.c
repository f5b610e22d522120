/* What the commands that change the directory share (front_directory.h). */
#include "front/resp/core/front_directory.h"

#include "base/hex.h"
#include "base/sorted.h"
#include "front/resp/core/front_text.h"
#include "node/capabilities.h"
#include "service/directory/kv_groups.h"

bool front_group_name(struct span text, char out[DIRECTORY_TEXT_SIZE_MAX + 1])
{
    if (text.size == 0 || text.size > DIRECTORY_TEXT_SIZE_MAX || memchr(text.data, 0, text.size) != NULL)
        return false;
    memcpy(out, text.data, text.size);
    out[text.size] = '\0';
    return true;
}

bool front_group_has_directory(const struct front_call *call)
{
    struct node_group_status status;
    /* A gateway holds none, and asks members that do. */
    return node_group_status(call->front->node, 0, &status) &&
           (status.spec->service == &kv_groups_service || !node_can(call->front->node)->keep_data);
}

enum front_outcome front_group_update(struct front_call *call, bool (*encode)(struct buffer *out, const void *context),
                                      const void *context)
{
    struct connection *connection = call->connection;
    struct node *node = call->front->node;
    if (!front_may_submit(connection, 0, false))
        return FRONT_STALL;
    struct buffer *bundle = node_request_begin(node, 0, false);
    bool ok = encode(bundle, context);
    uint32_t sequence = ok ? connection_slot_add(connection, SLOT_UPDATE, MEANING_WRITE, &ok) : 0;
    if (!ok) {
        node_request_abandon(node, 0, false);
        return front_group_error(call, "OOM no memory left to hold the request");
    }
    node_request_commit(node, 0, false, connection_cookie(connection, sequence));
    front_submitted(connection, 0, true);
    return FRONT_DONE;
}

bool front_group_node(struct span word, uint32_t *node)
{
    uint64_t number;
    if (!front_number(word, &number) || number == 0 || number > DIRECTORY_CLIENT_NODE_MAX)
        return false;
    *node = (uint32_t)number;
    return true;
}

bool front_group_key(struct span word, uint8_t key[DIRECTORY_KEY_SIZE])
{
    if (word.size != (size_t)2 * DIRECTORY_KEY_SIZE)
        return false;
    for (size_t i = 0; i < DIRECTORY_KEY_SIZE; i++) {
        int byte = hex_byte(word.data + 2 * i);
        if (byte < 0)
            return false;
        key[i] = (uint8_t)byte;
    }
    return true;
}

const char *front_group_members(struct span text, uint32_t members[DIRECTORY_MEMBERS_MAX], uint32_t *count)
{
    *count = 0;
    while (text.size > 0) {
        const uint8_t *comma = memchr(text.data, ',', text.size);
        size_t size = comma != NULL ? (size_t)(comma - text.data) : text.size;
        uint64_t node;
        if (!front_number(span_of(text.data, size), &node) || node == 0 || node > UINT32_MAX ||
            (comma != NULL && size + 1 == text.size))
            return "ERR MEMBERS are node ids with commas between, such as 1,2,3";
        if (*count == DIRECTORY_MEMBERS_MAX)
            return "ERR a group has at most 16 members";
        sorted_insert(members, (*count)++, (uint32_t)node, listed > added);
        text = comma != NULL ? span_of(text.data + size + 1, text.size - size - 1) : (struct span){0};
    }
    return NULL;
}

const char *front_group_service(const struct front *front, const struct group_spec *spec)
{
    if (spec->served_by == NULL)
        return spec->service->name;
    if (spec->group == 0)
        return kv_groups_service.name; /* it has a directory */
    const struct directory_group *listed = directory_find_number(node_directory(front->node), spec->group);
    return listed != NULL ? listed->service : spec->service->name;
}
