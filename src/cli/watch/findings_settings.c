/* Findings about settings that hurt (findings.h): by themselves, as things are now, or beside another node's. */
#include <math.h>
#include <string.h>

#include "cli/watch/quorums.h"
#include "cli/watch/remedies.h"
#include "cli/watch/survey.h"
#include "cli/watch/tally.h"
#include "host/real/host.h"
#include "service/broker/broker.h"
#include "service/names/names.h"

static const double NEARLY = 0.9;
static const double FULL = 0.97;
static const double TINY_BYTES = 1 << 20; /* a lower limit leaves hardly any room even in an empty group */
static const double ALIKE = 1 + 1.0 / 64; /* what nodes with the same memory allow a group can differ a little */
/* Parts of a node's memory limit: what its data may take, and a maxmemory that lets eviction begin before that. */
static const double DATA_SHARE = 1.0 / 2, SAFE_SHARE = 3.0 / 8;

static struct phrase as_milliseconds(double us)
{
    return phrase_of("%.0fms", ceil(us / 1000));
}

static struct phrase as_megabytes(double bytes)
{
    return phrase_of("%.0fmb", ceil(bytes / 0x1p20));
}

static void look_at_request_timeout(const struct exam *exam, const json_t *node, uint32_t id)
{
    double election_us = figure(node, "settings.election_timeout_us");
    double request_us = figure(node, "settings.request_timeout_us");
    if (!(request_us < 2 * election_us))
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_REQUEST_TIMEOUT, id,
                          "request-timeout of node %u is %s, but with an election-timeout of %s a failover can take "
                          "longer: its clients get errors instead of a pause\nRaise --request-timeout to %s, or lower "
                          "--election-timeout.",
                          id, amount_of_us(request_us).text, amount_of_us(election_us).text,
                          amount_of_us(4 * election_us).text)};
    remedy_begin(advice, "To raise it");
    step_restart(advice, node, SETTINGS("request-timeout", as_milliseconds(4 * election_us).text));
}

static void look_at_election_timeout(const struct exam *exam, const json_t *node, uint32_t id)
{
    double election_us = figure(node, "settings.election_timeout_us");
    const json_t *slowest = node;
    FOR_EACH (other, exam->nodes)
        if (!figure_holds(other, "gateway") &&
            figure(other, "settings.heartbeat_us") > figure(slowest, "settings.heartbeat_us"))
            slowest = other;
    double heartbeat_us = figure(slowest, "settings.heartbeat_us");
    if (figure_holds(node, "gateway") || !(election_us < 2 * heartbeat_us))
        return;
    struct advice advice = {
        exam,
        finding_add(exam, FINDING_ELECTION_TIMEOUT, id,
                    "election-timeout of node %u is %s, but the heartbeat of node %u is %s: as a leader that one "
                    "is taken for dead\nGive all nodes the same --heartbeat and --election-timeout.",
                    id, amount_of_us(election_us).text, figure_id(slowest, "node"), amount_of_us(heartbeat_us).text)};
    remedy_begin(advice, "To give node %u the timing of node %u", figure_id(slowest, "node"), id);
    step_restart(advice, slowest,
                 SETTINGS("heartbeat", as_milliseconds(figure(node, "settings.heartbeat_us")).text, "election-timeout",
                          as_milliseconds(election_us).text));
}

/* That of its container, or of --memory-limit. An older release tells only the size of its machine. */
static double memory_of(const json_t *node)
{
    return fmin(figure(node, "settings.memory_limit_bytes"), figure(node, "info.total_system_memory"));
}

static bool holds_data(const json_t *node)
{
    return survey_answered(node) && !figure_holds(node, "gateway");
}

/* The highest maxmemory that fits every node. */
static double safe_maxmemory(const json_t *nodes)
{
    double memory = INFINITY;
    FOR_EACH (node, nodes)
        if (holds_data(node))
            memory = fmin(memory, memory_of(node));
    return SAFE_SHARE * memory;
}

