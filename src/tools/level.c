/* lockstep level: shows a cluster's level (contract/level.h), or raises one that is held back. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "admin/cluster.h"
#include "admin/figures.h"
#include "base/error.h"
#include "tools/cli.h"
#include "tools/reach_options.h"

enum { TIMEOUT_MS = 5000, CHOOSE_MS = 1500, LOOK_US = 50000, LOOKS_MAX = 200 };

static int fail(const char *why)
{
    fprintf(stderr, "lockstep level: %s\n", why);
    return CLI_FAILED;
}

/* The level that the node proposes; 0 after a complaint. */
static uint32_t ask_to_raise(const char *address)
{
    struct cluster_link link;
    struct resp_value answer;
    cluster_link_init(&link, cluster_login_of_process(TIMEOUT_MS), address);
    enum cluster_outcome outcome = cluster_ask(&link, (const char *const[]){"LOCKSTEP", "RAISE", NULL}, &answer);
    cluster_close(&link);
    uint32_t level = answer.type == ':' ? (uint32_t)answer.integer : 0;
    resp_value_free(&answer);
    if (level == 0)
        fail(outcome != CLUSTER_OK ? link.why : "the answer is no level; is this a node of lockstep?");
    return level;
}

/* 0: the node has none, and `why` says why. */
static uint32_t level_at(const char *address, int timeout_ms, char why[CLUSTER_WHY_SIZE])
{
    json_t *status;
    if (cluster_status_at(address, timeout_ms, &status, why) == CLUSTER_OK)
        snprintf(why, CLUSTER_WHY_SIZE, "this is no member of the cluster, so it has no level: ask one");
    uint32_t level = figure_id(status, .level);
    json_decref(status);
    return level;
}

static int show(const char *address, bool raises)
{
    char why[CLUSTER_WHY_SIZE];
    uint32_t wanted = raises ? ask_to_raise(address) : 0;
    if (raises && wanted == 0)
        return CLI_FAILED;
    for (int look = 0; look < LOOKS_MAX; look++) {
        uint32_t reached = level_at(address, TIMEOUT_MS, why);
        if (reached == 0)
            return fail(why);
        if (reached >= wanted) {
            printf("the cluster is at level %" PRIu32 "\n", reached);
            return CLI_OK;
        }
        usleep(LOOK_US);
    }
    return fail("the level has not risen within 10 s, and may yet; try again when `lockstep status` shows a leader");
}

/* The first member of the list that answers. If there is none it is the last address, whose failure is then shown. */
static void choose_member(char address[CLUSTER_ADDRESS_SIZE])
{
    char why[CLUSTER_WHY_SIZE];
    const char *list = addresses_of_process();
    char next[CLUSTER_ADDRESS_SIZE];
    (void)addresses_next(&list, address, CLUSTER_ADDRESS_SIZE);
    while (addresses_next(&list, next, sizeof next) && level_at(address, CHOOSE_MS, why) == 0)
        memcpy(address, next, sizeof next);
}

static int level(int argc, char **argv)
{
    char address[CLUSTER_ADDRESS_SIZE];
    int count = subcommand_read(&cli_level, address, argc, argv);
    if (count > 1 || (count == 1 && strcmp(argv[1], "raise") != 0 && strcmp(argv[1], "show") != 0))
        subcommand_refuse(&cli_level, "expected show or raise, not '%s'", argv[count]);
    choose_member(address);
    return show(address, count == 1 && strcmp(argv[1], "raise") == 0);
}

static const struct option options[] = {ADDRESS_OPTIONS, REACH_OPTIONS, {0}};

const struct subcommand cli_level = {
    "level",
    "show a cluster's level, or raise it to finish an upgrade",
    level,
    "show|raise",
    .options = options,
    .about =
        "The level says which commands and formats a cluster uses. It rises by itself when all nodes speak a newer\n"
        "one, unless one of them has --hold-level. Then `lockstep level raise` raises it to the newest that all speak.\n"
        "All nodes must be up for that, and afterwards none can go back to a program that lacks the level."};
