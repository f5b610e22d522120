/* The front's own parameters, under Redis' names where it has them. */
#include <stdio.h>

#include "base/number.h"
#include "base/time.h"
#include "front/resp/clients/clients_state.h"
#include "front/resp/config/config_state.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/config/front_config.h"
#include "front/resp/core/front_text.h"
#include "front/resp/listen/listen_state.h"
#include "front/resp/log/log_config.h"
#include "front/resp/rights/front_password.h"
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/settings/settings_state.h"
#include "node/capabilities.h"

enum { MIB = 1 << 20 };

enum parameter {
    /* These are numbers, whose field and range are in the table. The first needs nothing else. */
    PARAMETER_NUMBER,
    PARAMETER_MAXCLIENTS,
    PARAMETER_TIMEOUT,
    PARAMETER_VALUE_MAX,
    PARAMETER_QUERY_MAX,
    PARAMETER_LOG_LEN,
    PARAMETER_MAXMEMORY,
    /* These have forms of their own. */
    PARAMETER_OUTPUT_LIMITS,
    PARAMETER_SAVE,
    PARAMETER_LOG_THRESHOLD,
    PARAMETER_PASSWORD,
    PARAMETER_SCOPE,
    PARAMETER_OUTAGE,
    PARAMETER_CONSISTENCY,
    PARAMETER_CHANNELS,
    PARAMETER_CLIENTS_MEMORY,
    PARAMETER_LOG_LEVEL,
    PARAMETER_LOG_FORMAT,
    PARAMETER_EVENTS,
};

/* A field of 32 or 64 bits, and its range. */
#define AT(field, low, high) offsetof(struct front, field), sizeof(((struct front *)0)->field), low, .most = high

static const struct own_parameter {
    const char *name;
    enum parameter kind;
    size_t offset, size;
    uint64_t least, most;
    int64_t unit_ns; /* of a time, which may also be given with another unit; 0: it is no time */
} own_parameters[] = {
    {"maxclients", PARAMETER_MAXCLIENTS, AT(options.clients_max, 1, FRONT_CLIENTS_MAX)},
    {"timeout", PARAMETER_TIMEOUT, AT(client_timeout_ns, 0, INT32_MAX), NS_PER_S},
    {"proto-max-bulk-len", PARAMETER_VALUE_MAX, AT(limits.value_bytes_max, MIB, FRONT_VALUE_BYTES_MAX)},
    {"client-query-buffer-limit", PARAMETER_QUERY_MAX, AT(limits.query_bytes_max, MIB, FRONT_VALUE_BYTES_MAX + MIB)},
    {"client-output-buffer-max", PARAMETER_NUMBER, AT(options.output_bytes_max, 1024, INT64_MAX)},
    {"client-output-buffer-limit", .kind = PARAMETER_OUTPUT_LIMITS},
    {"tracking-table-max-keys", PARAMETER_NUMBER, AT(listening.keys_max, 0, INT64_MAX)},
    {"client-pipeline-max", PARAMETER_NUMBER, AT(options.pipeline_max, 1, 1 << 20)},
    {"save", .kind = PARAMETER_SAVE},
    {"slowlog-log-slower-than", .kind = PARAMETER_LOG_THRESHOLD},
    {"slowlog-max-len", PARAMETER_LOG_LEN, AT(command_logs[LOG_OF_SLOW].count_max, 0, 1 << 20)},
    {"commandlog-execution-slower-than", .kind = PARAMETER_LOG_THRESHOLD},
    {"commandlog-slow-execution-max-len", PARAMETER_LOG_LEN, AT(command_logs[LOG_OF_SLOW].count_max, 0, 1 << 20)},
    {"commandlog-request-larger-than", .kind = PARAMETER_LOG_THRESHOLD},
    {"commandlog-large-request-max-len", PARAMETER_LOG_LEN, AT(command_logs[LOG_OF_REQUESTS].count_max, 0, 1 << 20)},
    {"commandlog-reply-larger-than", .kind = PARAMETER_LOG_THRESHOLD},
    {"commandlog-large-reply-max-len", PARAMETER_LOG_LEN, AT(command_logs[LOG_OF_REPLIES].count_max, 0, 1 << 20)},
    {"latency-monitor-threshold", PARAMETER_NUMBER, AT(latency.threshold_ms, 0, INT32_MAX), NS_PER_MS},
    {"maxmemory", PARAMETER_MAXMEMORY, AT(options.memory_bytes_max, 0, FRONT_MAXMEMORY_MAX)},
    {"database-scope", .kind = PARAMETER_SCOPE},
    {"outage", .kind = PARAMETER_OUTAGE},
    {"consistency", .kind = PARAMETER_CONSISTENCY},
    {"requirepass", .kind = PARAMETER_PASSWORD},
    {"acl-pubsub-default", .kind = PARAMETER_CHANNELS},
    {"maxmemory-clients", .kind = PARAMETER_CLIENTS_MEMORY},
    {"client-rate-max", PARAMETER_NUMBER, AT(rights.client_rate_max, 0, INT32_MAX)},
    {"maxclients-per-address", PARAMETER_NUMBER, AT(rights.address_clients_max, 0, INT32_MAX)},
    {"acllog-max-len", PARAMETER_NUMBER, AT(rights.log_count_max, 0, 1 << 16)},
    {"loglevel", .kind = PARAMETER_LOG_LEVEL},
    {"log-format", .kind = PARAMETER_LOG_FORMAT},
    {"cluster-keyspace-events", .kind = PARAMETER_EVENTS},
};
enum { OWN_COUNT = sizeof own_parameters / sizeof own_parameters[0] };
_Static_assert(OWN_COUNT <= 32, "front.settings_changed has a bit for each");

