/* A node or a gateway in the foreground (serve.h). */
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/error.h"
#include "tools/build.h"
#include "tools/cli.h"
#include "tools/server/config/config_check.h"
#include "tools/members/join.h"
#include "tools/server/pidfile.h"
#include "tools/installed.h"
#include "tools/secrets.h"
#include "tools/server/serve.h"
#include "tools/server/systemd.h"
#include "tools/server/takeover.h"
#include "tools/up/up_data.h"
#include "tools/server/http/watch.h"
#include "front/resp/handover/handover.h"
#include "host/real/host.h"
#include "host/real/founding/founding.h"
#include "host/real/promotion/promotion.h"

/* CLI_AGAIN: the node is to be made again. */
enum { CLI_AGAIN = -1 };
enum { TICK_MS = 100, RELEASE_US = 50000, RELEASE_TRIES = 200 };

/* A process, which may make its node several times. */
struct serving {
    const char *command;
    struct host_options options;
    struct config *config;
    struct parcel parcel;
    struct real_host *host;
    int predecessor; /* the connection to one that stands by until this one serves; negative: none */
    struct takeover_door door;
    uv_timer_t tick;
    struct watch watch;
    char why[1024];
};

/* A message while there is no node, whose log would take it. Where that is JSON, this is too. */
__attribute__((format(printf, 3, 4))) static void say(const struct serving *serving, enum report_level level,
                                                      const char *format, ...)
{
    char text[sizeof serving->why + 256];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (serving->options.log_settings.format == LOG_FORMAT_JSON)
        report(&(struct report){.settings.format = LOG_FORMAT_JSON}, level, "%s", text);
    else
        fprintf(stderr, "lockstep %s: %s\n", serving->command, text);
}

static void destroy(struct serving *serving)
{
    watch_detach(&serving->watch);
    real_host_destroy(serving->host);
    serving->host = NULL;
}

static int create_once(struct serving *serving)
{
    int status = real_host_create(&serving->host, &serving->options, serving->why, sizeof serving->why);
    if (status != OK)
        return status;
    status = watch_attach(&serving->watch, serving->host, serving->why, sizeof serving->why);
    if (status != OK)
        destroy(serving);
    return status;
}

/* A node whose disk is full does not end, and so it does not end at its start either: it waits for room. Its clients
 * are better off elsewhere. */
static int create(struct serving *serving)
{
    int status = create_once(serving);
    if (status != ERROR_NO_SPACE || serving->predecessor >= 0)
        return status;
    say(serving, REPORT_WARNING, "there is no room on the disk of %s: %s. It starts as soon as there is some",
        serving->options.data, serving->why);
    parcel_close(&serving->parcel);
    systemd_forget();
    while (status == ERROR_NO_SPACE) {
        systemd_starting("waits for room on the disk");
        sleep(1);
        status = create_once(serving);
    }
    return status;
}

/* Until the successor serves; or the node is made here again, which succeeds only while that has not the directory. */
static int stand_by(struct serving *serving)
{
    int successor = serving->door.successor, status = ERROR_BUSY;
    for (int tries = 0; status == ERROR_BUSY && tries < RELEASE_TRIES;) {
        int heard = takeover_wait(successor, &serving->parcel);
        if (heard == OK)
            return OK;
        tries += heard == ERROR_CLOSED;
        usleep(RELEASE_US); /* a process that dies closes its files one by one */
        status = create(serving);
    }
    close(successor);
    serving->door.successor = -1;
    if (status == OK)
        report(real_host_report(serving->host), REPORT_WARNING, "node %u goes on here: its new process did not come up",
               real_host_options(serving->host)->id);
    return status;
}

static void release_predecessor(struct serving *serving)
{
    if (serving->predecessor >= 0)
        takeover_serving(serving->predecessor);
    serving->predecessor = -1;
}

static void on_tick(uv_timer_t *tick)
{
    struct serving *serving = tick->data;
    if (!handover_arrives(real_host_front(serving->host)))
        release_predecessor(serving);
    if (systemd_is_there())
        systemd_status(real_host_node(serving->host));
    else if (serving->predecessor < 0)
        uv_timer_stop(tick);
}

/* Nothing that can fail comes after this: from here on the connections are this process' alone. */
static void begin(struct serving *serving)
{
    struct real_host *host = serving->host;
    if (real_host_handle_signals(host) != 0)
        say(serving, REPORT_WARNING, "warning: SIGTERM cannot be handled, so it will end the node at once");
    config_show(serving->config, real_host_options(host));
    config_started(serving->config, real_host_report(host));
    pidfile_write(config_pidfile(serving->config), real_host_report(host));
    real_host_unpack(host);
    systemd_forget();
    if (serving->predecessor >= 0)
        takeover_taken(serving->predecessor);
    if (systemd_is_there()) /* it does not say whether a stop is a restart */
        (void)real_host_hand_over(host);
    takeover_open(&serving->door, host);
    uv_timer_init(real_host_loop(host), &serving->tick);
    serving->tick.data = serving;
    uv_timer_start(&serving->tick, on_tick, TICK_MS, TICK_MS);
    systemd_ready(real_host_node(host));
}