/* With shards, or with groups on some of the nodes, they hold different amounts. */
static double most_data(const json_t *nodes)
{
    double bytes = 0;
    FOR_EACH (node, nodes)
        if (holds_data(node))
            bytes = fmax(bytes, figure(node, "info.used_memory_dataset"));
    return bytes;
}

static void set_maxmemory_everywhere(struct advice advice, double bytes)
{
    FOR_EACH (node, advice.exam->nodes)
        if (holds_data(node))
            step_set(advice, node, "maxmemory", as_megabytes(bytes).text);
}

static void look_at_memory_limit(const struct exam *exam, const json_t *node, uint32_t id)
{
    double limit = figure(node, "info.maxmemory"), memory = memory_of(node);
    if (!(limit > memory || (limit == 0 && figure(node, "info.used_memory_rss") > NEARLY * memory)))
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_MAXMEMORY_ABOVE_LIMIT, id,
                          "maxmemory of node %u is %s, but its machine, container or --memory-limit allows the whole "
                          "process only %s\nLower maxmemory to less than half of that, or give the node more memory.",
                          id, limit > 0 ? amount_of_bytes(limit).text : "not set", amount_of_bytes(memory).text)};
    double safe = safe_maxmemory(exam->nodes), held = most_data(exam->nodes);
    if (held > safe)
        remedy_begin(advice, "If keys may be evicted, or writes refused, until %s of data have shrunk to %s",
                     amount_of_bytes(held).text, amount_of_bytes(safe).text);
    else
        remedy_begin(advice, "To lower it on all nodes");
    set_maxmemory_everywhere(advice, safe);
}

static void advise_on_memory(struct advice advice, const json_t *node)
{
    const json_t *nodes = advice.exam->nodes;
    double wanted = fmax(2 * most_data(nodes), 0x1p24);
    if (wanted <= safe_maxmemory(nodes)) {
        remedy_begin(advice, "If all data must stay");
        set_maxmemory_everywhere(advice, wanted);
    } else {
        double memory = fmax(wanted / SAFE_SHARE, HOST_MEMORY_ENOUGH);
        remedy_begin(advice, "If all data must stay, first give each machine or container %s of memory for its node",
                     amount_of_bytes(memory).text);
        FOR_EACH (other, nodes) {
            if (!holds_data(other))
                continue;
            step_restart(advice, other,
                         SETTINGS("memory-limit", as_megabytes(memory).text, "maxmemory", as_megabytes(wanted).text));
            step_lockstep(advice, "status --wait 10m");
        }
    }
    remedy_begin(advice, "If the data is a cache, from which any key may be evicted");
    step_set(advice, node, "maxmemory-policy", "allkeys-lru");
    if (!figure_holds(node, "info.maxmemory"))
        set_maxmemory_everywhere(advice, safe_maxmemory(nodes));
}

/* Is the group full at a limit or cap of this node, although another member allows more? */
static bool holds_back(const json_t *nodes, const json_t *own)
{
    double most = figure(own, "bytes_max");
    if (!(figure(own, "bytes") > FULL * most && figure(own, "own_bytes_max") <= ALIKE * most))
        return false;
    FOR_EACH (id, figure_at(own, "member_ids"))
        if (figure(group_at(figure_find(nodes, "node", id_in(id)), own), "own_bytes_max") > ALIKE * most)
            return true;
    return false;
}

static struct phrase groups_held_back(const json_t *nodes, const json_t *node)
{
    json_t *groups = json_array();
    FOR_EACH (own, figure_at(node, "groups"))
        if (figure_holds(own, "member") && holds_back(nodes, own))
            json_array_append(groups, (json_t *)own);
    struct phrase clause = {""};
    if (json_array_size(groups) > 0)
        phrase_add(&clause, "; it also limits %s, whose writes get OOM at all nodes", tally_groups(groups).text);
    json_decref(groups);
    return clause;
}

