/* The front's own parameters, under Redis' names where it has them. */
#include <stdio.h>

#include "base/number.h"
#include "base/time.h"
#include "front/resp/consistency/consistency.h"
#include "front/resp/config/front_config.h"
#include "front/resp/core/front_text.h"
#include "front/resp/log/log_config.h"
#include "front/resp/settings/cluster_settings.h"

enum { MIB = 1 << 20 };

enum parameter {
    PARAMETER_MAXCLIENTS,
    PARAMETER_TIMEOUT,
    PARAMETER_VALUE_MAX,
    PARAMETER_QUERY_MAX,
    PARAMETER_OUTPUT_MAX,
    PARAMETER_OUTPUT_LIMITS,
    PARAMETER_TRACKED_MAX,
    PARAMETER_PIPELINE_MAX,
    PARAMETER_SAVE,
    PARAMETER_LOG_THRESHOLD,
    PARAMETER_LOG_LEN,
    PARAMETER_LATENCY,
    PARAMETER_PASSWORD,
    PARAMETER_MAXMEMORY,
    PARAMETER_SCOPE,
    PARAMETER_OUTAGE,
    PARAMETER_CONSISTENCY,
    PARAMETER_CHANNELS,
    PARAMETER_CLIENTS_MEMORY,
    PARAMETER_RATE_MAX,
    PARAMETER_ADDRESS_MAX,
    PARAMETER_ACL_LOG_LEN,
    PARAMETER_LOG_LEVEL,
    PARAMETER_LOG_FORMAT,
};

