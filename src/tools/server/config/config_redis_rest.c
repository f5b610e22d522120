/* The directives of Redis 8.8 and Valkey 9.1 that have no effect here, and those that are refused (config_redis.h). */
#include <string.h>
#include <strings.h>

#include "tools/server/config/config_redis.h"

struct directives {
    const char *names;  /* each has a space before and after it */
    const char *holds;  /* the one value that describes what lockstep does anyway, or NULL */
    const char *reason; /* why any other value has no effect, or is refused */
};

static const char durable[] = "every write is on the disks of a majority before it is answered";

static const struct directives noted[] = {
    {" appendonly ", "yes", durable},
    {" appendfsync ", "always", durable},
    {" dbfilename appendfilename appenddirname rdbchecksum rdb-del-sync-files rdb-save-incremental-fsync "
     "rdb-version-check aof-load-truncated aof-load-corrupt-tail-max-size aof-timestamp-enabled aof-disable-auto-gc "
     "aof-rewrite-incremental-fsync shutdown-on-sigint shutdown-on-sigterm shutdown-timeout ",
     NULL, "a node keeps a log and checkpoints of its own, and writes no RDB or AOF files"},
    {" daemonize ", "no", "a node stays in the foreground"},
    {" supervised ", NULL, "a node always reports to systemd when systemd has started it"},
    {" syslog-enabled ", "no", "the log goes to standard error and to `logfile`"},
    {" syslog-ident syslog-facility log-timestamp-format hide-user-data-from-log always-show-logo crash-log-enabled "
     "crash-memcheck-enabled ignore-warnings ",
     NULL, "lockstep has a log of its own form"},
    {" replica-read-only slave-read-only ", "no", "every node takes writes"},
    {" masterauth masteruser primaryauth primaryuser repl-diskless-load repl-diskless-sync-max-replicas "
     "repl-disable-tcp-nodelay repl-ping-slave-period repl-mptcp replica-announced replica-ignore-maxmemory "
     "replica-ignore-disk-write-errors replica-full-sync-buffer-limit slave-ignore-maxmemory slave-lazy-flush "
     "slave-priority slave-serve-stale-data min-slaves-max-lag propagation-error-behavior "
     "dual-channel-replication-enabled ",
     NULL, "nodes replicate by consensus, among those that `peers` names"},
    {" cluster-config-file cluster-config-save-behavior cluster-node-timeout cluster-port "
     "cluster-databases cluster-allow-reads-when-down cluster-allow-pubsubshard-when-down "
     "cluster-allow-replica-migration cluster-migration-barrier cluster-require-full-coverage "
     "cluster-replica-no-failover cluster-replica-validity-factor cluster-slave-no-failover "
     "cluster-slave-validity-factor cluster-link-sendbuf-limit cluster-blacklist-ttl cluster-manual-failover-timeout "
     "cluster-compatibility-sample-ratio cluster-slot-stats-enabled cluster-slot-migration-handoff-max-lag-bytes "
     "cluster-slot-migration-log-max-len cluster-slot-migration-write-pause-timeout "
     "slot-migration-max-failover-repl-bytes ",
     NULL, "`peers` and `join` form a cluster, and every node has all slots"},
    {" cluster-announce-bus-port cluster-announce-hostname cluster-announce-human-nodename "
     "cluster-announce-client-ipv4 cluster-announce-client-ipv6 cluster-announce-client-port "
     "cluster-announce-client-tls-port cluster-preferred-endpoint-type availability-zone ",
     NULL, "`advertise` chooses the address that clients are told"},
    {" enable-debug-command enable-module-command enable-protected-configs ", NULL,
     "DEBUG changes nothing, there are no modules, and CONFIG SET cannot move the data"},
    {" unixsocketperm unixsocketgroup rdma-bind rdma-completion-vector rdma-rx-size ", NULL,
     "clients connect over TCP"},
    {" tcp-backlog mptcp set-proc-title proc-title-template oom-score-adj oom-score-adj-values disable-thp "
     "jemalloc-bg-thread locale-collate server-cpulist server_cpulist bio-cpulist bio_cpulist aof-rewrite-cpulist "
     "aof_rewrite_cpulist bgsave-cpulist bgsave_cpulist io-threads-do-reads events-per-io-thread "
     "prefetch-batch-max-size lookahead max-new-connections-per-cycle max-new-tls-connections-per-cycle "
     "active-defrag-cycle-us hash-seed key-memory-histograms latency-tracking-info-percentiles "
     "extended-redis-compatibility lua-replicate-commands list-max-ziplist-entries list-max-ziplist-value "
     "array-slice-size array-sparse-kmax array-sparse-kmin vset-force-single-threaded-execution "
     "slowlog-entry-max-argc slowlog-entry-max-string-len ",
     NULL, CONFIG_REDIS_INTERNALS},
};

