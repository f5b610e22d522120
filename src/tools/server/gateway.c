/* lockstep gateway: a client of a cluster that believes what enough of its nodes say, in the foreground. */
#include "tools/cli.h"
#include "tools/server/serve.h"

static int gateway(int argc, char **argv)
{
    return serve(&cli_gateway, argc, argv);
}

const struct subcommand cli_gateway = {
    "gateway", "run a client of a cluster that compares what its nodes answer", gateway, .options = config_options,
    .about =
        "Takes Redis clients, hands their commands to the nodes of a cluster, and believes an answer when enough of them\n"
        "gave the same; a node that answers otherwise is masked and reported. It holds no data: clients trust it instead\n"
        "of a node, so run it where they run. Its id differs from those of all nodes.\n"
        "\n"
        "Of a cluster that masks nodes that lie, where it proves itself with keys (`lockstep help keys`) that each node\n"
        "has from --gateways or GROUP.ENROL:\n"
        "  lockstep gateway --protocol pbft --id 101 --data /var/lib/gateway --listen 127.0.0.1:7001 \\\n"
        "      --peers 1=10.0.0.1:17001,2=10.0.0.2:17001,3=10.0.0.3:17001,4=10.0.0.4:17001\n"
        "Of a cluster that masks crashes alone, once it is enrolled (GROUP.ENROL 101):\n"
        "  lockstep gateway --protocol raft --vote 3 --id 101 --data /var/lib/gateway --listen 127.0.0.1:7001 \\\n"
        "      --peers 1=10.0.0.1:17001,2=10.0.0.2:17001,3=10.0.0.3:17001\n"
        "\n"
        "Options may also come from the environment and from a file, as those of a server do. A gateway\n"
        "serves neither MQTT nor DNS, although it accepts their options."};
