/* Probes (pages.h). */
#include "front/etcd/operating/pages.h"

#include <stdio.h>

#include "front/etcd/etcd_cluster.h"
#include "front/etcd/etcd_front.h"
#include "front/etcd/json/json.h"
#include "proto/admin.pb-c.h"
#include "proto/health.pb-c.h"
#include "service/names/names_request.h"

/* A node stops, or repairs its copy, when it finds damage. So the first check passes at every node that answers.
 * So does the last, which in etcd finds the members that refuse requests: a learner here serves all of them. */
enum check { CHECK_CORRUPTION, CHECK_SERIALIZABLE, CHECK_LINEARIZABLE, CHECK_NON_LEARNER, CHECK_COUNT };
static const char *const check_names[CHECK_COUNT] = {"data_corruption", "serializable_read", "linearizable_read",
                                                     "non_learner"};

/* ---- the reads ---- */

static void fail_on_alarm(struct etcd_call *call, struct names_answer *answer)
{
    struct names_status status;
    if (!names_take_status(&answer->rest, &status))
        etcd_call_misanswered(call);
    else if (status.refuses)
        etcd_call_finish(call, GRPC_RESOURCE_EXHAUSTED, "ALARM NOSPACE");
    else
        etcd_respond_with_header(call, answer);
}

static void take_read(struct etcd_call *call, const ProtobufCMessage *request);

enum read { READ_PLAIN, READ_ALARM, READ_ALARM_HERE };
#define READ(...)                                                                                                      \
    {                                                                                                                  \
        .path = "/Health", .request = &etcdserverpb__empty__descriptor,                                                \
        .response = &etcdserverpb__header_response__descriptor, .take = take_read, __VA_ARGS__                         \
    }
static const struct etcd_method reads[] = {READ(), READ(), READ(.groupless = true)};

static void take_read(struct etcd_call *call, const ProtobufCMessage *request)
{
    (void)request;
    etcd_call_ask_composed(call, names_compose_status(&call->front->command),
                           call->method == &reads[READ_ALARM_HERE] ? ETCD_READ_HERE : ETCD_READ,
                           call->method == &reads[READ_PLAIN] ? etcd_respond_with_header : fail_on_alarm);
}

/* ---- requests ---- */

static bool excludes(const struct http_request *request, const char *name)
{
    char pair[48];
    snprintf(pair, sizeof pair, "exclude=%s", name);
    return http_request_has_parameter(request, pair);
}

/* A restart would not help a node that is still loading or has no copy, so that counts as alive. */
static struct page health_of(const struct etcd_front *front, const struct http_request *request)
{
    struct page page = {.kind = PAGE_HEALTH};
    uint64_t index;
    if (!http_request_has_parameter(request, "serializable=true"))
        page.read = &reads[excludes(request, "NOSPACE") ? READ_PLAIN : READ_ALARM];
    else if (!excludes(request, "NOSPACE") && etcd_copy_index(front, &index))
        page.read = &reads[READ_ALARM_HERE];
    return page;
}

/* `rest` follows /livez or /readyz in the path, and may name one of its checks. */
static struct page checks_of(struct page page, const struct http_request *request, struct span rest)
{
    bool is_one = user_take_prefix(&rest, "/");
    for (enum check check = 0; check < CHECK_COUNT; check++)
        if ((page.kind == PAGE_READY || check == CHECK_SERIALIZABLE) &&
            (is_one ? span_equal(rest, span_string(check_names[check])) : !excludes(request, check_names[check])))
            page.checks |= 1u << check;
    page.is_verbose = http_request_has_parameter(request, "verbose") ||
                      http_request_has_parameter(request, "verbose=true");
    page.read = (page.checks & 1u << CHECK_LINEARIZABLE) != 0 ? &reads[READ_PLAIN] : NULL;
    return (is_one ? page.checks != 0 : rest.size == 0) ? page : (struct page){.kind = PAGE_NONE};
}

