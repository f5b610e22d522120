/* GROUP.CREATE, as far as the programs that are present decide: is there such a protocol and service, do they suit one
 * another and the number of members, is it allowed. What the replicated state decides (names, prefixes, limits) is
 * checked where the command is delivered (service/directory/kv_groups.h). */
#include "front/resp/shards/all_shards.h"
#include "front/resp/shards/shard_prefix.h"
#include "front/resp/core/front_directory.h"
#include "front/resp/core/front_text.h"
#include "front/resp/members/membership.h"
#include "front/resp/topics/topics.h"
#include "node/capabilities.h"
#include "protocol/consensus/shared/lease.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "service/register/register.h"
#include "service/registry.h"

static const char usage[] =
    "ERR syntax error; it is GROUP.CREATE name PROTOCOL name [K k] [MEMBERS 1,2,3] [PREFIX p:] [SERVICE kv] "
    "[WITH setting value]..., or name SERVICE topic PREFIX p: [ORDER causal]";

/* What GROUP.CREATE asks for, and its specification as far as it can be checked here. */
struct wish {
    struct span name, protocol, service, prefix, members_text;
    bool has_k;
    uint64_t k;
    uint32_t members[DIRECTORY_MEMBERS_MAX];
    char texts[3][DIRECTORY_TEXT_SIZE_MAX + 1];
    char settings[SETTINGS_SIZE];
    struct group_spec spec;
};

/* ---- reading the words ---- */

static const char *read_setting(struct front *front, struct wish *wish, struct span name, struct span value)
{
    const char *why = settings_add(wish->settings, name, value);
    if (why == NULL)
        return NULL;
    buffer_clear(&front->text);
    front_print(&front->text, "ERR %s", why);
    return front_error_text(front);
}

/* The service of a group for which none is named. */
static struct span usual_service(struct span protocol_name)
{
    char name[DIRECTORY_TEXT_SIZE_MAX + 1];
    const struct protocol *protocol = front_group_name(protocol_name, name) ? protocol_find(name) : NULL;
    return span_string(protocol != NULL && protocol->traits.reads == READS_WITH_BYTES ? register_service.name : "kv");
}

static const char *read_words(const struct front_call *call, struct wish *wish)
{
    wish->name = call_argument(call, 1);
    for (uint32_t i = 2; i < call->words.count; i += 2) {
        if (i + 1 == call->words.count)
            return usage;
        struct span word = call_argument(call, i), value = call_argument(call, i + 1);
        if (front_same(word, "WITH") && i + 2 < call->words.count) {
            const char *error = read_setting(call->front, wish, value, call_argument(call, ++i + 1));
            if (error != NULL)
                return error;
        } else if (front_same(word, "PROTOCOL"))
            wish->protocol = value;
        else if (front_same(word, "SERVICE"))
            wish->service = value;
        else if (front_same(word, "MEMBERS"))
            wish->members_text = value;
        else if (front_same(word, "PREFIX") && value.size > 0)
            wish->prefix = value;
        else if (front_same(word, "K") && front_number(value, &wish->k) && wish->k <= UINT32_MAX)
            wish->has_k = true;
        else
            return usage;
    }
    if (wish->service.data == NULL)
        wish->service = usual_service(wish->protocol);
    return wish->protocol.size > 0 ? NULL : usage;
}

/* The directory takes only the voters and followers of `default`, and knows nothing of its other seats. */
static const char *check_seat(struct front *front, uint32_t id, const char *group)
{
    struct cluster_node listed;
    if (!node_cluster_node(front->node, id, &listed) || listed.ready)
        return NULL;
    if ((listed.seat.flags & SEAT_FOLLOWS) != 0)
        return "TRYAGAIN one of these members has not finished joining the cluster; start it, or wait for it";
    buffer_clear(&front->text);
    if ((listed.seat.flags & SEAT_LEAVES) != 0)
        front_print(&front->text, "ERR node %u is leaving the cluster; leave it out", id);
    else
        front_print(&front->text,
                    "ERR node %u is a learner, and a new group cannot begin with one. Run `lockstep member add %u` "
                    "first, or create the group without it and run `lockstep member add %u --group %s`",
                    id, id, id, group);
    return front_error_text(front);
}