static const char *own_name(const struct front *front, uint32_t place)
{
    (void)front;
    return place < OWN_COUNT ? own_parameters[place].name : NULL;
}

/* The log of commands that a parameter is about. That of slow commands has two names for each parameter. */
static enum command_log_kind log_of(uint32_t place)
{
    const char *name = own_parameters[place].name;
    return strstr(name, "request") != NULL ? LOG_OF_REQUESTS
           : strstr(name, "reply") != NULL ? LOG_OF_REPLIES
                                           : LOG_OF_SLOW;
}

/* In microseconds or bytes; -1 turns the log off. */
static int64_t log_threshold(const struct front *front, enum command_log_kind kind)
{
    int64_t threshold = front->command_logs[kind].threshold;
    return threshold == INT64_MAX ? -1 : threshold / command_log_unit(kind);
}

static bool log_threshold_set(struct front *front, enum command_log_kind kind, struct span text, bool commit, char *why)
{
    int64_t value, most = (INT64_MAX - 1) / command_log_unit(kind);
    if (!number_parse_i64(text, &value)) {
        snprintf(why, WHY_SIZE_MAX, "argument couldn't be parsed into an integer");
        return false;
    }
    if (value < -1 || value > most) {
        snprintf(why, WHY_SIZE_MAX, "argument must be between -1 and %lld inclusive", (long long)most);
        return false;
    }
    if (commit)
        front->command_logs[kind].threshold = value < 0 ? INT64_MAX : value * command_log_unit(kind);
    return true;
}

static void number_print(const struct front *front, const struct own_parameter *parameter, struct buffer *out)
{
    const void *field = (const char *)front + parameter->offset;
    uint64_t number = parameter->size == sizeof(uint32_t) ? *(const uint32_t *)field : *(const uint64_t *)field;
    front_print(out, "%llu", (unsigned long long)(number / (parameter->kind == PARAMETER_TIMEOUT ? NS_PER_S : 1)));
}

static void own_print(struct front *front, uint32_t place, struct buffer *out)
{
    switch (own_parameters[place].kind) {
    case PARAMETER_SCOPE:
        front_print(out, "%s", front_covers_all_groups(front) ? "all-groups" : "default-group");
        return;
    case PARAMETER_OUTAGE:
        front_print(out, "%s", front->options.outage_waits ? "wait" : "fail");
        return;
    case PARAMETER_EVENTS:
        front_print(out, "%s", listen_of(front)->sends_all_events ? "all" : "own");
        return;
    case PARAMETER_CONSISTENCY:
        consistency_config_print(front, out);
        return;
    case PARAMETER_SAVE:
        front_print(out, "%s", config_of(front)->save);
        return;
    case PARAMETER_PASSWORD:
        front_password_print(front, out);
        return;
    case PARAMETER_CLIENTS_MEMORY:
        front_print(out, "%llu%s", (unsigned long long)front->rights.memory.limit,
                    front->rights.memory.in_percent ? "%" : "");
        return;
    case PARAMETER_CHANNELS:
        front_print(out, "%s", front->rights.all_channels ? "allchannels" : "resetchannels");
        return;
    case PARAMETER_LOG_LEVEL:
        log_level_print(front, out);
        return;
    case PARAMETER_LOG_FORMAT:
        log_format_print(front, out);
        return;
    case PARAMETER_OUTPUT_LIMITS:
        listen_limits_print(front, out);
        return;
    case PARAMETER_LOG_THRESHOLD:
        front_print(out, "%lld", (long long)log_threshold(front, log_of(place)));
        return;
    default:
        number_print(front, &own_parameters[place], out);
    }
}