struct page page_of(const struct etcd_front *front, const struct http_request *request)
{
    struct span path = http_request_path(request);
    if (span_equal(path, span_string("/version")))
        return (struct page){.kind = PAGE_VERSION};
    if (span_equal(path, span_string("/metrics")))
        return (struct page){.kind = PAGE_METRICS};
    if (span_equal(path, span_string("/health")))
        return health_of(front, request);
    if (user_take_prefix(&path, "/livez"))
        return checks_of((struct page){.kind = PAGE_LIVE}, request, path);
    if (user_take_prefix(&path, "/readyz"))
        return checks_of((struct page){.kind = PAGE_READY}, request, path);
    return (struct page){.kind = PAGE_NONE};
}

/* ---- responses ---- */

const char *page_content_type(const struct page *page)
{
    return page->kind == PAGE_METRICS                            ? "text/plain; version=0.0.4; charset=utf-8"
           : page->kind == PAGE_LIVE || page->kind == PAGE_READY ? "text/plain; charset=utf-8"
                                                                 : "application/json";
}

/* False: one has failed. */
static bool print_checks(struct etcd_front *front, const struct page *page, const char *failure,
                         struct json_writer *writer)
{
    const char *failures[CHECK_COUNT] = {[CHECK_LINEARIZABLE] = failure};
    if (page->kind == PAGE_READY && (page->checks & 1u << CHECK_SERIALIZABLE) != 0)
        failures[CHECK_SERIALIZABLE] = service_group_unreachable(&front->group, &front->access);
    bool passes = failure == NULL && failures[CHECK_SERIALIZABLE] == NULL;
    for (enum check check = 0; check < CHECK_COUNT && (page->is_verbose || !passes); check++) {
        char line[600];
        const char *why = failures[check];
        snprintf(line, sizeof line, "[%c]%s %s%.500s\n", why != NULL ? '-' : '+', check_names[check],
                 why != NULL ? "failed: " : "ok", why != NULL ? why : "");
        json_write_plain(writer, (page->checks & 1u << check) != 0 ? line : "");
    }
    json_write_plain(writer, passes ? "ok\n" : "");
    return passes;
}

enum llhttp_status page_print(struct etcd_front *front, const struct page *page, const char *failure,
                              struct buffer *out)
{
    struct json_writer writer = {.out = out};
    bool passes = failure == NULL;
    if (page->kind == PAGE_VERSION) {
        json_write_plain(&writer, "{\"etcdserver\":\"" ETCD_VERSION "\",\"etcdcluster\":\"" ETCD_CLUSTER_VERSION "\"}");
    } else if (page->kind == PAGE_METRICS) {
        writer.failed = !metrics_print(front, out);
    } else if (page->kind == PAGE_HEALTH) {
        json_write_plain(&writer, passes ? "{\"health\":\"true\",\"reason\":" : "{\"health\":\"false\",\"reason\":");
        json_write_string(&writer, span_string(passes ? "" : failure));
        json_write_plain(&writer, "}");
    } else {
        passes = print_checks(front, page, failure, &writer);
    }
    return writer.failed ? 0 : passes ? HTTP_STATUS_OK : HTTP_STATUS_SERVICE_UNAVAILABLE;
}

/* ---- gRPC's health service, which as in etcd says only that the server runs ---- */

static void take_check(struct etcd_call *call, const ProtobufCMessage *request)
{
    bool is_known = ((const Grpc__Health__V1__HealthCheckRequest *)request)->service[0] == '\0';
    Grpc__Health__V1__HealthCheckResponse response = GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__INIT;
    response.status = is_known ? GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVING
                               : GRPC__HEALTH__V1__HEALTH_CHECK_RESPONSE__SERVING_STATUS__SERVICE_UNKNOWN;
    if (is_known || call->method->streams_out)
        etcd_call_send(call, &response.base);
    else
        etcd_call_finish(call, GRPC_NOT_FOUND, "unknown service");
}

/* The status never changes. A method with this counts among the open streams. */
static void stay_open(struct etcd_call *call)
{
    (void)call;
}

#define HEALTH(name, ...)                                                                                              \
    {                                                                                                                  \
        .path = "/grpc.health.v1.Health/" name, .request = &grpc__health__v1__health_check_request__descriptor,        \
        .response = &grpc__health__v1__health_check_response__descriptor, .groupless = true, .is_public = true,        \
        .take = take_check, __VA_ARGS__                                                                                \
    }

const struct etcd_method etcd_health_methods[] = {
    HEALTH("Check", ),
    HEALTH("Watch", .streams_out = true, .resume = stay_open),
    {0},
};
