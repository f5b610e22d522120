/* Parameters of Redis that choose nothing here.
 *
 * Those that only tune its insides are *idle*: taken, shown as they were set, and noted in the log, so that programs
 * which set them run. Those whose setter would rely on an effect are *fixed*: another value is refused with the
 * reason. */
#include <stdio.h>

#include "front/resp/config/config_state.h"
#include "front/resp/config/front_config.h"
#include "front/resp/core/front_text.h"

/* ---- idle ---- */

/* A value must be of the kind of the usual one: yes or no, a number, or any text. */
static const struct front_setting idle[] = {
    {"active-defrag-cycle-max", "25"},
    {"active-defrag-cycle-min", "1"},
    {"active-defrag-ignore-bytes", "104857600"},
    {"active-defrag-max-scan-fields", "1000"},
    {"active-defrag-threshold-lower", "10"},
    {"active-defrag-threshold-upper", "100"},
    {"active-expire-effort", "1"},
    {"activedefrag", "no"},
    {"activerehashing", "yes"},
    {"aof-use-rdb-preamble", "yes"},
    {"auto-aof-rewrite-min-size", "67108864"},
    {"auto-aof-rewrite-percentage", "100"},
    {"busy-reply-threshold", "5000"},
    {"dynamic-hz", "yes"},
    {"hz", "10"},
    {"latency-tracking", "yes"},
    {"lazyfree-lazy-eviction", "yes"},
    {"lazyfree-lazy-expire", "yes"},
    {"lazyfree-lazy-server-del", "yes"},
    {"lazyfree-lazy-user-del", "yes"},
    {"lazyfree-lazy-user-flush", "yes"},
    {"list-compress-depth", "0"},
    {"lua-time-limit", "5000"},
    {"maxmemory-eviction-tenacity", "10"},
    {"min-replicas-max-lag", "10"},
    {"no-appendfsync-on-rewrite", "no"},
    {"rdbcompression", "yes"},
    {"repl-backlog-size", "1048576"},
    {"repl-backlog-ttl", "3600"},
    {"repl-diskless-sync", "yes"},
    {"repl-diskless-sync-delay", "5"},
    {"repl-ping-replica-period", "10"},
    {"repl-timeout", "60"},
    {"replica-lazy-flush", "yes"},
    {"replica-priority", "100"},
    {"replica-serve-stale-data", "yes"},
    {"sanitize-dump-payload", "clients"},
    {"stop-writes-on-bgsave-error", "no"},
    {"stream-node-max-bytes", "4096"},
    {"tcp-keepalive", "300"},
};
enum { IDLE_COUNT = sizeof idle / sizeof idle[0] };
_Static_assert((int)IDLE_COUNT <= (int)FRONT_IDLE_MAX, "front.idle has a place for each");

static const char *idle_name(const struct front *front, uint32_t place)
{
    (void)front;
    return place < IDLE_COUNT ? idle[place].name : NULL;
}

static void idle_print(struct front *front, uint32_t place, struct buffer *out)
{
    front_print(out, "%s",
                config_of(front)->idle[place][0] != '\0' ? config_of(front)->idle[place] : idle[place].value);
}

static bool is_truth(struct span text)
{
    return front_same(text, "yes") || front_same(text, "no");
}

/* NULL, or what is wrong with it. */
static const char *idle_check(const struct front_setting *usual, struct span value)
{
    uint64_t number;
    if (value.size == 0 || value.size >= FRONT_IDLE_SIZE)
        return "argument is empty or too long";
    if (is_truth(span_string(usual->value)))
        return is_truth(value) ? NULL : "argument must be 'yes' or 'no'";
    if (front_number(span_string(usual->value), &number) && !config_bytes_read(value, &number))
        return "argument couldn't be parsed into an integer";
    return NULL;
}

static bool idle_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    const char *error = idle_check(&idle[place], value);
    if (error != NULL)
        snprintf(why, WHY_SIZE_MAX, "%s", error);
    if (error != NULL || !commit)
        return error == NULL;
    uint64_t number;
    if (config_bytes_read(value, &number))
        snprintf(config_of(front)->idle[place], FRONT_IDLE_SIZE, "%llu", (unsigned long long)number);
    else
        snprintf(config_of(front)->idle[place], FRONT_IDLE_SIZE, "%.*s", (int)value.size, (const char *)value.data);
    return true;
}

const struct config_family config_idle = {idle_name, idle_print, idle_set};

/* ---- fixed ---- */

static const char DURABLE[] = "every write is on the disks of a majority before it is answered";
static const char ALL_WRITE[] = "every node takes writes";
static const char LISTEN[] = "--listen chooses it";

static const struct {
    const char *name, *value, *reason;
} fixed[] = {
    {"port", NULL, LISTEN},
    {"bind", NULL, LISTEN},
    {"appendonly", "yes", DURABLE},
    {"appendfsync", "always", DURABLE},
    {"min-replicas-to-write", "0", DURABLE},
    {"databases", "16", "there are 16"},
    {"daemonize", "no", "the server stays in the foreground"},
    {"cluster-enabled", "no", "--client-mode chooses it"},
    {"replica-read-only", "no", ALL_WRITE},
    {"slave-read-only", "no", ALL_WRITE},
    {"replicaof", "", ALL_WRITE},
    {"slaveof", "", ALL_WRITE},
    {"dbfilename", "", "there is no RDB file, but checkpoints in the directory of --data"},
};

static const char *fixed_name(const struct front *front, uint32_t place)
{
    (void)front;
    return place < sizeof fixed / sizeof fixed[0] ? fixed[place].name : NULL;
}

static void fixed_print(struct front *front, uint32_t place, struct buffer *out)
{
    struct span host, port;
    if (fixed[place].value != NULL) {
        front_print(out, "%s", fixed[place].value);
    } else if (strcmp(fixed[place].name, "port") == 0) {
        front_print(out, "%u", front->options.tcp_port);
    } else if (front->options.listen != NULL) {
        front_split_address(span_string(front->options.listen), &host, &port);
        (void)buffer_append(out, host.data, host.size);
    }
}

static bool fixed_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    (void)front, (void)commit;
    snprintf(why, WHY_SIZE_MAX, CONFIG_IMMUTABLE ": %s", fixed[place].reason);
    return fixed[place].value != NULL && front_same(value, fixed[place].value);
}

const struct config_family config_fixed = {fixed_name, fixed_print, fixed_set};