static void look_at_memory_used(const struct exam *exam, const json_t *node, uint32_t id)
{
    double limit = figure(node, "info.maxmemory"), used = figure(node, "info.used_memory_dataset");
    bool by_maxmemory = limit > 0 && !(limit > memory_of(node));
    bool evicts = limit > 0 && strcmp(figure_text(node, "info.maxmemory_policy"), "noeviction") != 0;
    if (!by_maxmemory)
        limit = DATA_SHARE * memory_of(node);
    /* Without maxmemory it is the groups that refuse writes, each at its own limit. */
    bool full = figure_holds(node, "memory_full") || (!by_maxmemory && !evicts && used > FULL * limit);
    if (!full && (evicts || !(used > NEARLY * limit)))
        return;
    json_t *finding = finding_add(exam, full ? FINDING_MEMORY_FULL : FINDING_MEMORY_NEARLY_FULL, id,
                                  "node %u has room for %s of data (%s), holds %s, and evicts nothing: %s writes "
                                  "get OOM%s\nRaise maxmemory, delete keys, or choose a maxmemory-policy.",
                                  id, amount_of_bytes(limit).text, by_maxmemory ? "maxmemory" : "half of its memory",
                                  amount_of_bytes(used).text, full ? "its" : "at the limit",
                                  groups_held_back(exam->nodes, node).text);
    advise_on_memory((struct advice){exam, finding}, node);
}

static void look_at_memory_of_others(const struct exam *exam, const json_t *node, uint32_t id)
{
    double limit = figure(node, "info.maxmemory");
    if (figure_at(node, "shards") != NULL) /* the nodes hold different data */
        return;
    FOR_EACH (other, limit > 0 ? exam->nodes : NULL) {
        double others = figure(other, "info.maxmemory");
        if (!holds_data(other) || !(others == 0 || others > limit))
            continue;
        struct advice advice = {
            exam, finding_add(exam, FINDING_MAXMEMORY_DIFFERS, id,
                              "maxmemory of node %u is %s, but node %u lets in more, and all hold the same data\n"
                              "Give all nodes the same maxmemory.",
                              id, amount_of_bytes(limit).text, figure_id(other, "node"))};
        remedy_begin(advice, "To use the value of node %u", figure_id(other, "node"));
        step_set(advice, node, "maxmemory", amount_of_count(others).text);
        return;
    }
}

/* The maxmemory with which any member was started limits these groups at all nodes, whatever CONFIG SET does later. */
static bool is_limited_by_start(const json_t *group)
{
    const char *service = figure_text(group, "service");
    bool is_member = figure_holds(group, "member");
    return is_member && (strcmp(service, NAMES_SERVICE) == 0 || strcmp(service, BROKER_SERVICE) == 0);
}

static void look_at_maxmemory_of_start(const struct exam *exam, const json_t *node, uint32_t id)
{
    double limit = figure(node, "settings.maxmemory");
    FOR_EACH (group, limit > 0 ? figure_at(node, "groups") : NULL) {
        double bytes = figure(group, "bytes");
        if (!is_limited_by_start(group) || !(bytes > NEARLY * limit || limit < TINY_BYTES))
            continue;
        struct advice advice = {
            exam,
            finding_add(exam, bytes > FULL * limit ? FINDING_MEMORY_FULL : FINDING_MEMORY_NEARLY_FULL, id,
                        "node %u was started with a maxmemory of %s, which limits group %s at all nodes, and "
                        "that group holds %s\n"
                        "Restart the node with a higher --maxmemory; CONFIG SET does not change this limit.",
                        id, amount_of_bytes(limit).text, figure_text(group, "name"), amount_of_bytes(bytes).text)};
        remedy_begin(advice, "To leave only the node's memory as a limit");
        step_restart(advice, node, SETTINGS("maxmemory", "0"));
        step_lockstep(advice, "status --wait 10m");
        return;
    }
}

/* A group's limit is the least that a member allows. If all that are up allow more, it comes from one that is down.
 * Returns the members that are down in that case, and otherwise an empty array. */
static json_t *down_and_limiting(const json_t *nodes, const json_t *group)
{
    json_t *down = json_array();
    FOR_EACH (id, figure_at(group, "member_ids")) {
        const json_t *own = group_at(figure_find(nodes, "node", id_in(id)), group);
        if (node_is_down(nodes, id_in(id))) {
            json_array_append(down, id);
        } else if (!(figure(own, "own_bytes_max") > ALIKE * figure(group, "bytes_max"))) {
            json_array_clear(down);
            return down;
        }
    }
    return down;
}

