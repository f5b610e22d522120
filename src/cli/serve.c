/* A node or a gateway in the foreground (serve.h). */
#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/error.h"
#include "cli/build.h"
#include "cli/cli.h"
#include "cli/serve.h"
#include "cli/systemd.h"
#include "host/real/host.h"

/* Each client takes a descriptor, and CONFIG SET maxclients may ask for more of them later. */
static void raise_descriptor_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max)
        return;
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit); /* if not, the node makes do with what it has, and says so */
}

/* CLI_AGAIN: the node is to be made again. */
enum { CLI_AGAIN = -1 };

/* A node whose disk is full does not end, and so it does not end at its start either: it waits for room. */
static int create(const char *command, const struct host_options *options, struct real_host **host, char *why,
                  size_t why_size)
{
    int status = real_host_create(host, options, why, why_size);
    if (status == ERROR_NO_SPACE)
        fprintf(stderr, "lockstep %s: there is no room on the disk of %s: %s. It starts as soon as there is some\n",
                command, options->data, why);
    while (status == ERROR_NO_SPACE) {
        systemd_starting("waits for room on the disk");
        sleep(1);
        status = real_host_create(host, options, why, why_size);
    }
    return status;
}

static int run(const char *command, const struct config *config)
{
    char why[1024] = "";
    struct real_host *host;
    struct host_options options = *config_host_options(config);
    options.build = cli_build();
    options.commit = cli_commit();
    options.release = cli_release();
    options.starting = systemd_starting;
    int status = create(command, &options, &host, why, sizeof why);
    if (status != OK) {
        fprintf(stderr, "lockstep %s: %s\n", command, why[0] != '\0' ? why : error_text(status));
        return CLI_FAILED;
    }
    if (real_host_handle_signals(host) != 0)
        fprintf(stderr, "lockstep %s: warning: SIGTERM cannot be handled, so it will end the node at once\n", command);
    systemd_ready(real_host_node(host));
    int result = real_host_run(host) == 0 ? CLI_OK : real_host_begins_anew(host) ? CLI_AGAIN : CLI_FAILED;
    if (result != CLI_AGAIN)
        systemd_stopping();
    real_host_destroy(host);
    return result;
}

void serve_ignore_signals(void)
{
    static const int numbers[] = {SIGHUP, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        signal(numbers[i], SIG_IGN);
}

/* Everybody on the machine can read a process's arguments: what we go on with is a copy. */
static void hide_password(int argc, char **argv)
{
    static const char name[] = "--requirepass";
    for (int i = 1; i < argc; i++) {
        bool beside = strncmp(argv[i], name, sizeof name - 1) == 0 && argv[i][sizeof name - 1] == '=';
        char *value = argv[i] + (beside ? sizeof name : 0), *copy;
        if ((!beside && strcmp(argv[i - 1], name) != 0) || (copy = strdup(argv[i])) == NULL)
            continue;
        memset(value, '*', strlen(value));
        argv[i] = copy;
    }
}

int serve(const struct subcommand *command, int argc, char **argv)
{
    struct host_options defaults;
    config_defaults(&defaults);
    subcommand_help(command, &defaults, argc, argv);
    serve_ignore_signals();
    hide_password(argc, argv);
    struct config *config;
    char why[1024];
    if (config_read(&config, command, argc, argv, why, sizeof why) != OK)
        subcommand_refuse(command, "%s", why);
    /* A client or a reader of the log that goes away is an error of one write, not the end of the node. */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file that may not grow (ulimit -f) is one without room */
    raise_descriptor_limit();
    int result = CLI_AGAIN;
    while (result == CLI_AGAIN)
        result = run(command->name, config);
    config_free(config);
    return result;
}
