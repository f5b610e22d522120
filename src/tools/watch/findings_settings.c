/* Findings about settings that hurt (findings.h): by themselves, as things are now, or beside another node's. */
#include <math.h>
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"

static struct phrase as_milliseconds(double us)
{
    return phrase_of("%.0fms", ceil(us / 1000));
}

static void look_at_request_timeout(const struct exam *exam, const json_t *node, uint32_t id)
{
    double election_us = figure(node, .settings.election_timeout_us);
    double request_us = figure(node, .settings.request_timeout_us);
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
    double election_us = figure(node, .settings.election_timeout_us);
    const json_t *slowest = node;
    FOR_EACH (other, exam->nodes)
        if (!figure_holds(other, .gateway) &&
            figure(other, .settings.heartbeat_us) > figure(slowest, .settings.heartbeat_us))
            slowest = other;
    double heartbeat_us = figure(slowest, .settings.heartbeat_us);
    if (figure_holds(node, .gateway) || !(election_us < 2 * heartbeat_us))
        return;
    struct advice advice = {
        exam,
        finding_add(exam, FINDING_ELECTION_TIMEOUT, id,
                    "election-timeout of node %u is %s, but the heartbeat of node %u is %s: as a leader that one "
                    "is taken for dead\nGive all nodes the same --heartbeat and --election-timeout.",
                    id, amount_of_us(election_us).text, figure_id(slowest, .node), amount_of_us(heartbeat_us).text)};
    remedy_begin(advice, "To give node %u the timing of node %u", figure_id(slowest, .node), id);
    step_restart(advice, slowest,
                 SETTINGS("heartbeat", as_milliseconds(figure(node, .settings.heartbeat_us)).text, "election-timeout",
                          as_milliseconds(election_us).text));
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
    FOR_EACH (option, figure_list(node, .ignored_options)) {
        const char *name = figure_text(option, .name), *kept = figure_text(option, .cluster_value);
        if (strcmp(name, "users") == 0) {
            add_users_ignored(exam, node, id);
            continue;
        }
        phrase_add(&list, "%s%s is %s, not %s", list.text[0] != '\0' ? "; " : "", name, kept,
                   figure_text(option, .value));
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
    double clients = figure(node, .info.connected_clients), clients_max = figure(node, .info.maxclients);
    if (!(clients > FINDING_NEARLY * clients_max))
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
    if (!figure_holds(node, .settings.record))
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
    FOR_EACH (front, figure_list(node, .fronts)) {
        const char *group = figure_text(front, .name_taken);
        if (group[0] == '\0' || json_object_get(told, group) != NULL)
            continue;
        json_object_set_new(told, group, json_true());
        struct advice advice = {
            exam, finding_add(exam, FINDING_NAME_TAKEN, id,
                              "node %u cannot serve %s, because the group %s runs another service\n"
                              "Move that group's keys away and drop it. The node then creates the right group.",
                              id, figure_text(front, .name), group)};
        remedy_begin(advice, "If all data that is still in the group %s may be deleted", group);
        step_redis(advice, node, phrase_of("GROUP.DROP %s", shell_word(group).text).text);
    }
}

static const json_t *find_named(const json_t *array, const char *name)
{
    FOR_EACH (item, array)
        if (strcmp(figure_text(item, .name), name) == 0)
            return item;
    return NULL;
}

static bool has_names(const json_t *node)
{
    return holds_data(node) && find_named(figure_at(node, .groups), "names") != NULL;
}

/* DNS answers only from the node's own copy. While no node has one, the group is being created or is down. */
static void look_at_dns(const struct exam *exam, const json_t *node, uint32_t id)
{
    const json_t *front = find_named(figure_at(node, .fronts), "dns");
    if (front == NULL || figure_at(front, .name_taken) != NULL || has_names(node))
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
    json_t *told = json_object();
    FOR_EACH (node, exam->nodes) {
        uint32_t id = figure_id(node, .node);
        if (json_array_size(figure_list(node, .peers)) > 0) {
            look_at_request_timeout(exam, node, id);
            look_at_election_timeout(exam, node, id);
        }
        if (holds_data(node)) {
            look_at_ignored_options(exam, node, id);
            look_at_dns(exam, node, id);
        }
        look_at_clients(exam, node, id);
        look_at_fronts(exam, node, id, told);
        look_at_recording(exam, node, id);
    }
    json_decref(told);
}