static void add_limit_of_down(const struct exam *exam, const json_t *groups)
{
    const json_t *first = json_array_get(groups, 0);
    bool full = false;
    FOR_EACH (group, groups)
        if (!full && figure(group, "bytes") > FULL * figure(group, "bytes_max"))
            full = true, first = group;
    json_t *down = down_and_limiting(exam->nodes, first);
    uint32_t id = id_in(json_array_get(down, 0));
    struct advice advice = {
        exam,
        finding_add(exam, full ? FINDING_MEMORY_FULL : FINDING_MEMORY_NEARLY_FULL, id,
                    "the memory of node %s still limits %s although that node is down: %s holds %s of at most "
                    "%s, and writes beyond that get OOM\n"
                    "Start the node with more memory, replace or remove it, or delete keys.",
                    tally_ids(down, " or ").text, tally_groups(groups).text, figure_text(first, "name"),
                    amount_of_bytes(figure(first, "bytes")).text, amount_of_bytes(figure(first, "bytes_max")).text)};
    remedy_begin(advice, "When you have given %s more memory", tally_nodes(down).text);
    FOR_EACH (each, down)
        step_start(advice, id_in(each), NULL);
    if (json_array_size(down) == 1 && others_can_refill_all(exam, id))
        remedy_replace(advice, id, "If it is lost");
    json_decref(down);
}

static void look_at_limits_of_down(const struct exam *exam)
{
    json_t *tally = json_object();
    FOR_EACH (group, exam->groups) {
        if (!(figure(group, "bytes") > NEARLY * figure(group, "bytes_max")))
            continue;
        json_t *down = down_and_limiting(exam->nodes, group);
        if (json_array_size(down) > 0)
            tally_add(tally, tally_ids(down, " ").text, group);
        json_decref(down);
    }
    TALLY_EACH (ids, groups, tally)
        add_limit_of_down(exam, groups);
    json_decref(tally);
}

/* The other settings of the cluster can stand only in a configuration file. */
static bool is_flag(const char *name)
{
    return strcmp(name, "maxmemory") == 0 || strcmp(name, "maxmemory-policy") == 0 || strcmp(name, "etcd-history") == 0;
}

static void add_users_ignored(const struct exam *exam, const json_t *node, uint32_t id)
{
    struct advice advice = {
        exam, finding_add(exam, FINDING_OPTIONS_IGNORED, id,
                          "the users in the options of node %u apply at that node only, and the cluster has none\n"
                          "Give them to the cluster with ACL LOAD at that node, or take them out of its options.",
                          id)};
    remedy_begin(advice, "If all nodes are to have these users");
    step_redis(advice, node, "ACL LOAD");
}

static void look_at_ignored_options(const struct exam *exam, const json_t *node, uint32_t id)
{
    enum { FLAGS_MAX = 3 };
    const char *flags[2 * FLAGS_MAX + 1] = {NULL};
    size_t flag_count = 0;
    struct phrase list = {""};
    FOR_EACH (option, figure_at(node, "ignored_options")) {
        const char *name = figure_text(option, "name"), *kept = figure_text(option, "cluster_value");
        if (strcmp(name, "users") == 0) {
            add_users_ignored(exam, node, id);
            continue;
        }
        phrase_add(&list, "%s%s is %s, not %s", list.text[0] != '\0' ? "; " : "", name, kept,
                   figure_text(option, "value"));
        if (is_flag(name) && flag_count < FLAGS_MAX) {
            flags[2 * flag_count] = name;
            flags[2 * flag_count++ + 1] = kept;
        }
    }
    if (list.text[0] == '\0')
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_OPTIONS_IGNORED, id,
                          "the cluster has kept its settings against the options of node %u: %s\n"
                          "Restart the node without these options, or with the cluster's values. Any other new value "
                          "would change the cluster's.",
                          id, list.text)};
    if (flag_count == 0)
        return;
    remedy_begin(advice, "To give the node the cluster's values");
    step_restart(advice, node, flags);
}