/* Destroys the host, and passes on what it leaves. */
static int end(struct serving *serving, int result)
{
    bool signalled = real_host_signalled(serving->host);
    if (result != CLI_AGAIN)
        systemd_stopping();
    if (result == CLI_OK)
        release_predecessor(serving);
    takeover_close(&serving->door);
    uv_close((uv_handle_t *)&serving->tick, NULL);
    destroy(serving);
    if (serving->door.successor < 0) {
        systemd_store(&serving->parcel);
        return result;
    }
    takeover_send(serving->door.successor, &serving->parcel);
    return result == CLI_OK && !signalled ? CLI_AGAIN : result;
}

static void exit_at_once(int number)
{
    _exit(128 + number);
}

/* Until the host handles them, these signals end the process. But the first process of a container gets only the
 * signals for which it has a handler, so it would miss the request to stop, and be killed later while it serves. */
static void heed_signals_while_starting(void)
{
    if (getpid() != 1)
        return;
    signal(SIGINT, exit_at_once);
    signal(SIGTERM, exit_at_once);
}

static int run(struct serving *serving)
{
    heed_signals_while_starting();
    bool stands_by = serving->door.successor >= 0;
    int status = watch_open(&serving->watch, &serving->options, !stands_by, serving->why, sizeof serving->why);
    if (status == OK)
        status = stands_by ? stand_by(serving) : create(serving);
    bool fit = systemd_sockets_fit(status == OK, serving->why, sizeof serving->why);
    if (!fit && status == OK && serving->host != NULL)
        destroy(serving);
    if (status != OK || !fit) {
        say(serving, REPORT_ERROR, "%s", serving->why[0] != '\0' ? serving->why : error_text(status));
        systemd_start_failed();
        /* A service manager is not to try wrong sockets or a refused join again, or a node of a superseded or
         * second cluster. */
        bool lasts = !fit || (status == ERROR_PERMISSION && serving->options.join != NULL) ||
                     superseded_is_marked(&serving->options, serving->why, sizeof serving->why) ||
                     second_cluster_is_marked(&serving->options, serving->why, sizeof serving->why);
        return lasts ? CLI_USAGE : CLI_FAILED;
    }
    struct real_host *host = serving->host;
    if (host == NULL)
        return CLI_OK;
    begin(serving);
    return end(serving, real_host_run(host) == 0 ? CLI_OK : real_host_begins_anew(host) ? CLI_AGAIN : CLI_FAILED);
}

/* CLI_AGAIN, or the exit status. */
static int inherit(struct serving *serving)
{
    if (!systemd_fetch(&serving->parcel, serving->why, sizeof serving->why)) {
        say(serving, REPORT_ERROR, "%s", serving->why);
        return CLI_USAGE;
    }
    if (!serving->options.take_over || serving->options.data == NULL)
        return CLI_AGAIN;
    serving->predecessor = takeover_ask(&serving->options, serving->why, sizeof serving->why);
    if (serving->predecessor >= 0 || serving->predecessor == ERROR_NOT_FOUND)
        return CLI_AGAIN;
    say(serving, REPORT_ERROR, "cannot take over from the process that has %s: %s", serving->options.data,
        serving->why);
    return CLI_FAILED;
}

static int run_until_done(const char *command, struct config *config)
{
    struct serving serving = {command, *config_host_options(config), config, .predecessor = -1, .door.successor = -1};
    serving.options.build = cli_build();
    serving.options.commit = cli_commit();
    serving.options.release = cli_release();
    serving.options.starting = systemd_starting;
    serving.options.counts_crashes = true;
    serving.options.parcel = &serving.parcel;
    char module[INSTALLED_PATH_SIZE];
    (void)installed_find(INSTALLED_MODULE, "lockstep-postgresql.so", module); /* who needs it says that it lacks */
    serving.options.postgresql_module = module;
    join_prepare(&serving.options);
    bool suits = serving.options.data == NULL || up_data_suits_node(command, serving.options.data);
    int result = suits ? inherit(&serving) : CLI_FAILED;
    while (result == CLI_AGAIN) {
        result = run(&serving);
        watch_close(&serving.watch);
    }
    parcel_close(&serving.parcel);
    return result;
}

void serve_ignore_signals(void)
{
    static const int numbers[] = {SIGHUP, SIGUSR1, SIGUSR2};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        signal(numbers[i], SIG_IGN);
}

/* Everybody on the machine can read a process's arguments: what we go on with is a copy. */
static void hide_password(int argc, char **argv, const char *name)
{
    size_t size = strlen(name);
    for (int i = 1; i < argc; i++) {
        bool beside = strncmp(argv[i], name, size) == 0 && argv[i][size] == '=';
        char *value = argv[i] + (beside ? size + 1 : 0), *copy;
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
    hide_password(argc, argv, "--requirepass");
    hide_password(argc, argv, "--participant");
    struct config *config;
    static char why[64 << 10]; /* for all the problems of a file */
    if (config_read(&config, command, argc, argv, why, sizeof why) != OK)
        subcommand_refuse(command, "%s", why);
    if (config_host_options(config)->check_config) {
        int status = config_check(command->name, config);
        config_free(config);
        return status;
    }
    /* A client or a reader of the log that goes away is an error of one write, not the end of the node. */
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* a file that may not grow (ulimit -f) is one without room */
    if (!config_host_options(config)->core_dumps)
        secrets_forbid_dumps();
    int result = run_until_done(command->name, config);
    pidfile_remove(config_pidfile(config));
    config_free(config);
    return result;
}
