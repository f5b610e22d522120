/* What clients get of the directory of groups: names, cards, enrolled clients. */
#include "base/hex.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/groups/groups_state.h"
#include "front/resp/members/membership.h"
#include "front/resp/topics/topics.h"
#include "node/capabilities.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"

static void put_text(struct buffer *reply, const char *name, const char *text)
{
    (void)reply_bulk(reply, span_string(name));
    (void)reply_bulk(reply, span_string(text));
}

static void put_number(struct buffer *reply, const char *name, uint64_t number)
{
    (void)reply_bulk(reply, span_string(name));
    (void)reply_integer(reply, (int64_t)number);
}

/* What a group's card says beside its protocol's properties. */
struct card {
    const char *name, *protocol, *service, *settings;
    uint32_t number, k, member_count;
    const uint32_t *members;
    struct span prefix;
    const char *around; /* the group that owns the keys around the prefix */
};

static void put_protocol(struct buffer *reply, const struct protocol *protocol)
{
    put_text(reply, "order", protocol != NULL ? order_name(protocol->order) : "unknown");
    put_text(reply, "atomic", protocol == NULL ? "unknown" : protocol->atomic ? "yes" : "no");
    put_text(reply, "durable", protocol == NULL ? "unknown" : protocol->durable ? "yes" : "no");
    put_text(reply, "masks", protocol != NULL ? failure_model_name(protocol->masks) : "unknown");
    put_text(reply, "members-needed", protocol != NULL ? members_for_k_name(protocol->members_for_k) : "unknown");
    put_text(reply, "maturity", protocol != NULL ? maturity_name(protocol->maturity) : "unknown");
    put_text(reply, "acknowledgement",
             protocol != NULL && protocol->durable
                 ? "executed, and stored by members enough to survive k faults"
                 : "executed; what members store is not promised to survive");
}

/* Role and orderer are what this node's member says; a gateway has none of any group. */
static void put_here(struct front *front, uint32_t number, struct buffer *reply)
{
    struct node_group_status status = {0};
    bool gateway = route_is_gateway(&front->access);
    bool here = !gateway && node_hosts(front->node, number) && node_group_status(front->node, number, &status);
    put_text(reply, "role", here ? status.member.role : "no member on this node");
    put_number(reply, "orderer", here ? status.member.orderer : 0);
    buffer_clear(&front->text);
    front_print(&front->text, "%s %u", gateway ? "gateway" : "node", node_id(front->node));
    (void)reply_bulk(reply, span_string("answered-by"));
    (void)reply_bulk(reply, buffer_span(&front->text));
}

/* The card names the founders. */
static void put_members(const struct front *front, const struct card *card, struct buffer *reply)
{
    struct roster roster;
    uint32_t present[ROSTER_MEMBERS_MAX];
    bool changed = node_roster(front->node, card->number, &roster) && roster.instance > 0;
    uint32_t count = changed ? roster_list(&roster, SEAT_MEMBER, present) : card->member_count;
    put_number(reply, "k", changed ? roster.k : card->k);
    (void)reply_bulk(reply, span_string("members"));
    (void)reply_array(reply, count);
    for (uint32_t i = 0; i < count; i++)
        (void)reply_integer(reply, changed ? present[i] : card->members[i]);
}

static void put_card(struct front *front, const struct card *card, struct buffer *reply)
{
    (void)reply_map(reply, 19);
    put_text(reply, "name", card->name);
    put_number(reply, "number", card->number);
    put_text(reply, "protocol", card->protocol);
    put_text(reply, "service", card->service);
    put_members(front, card, reply);
    (void)reply_bulk(reply, span_string("prefix"));
    (void)reply_bulk(reply, card->prefix);
    put_text(reply, "within", card->around);
    put_protocol(reply, protocol_find(card->protocol));
    put_here(front, card->number, reply);
    put_text(reply, "settings", card->settings != NULL ? card->settings : "");
}

