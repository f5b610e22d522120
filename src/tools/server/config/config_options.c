/* The options of a node, and of a gateway: from flags, from the environment and from a file (config.h). A new one is
 * one entry here and one field of struct host_options. */
#include <string.h>

#include "base/panic.h"
#include "base/time.h"
#include "tools/cli.h"
#include "tools/server/config/config.h"
#include "contract/level.h"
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
     .help = "this node's number, from 1 on; it must be different on every node"},
    {"listen", 0, OPTION_TEXT, "HOST:PORT", AT(listen), .help = "the address for clients"},
    {"advertise", 0, OPTION_TEXT, "HOST:PORT", AT(advertise),
     .help = "the address at which clients on other machines reach this node, if that is not --listen"},
    {"client-mode", 0, OPTION_WORD, CLIENT_MODE_WORDS, AT(client_mode),
     .help = "how the node presents itself to clients: as a single Redis, as a Redis Cluster, or as either, depending "
             "on what they ask"},
    {"cluster-client-port", 0, OPTION_NUMBER, "PORT", AT(cluster_port), 0, 65535,
     .help = "a second port for clients, in cluster mode, on the host of --listen; it takes TLS and plain connections "
             "as the other ports do (default: none)"},
    {"advertise-cluster-port", 0, OPTION_NUMBER, "PORT", AT(advertised_cluster_port), 0, 65535,
     .help = "the port at which clients on other machines reach --cluster-client-port, if that is another number"},
    {"http-port", 0, OPTION_NUMBER, "PORT", AT(http_port), 0, 65535,
     .help = "the port for the dashboard, /livez, /readyz and /metrics (default: none)"},
    {"http-host", 0, OPTION_TEXT, "HOST", AT(http_host), 1,
     .help = "the host of --http-port, if that is not the host of --listen"},
    {"http-names", 0, OPTION_LIST, "NAME,...", AT(http_names),
     .help = "further host names under which the dashboard is shown, such as db.example.org, *.example.org, or * for "
             "all. Numeric addresses, localhost and the hosts of --listen, --advertise and --http-host always work"},
    {"peer-listen", 0, OPTION_TEXT, "HOST:PORT", AT(peer_listen), .only = "server",
     .help = "the address on which to listen for the other nodes (default: the host of --listen, with this node's port "
             "in --peers)"},
    {"peers", 0, OPTION_LIST, "1=HOST:PORT,2=HOST:PORT,...", AT(peers),
     .help = "the addresses at which the nodes reach each other, this one included; give every node the same list. "
             "Without it the node is a cluster of one. A gateway lists the nodes that it asks"},
    {"join", 0, OPTION_TEXT, "HOST:PORT,...", AT(join), .only = "server",
     .help = "join the cluster that has these client addresses, if the data directory is empty; the node gets its "
             "number, protocol, peers and keys from there. With --id it comes back as that node. See `lockstep help "
             "member`"},
    {"replica", 0, OPTION_YES_NO, "yes|no", AT(replica), .only = "server",
     .help = "join as a read replica, which keeps a copy of the groups and serves clients, but never votes; needs "
             "--join"},
    {"replica-groups", 0, OPTION_LIST, "NAME,...", AT(replica_groups), .only = "server",
     .help = "the groups that a replica follows in addition to `default`; a name may end in *, as in shard-* (default: "
             "all)"},
    {"site", 0, OPTION_TEXT, "NAME", AT(site), .only = "server",
     .help = "the name of a replica's location; the replicas of one site pass the log on to each other, and share the "
             "shards unless they have --replica-groups"},
    {"data", 0, OPTION_TEXT, "DIR", AT(data), .help = "the data directory, which only one process can use at a time"},
    {"mirror", 0, OPTION_TEXT, "DIR", AT(mirror), .only = "server",
     .help = "an empty directory on another disk, which gets a second copy of the data; either disk may then fail"},
    {"cluster-name", 0, OPTION_TEXT, "NAME", AT(cluster_name),
     .help = "the cluster's name; nodes with different names refuse one another"},
    {"zone", 0, OPTION_TEXT, "NAME", AT(zone), 1, .only = "server",
     .help = "the rack or data centre of this node; shards are placed so that they survive the loss of one zone, if "
             "the zones allow that. Only the first 31 bytes count"},
    {"machine", 0, OPTION_TEXT, "NAME", AT(machine), 1, .only = "server",
     .help = "the name of this node's machine; a machine gets no two copies of a shard, unless there are fewer "
             "machines than copies (default: nodes under the same kernel are one machine)"},
    {"sentinel-master-name", 0, OPTION_LIST, "NAME,...", AT(sentinel_names),
     .help = "the names under which Sentinel clients ask for the master (default: mymaster and the cluster's name)"},
    {"sentinel-login", 0, OPTION_YES_NO, "yes|no", AT(sentinel_login),
     .help = "make clients log in before they ask SENTINEL for the nodes' addresses, or subscribe to its events"},
    {"protocol", 0, OPTION_TEXT, "raft|paxos|pbft", AT(protocol),
     .help = "the consensus protocol; it must be the same on every node, and a directory that was written under "
             "another one is refused. `pbft` tolerates Byzantine nodes if they are fewer than a third, and needs keys "
             "and at least four nodes"},
    {"vote", 0, OPTION_NUMBER, "N", AT(vote), 3, 63, .only = "gateway",
     .help = "how many nodes' replies are compared under Raft or Paxos; an odd number from 3 on"},
    {"keys", 0, OPTION_TEXT, "DIR", AT(keys),
     .help = "the directory of the keys that PBFT needs; see `lockstep help keys` (default: DATA/keys)"},
    {"signatures", 0, OPTION_YES_NO, "yes|no", AT(signatures),
     .help = "authenticate PBFT's messages with signatures instead of MACs; it must be the same on every node. "
             "Without it, a node that has joined keeps the value that it got from the cluster"},
    {"gateways", 0, OPTION_LIST, "101,102,...", AT(clients), .only = "server",
     .help = "the ids of the gateways that the node knows from the start; under PBFT each needs its file node-N among "
             "the keys. The usual way is GROUP.ENROL, which needs no restart. At a node that has joined it replaces "
             "the list that the node got from the cluster, even if it is empty"},
    {"adversary", 0, OPTION_TEXT, "FILE", AT(adversary), .only = "server",
     .help = "a script that makes this node Byzantine; only builds for tests accept it"},
    {"init", 0, OPTION_YES_NO, "yes|no", AT(init), .only = "server",
     .help = "create a new cluster once this node and all others are running with empty directories. In an existing "
             "cluster it does nothing: an empty directory then counts as a lost disk, and is filled from the other "
             "nodes"},
    {"init-without", 0, OPTION_LIST, "3,4,...", AT(init_without), .only = "server",
     .help = "the nodes that --init need not wait for; they are filled from the others when they start. A list "
             "that leaves no quorum is ignored"},
    {"accept-loss", 0, OPTION_TEXT, "WORD", AT(accept_loss), .only = "server",
     .help = "start a cluster of one although its data is damaged, and give up the damaged part; WORD is in the error "
             "with which the node refused to start"},
    {"original-level", 0, OPTION_NUMBER, "N", AT(original_level), LEVEL_OLDEST, LEVEL_NEWEST, .only = "server",
     .help = "the level at which a cluster of one began; it is used only if the node has lost the files that tell it"},
    {"retry-entry", 0, OPTION_LIST, "GROUP:INDEX,...", AT(retry_entry), .only = "server",
     .help = "execute these log entries again, although the node has crashed twice in each"},
    {"take-over", 0, OPTION_YES_NO, "yes|no", AT(take_over),
     .help = "replace the process that runs on --data, if there is one, and keep its clients' connections"},
    {"hold-level", 0, OPTION_YES_NO, "yes|no", AT(hold_level), .only = "server",
     .help = "keep the cluster's level after an upgrade until `lockstep level raise`, so that the nodes can still be "
             "downgraded"},
    {"lab", 0, OPTION_YES_NO, "yes|no", AT(lab), .only = "server",
     .help = "let GROUP.CREATE use protocols that are meant for study (maturity `lab`), such as anti-entropy and pbft"},
    {"protected-mode", 0, OPTION_YES_NO, "yes|no", AT(protected_mode),
     .help = "serve other machines only if they are authenticated: nodes by --tls-cluster yes, and clients by a "
             "password or a certificate"},
    {"requirepass", 0, OPTION_TEXT, "PASSWORD", AT(password),
     .help = "the password that clients must give at all nodes; set it in the environment or in --config, where other "
             "users do not see it. Subcommands such as `lockstep status` log in with the password in REDISCLI_AUTH"},
    {"tls-port", 0, OPTION_TEXT, "PORT", AT(tls[TLS_PORT]),
     .help = "the port for clients with TLS, on the host of --listen (default: none)"},
    {"port", 0, OPTION_TEXT, "PORT", AT(tls[TLS_PLAIN_PORT]),
     .help = "with 0, close the unencrypted port of --listen; --tls-port may then use its number. Another number "
             "replaces the port of --listen, which is the usual way to choose it. This option has no environment "
             "variable"},
    {"cluster-announce-tls-port", 0, OPTION_TEXT, "PORT", AT(tls[TLS_ANNOUNCED_PORT]),
     .help = "the port at which clients on other machines reach --tls-port, if that is another number"},
    {"tls-cert-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CERT_FILE]),
     .help = "this node's certificate; see `lockstep help certificates`. The node reads its certificates and keys "
             "again when the files change"},
    {"tls-key-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_KEY_FILE]), .help = "the private key of --tls-cert-file"},
    {"tls-key-file-pass", 0, OPTION_TEXT, "PASSPHRASE", AT(tls[TLS_KEY_FILE_PASS]),
     .help = "the passphrase of encrypted keys; it is accepted only from the environment or --config"},
    {"tls-client-cert-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CLIENT_CERT_FILE]),
     .help = "a separate certificate for the connections that this node opens"},
    {"tls-client-key-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CLIENT_KEY_FILE]),
     .help = "the private key of --tls-client-cert-file"},
    {"tls-ca-cert-file", 0, OPTION_TEXT, "FILE", AT(tls[TLS_CA_CERT_FILE]),
     .help = "the CA certificates against which clients and other nodes are checked"},
    {"tls-ca-cert-dir", 0, OPTION_TEXT, "DIR", AT(tls[TLS_CA_CERT_DIR]),
     .help = "a directory with more CA certificates, named as `openssl rehash` names them"},
    {"tls-auth-clients", 0, OPTION_TEXT, "yes|no|optional", AT(tls[TLS_AUTH_CLIENTS]),
     .help = "whether clients of --tls-port must show a certificate; with `optional`, one is checked if it is shown "
             "(default: yes)"},
    {"tls-cluster", 0, OPTION_TEXT, "yes|no|optional", AT(tls[TLS_CLUSTER]),
     .help = "use mutual TLS with nodes and gateways; with `optional`, only with those that have TLS too (default: "
             "no)"},
    {"tls-node-name", 0, OPTION_TEXT, "NAME", AT(tls[TLS_NODE_NAME]),
     .help = "the DNS name that marks a certificate as that of a node (default: " TLS_USUAL_NODE_NAME ")"},
    {"tls-protocols", 0, OPTION_TEXT, "VERSIONS", AT(tls[TLS_PROTOCOLS]),
     .help = "the allowed versions, TLSv1.2 or TLSv1.3 (default: both)"},
    {"tls-ciphers", 0, OPTION_TEXT, "LIST", AT(tls[TLS_CIPHERS]),
     .help = "the ciphers for TLSv1.2, as OpenSSL names them"},
    {"tls-ciphersuites", 0, OPTION_TEXT, "LIST", AT(tls[TLS_CIPHERSUITES]), .help = "the cipher suites for TLSv1.3"},
    {"tls-prefer-server-ciphers", 0, OPTION_TEXT, "yes|no", AT(tls[TLS_PREFER_SERVER_CIPHERS]),
     .help = "choose the cipher by this node's order of preference instead of the client's (default: no)"},
    {"aclfile", 0, OPTION_TEXT, "FILE", AT(acl_file),
     .help = "a file of lines `user NAME RULE ...`, which become the users of a cluster that has none yet; ACL LOAD "
             "and ACL SAVE use it too. The usual way to make users is ACL SETUSER"},
    {"acl-overwrite", 0, OPTION_YES_NO, "yes|no", AT(acl_overwrite),
     .help = "replace the cluster's users at this start with those of --aclfile or of the `user` lines in --config; "
             "this is the way back in if no password is known"},
    {"participant", 0, OPTION_OWN, "'NAME CONNINFO'", AT(participants), .take = take_participant,
     .help = "a PostgreSQL database that transactions may enlist with TX.ENLIST NAME; 'NAME MODULE.so SETTINGS' names "
             "another system. Give the option once for each. With NAME alone, and at a gateway, the process leaves it "
             "to other nodes to talk to that system"},
    {"core-dumps", 0, OPTION_YES_NO, "yes|no", AT(core_dumps),
     .help = "allow core dumps, which contain the passwords, keys and data of the process"},
    {"request-timeout", 0, OPTION_TIME, "TIME", AT(request_timeout_ns), NS_PER_MS, 3600 * NS_PER_S,
     .help = "how long a command may make no progress before it gets the error INDETERMINATE; it may then have been "
             "executed or not, or may yet be"},
    {"outage", 0, OPTION_WORD, "fail|wait", AT(outage_waits),
     .help = "what commands do while no majority can be reached: fail within the request timeout, or wait until their "
             "client disconnects. Blocking commands and subscriptions always wait"},
    {"consistency", 0, OPTION_TEXT, "LEVEL", AT(consistency),
     .help = "the consistency level of reads, unless their connection or user has chosen one: linearizable, session, "
             "bounded:MS or eventual. With the last three this node may answer from its own copy (default: "
             "linearizable)"},
    {"heartbeat", 0, OPTION_TIME, "TIME", AT(heartbeat_ns), NS_PER_MS, 60 * NS_PER_S,
     .help = "the interval between the leader's heartbeats"},
    {"election-timeout", 0, OPTION_TIME, "TIME", AT(election_timeout_ns), 2 * NS_PER_MS, 600 * NS_PER_S,
     .help = "how long the leader may be silent; a follower starts an election after a random time between once and "
             "twice this. It must be at least twice the heartbeat"},
    {"lease", 0, OPTION_TIME, "TIME", AT(lease_ns), 0, LEASE_MS_MAX * NS_PER_MS, .only = "server",
     .help = "the length of the leases under which the leaders of `default` and of shards answer reads without asking "
             "other nodes; failover takes that much longer, and a paused virtual machine can read stale data. It must "
             "be at least twice the heartbeat, or 0 for no leases"},
    {"detector", 0, OPTION_TEXT, "NAME", AT(detector), .only = "server",
     .help = "the failure detector, such as heartbeat, phi-accrual or swim; it monitors only the nodes that run the "
             "same one. With `silence`, a leader suspects the followers that do not answer it"},
    {"segment-size", 0, OPTION_BYTES, "SIZE", AT(segment_bytes), MIB, 4 * GIB,
     .help = "the largest size of a file of the log; files are smaller if a sixteenth of --log-size, or a 64th of "
             "the memory limit, is less. The memory limit never makes them smaller than a 128th of --log-size, which is "
             "the usual way to size the log"},
    {"log-size", 0, OPTION_BYTES, "SIZE", AT(log_bytes), 0, 1024 * GIB, .only = "server",
     .help = "the disk space for the log, at least 16mb; the log grows beyond it if the data is larger. 0 means 256mb, "
             "or a quarter of the disk if that is less"},
    {"scrub-interval", 0, OPTION_SECONDS, "TIME", AT(scrub_interval_ns), 0, 366 * 24 * 3600 * NS_PER_S,
     .only = "server",
     .help = "the time between two scrubs, in which the node reads its files back and has the groups that it leads "
             "compare their data; with 0, it scrubs only when `lockstep scrub` asks"},
    {"scrub-rate", 0, OPTION_BYTES, "SIZE", AT(scrub_rate_bytes), SCRUB_RATE_BYTES_MIN, SCRUB_RATE_BYTES_MAX,
     .only = "server", .help = "how much a scrub reads and compares per second"},
    {"max-value-size", 0, OPTION_BYTES, "SIZE", AT(value_bytes_max), 1024, FRONT_VALUE_BYTES_MAX,
     .help = "the largest size of one argument of a command"},
    {"maxmemory", 0, OPTION_BYTES, "SIZE", AT(memory_bytes_max), 0, FRONT_MAXMEMORY_MAX, .only = "server",
     .help = "the size of a node's data beyond which keys are evicted, or writes are refused with OOM; with 0, only "
             "--memory-limit applies, which is the usual way to limit a node. It is a setting of the cluster, like --maxmemory-policy"},
    {"memory-limit", 0, OPTION_BYTES, "SIZE", AT(memory_limit), 0, 65536 * GIB,
     .help = "the memory that the whole process may use, at least 64mb; half of it is for data, "
             "rising to three quarters from 4gb up, and further values go to the disk. Below 256mb it may be exceeded under load. 0 means the limit of "
             "its container, or else the machine's memory. A lower limit of the container always counts"},
    {"disk-limit", 0, OPTION_BYTES, "SIZE", AT(disk_limit), 0, GIB << 20, .only = "server",
     .help = "the disk space that the node counts on for data beyond its memory, which may grow to about a third of "
             "it. 0 means what the node's files take and what is free. With too little, all data stays in memory"},
    {"memory-shared-by", 0, OPTION_NUMBER, "N", AT(memory_sharers), 0, 1000,
     .help = "without --memory-limit, the number of processes that share the container's or machine's memory equally"},
    {"maxmemory-policy", 0, OPTION_TEXT, "NAME", AT(memory_policy), .only = "server",
     .help = "which keys are evicted when memory is full, such as allkeys-lru; it changes the cluster's setting "
             "only if the node founds the cluster, or had another value at its previous start"},
    {"max-connections", 0, OPTION_NUMBER, "N", AT(clients_max), 1, 1000000, .also = "maxclients",
     .help = "how many clients may be connected at once"},
    {"threads", 0, OPTION_NUMBER, "N", AT(threads), 1, CREW_THREADS_MAX, .also = "io-threads",
     .help = "how many threads, including the main one, handle clients' requests and TLS, and execute different groups "
             "in parallel; use at most one for each free core"},
    {"poll-time", 0, OPTION_TIME, "TIME", AT(poll_ns), 0, NS_PER_MS,
     .help = "how long a node with few clients polls for input before it sleeps; it polls only while input keeps "
             "arriving within that time. 0 turns polling off"},
    {"thrifty-delay", 0, OPTION_TIME, "TIME", AT(thrift_ns), 0, 50 * NS_PER_MS, .only = "server",
     .help = "how long a busy Raft or Paxos leader may gather writes for the followers that its majority does not "
             "need. 0 sends each write to all followers at once"},
    {"logfile", 0, OPTION_TEXT, "FILE", AT(log_file),
     .help = "a file that gets the log messages in addition to standard error; if it is moved away, the node creates "
             "it again"},
    {"loglevel", 0, OPTION_WORD, LOG_LEVEL_WORDS, AT(log_settings.level),
     .help = "the least important messages that are logged; debug logs the same as verbose"},
    {"log-format", 0, OPTION_WORD, LOG_FORMAT_WORDS, AT(log_settings.format),
     .help = "the format of log messages; `json` writes each as one JSON object on a line"},
    {"record", 0, OPTION_TEXT, "DIR", AT(record),
     .help = "record the events that this node's protocols receive, for `lockstep replay` and `lockstep diagram`; each "
             "start writes one file in DIR"},
    {"disk-inline-size", 0, OPTION_BYTES, "SIZE", AT(disk_inline_bytes_max), 0, 64 * MIB,
     .help = "the size below which the main thread does a write to the log itself, while the disk is fast and few "
             "clients are active; with 0, a background thread does all of them"},
    {"disk-slow", 0, OPTION_TIME, "TIME", AT(disk_slow_ns), 0, 60 * NS_PER_S,
     .help = "if writes to the log take this long on average, a background thread does all of them"},
    {"config", 0, OPTION_TEXT, "FILE", AT(config_file),
     .help = "a file with these options, one `name value` on each line"},
    {"check-config", 0, OPTION_ON, NULL, AT(check_config),
     .help = "check the configuration instead of starting; it names all lines that are refused or have no effect, and "
             "exits with status 0 or 2. The file may follow in place of --config"},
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
        (void)add_front_option(&kind->host, OPTION_TEXT, at + offsetof(struct host_front_options, host),
                               sizeof(char *));
        if (kind->proxies.name != NULL)
            (void)add_front_option(&kind->proxies, OPTION_TEXT, at + offsetof(struct host_front_options, proxies),
                                   sizeof(char *));
        at += offsetof(struct host_front_options, values);
        for (uint32_t i = 0; i < front_kind_option_count(kind); i++)
            (void)add_front_option(&kind->options[i], OPTION_TEXT, at + i * sizeof(char *), sizeof(char *));
    }
}
