/* lockstep server: one node of a cluster, in the foreground. */
#include "tools/cli.h"
#include "tools/server/serve.h"

static int server(int argc, char **argv)
{
    return serve(&cli_server, argc, argv);
}

/* clang-format off */
static const char *const usual[] = {
    "config", "data", "listen", "advertise",
    "id", "peers", "init", "join", "zone",
    "client-mode", "http-port", "etcd-port", "mqtt-port", "dns-port",
    "memory-limit", "maxmemory", "maxmemory-policy", "threads",
    "protected-mode", "requirepass", "tls-port", "tls-cluster", "tls-cert-file", "tls-key-file", "tls-ca-cert-file",
    NULL};
/* clang-format on */

const struct subcommand cli_server = {
    "server",
    "run one node of a cluster",
    server,
    .options = config_options,
    .usual = usual,
    .about =
        "Runs one node. A cluster of one:\n"
        "  lockstep server --data /var/lib/lockstep\n"
        "The first of three, each on its own machine; --init only when the cluster is new:\n"
        "  lockstep server --init --id 1 --listen 10.0.0.1:7001 --protected-mode no --data /var/lib/lockstep \\\n"
        "      --peers 1=10.0.0.1:17001,2=10.0.0.2:17001,3=10.0.0.3:17001\n"
        "One more for a cluster that runs:\n"
        "  lockstep server --join 10.0.0.1:7001 --listen 10.0.0.4:7001 --protected-mode no --data /var/lib/lockstep\n"
        "\n"
        "Each option may also come from the environment (LOCKSTEP_DATA for --data) or from the file that --config\n"
        "names (a line `data DIR`). Flags win over the environment, and that wins over the file."};
