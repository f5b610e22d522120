/* The subcommands of the database. Each has a file of its own, which declares it; main.c lists them. */
#ifndef LOCKSTEP_CLI_CLI_H
#define LOCKSTEP_CLI_CLI_H

#include "tools/subcommand.h"

/* The exit status of the process. */
enum {
    CLI_OK = 0,
    CLI_FAILED = 1, /* it was understood, and did not succeed */
    CLI_USAGE = 2,  /* it was not understood */
};

extern const struct subcommand cli_server, cli_gateway, cli_keys, cli_certificates, cli_up, cli_status, cli_level;
extern const struct subcommand cli_saga, cli_name, cli_mqtt, cli_bench, cli_import, cli_export, cli_follow, cli_version;
extern const struct subcommand cli_doctor, cli_top, cli_scrub;
extern const struct subcommand cli_member, cli_leader, cli_site, cli_shard;
extern const struct subcommand cli_backup, cli_restore, cli_recover;

/* Adds the options that the fronts declare (access/front_kind.h) to those of a node. Once, before any is read. */
void config_options_add_fronts(void);

#endif
