/* The options of a node, and of a gateway: from flags, from the environment and from a file (config.h). A new one is
 * one entry here and one field of struct host_options. */
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "cli/cli.h"
#include "cli/config.h"
#include "host/real/crew.h"
#include "node/node_scrub.h"
#include "protocol/consensus/shared/lease.h"

#define AT(field) OPTION_AT(struct host_options, field)
#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

/* A later one replaces one with its name. The host finds the faults: a refusal here would repeat a password. */
static const char *take_participant(void *field, const struct option *option, const char *value)
{
    struct participant_options *participants = field;
    size_t size = strcspn(value, " ");
    (void)option;
    for (uint32_t i = 0; i < participants->count && i < OUTSIDERS_MAX; i++) {
        if (strcspn(participants->list[i], " ") == size && strncmp(participants->list[i], value, size) == 0) {
            participants->list[i] = value;
            return NULL;
        }
    }
    if (participants->count < OUTSIDERS_MAX)
        participants->list[participants->count] = value;
    participants->count++;
    return NULL;
}

struct option config_options[CONFIG_OPTIONS_MAX] = {
    {"id", 0, OPTION_NUMBER, "N", AT(id), 1, 999999999,
     .help = "number of this node, from 1 on, different on every node"},
    {"listen", 0, OPTION_TEXT, "HOST:PORT", AT(listen), .help = "for clients"},
    {"advertise", 0, OPTION_TEXT, "HOST:PORT", AT(advertise),
     .help = "at which clients elsewhere reach this node, if that is not --listen"},
    {"client-mode", 0, OPTION_WORD, CLIENT_MODE_WORDS, AT(client_mode),
     .help = "what clients are told that they have reached: a single Redis, a Redis Cluster, or either, depending on "
             "how they ask. standalone suits most programs"},
    {"cluster-client-port", 0, OPTION_NUMBER, "PORT", AT(cluster_port), 0, 65535,
     .help = "a second port for clients, in cluster mode, on the host of --listen; it takes TLS and plain connections "
             "as the other ports do; 0: none"},
    {"advertise-cluster-port", 0, OPTION_NUMBER, "PORT", AT(advertised_cluster_port), 0, 65535,
     .help = "at which clients elsewhere reach --cluster-client-port, if that is another number"},
    {"http-port", 0, OPTION_NUMBER, "PORT", AT(http_port), 0, 65535,
     .help = "for the dashboard, /livez, /readyz and /metrics; 0: none"},
    {"http-host", 0, OPTION_TEXT, "HOST", AT(http_host), 1, .help = "of that port, if it is not the host of --listen"},
    {"peer-listen", 0, OPTION_TEXT, "HOST:PORT", AT(peer_listen), .only = "server",
     .help = "for the other nodes, if that is not the host of --listen with the port that --peers gives this node"},
    {"peers", 0, OPTION_LIST, "1=HOST:PORT,2=HOST:PORT,...", AT(peers),
     .help = "all nodes of the cluster, this one included, the same on every node; without it the node is a cluster of "
             "one. Of a gateway: the nodes that it asks"},
    {"join", 0, OPTION_TEXT, "HOST:PORT,...", AT(join), .only = "server",
     .help = "with an empty directory: joins the cluster that has this port for clients, and gets number, protocol, "
             "peers and keys from it; with --id, comes back as that node. See `lockstep help member`"},
    {"replica", 0, OPTION_YES_NO, "yes|no", AT(replica), .only = "server",
     .help = "beside --join: the node keeps a copy of the groups and serves clients, but never votes"},
    {"replica-groups", 0, OPTION_LIST, "NAME,...", AT(replica_groups), .only = "server",
     .help = "that a replica follows beside default, if not all; a name may end in *, as in shard-*"},
    {"site", 0, OPTION_TEXT, "NAME", AT(site), .only = "server",
     .help = "of a replica; the replicas of one site feed each other, so that the site gets each byte once"},
    {"data", 0, OPTION_TEXT, "DIR", AT(data), .help = "data directory, used by one process at a time"},
    {"mirror", 0, OPTION_TEXT, "DIR", AT(mirror), .only = "server",
     .help = "an empty directory on another disk, which gets a second copy of the data; either disk may then fail"},
    {"cluster-name", 0, OPTION_TEXT, "NAME", AT(cluster_name),
     .help = "nodes of clusters with different names refuse one another"},
    {"zone", 0, OPTION_TEXT, "NAME", AT(zone), 1, .only = "server",
     .help = "the rack or data centre of this node, of which 31 bytes count; shards are placed so that they survive "
             "the loss of one zone"},
    {"machine", 0, OPTION_TEXT, "NAME", AT(machine), 1, .only = "server",
     .help = "nodes with the same name get no two copies of a shard (default: nodes under the same kernel)"},
    {"sentinel-master-name", 0, OPTION_LIST, "NAME,...", AT(sentinel_names),
     .help = "under which Sentinel clients ask for the master, if not mymaster or the cluster's name"},
    {"sentinel-login", 0, OPTION_YES_NO, "yes|no", AT(sentinel_login),
     .help = "clients must log in before they ask SENTINEL for the nodes' addresses, or subscribe to its events"},
    {"protocol", 0, OPTION_TEXT, "raft|paxos|pbft", AT(protocol),
     .help = "by which the nodes agree, the same on every node; a directory that was written under another one is "
             "refused. pbft masks nodes that lie, fewer than a third of them; it needs four nodes at least, and keys"},
    {"vote", 0, OPTION_NUMBER, "N", AT(vote), 3, 63, .only = "gateway",
     .help = "how many nodes' answers are compared, an odd number, where the protocol masks crashes alone"},
    {"keys", 0, OPTION_TEXT, "DIR", AT(keys),
     .help = "directory of keys (`lockstep help keys`), if not DATA/keys; needed where nodes may lie"},
    {"signatures", 0, OPTION_YES_NO, "yes|no", AT(signatures),
     .help = "prove messages by signatures instead of MACs, where nodes may lie; the same on all"},
    {"gateways", 0, OPTION_LIST, "101,102,...", AT(clients), .also = "clients", .only = "server",
     .help = "gateways that it knows from the start, each by the file node-N of its keys where nodes may lie; "
             "GROUP.ENROL enrols others"},
    {"adversary", 0, OPTION_TEXT, "FILE", AT(adversary), .only = "server",
     .help = "script of a node that lies, for tests; only builds for tests take it"},
    {"init", 0, OPTION_YES_NO, "yes|no", AT(init), .only = "server",
     .help = "with an empty directory: begins a new cluster once all other nodes have said that they have none either. "
             "In a cluster that exists it does nothing: an empty directory is then a lost disk, and is filled from the "
             "other nodes"},
    {"init-without", 0, OPTION_LIST, "3,4,...", AT(init_without), .only = "server",
     .help = "beside --init: nodes that need not have said so; they are filled from the others when they come"},
    {"accept-loss", 0, OPTION_TEXT, "WORD", AT(accept_loss), .only = "server",
     .help =
         "a cluster of one starts although data is damaged, and goes on without it: the word that its refusal names"},
    {"retry-entry", 0, OPTION_LIST, "GROUP:INDEX,...", AT(retry_entry), .only = "server",
     .help = "execute these entries of the log although the node has crashed twice in each"},
    {"take-over", 0, OPTION_YES_NO, "yes|no", AT(take_over),
     .help = "replace the process that runs on --data, if there is one, and keep its clients' connections"},
    {"hold-level", 0, OPTION_YES_NO, "yes|no", AT(hold_level), .only = "server",
     .help = "after an upgrade the cluster keeps its level, and can go back, until `lockstep level raise`"},
    {"lab", 0, OPTION_YES_NO, "yes|no", AT(lab), .only = "server",
     .help = "GROUP.CREATE takes protocols of lab maturity too, such as anti-entropy and pbft; they are there to be "
             "studied"},
    {"protected-mode", 0, OPTION_YES_NO, "yes|no", AT(protected_mode),
     .help = "refuse to listen on addresses that other machines can reach, unless they are guarded: for "
             "nodes by --tls-cluster yes, for clients by a password or certificates"},
    {"requirepass", 0, OPTION_TEXT, "PASSWORD", AT(password),
     .help = "that clients must give with AUTH; from the environment or --config others do not see it. `lockstep "
             "status`, `up` and `bench` log in with the one in REDISCLI_AUTH"},
    {"tls-port", 0, OPTION_TEXT, "PORT", AT(tls[TLS_PORT]),
     .help = "for clients with TLS, on the host of --listen; 0: none"},
    {"port", 0, OPTION_TEXT, "PORT", AT(tls[TLS_PLAIN_PORT]),
     .help = "0 closes the plain port of --listen; --tls-port may then have its number. Not a variable"},
    {"cluster-announce-tls-port", 0, OPTION_TEXT, "PORT", AT(tls[TLS_ANNOUNCED_PORT]),
     .help = "at which clients elsewhere reach --tls-port"},
    {"tls-cert-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CERT_FILE]),
     .help = "this node's certificate (`lockstep help certificates`); all such files are read again when they change"},
    {"tls-key-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_KEY_FILE]), .help = "its private key"},
    {"tls-key-file-pass", 0, OPTION_TEXT, "PASSPHRASE", AT(tls[TLS_KEY_FILE_PASS]),
     .help = "of encrypted keys; from the environment or --config only"},
    {"tls-client-cert-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CLIENT_CERT_FILE]),
     .help = "another certificate, for connections that this node makes"},
    {"tls-client-key-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CLIENT_KEY_FILE]),
     .help = "the private key of that one"},
    {"tls-ca-cert-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CA_CERT_FILE]),
     .help = "the CAs by which clients and other nodes are checked"},
    {"tls-ca-cert-dir", 0, OPTION_TEXT, "DIR", AT(tls[TLS_CA_CERT_DIR]),
     .help = "more of them, as `openssl rehash` names them"},
    {"tls-auth-clients", 0, OPTION_TEXT, "yes|no|optional", AT(tls[TLS_AUTH_CLIENTS]),
     .help = "clients of --tls-port must show a certificate (default: yes)"},
    {"tls-cluster", 0, OPTION_TEXT, "yes|no|optional", AT(tls[TLS_CLUSTER]),
     .help = "mutual TLS with nodes and gateways; optional: with those that can (default: no)"},
    {"tls-node-name", 0, OPTION_TEXT, "NAME", AT(tls[TLS_NODE_NAME]),
     .help = "the DNS name that only certificates of nodes have (default: " TLS_USUAL_NODE_NAME ")"},
    {"tls-protocols", 0, OPTION_TEXT, "VERSIONS", AT(tls[TLS_PROTOCOLS]), .help = "TLSv1.2 or TLSv1.3 (default: both)"},
    {"tls-ciphers", 0, OPTION_TEXT, "LIST", AT(tls[TLS_CIPHERS]), .help = "of TLSv1.2, as OpenSSL names them"},
    {"tls-ciphersuites", 0, OPTION_TEXT, "LIST", AT(tls[TLS_CIPHERSUITES]), .help = "of TLSv1.3"},
    {"tls-prefer-server-ciphers", 0, OPTION_TEXT, "yes|no", AT(tls[TLS_PREFER_SERVER_CIPHERS]),
     .help = "this node's order of ciphers decides (default: no)"},
    {"aclfile", 0, OPTION_TEXT, "FILE", AT(acl_file),
     .help = "lines `user NAME RULE ...`: the users of a cluster that has none yet; ACL LOAD and ACL SAVE use it too"},
    {"acl-overwrite", 0, OPTION_YES_NO, "yes|no", AT(acl_overwrite),
     .help = "at this start the users of the aclfile, or of `user` lines, replace those of the cluster: the way back "
             "in when no password is known"},
    {"participant", 0, OPTION_OWN, "'NAME CONNINFO'", AT(participants), .take = take_participant,
     .help = "a PostgreSQL database that transactions may enlist (TX.ENLIST NAME), or with NAME MODULE.so SETTINGS "
             "anything else; once for each. With NAME alone, and at a gateway, other nodes talk to it"},
    {"core-dumps", 0, OPTION_YES_NO, "yes|no", AT(core_dumps),
     .help = "a crash may write the memory of the process to a file, with its passwords, keys and data"},
    {"request-timeout", 0, OPTION_TIME, "TIME", AT(request_timeout_ns), NS_PER_MS, 3600 * NS_PER_S,
     .help = "without progress after which an unanswered command gets the error INDETERMINATE: it may or may not have "
             "been executed, or may yet be"},
    {"outage", 0, OPTION_WORD, "fail|wait", AT(outage_waits),
     .help = "what commands do while no majority can be reached: fail within the request timeout, or wait until their "
             "client disconnects. Blocking commands and subscriptions always wait"},
    {"consistency", 0, OPTION_TEXT, "LEVEL", AT(consistency),
     .help = "of reads, unless their connection or user has chosen one: linearizable (the default), session, "
             "bounded:MS or eventual. With the last three this node may answer from its own copy"},
    {"heartbeat", 0, OPTION_TIME, "TIME", AT(heartbeat_ns), NS_PER_MS, 60 * NS_PER_S,
     .help = "between two signs of life of the leader"},
    {"election-timeout", 0, OPTION_TIME, "TIME", AT(election_timeout_ns), 2 * NS_PER_MS, 600 * NS_PER_S,
     .help =
         "silence of the leader after which a follower campaigns, drawn from once to twice this; at least twice the "
         "heartbeat"},
    {"lease", 0, OPTION_TIME, "TIME", AT(lease_ns), 0, LEASE_MS_MAX * NS_PER_MS, .only = "server",
     .help = "leaders of default and of shards hold leases of this length, and answer reads without a message; "
             "failover takes that much longer, and a paused virtual machine can read stale data. At least twice the "
             "heartbeat; 0: no leases"},
    {"detector", 0, OPTION_TEXT, "NAME", AT(detector), .only = "server",
     .help =
         "the failure detector that this node lives by, such as heartbeat, phi-accrual or swim; it judges the nodes "
         "that have the same. With silence a leader suspects who does not answer it"},
    {"segment-size", 0, OPTION_BYTES, "SIZE", AT(segment_bytes), MIB, 4 * GIB,
     .help = "of a file of the log, at most; a sixteenth of --log-size where that is less"},
    {"log-size", 0, OPTION_BYTES, "SIZE", AT(log_bytes), 0, 1024 * GIB, .only = "server",
     .help =
         "that the log takes on the disk, for data that is not much larger, at least 16mb; 0: 256mb, or a quarter of "
         "the disk where that is less"},
    {"scrub-interval", 0, OPTION_SECONDS, "TIME", AT(scrub_interval_ns), 0, 366 * 24 * 3600 * NS_PER_S,
     .only = "server",
     .help =
         "between two passes in which the node reads its files back, and has the groups that it leads compare their "
         "data; 0: only when `lockstep scrub` asks"},
    {"scrub-rate", 0, OPTION_BYTES, "SIZE", AT(scrub_rate_bytes), SCRUB_RATE_BYTES_MIN, SCRUB_RATE_BYTES_MAX,
     .only = "server", .help = "that such a pass reads in a second, and compares"},
    {"max-value-size", 0, OPTION_BYTES, "SIZE", AT(value_bytes_max), 1024, FRONT_VALUE_BYTES_MAX,
     .help = "of one argument of a command"},
    {"maxmemory", 0, OPTION_BYTES, "SIZE", AT(memory_bytes_max), 0, FRONT_MAXMEMORY_MAX, .only = "server",
     .help = "of data, after which keys are evicted or writes are refused with OOM; 0: no limit"},
    {"memory-limit", 0, OPTION_BYTES, "SIZE", AT(memory_limit), 0, 65536 * GIB,
     .help = "that the whole process may use, half of it for data, at least 64mb; 0: the limit of its container, or "
             "the machine's memory"},
    {"maxmemory-policy", 0, OPTION_TEXT, "NAME", AT(memory_policy), .only = "server",
     .help = "which keys give way at that limit, such as allkeys-lru; set for the whole cluster at each start"},
    {"max-connections", 0, OPTION_NUMBER, "N", AT(clients_max), 1, 1000000, .also = "maxclients",
     .help = "of clients at the same time"},
    {"threads", 0, OPTION_NUMBER, "N", AT(threads), 1, CREW_THREADS_MAX, .also = "io-threads",
     .help =
         "that read, parse and answer clients' requests, TLS included, and execute different groups at the same time; "
         "1: only the one that orders. Up to one for each core that is free"},
    {"poll-time", 0, OPTION_TIME, "TIME", AT(poll_ns), 0, NS_PER_MS,
     .help =
         "for which a node that serves few clients looks for input before it sleeps, as long as input comes that soon; "
         "0: it sleeps at once"},
    {"logfile", 0, OPTION_TEXT, "FILE", AT(log_file),
     .help = "gets the messages that go to standard error too; it may be moved away at any time, and is made again"},
    {"loglevel", 0, OPTION_WORD, LOG_LEVEL_WORDS, AT(log_settings.level),
     .help = "the least important messages that are logged; debug logs the same as verbose"},
    {"log-format", 0, OPTION_WORD, LOG_FORMAT_WORDS, AT(log_settings.format),
     .help = "json writes each message as one JSON object on a line"},
    {"record", 0, OPTION_TEXT, "DIR", AT(record),
     .help = "writes what this node's members are told to a file there, one for each start, for `lockstep replay` and "
             "`lockstep diagram`"},
    {"disk-inline-size", 0, OPTION_BYTES, "SIZE", AT(disk_inline_bytes_max), 0, 64 * MIB,
     .help = "smaller log writes are done on the loop while the disk is fast and few clients ask; 0: all go to a "
             "thread"},
    {"disk-slow", 0, OPTION_TIME, "TIME", AT(disk_slow_ns), 0, 60 * NS_PER_S,
     .help = "average duration of a log write from which all go to a thread"},
    {"config", 0, OPTION_TEXT, "FILE", AT(config_file), .help = "file with these options, one `name value` a line"},
    {"check-config", 0, OPTION_ON, NULL, AT(check_config),
     .help = "checks the configuration, names all lines that cannot be taken or have no effect, and ends with status 0 "
             "or 2; the file may follow in place of --config"},
    {0}};

static struct option *add_front_option(const struct front_option *declared, enum option_kind type, size_t offset,
                                       size_t size)
{
    struct option *option = config_options;
    while (option->name != NULL)
        option++;
    invariant(option + 1 < config_options + CONFIG_OPTIONS_MAX,
              "the table of options has room for those of the fronts");
    *option = (struct option){.name = declared->name,
                              .kind = type,
                              .value = declared->value,
                              .offset = offset,
                              .size = size,
                              .help = declared->help};
    return option;
}

void config_options_add_fronts(void)
{
    for (uint32_t place = 1; front_kind_at(place) != NULL; place++) {
        const struct front_kind *kind = front_kind_at(place);
        size_t at = offsetof(struct host_options, fronts) + place * sizeof(struct host_front_options);
        struct option *port = add_front_option(&kind->port, OPTION_NUMBER,
                                               at + offsetof(struct host_front_options, port), sizeof(uint32_t));
        port->max = UINT16_MAX;
        if (kind->tls.port.name != NULL) {
            port = add_front_option(&kind->tls.port, OPTION_NUMBER, at + offsetof(struct host_front_options, tls_port),
                                    sizeof(uint32_t));
            port->max = UINT16_MAX;
        }
        at += offsetof(struct host_front_options, values);
        for (uint32_t i = 0; i < front_kind_option_count(kind); i++)
            (void)add_front_option(&kind->options[i], OPTION_TEXT, at + i * sizeof(char *), sizeof(char *));
    }
}