/* `parsed`: what `text` was read as lies in `value`. A negative number is one, and outside. */
static bool in_range(struct span text, bool parsed, uint64_t value, uint64_t low, uint64_t high, char *why)
{
    int64_t negative;
    bool below = !parsed && number_parse_i64(text, &negative) && negative < 0;
    if (!parsed && !below)
        snprintf(why, WHY_SIZE_MAX, "argument couldn't be parsed into an integer");
    else if (below || value < low || value > high)
        snprintf(why, WHY_SIZE_MAX, "argument must be between %llu and %llu inclusive", (unsigned long long)low,
                 (unsigned long long)high);
    else
        return true;
    return false;
}

/* Where lies are masked, members refuse by the limit that they were started with, whatever a front admits. */
static bool is_within_agreed(const struct front *front, uint64_t bytes, char *why)
{
    struct node_group_status status;
    if (!node_group_status(front->node, 0, &status) || group_can(status.spec)->admit_at_one_node)
        return true;
    uint64_t agreed = status.spec->tuning.service_bytes_max;
    snprintf(why, WHY_SIZE_MAX, "under pbft it cannot exceed 6 GiB, nor the --maxmemory that the nodes started with");
    return bytes <= UINT64_C(6) << 30 && (agreed == 0 || (bytes != 0 && bytes <= agreed));
}

/* The groups' limit for a command is fixed when the nodes start. `framing` is what a command needs beside the bytes. */
static bool fits_command(const struct front *front, uint64_t bytes, uint64_t framing, char *why)
{
    uint64_t most = front->access.command_bytes_max;
    most = (most > COMMAND_BYTES_DEFAULT ? most : COMMAND_BYTES_DEFAULT) - framing;
    snprintf(why, WHY_SIZE_MAX,
             "the nodes were started for at most %llu bytes; for more, put this setting into the configuration file of "
             "every node, and restart them one by one",
             (unsigned long long)most);
    return bytes <= most;
}

static bool has_clients(const struct front *front, uint32_t wanted, bool commit, char *why)
{
    const struct front_host *host = &front->options.host;
    uint32_t most = host->clients != NULL ? host->clients(host->context, wanted, commit) : wanted;
    if (most >= wanted)
        return true;
    snprintf(why, WHY_SIZE_MAX,
             "The operating system is not able to handle the specified number of clients, try with %u", most);
    return false;
}

/* Pairs of seconds and changes, or nothing. They are kept and shown; when a checkpoint is due the protocol decides. */
static bool are_save_points(struct span text)
{
    uint32_t count = 0;
    while (text.size > 0) {
        size_t size = 0;
        while (size < text.size && text.data[size] != ' ')
            size++;
        uint64_t number;
        if (size > 0 && !front_number(span_of(text.data, size), &number))
            return false;
        count += size > 0;
        size += size < text.size;
        text = span_of(text.data + size, text.size - size);
    }
    return count % 2 == 0;
}