/* What a gateway's own specification of it names is how it asks, not what is asked. */
static void put_default(struct front *front, struct buffer *reply)
{
    struct node_group_status status = {0};
    (void)node_group_status(front->node, 0, &status);
    const struct group_spec *spec = status.spec;
    bool asks = spec->served_by != NULL;
    const struct protocol *protocol = group_protocol(spec);
    struct card card = {.name = spec->name,
                        .protocol = protocol->name,
                        .service = front_group_service(front, spec),
                        .settings = spec->settings,
                        .k = asks ? protocol_faults_masked(protocol, spec->member_count) : spec->k,
                        .member_count = spec->member_count,
                        .members = spec->members,
                        .around = ""};
    put_card(front, &card, reply);
}

static void put_info(struct front *front, const struct directory *directory, const char *name, struct buffer *reply)
{
    const struct directory_group *group = directory_find(directory, span_string(name));
    struct topic topic;
    if (strcmp(name, "default") == 0) {
        put_default(front, reply);
    } else if (kv_topic_named(node_topics(front->node), span_string(name), &topic)) {
        topic_put_card(front, &topic, reply);
    } else if (group == NULL) {
        (void)reply_error(reply, "ERR there is no group of that name; GROUP.LIST names those that there are");
    } else {
        const struct directory_group *around = directory_around(directory, group);
        const char *owner = around != NULL ? around->name : group->prefix_size > 0 ? "default" : "";
        struct node_group_status first = {0};
        (void)node_group_status(front->node, 0, &first);
        struct card card = {.name = group->name,
                            .protocol = group->protocol,
                            .service = group->service,
                            .settings = directory_is_shard(group) ? first.spec->settings : group->settings,
                            .number = group->number,
                            .k = group->k,
                            .member_count = group->member_count,
                            .members = group->members,
                            .prefix = span_of(group->prefix, group->prefix_size),
                            .around = owner};
        put_card(front, &card, reply);
    }
}

/* A member answers with the directory of its own state, in which the topics are too. */
static void put_list(const struct directory *directory, struct kv *topics, struct buffer *reply)
{
    uint64_t topic_count = kv_topic_count(topics);
    (void)reply_array(reply, 1 + directory->count + topic_count);
    (void)reply_bulk(reply, span_string("default"));
    for (uint32_t i = 0; i < directory->count; i++)
        (void)reply_bulk(reply, span_string(directory->groups[i].name));
    for (uint64_t rank = 0; rank < topic_count; rank++)
        (void)reply_bulk(reply, kv_topic_at(topics, rank).name);
}

static void put_clients(const struct directory *directory, struct buffer *reply)
{
    (void)reply_array(reply, directory->client_count);
    for (uint32_t i = 0; i < directory->client_count; i++) {
        const struct directory_client *client = &directory->clients[i];
        char text[2 * DIRECTORY_KEY_SIZE];
        hex_write(text, span_of(client->key, DIRECTORY_KEY_SIZE));
        (void)reply_array(reply, 2);
        (void)reply_integer(reply, client->node);
        (void)reply_bulk(reply, span_of(text, directory_client_has_key(client) ? sizeof text : 0));
    }
}

struct span front_group_answer(struct connection *connection, struct span value, enum slot_meaning meaning)
{
    struct front *front = connection->front;
    struct directory directory;
    struct span bytes = resp_bulk(value);
    directory_init(&directory, front->heap);
    if (directory_next_number(bytes) == 0)
        return value; /* an error */
    if (!directory_decode(bytes, &directory))
        return span_string("-OOM no memory left for the answer\r\n");
    struct buffer *reply = &front->value;
    buffer_clear(reply);
    if (meaning == MEANING_GROUP_INFO)
        put_info(front, &directory, groups_client_of(connection)->asked_group, reply);
    else if (meaning == MEANING_GROUP_CLIENTS)
        put_clients(&directory, reply);
    else
        put_list(&directory, node_topics(front->node), reply);
    directory_free(&directory);
    return buffer_span(reply);
}
