/* How a node stops (host.h): it gives up what it leads, its clients get their answers, and where another process is
 * to follow, their connections are packed for it. */
#include <stdlib.h>

#include "front/resp/handover/handover.h"
#include "host/real/clock.h"
#include "host/real/host_internal.h"
#include "node/node_members.h"
#include "node/node_stop.h"

static const int64_t STEP_NS = NS_PER_S, FRONTS_NS = 4 * NS_PER_S, ANSWERS_NS_MAX = 30 * NS_PER_S;

/* A client whose connection is handed over needs an answer to each request, even if that is a timeout. The node waits
 * this much longer for it than for a client whose connection is closed. */
static int64_t longer_ns(const struct real_host *host)
{
    int64_t deadline_ns = host->hands_over ? host->options.request_timeout_ns : 0;
    return deadline_ns < ANSWERS_NS_MAX ? deadline_ns : ANSWERS_NS_MAX;
}

static bool owes_answers(const struct real_host *host)
{
    if (host->hands_over ? !handover_rests(host->front) : handover_has_partial_change(host->front))
        return true;
    /* The node asks for things itself too, which nobody waits for. Only the connections of RESP are handed over. */
    bool closes_clients = host->front_count > 1 || (!host->hands_over && front_counters(host->front)->clients > 0);
    return closes_clients && clock_monotone_ns() < host->stop_by_ns - longer_ns(host) &&
           node_awaits_answers(host->node);
}

/* The broker takes a few seconds to hear of the wills of 100,000 clients. */
static bool awaits_fronts(const struct real_host *host)
{
    return host_fronts_are_stopping(host) && clock_monotone_ns() < host->stop_by_ns + FRONTS_NS;
}

static void enter(struct real_host *host, enum stop_step step, int64_t patience_ns)
{
    host->stopping = step;
    host->stop_by_ns = clock_monotone_ns() + patience_ns;
    real_host_wake(host);
}

static void take_no_requests(struct real_host *host)
{
    if (host->hands_over) {
        client_ports_pack(clients_ports(host->clients));
        handover_leave(host->front);
    }
    host_fronts_stop(host);
    enter(host, STOP_ANSWERS, STEP_NS + longer_ns(host));
}

void real_host_stop(struct real_host *host)
{
    if (host->stopping == STOP_NONE)
        enter(host, STOP_LEAD, STEP_NS);
}

bool real_host_hand_over(struct real_host *host)
{
    host->hands_over |= host->stopping == STOP_NONE;
    return host->stopping == STOP_NONE;
}

void host_stop_turn(struct real_host *host)
{
    bool late = clock_monotone_ns() >= host->stop_by_ns;
    if (host->stopping == STOP_LEAD && (late || !node_step_down(host->node))) {
        take_no_requests(host);
    } else if (host->stopping == STOP_ANSWERS && (late || !owes_answers(host)) && !awaits_fronts(host)) {
        enter(host, STOP_OUTPUT, STEP_NS);
    } else if (host->stopping == STOP_OUTPUT && (late || !host_fronts_have_unsent(host))) {
        host->stopped = true;
        uv_stop(&host->loop);
    } else if (node_wants_turn(host->node)) {
        real_host_wake(host);
    }
}

/* ---- the parcel ---- */

static uint64_t name_client(void *context, struct connection *connection)
{
    int fd = clients_give(connection);
    return fd >= 0 ? parcel_add(((struct real_host *)context)->options.parcel, fd) : 0;
}

static struct connection *accept_client(void *context, uint64_t name)
{
    struct real_host *host = context;
    int fd = parcel_take(host->options.parcel, name);
    return fd >= 0 ? clients_adopt(host->clients, fd) : NULL;
}

void host_pack(struct real_host *host)
{
    struct parcel *parcel = host->options.parcel;
    struct buffer state = {.heap = host->front_heap};
    if (host->failed || !handover_pack(host->front, &(struct handover_host){host, .name = name_client}, &state) ||
        !parcel_add_state(parcel, buffer_span(&state)))
        parcel_close(parcel);
    buffer_free(&state);
    parcel_sort(parcel);
    report(&host->report, REPORT_NOTICE, "node %u leaves %zu of its %u connections to its next process",
           host->options.id, parcel_connection_count(parcel), front_counters(host->front)->clients);
}

void real_host_unpack(struct real_host *host)
{
    struct parcel *parcel = host->options.parcel;
    size_t count = parcel_connection_count(parcel), size = 0;
    uint8_t *state = parcel_spend(parcel, &size);
    const char *refusal = "their state is missing, or another process has served them since";
    if (state != NULL)
        refusal = handover_unpack(host->front, &(struct handover_host){host, .accept = accept_client},
                                  span_of(state, size));
    if (count > 0 && refusal != NULL)
        report(&host->report, REPORT_WARNING, "node %u closes the %zu connections that it was left: %s",
               host->options.id, count, refusal);
    else if (count > 0)
        report(&host->report, REPORT_NOTICE, "node %u takes over %u of the %zu connections that it was left",
               host->options.id, front_counters(host->front)->clients, count);
    free(state);
    parcel_close(parcel);
}