static const char *check_members(struct front *front, const struct wish *wish)
{
    const char *error = NULL;
    for (uint32_t i = 0; i < wish->spec.member_count; i++)
        if (node_is_replica(front->node, wish->members[i]))
            return "ERR one of these members is a replica, which gets no vote; leave it out";
    for (uint32_t i = 0; error == NULL && i < wish->spec.member_count; i++)
        error = check_seat(front, wish->members[i], wish->spec.name);
    return error;
}

/* Without a text they are those of `default`. */
static const char *read_members(const struct front *front, struct wish *wish)
{
    struct roster roster;
    wish->spec.members = wish->members;
    if (front_members_change(front, 0)) /* it could get a node that is about to go */
        return "TRYAGAIN the members of the cluster are being changed; wait for that, or give it up with `lockstep "
               "member cancel`";
    if (wish->members_text.size > 0)
        return front_group_members(wish->members_text, wish->members, &wish->spec.member_count);
    if (!node_roster(front->node, 0, &roster))
        return "ERR the cluster has more nodes than a group may have members (16): name some with MEMBERS";
    wish->spec.member_count = roster_list(&roster, SEAT_MEMBER, wish->members);
    return NULL;
}

/* ---- checking ---- */

/* Ends an error that lists what there is. */
static const char *end_list(struct front *front)
{
    if (lessons_missing() != NULL)
        front_print(&front->text, ". %s", lessons_missing());
    return front_error_text(front);
}

static const char *unknown_protocol(struct front *front, const char *name)
{
    buffer_clear(&front->text);
    front_print(&front->text, "ERR there is no protocol '%s'; there are:", name);
    for (const struct protocol *const *at = protocol_registry(); *at != NULL; at++)
        if ((*at)->maturity == MATURITY_PRODUCTION || front->options.lab)
            front_print(&front->text, " %s", (*at)->name);
    return end_list(front);
}

static const char *unknown_service(struct front *front, const char *name)
{
    buffer_clear(&front->text);
    front_print(&front->text, "ERR there is no service '%s' for groups; there are:", name);
    for (const struct service *const *at = service_registry(); *at != NULL; at++)
        if (*at != &kv_groups_service)
            front_print(&front->text, " %s", (*at)->name);
    return end_list(front);
}

/* May this protocol be used here at all? First what no option changes. */
static const char *check_protocol(struct front *front, const struct group_spec *first, const struct protocol *protocol)
{
    buffer_clear(&front->text);
    if (protocol->masks > MASKS_TIMING && first->protocol->masks < protocol->masks) {
        front_print(&front->text,
                    "ERR protocol %s masks %s failures, but the group default, which decides what groups there are, "
                    "runs %s and masks %s failures only: a single malicious member of it could drop the group or "
                    "redirect its keys. Begin a cluster whose default masks them too: lockstep up --protocol %s, or "
                    "--protocol %s for each server",
                    protocol->name, failure_model_name(protocol->masks), first->protocol->name,
                    failure_model_name(first->protocol->masks), protocol->name, protocol->name);
        return front_error_text(front);
    }
    if (protocol->maturity == MATURITY_LAB && !front->options.lab) {
        front_print(&front->text,
                    "ERR protocol %s is of lab maturity: it is there to be studied. Servers started with --lab yes "
                    "take it",
                    protocol->name);
        return front_error_text(front);
    }
    return NULL;
}

static const char *check_spec(struct front *front, struct wish *wish)
{
    struct group_spec *spec = &wish->spec;
    spec->settings = wish->settings;
    spec->k = protocol_faults_masked(spec->protocol, spec->member_count);
    spec->k = wish->has_k ? (uint32_t)wish->k : settings_most_faults(spec);
    /* Who asks for a protocol that masks liars means to mask one at least: a group that masks none is to be asked for.
     */
    bool too_few = !wish->has_k && spec->k == 0 && spec->protocol->masks == MASKS_ARBITRARY;
    if (too_few)
        spec->k = 1;
    spec->self = spec->members[0];
    char why[256];
    if (spec_check(spec, why, sizeof why) == 0)
        return NULL;
    buffer_clear(&front->text);
    front_print(&front->text, "ERR %s%s", why, too_few ? "; with K 0 it is created and masks none" : "");
    return front_error_text(front);
}