static bool number_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    const struct own_parameter *parameter = &own_parameters[place];
    enum parameter kind = parameter->kind;
    uint64_t number = 0;
    bool parsed = parameter->unit_ns != 0 ? config_time_read(value, parameter->unit_ns, &number)
                                          : config_bytes_read(value, &number);
    if (kind == PARAMETER_MAXMEMORY && (!parsed || (number != 0 && !node_can(front->node)->keep_data))) {
        snprintf(why, WHY_SIZE_MAX, "%s",
                 parsed ? "a gateway holds no data; set it at the nodes" : "argument must be a memory value");
        return false;
    }
    if (!in_range(value, parsed, number, parameter->least, parameter->most, why) ||
        (kind == PARAMETER_MAXCLIENTS && !has_clients(front, (uint32_t)number, commit, why)) ||
        (kind == PARAMETER_VALUE_MAX && !fits_command(front, number, MIB, why)) ||
        (kind == PARAMETER_QUERY_MAX && !fits_command(front, number, 0, why)) ||
        (kind == PARAMETER_MAXMEMORY && !is_within_agreed(front, number, why)))
        return false;
    if (!commit)
        return true;
    void *field = (char *)front + parameter->offset;
    if (field == &front->latency.threshold_ms && front->latency.threshold_ms == 0)
        front->latency.sync_ns = node_counters(front->node)->last_sync_ns; /* earlier writes are no events */
    if (parameter->size == sizeof(uint32_t))
        *(uint32_t *)field = (uint32_t)number;
    else
        *(uint64_t *)field = number * (kind == PARAMETER_TIMEOUT ? NS_PER_S : 1);
    if (kind == PARAMETER_LOG_LEN)
        front_commandlog_trim(front, log_of(place), (uint32_t)number);
    if (kind == PARAMETER_MAXMEMORY) {
        cluster_settings_own_maxmemory(front);
        front_look_at_memory(front);
    }
    return true;
}

static bool own_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    bool ok;
    if (commit)
        front_wake_all(front);
    switch (own_parameters[place].kind) {
    case PARAMETER_CHANNELS:
        snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following: allchannels, resetchannels");
        ok = front_same(value, "allchannels") || front_same(value, "resetchannels");
        if (ok && commit)
            front->rights.all_channels = front_same(value, "allchannels");
        return ok;
    case PARAMETER_LOG_LEVEL:
        return log_level_set(front, value, commit, why);
    case PARAMETER_LOG_FORMAT:
        return log_format_set(front, value, commit, why);
    case PARAMETER_CLIENTS_MEMORY: {
        const char *wrong = limits_memory_set(front, value, commit);
        snprintf(why, WHY_SIZE_MAX, "%s", wrong != NULL ? wrong : "");
        return wrong == NULL;
    }
    case PARAMETER_OUTPUT_LIMITS: {
        const char *wrong = listen_limits_set(front, value, commit);
        snprintf(why, WHY_SIZE_MAX, "%s", wrong != NULL ? wrong : "");
        return wrong == NULL;
    }
    case PARAMETER_LOG_THRESHOLD:
        return log_threshold_set(front, log_of(place), value, commit, why);
    case PARAMETER_SCOPE:
        snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following: all-groups, default-group");
        ok = front_same(value, "all-groups") || front_same(value, "default-group");
        if (ok && commit)
            settings_of(front)->scope = front_same(value, "all-groups") ? SCOPE_ALL_GROUPS : SCOPE_DEFAULT_GROUP;
        return ok;
    case PARAMETER_OUTAGE:
        snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following: fail, wait");
        ok = front_same(value, "fail") || front_same(value, "wait");
        if (ok && commit)
            front->options.outage_waits = front_same(value, "wait");
        return ok;
    case PARAMETER_EVENTS:
        snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following: own, all");
        ok = front_same(value, "own") || front_same(value, "all");
        if (ok && commit)
            listen_of(front)->sends_all_events = front_same(value, "all");
        return ok;
    case PARAMETER_CONSISTENCY:
        return consistency_config_set(front, value, commit, why);
    case PARAMETER_SAVE:
        if (value.size >= sizeof config_of(front)->save || !are_save_points(value)) {
            snprintf(why, WHY_SIZE_MAX, "Invalid save parameters");
            return false;
        }
        if (commit) {
            if (value.size > 0)
                memcpy(config_of(front)->save, value.data, value.size);
            config_of(front)->save[value.size] = '\0';
        }
        return true;
    case PARAMETER_PASSWORD:
        snprintf(why, WHY_SIZE_MAX, "a password has at most %d bytes, none of them zero", PASSWORD_SIZE_MAX);
        return front_password_set(front, value, commit);
    default:
        return number_set(front, place, value, commit, why);
    }
}

const struct config_family config_own = {own_name, own_print, own_set};