static const struct directives refused[] = {
    {" replicaof slaveof ", "no one",
     "a node cannot be a replica of Redis, and would take writes; `lockstep import --from redis://HOST:PORT` follows a "
     "Redis, and `peers` or `join` adds a node to a cluster"},
    {" rename-command ", NULL,
     "the command would stay available under its name; forbid it with a rule instead, such as "
     "`user default on >PASSWORD ~* &* +@all -flushall`"},
    {" loadmodule ", NULL, "there are no modules; remove the line if no application uses this one"},
    {" min-replicas-to-write min-slaves-to-write ", "0",
     "a write needs a majority of the nodes, whatever their number; remove the line, and run three nodes or more"},
    {" unixsocket ", "", "clients connect over TCP only; point them at `port`, and remove the line"},
    {" rdma-port ", "0", "clients connect over TCP only; point them at `port`, and remove the line"},
    {" bind-source-addr ", "", "the system chooses the source address of connections; use a route, and remove the line"},
    {" socket-mark-id ", "0", "sockets get no mark; select them by port in the firewall, and remove the line"},
    {" import-mode ", "no", "keys expire at all times; `lockstep import` needs no such mode, so remove the line"},
    {" client-default-resp ", "2", "connections begin with RESP2; let clients send HELLO 3, and remove the line"},
    {" tls-auth-clients-user ", "off", "a certificate logs nobody in; give the users passwords, and remove the line"},
    {" tls-dh-params-file ", "", "OpenSSL chooses parameters that match the certificate's strength; remove the line"},
    {" tls-session-caching ", "no", "TLS sessions are never resumed; remove the line"},
    {" tls-session-cache-size tls-session-cache-timeout ", NULL, "TLS sessions are never resumed; remove the line"},
    {" tls-auto-reload-interval ", NULL, "a node decides by itself when to read its certificates again; remove the line"},
};

static const struct directives *directives_find(const struct directives *table, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (strstr(table[i].names, name) != NULL)
            return &table[i];
    return NULL;
}

bool config_redis_judge(struct config_lines *lines, struct config_line *line)
{
    const char *name = config_text(lines, " %s ", line->name);
    const struct directives *harmless = directives_find(noted, sizeof noted / sizeof noted[0], name);
    const struct directives *found = harmless != NULL
                                         ? harmless
                                         : directives_find(refused, sizeof refused / sizeof refused[0], name);
    if (found == NULL || strchr(line->name, ' ') != NULL)
        return false;
    if (found->holds != NULL && strcasecmp(found->holds, line->value) == 0)
        return true;
    /* The value is never repeated, since it may be a password or a command's secret name. */
    if (harmless == NULL)
        line->problem = config_text(lines, "%s cannot be taken: %s", line->name, found->reason);
    else if (line->value_count == 0)
        line->problem = config_text(lines, "a value is missing after '%s'", line->name);
    else
        line->no_effect = found->reason;
    return true;
}