/* Heartbeats are an option of each node, so the protocol cannot check this itself. */
static const char *check_lease(const struct group_spec *first, const struct wish *wish)
{
    if (lease_length_ns(wish->settings) < 2 * first->tuning.heartbeat_ns)
        return "ERR a lease must be at least twice the heartbeat, since heartbeats renew it; give a longer one";
    return NULL;
}

static const char *check_node(const struct front_call *call)
{
    if (!node_can(call->front->node)->change_cluster)
        return "ERR a gateway creates no groups, for it does not know what its cluster can host; ask one of the nodes";
    if (!front_group_has_directory(call))
        return "ERR this node has no directory of groups: its group default was not made by lockstep server";
    return NULL;
}

static const char *check(struct front_call *call, struct wish *wish)
{
    struct front *front = call->front;
    struct node_group_status status;
    (void)node_group_status(front->node, 0, &status);
    const char *error = read_words(call, wish);
    if (error != NULL)
        return error;
    if (!front_group_name(wish->name, wish->texts[0]) || !front_group_name(wish->protocol, wish->texts[1]) ||
        !front_group_name(wish->service, wish->texts[2]))
        return "ERR names are 1 to 31 letters, digits and any of - _ . +";
    wish->spec.name = wish->texts[0];
    wish->spec.protocol = protocol_find(wish->texts[1]);
    wish->spec.service = service_find(wish->texts[2]);
    if (wish->spec.protocol == NULL)
        return unknown_protocol(front, wish->texts[1]);
    if (wish->spec.service == NULL || wish->spec.service == &kv_groups_service)
        return unknown_service(front, wish->texts[2]);
    error = read_members(front, wish);
    if (error == NULL)
        error = check_members(front, wish);
    if (error == NULL)
        error = check_protocol(front, status.spec, wish->spec.protocol);
    if (error == NULL)
        error = check_spec(front, wish);
    const struct protocol *protocol = wish->spec.protocol;
    if (error == NULL && protocol->settings == lease_settings && wish->settings[0] != '\0')
        error = check_lease(status.spec, wish);
    return error;
}

/* ---- handing in ---- */

static bool encode(struct buffer *out, const void *context)
{
    const struct wish *wish = context;
    const struct group_spec *spec = &wish->spec;
    bool has_settings = wish->settings[0] != '\0';
    char with[sizeof KV_GROUPS_WITH + SETTINGS_SIZE] = KV_GROUPS_WITH;
    strcat(with, wish->settings);
    size_t at = command_begin(out, OP_GROUP_CREATE, 0, 5 + spec->member_count + has_settings);
    uint8_t number[4];
    store_u32(number, spec->k);
    bool ok = at != SIZE_MAX && command_argument(out, wish->name) && command_argument(out, wish->protocol) &&
              command_argument(out, wish->service) && command_argument(out, wish->prefix) &&
              command_argument(out, span_of(number, sizeof number));
    for (uint32_t i = 0; ok && i < spec->member_count; i++) {
        store_u32(number, spec->members[i]);
        ok = command_argument(out, span_of(number, sizeof number));
    }
    if (ok && has_settings)
        ok = command_argument(out, span_string(with));
    if (ok)
        command_end(out, at);
    return ok;
}

enum front_outcome front_group_create(struct front_call *call)
{
    struct wish wish = {.has_k = false};
    const char *error = check_node(call);
    if (error == NULL && topic_is_wished(call))
        return topic_create(call);
    if (error != NULL || (error = check(call, &wish)) != NULL)
        return front_group_error(call, error);
    if (wish.prefix.size > 0 &&
        (front_has_shards(call->front) || directory_owner(node_directory(call->front->node), wish.prefix) != NULL))
        return shard_prefix_create(call, wish.prefix, encode, &wish);
    return front_group_update(call, encode, &wish);
}