static const struct own_parameter {
    const char *name;
    enum parameter kind;
} own_parameters[] = {
    {"maxclients", PARAMETER_MAXCLIENTS},
    {"timeout", PARAMETER_TIMEOUT},
    {"proto-max-bulk-len", PARAMETER_VALUE_MAX},
    {"client-query-buffer-limit", PARAMETER_QUERY_MAX},
    {"client-output-buffer-max", PARAMETER_OUTPUT_MAX},
    {"client-output-buffer-limit", PARAMETER_OUTPUT_LIMITS},
    {"tracking-table-max-keys", PARAMETER_TRACKED_MAX},
    {"client-pipeline-max", PARAMETER_PIPELINE_MAX},
    {"save", PARAMETER_SAVE},
    {"slowlog-log-slower-than", PARAMETER_LOG_THRESHOLD},
    {"slowlog-max-len", PARAMETER_LOG_LEN},
    {"commandlog-execution-slower-than", PARAMETER_LOG_THRESHOLD},
    {"commandlog-slow-execution-max-len", PARAMETER_LOG_LEN},
    {"commandlog-request-larger-than", PARAMETER_LOG_THRESHOLD},
    {"commandlog-large-request-max-len", PARAMETER_LOG_LEN},
    {"commandlog-reply-larger-than", PARAMETER_LOG_THRESHOLD},
    {"commandlog-large-reply-max-len", PARAMETER_LOG_LEN},
    {"latency-monitor-threshold", PARAMETER_LATENCY},
    {"maxmemory", PARAMETER_MAXMEMORY},
    {"database-scope", PARAMETER_SCOPE},
    {"outage", PARAMETER_OUTAGE},
    {"consistency", PARAMETER_CONSISTENCY},
    {"requirepass", PARAMETER_PASSWORD},
    {"acl-pubsub-default", PARAMETER_CHANNELS},
    {"maxmemory-clients", PARAMETER_CLIENTS_MEMORY},
    {"client-rate-max", PARAMETER_RATE_MAX},
    {"maxclients-per-address", PARAMETER_ADDRESS_MAX},
    {"acllog-max-len", PARAMETER_ACL_LOG_LEN},
    {"loglevel", PARAMETER_LOG_LEVEL},
    {"log-format", PARAMETER_LOG_FORMAT},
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

static void own_print(struct front *front, uint32_t place, struct buffer *out)
{
    const struct front_options *options = &front->options;
    uint64_t number = 0;
    switch (own_parameters[place].kind) {
    case PARAMETER_SCOPE:
        front_print(out, "%s", front_covers_all_groups(front) ? "all-groups" : "default-group");
        return;
    case PARAMETER_OUTAGE:
        front_print(out, "%s", options->outage_waits ? "wait" : "fail");
        return;
    case PARAMETER_CONSISTENCY:
        consistency_config_print(front, out);
        return;
    case PARAMETER_SAVE:
        front_print(out, "%s", front->save);
        return;
    case PARAMETER_PASSWORD:
        front_print(out, "%.*s", (int)front->password_size, (const char *)front->password);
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
    case PARAMETER_RATE_MAX:
        number = front->rights.client_rate_max;
        break;
    case PARAMETER_ADDRESS_MAX:
        number = front->rights.address_clients_max;
        break;
    case PARAMETER_ACL_LOG_LEN:
        number = front->rights.log_count_max;
        break;
    case PARAMETER_MAXCLIENTS:
        number = options->clients_max;
        break;
    case PARAMETER_TIMEOUT:
        number = (uint64_t)(front->client_timeout_ns / NS_PER_S);
        break;
    case PARAMETER_VALUE_MAX:
        number = front->limits.value_bytes_max;
        break;
    case PARAMETER_QUERY_MAX:
        number = front->limits.query_bytes_max;
        break;
    case PARAMETER_OUTPUT_MAX:
        number = options->output_bytes_max;
        break;
    case PARAMETER_OUTPUT_LIMITS:
        listen_limits_print(front, out);
        return;
    case PARAMETER_TRACKED_MAX:
        number = front->listening.keys_max;
        break;
    case PARAMETER_PIPELINE_MAX:
        number = options->pipeline_max;
        break;
    case PARAMETER_LOG_THRESHOLD:
        front_print(out, "%lld", (long long)log_threshold(front, log_of(place)));
        return;
    case PARAMETER_LOG_LEN:
        number = front->command_logs[log_of(place)].count_max;
        break;
    case PARAMETER_LATENCY:
        number = front->latency.threshold_ms;
        break;
    case PARAMETER_MAXMEMORY:
        number = options->memory_bytes_max;
        break;
    }
    front_print(out, "%llu", (unsigned long long)number);
}

struct unit {
    const char *name;
    uint64_t factor;
};

/* Digits, and one of those units. The last has no name. */
static bool amount_read(struct span text, const struct unit *units, uint64_t *out)
{
    size_t digits = 0;
    while (digits < text.size && text.data[digits] >= '0' && text.data[digits] <= '9')
        digits++;
    uint64_t number;
    if (!front_number(span_of(text.data, digits), &number))
        return false;
    for (const struct unit *unit = units; unit->name != NULL; unit++) {
        if (front_same(span_from(text, digits), unit->name) && number <= UINT64_MAX / unit->factor) {
            *out = number * unit->factor;
            return true;
        }
    }
    return false;
}

bool config_bytes_read(struct span text, uint64_t *out)
{
    static const struct unit units[] = {{"", 1},           {"b", 1},           {"k", 1000},
                                        {"kb", 1024},      {"m", 1000000},     {"mb", MIB},
                                        {"g", 1000000000}, {"gb", 1024 * MIB}, {0}};
    return amount_read(text, units, out);
}

bool config_time_read(struct span text, int64_t unit_ns, uint64_t *out)
{
    static const struct unit units[] = {{"us", NS_PER_US},    {"ms", NS_PER_MS},      {"s", NS_PER_S},
                                        {"m", 60 * NS_PER_S}, {"h", 3600 * NS_PER_S}, {0}};
    uint64_t ns;
    if (!amount_read(text, units, &ns))
        return config_bytes_read(text, out);
    *out = ns / (uint64_t)unit_ns;
    return ns % (uint64_t)unit_ns == 0;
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
    if (!node_group_status(front->node, 0, &status) || !spec_proven(status.spec))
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

static bool own_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    uint64_t number = 0;
    bool parsed = config_bytes_read(value, &number);
    bool ok = false;
    switch (own_parameters[place].kind) {
    case PARAMETER_MAXCLIENTS:
        ok = in_range(value, parsed, number, 1, FRONT_CLIENTS_MAX, why) &&
             has_clients(front, (uint32_t)number, commit, why);
        if (ok && commit)
            front->options.clients_max = (uint32_t)number;
        return ok;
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
    case PARAMETER_RATE_MAX:
        ok = in_range(value, parsed, number, 0, INT32_MAX, why);
        if (ok && commit)
            front->rights.client_rate_max = number;
        return ok;
    case PARAMETER_ADDRESS_MAX:
        ok = in_range(value, parsed, number, 0, INT32_MAX, why);
        if (ok && commit)
            front->rights.address_clients_max = number;
        return ok;
    case PARAMETER_ACL_LOG_LEN:
        ok = in_range(value, parsed, number, 0, 1 << 16, why);
        if (ok && commit)
            front->rights.log_count_max = number;
        return ok;
    case PARAMETER_TIMEOUT:
        parsed = config_time_read(value, NS_PER_S, &number);
        ok = in_range(value, parsed, number, 0, INT32_MAX, why);
        if (ok && commit)
            front->client_timeout_ns = (int64_t)number * NS_PER_S;
        return ok;
    case PARAMETER_VALUE_MAX:
        ok = in_range(value, parsed, number, MIB, FRONT_VALUE_BYTES_MAX, why) && fits_command(front, number, MIB, why);
        if (ok && commit)
            front->limits.value_bytes_max = number;
        return ok;
    case PARAMETER_QUERY_MAX:
        ok = in_range(value, parsed, number, MIB, FRONT_VALUE_BYTES_MAX + MIB, why) &&
             fits_command(front, number, 0, why);
        if (ok && commit)
            front->limits.query_bytes_max = number;
        return ok;
    case PARAMETER_OUTPUT_MAX:
        ok = in_range(value, parsed, number, 1024, INT64_MAX, why);
        if (ok && commit)
            front->options.output_bytes_max = number;
        return ok;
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
    case PARAMETER_TRACKED_MAX:
        ok = in_range(value, parsed, number, 0, INT64_MAX, why);
        if (ok && commit)
            front->listening.keys_max = number;
        return ok;
    case PARAMETER_PIPELINE_MAX:
        ok = in_range(value, parsed, number, 1, 1 << 20, why);
        if (ok && commit)
            front->options.pipeline_max = (uint32_t)number;
        return ok;
    case PARAMETER_LOG_THRESHOLD:
        return log_threshold_set(front, log_of(place), value, commit, why);
    case PARAMETER_LOG_LEN:
        ok = in_range(value, parsed, number, 0, 1 << 20, why);
        if (ok && commit) {
            front->command_logs[log_of(place)].count_max = (uint32_t)number;
            front_commandlog_trim(front, log_of(place), (uint32_t)number);
        }
        return ok;
    case PARAMETER_LATENCY:
        parsed = config_time_read(value, NS_PER_MS, &number);
        ok = in_range(value, parsed, number, 0, INT32_MAX, why);
        if (ok && commit)
            front->latency.threshold_ms = (uint32_t)number;
        return ok;
    case PARAMETER_SCOPE:
        snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following: all-groups, default-group");
        ok = front_same(value, "all-groups") || front_same(value, "default-group");
        if (ok && commit)
            front->scope = front_same(value, "all-groups") ? SCOPE_ALL_GROUPS : SCOPE_DEFAULT_GROUP;
        return ok;
    case PARAMETER_OUTAGE:
        snprintf(why, WHY_SIZE_MAX, "argument(s) must be one of the following: fail, wait");
        ok = front_same(value, "fail") || front_same(value, "wait");
        if (ok && commit)
            front->options.outage_waits = front_same(value, "wait");
        return ok;
    case PARAMETER_CONSISTENCY:
        return consistency_config_set(front, value, commit, why);
    case PARAMETER_SAVE:
        if (value.size >= sizeof front->save || !are_save_points(value)) {
            snprintf(why, WHY_SIZE_MAX, "Invalid save parameters");
            return false;
        }
        if (commit) {
            if (value.size > 0)
                memcpy(front->save, value.data, value.size);
            front->save[value.size] = '\0';
        }
        return true;
    case PARAMETER_PASSWORD:
        snprintf(why, WHY_SIZE_MAX, "a password has at most %d bytes, none of them zero", PASSWORD_SIZE_MAX);
        return front_password_set(front, value, commit);
    case PARAMETER_MAXMEMORY:
        snprintf(why, WHY_SIZE_MAX, "argument must be a memory value");
        if (parsed && number != 0 && route_is_gateway(&front->access)) {
            snprintf(why, WHY_SIZE_MAX, "a gateway holds no data; set it at the nodes");
            return false;
        }
        ok = parsed && in_range(value, parsed, number, 0, FRONT_MAXMEMORY_MAX, why) &&
             is_within_agreed(front, number, why);
        if (ok && commit) {
            front->options.memory_bytes_max = number;
            cluster_settings_own_maxmemory(front);
            front_look_at_memory(front);
        }
        return ok;
    }
    return false;
}

const struct config_family config_own = {own_name, own_print, own_set};