static void look_at_clients(const struct exam *exam, const json_t *node, uint32_t id)
{
    double clients = figure(node, "info.connected_clients"), clients_max = figure(node, "info.maxclients");
    if (!(clients > NEARLY * clients_max))
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_MAXCLIENTS, id,
                          "maxclients of node %u is %.0f, and %.0f are connected\n"
                          "Raise maxclients and ulimit -n, or find who keeps connections open (CLIENT LIST).",
                          id, clients_max, clients)};
    remedy_begin(advice, "If the clients need that many connections");
    step_set(advice, node, "maxclients", amount_of_count(2 * clients_max).text);
}

static void look_at_recording(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (!figure_holds(node, "settings.record"))
        return;
    struct advice advice = {
        exam,
        finding_add(exam, FINDING_RECORDING, id,
                    "record is set at node %u: the recording grows without limit\nRestart it without --record.", id)};
    remedy_begin(advice, "When you have recorded enough");
    step_restart(advice, node, SETTINGS("record", ""));
}

/* One finding for each group, however many nodes and fronts need its name. */
static void look_at_fronts(const struct exam *exam, const json_t *node, uint32_t id, json_t *told)
{
    FOR_EACH (front, figure_at(node, "fronts")) {
        const char *group = figure_text(front, "name_taken");
        if (group[0] == '\0' || json_object_get(told, group) != NULL)
            continue;
        json_object_set_new(told, group, json_true());
        struct advice advice = {
            exam, finding_add(exam, FINDING_NAME_TAKEN, id,
                              "node %u cannot serve %s, because the group %s runs another service\n"
                              "Move that group's keys away and drop it. The node then creates the right group.",
                              id, figure_text(front, "name"), group)};
        remedy_begin(advice, "If all data that is still in the group %s may be deleted", group);
        step_redis(advice, node, phrase_of("GROUP.DROP %s", shell_word(group).text).text);
    }
}

static const json_t *find_named(const json_t *array, const char *name)
{
    FOR_EACH (item, array)
        if (strcmp(figure_text(item, "name"), name) == 0)
            return item;
    return NULL;
}

static bool has_names(const json_t *node)
{
    return holds_data(node) && find_named(figure_at(node, "groups"), "names") != NULL;
}

/* DNS answers only from the node's own copy. While no node has one, the group is being created or is down. */
static void look_at_dns(const struct exam *exam, const json_t *node, uint32_t id)
{
    const json_t *front = find_named(figure_at(node, "fronts"), "dns");
    if (front == NULL || figure_at(front, "name_taken") != NULL || has_names(node))
        return;
    bool exists = false;
    FOR_EACH (other, exam->nodes)
        exists |= has_names(other);
    if (!exists)
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_DNS_WITHOUT_NAMES, id,
                          "node %u answers DNS queries with SERVFAIL, because it has no copy of the group names\n"
                          "Give it a copy, or restart it without --dns-port and let resolvers ask the group's members.",
                          id)};
    remedy_begin(advice, "If node %u is to serve DNS, and is no read replica", id);
    step_lockstep(advice, phrase_of("member add %u --group names", id).text);
}

void findings_of_settings(const struct exam *exam)
{
    look_at_limits_of_down(exam);
    json_t *told = json_object();
    FOR_EACH (node, exam->nodes) {
        uint32_t id = figure_id(node, "node");
        if (json_array_size(figure_at(node, "peers")) > 0) {
            look_at_request_timeout(exam, node, id);
            look_at_election_timeout(exam, node, id);
        }
        if (holds_data(node)) {
            look_at_memory_limit(exam, node, id);
            look_at_memory_used(exam, node, id);
            look_at_memory_of_others(exam, node, id);
            look_at_maxmemory_of_start(exam, node, id);
            look_at_ignored_options(exam, node, id);
            look_at_dns(exam, node, id);
        }
        look_at_clients(exam, node, id);
        look_at_fronts(exam, node, id, told);
        look_at_recording(exam, node, id);
    }
    json_decref(told);
}
