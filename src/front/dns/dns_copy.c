/* The node's own copy of the names (dns_copy.h). */
#include "front/dns/dns_copy.h"

#include "base/time.h"
#include "front/dns/dns_entries.h"
#include "node/node_copy.h"
#include "service/names/names_answer.h"
#include "service/names/names_request.h"

enum { READS_PER_AGE = 4, HISTORY_BYTES = 65536, REVISIONS_KEPT = 1000000 };
static const int64_t PERIOD_NS_MAX = 5 * NS_PER_S, AGAIN_NS = 100 * NS_PER_MS;

void dns_copy_init(struct dns_copy *copy, struct access *access, const char *protocol, int64_t age_ns_max)
{
    *copy = (struct dns_copy){.access = access, .history.kept = REVISIONS_KEPT, .age_ns_max = age_ns_max};
    service_group_init(&copy->group, &names_group_kind, protocol);
}

/* ---- changes ---- */

static bool read_here(const struct dns_copy *copy, const struct buffer *command, struct buffer *reply,
                      struct names_answer *out)
{
    return command->size > 0 && node_read_local(copy->access->node, copy->number, buffer_span(command), reply) &&
           names_answer_open(buffer_span(reply), out);
}

/* Most writes are to other keys, or renew a lease, and the history tells that cheaply. False: it cannot be read. */
static bool look_at_history(struct dns_copy *copy)
{
    struct buffer command = {.heap = copy->access->heap}, reply = command;
    struct names_answer answer;
    struct names_events events;
    (void)names_compose_events(&command, &(struct names_watch){.key = span_string(DNS_KEY_ROOT),
                                                               .end = span_string("/skydns0"),
                                                               .from = copy->revision + 1,
                                                               .bytes = HISTORY_BYTES,
                                                               .in_steps = true});
    bool read = read_here(copy, &command, &reply, &answer);
    if (read) {
        bool same = copy->revision > 0 && answer.revision >= copy->revision && answer.error == NAMES_OK &&
                    names_take_events(&answer.rest, &events) && events.count == 0 && events.next > answer.revision;
        copy->revision = answer.revision;
        copy->changes += !same;
        copy->changed_revision = same ? copy->changed_revision : answer.revision;
    }
    buffer_free(&command);
    buffer_free(&reply);
    return read;
}

/* False: the node has no copy. */
static bool follow(struct dns_copy *copy)
{
    uint64_t index;
    if (!copy->group.exists || !node_copy_index(copy->access->node, copy->number, &index))
        return false;
    if ((index != copy->index || index == NODE_INDEX_UNKNOWN || copy->revision == 0) && !look_at_history(copy))
        return false;
    copy->index = index;
    if (copy->heard.revision > 0 && copy->revision >= copy->heard.revision) {
        copy->reached = copy->heard;
        copy->heard.revision = 0;
    }
    return true;
}

const char *dns_copy_fault(struct dns_copy *copy, int64_t now_ns)
{
    if (!copy->group.exists)
        return copy->group.absence;
    if (!follow(copy))
        return "this node has no copy of the group names; ask one of its members";
    if (copy->reached.revision == 0 || copy->revision < copy->reached.revision)
        return "this node has not reached a quorum since it started, so it cannot tell how old its names are";
    if (now_ns - copy->reached.at_ns > copy->age_ns_max)
        return "this node has reached no quorum for longer than --dns-max-age; see `lockstep status`";
    return NULL;
}

/* ---- age ---- */

static void hear(const struct ask *ask, const struct answer *answer)
{
    struct dns_copy *copy = ask->context;
    struct names_answer status;
    copy->asking = false;
    copy->ask_ns = copy->access->now_ns + AGAIN_NS;
    if (ask->group != copy->number || answer->kind != ANSWER_VALUE || !names_answer_open(answer->bytes, &status) ||
        status.error != NAMES_OK)
        return;
    names_compactor_note(&copy->history, &status);
    int64_t period_ns = copy->age_ns_max / READS_PER_AGE;
    copy->ask_ns = copy->asked_ns + (period_ns < PERIOD_NS_MAX ? period_ns : PERIOD_NS_MAX);
    /* A higher revision does not displace the one that is awaited, or a copy that lags would never reach one. */
    if (copy->heard.revision == 0 || status.revision <= copy->heard.revision)
        copy->heard = (struct dns_sighting){status.revision, copy->asked_ns};
}

static void ask_quorum(struct dns_copy *copy)
{
    struct access *access = copy->access;
    struct buffer command = {.heap = access->heap};
    copy->asked_ns = access->now_ns;
    copy->asking = follow(copy) && service_group_unreachable(&copy->group, access) == NULL &&
                   names_compose_status(&command) &&
                   ask_begin(access, &(struct ask){.group = copy->number,
                                                   .read = true,
                                                   .command = buffer_span(&command),
                                                   .done = hear,
                                                   .context = copy});
    copy->ask_ns = access->now_ns + (node_hosts(access->node, copy->number) ? AGAIN_NS : NS_PER_S);
    buffer_free(&command);
}

void dns_copy_turn(struct dns_copy *copy)
{
    service_group_turn(&copy->group, copy->access);
    if (copy->number != copy->group.number) {
        copy->number = copy->group.number;
        copy->revision = copy->heard.revision = copy->reached.revision = 0;
        copy->ask_ns = copy->access->now_ns;
    }
    if (copy->group.exists && !copy->asking && copy->ask_ns <= copy->access->now_ns)
        ask_quorum(copy);
    if (copy->cluster_history != NULL && copy->history.kept != *copy->cluster_history) {
        copy->history.kept = *copy->cluster_history;
        copy->history.due = 0;
    }
    if (copy->history.due != 0 && (!copy->group.exists || names_compactor_knows_etcd_port(copy->access->node, false)))
        copy->history.due = 0;
    names_compactor_turn(&copy->history, copy->access, copy->number);
}

int64_t dns_copy_next_ns(const struct dns_copy *copy)
{
    int64_t at_ns = service_group_next_ns(&copy->group);
    return copy->group.exists && !copy->asking && copy->ask_ns < at_ns ? copy->ask_ns : at_ns;
}
