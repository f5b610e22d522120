/* The options of a node, or of a gateway, from everywhere (config.h). */
#include "tools/server/config/config.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/error.h"
#include "tools/server/config/config_findings.h"
#include "tools/server/config/config_internal.h"
#include "tools/server/config/config_redis.h"
#include "tools/server/config/config_rewrite.h"

void config_defaults(struct host_options *out)
{
    host_options_default(out);
    out->listen = "127.0.0.1:7001";
}

/* ---- environment and flags ---- */

/* "peer-listen" is LOCKSTEP_PEER_LISTEN. */
static const char *environment_value(const char *name, char variable[64])
{
    int size = snprintf(variable, 64, "LOCKSTEP_%s", name);
    for (int i = 0; i < size && i < 63; i++)
        variable[i] = variable[i] == '-' ? '_' : (char)toupper((unsigned char)variable[i]);
    return getenv(variable);
}

/* For a service named lockstep-mqtt, Kubernetes sets LOCKSTEP_MQTT_PORT=tcp://HOST:PORT in all pods. */
static bool names_service(const struct option *option, const char *value)
{
    return strcmp(option->value, "PORT") == 0 && strstr(value, "://") != NULL;
}

static bool environment_read(struct config *config, char *why, size_t why_size)
{
    /* If this were skipped like other unknown variables, the node would again serve gateways that it has dropped. */
    const char *overrides = getenv("LOCKSTEP_OVERRIDE_JOINED");
    if (!config->host.gateway && overrides != NULL && strcasecmp(overrides, "yes") == 0) {
        snprintf(why, why_size,
                 "environment variable LOCKSTEP_OVERRIDE_JOINED is no option: set LOCKSTEP_GATEWAYS, which may be "
                 "empty, and LOCKSTEP_SIGNATURES instead");
        return false;
    }
    for (const struct option *option = config_options; option->name != NULL; option++) {
        char variable[64], sentence[512];
        if (strcmp(option->name, "port") == 0)
            continue; /* Kubernetes and Docker set LOCKSTEP_PORT for a service of that name */
        const char *value = option->kind != OPTION_ON ? environment_value(option->name, variable) : NULL;
        if (value == NULL && option->also != NULL)
            value = environment_value(option->also, variable);
        /* The environment is for all processes of a machine, so what is not for this one is not looked at. */
        if (value == NULL || !subcommand_takes(config->command, option) || names_service(option, value))
            continue;
        if (!option_set(&config->host, option, value, sentence, sizeof sentence)) {
            snprintf(why, why_size, "environment variable %s %s", variable, sentence);
            return false;
        }
    }
    return true;
}

/* Turns `--check-config FILE` into `--config FILE`, and returns whether it has found that form. */
static bool check_names_file(int argc, char **argv)
{
    static char replacement[] = "--config";
    for (int i = 1; i + 1 < argc; i++) {
        if (strcmp(argv[i], "--check-config") == 0 && argv[i + 1][0] != '-') {
            argv[i] = replacement;
            return true;
        }
    }
    return false;
}

static bool environment_and_flags_read(struct config *config, int argc, char **argv, char *why, size_t why_size)
{
    int count;
    if (!environment_read(config, why, why_size))
        return false;
    const char *passphrase = config->host.tls[TLS_KEY_FILE_PASS];
    if (!subcommand_parse(config->command, &config->host, argc, argv, &count, why, why_size))
        return false;
    if (config->host.tls[TLS_KEY_FILE_PASS] == passphrase)
        return true;
    snprintf(why, why_size, "all users see a flag: give the passphrase in the file, or as LOCKSTEP_TLS_KEY_FILE_PASS");
    return false;
}

/* ---- all of it ---- */

static size_t parameter_get(void *context, const char *name, char *out, size_t size)
{
    const struct config *config = context;
    const struct option *option = subcommand_option(config->command, name, strlen(name));
    uint64_t bytes;
    size_t length = option_print(config->shown != NULL ? config->shown : &config->host, option, out, size);
    if (option->kind == OPTION_BYTES) { /* 16777216 rather than 16mb: programs ask, as they ask Redis */
        memcpy(&bytes, (const char *)&config->host + option->offset, sizeof bytes);
        length = (size_t)snprintf(out, size, "%" PRIu64, bytes);
    }
    return length < size ? length : size - 1;
}

/* The directives of Redis that programs ask for, and that are no options. */
static size_t directive_get(void *context, const char *name, char *out, size_t size)
{
    const struct config *config = context;
    const char *data = config->host.data != NULL ? config->host.data : "", *text;
    char absolute[PATH_MAX];
    if (strcmp(name, "dir") == 0)
        text = realpath(data, absolute) != NULL ? absolute : data;
    else if (strcmp(name, "bind") == 0)
        text = config_redis_last(&config->lines, name)->value;
    else
        text = config->pidfile != NULL ? config->pidfile : "";
    snprintf(out, size, "%s", text);
    return strlen(out);
}

/* What the front has under a name of its own it shows itself, since CONFIG SET changes it there. */
static void parameters_fill(struct config *config)
{
    for (const struct option *option = config_options; option->name != NULL; option++) {
        const char *const names[] = {option->name, option->also};
        bool shown = subcommand_takes(config->command, option) && option->kind != OPTION_ON &&
                     (option->also == NULL || !front_is_setting(option->also, strlen(option->also)));
        for (size_t i = 0; i < 2 && shown && names[i] != NULL; i++)
            config->parameters[config->parameter_count++] =
                (struct front_parameter){.name = names[i], .context = config, .get = parameter_get};
    }
    const char *const directives[] = {"dir", "pidfile", config->host.more_hosts != NULL ? "bind" : NULL, NULL};
    for (const char *const *name = directives; *name != NULL; name++)
        config->parameters[config->parameter_count++] =
            (struct front_parameter){.name = *name, .context = config, .get = directive_get};
    config->host.parameters = config->parameters;
    config->host.parameter_count = config->parameter_count;
}

/* Flags and variables name the file and win over it, so they are read before it and after it. */
static bool all_read(struct config *config, int argc, char **argv, char *why, size_t why_size)
{
    struct host_options *host = &config->host;
    const struct host_options defaults = *host;
    if (!environment_and_flags_read(config, argc, argv, why, why_size))
        return false;
    bool listen_given = host->listen != defaults.listen;
    const char *path = host->config_file;
    *host = defaults;
    if (path != NULL)
        config_apply_file(config, path);
    const struct host_options of_file = *host;
    if (!environment_and_flags_read(config, argc, argv, why, why_size))
        return false;
    if (listen_given)
        host->more_hosts = NULL;
    else
        config_redis_apply_port(&config->lines, host);
    config_redis_announce(&config->lines, host);
    config_judge_lines(config, &of_file);
    snprintf(why, why_size, "there is no memory for the configuration");
    return !config->lines.out_of_memory && config_problems_print(&config->lines, why, why_size) == 0;
}

int config_read(struct config **out, const struct subcommand *command, int argc, char **argv, char *why,
                size_t why_size)
{
    struct config *config = calloc(1, sizeof *config);
    if (config == NULL)
        return ERROR_NO_MEMORY;
    config->command = command;
    config_defaults(&config->host);
    config->host.gateway = strcmp(command->name, "gateway") == 0;
    config->host.check_config = check_names_file(argc, argv);
    config->host.settings = config->settings;
    config->host.setting_places = config->places;
    uint32_t usual_id = config->host.id;
    config->host.id = 0;                  /* which no option can give */
    config->host.signatures = UINT32_MAX; /* likewise */
    if (!all_read(config, argc, argv, why, why_size)) {
        config_free(config);
        return ERROR_INVALID;
    }
    config->host.id_given = config->host.id != 0;
    config->host.id = config->host.id_given ? config->host.id : usual_id;
    config->host.signatures_given = config->host.signatures != UINT32_MAX;
    config->host.signatures = config->host.signatures == 1;
    parameters_fill(config);
    *out = config;
    return OK;
}

void config_report_notes(const struct config *config, struct report *log)
{
    config_notes_report(&config->lines, log);
}

void config_started(struct config *config, struct report *log)
{
    char why[256];
    if (config->started)
        return;
    config->started = true;
    config_report_notes(config, log);
    /* Otherwise an outdated setting would come back if somebody undid the edit. */
    if (config->outdated && !config_file_rewrite(config->host.rewrite_context, NULL, 0, why, sizeof why))
        report(log, REPORT_WARNING, "cannot remove the outdated settings that CONFIG REWRITE saved: %s", why);
}

const char *config_pidfile(const struct config *config)
{
    return config->pidfile;
}

void config_show(struct config *config, const struct host_options *options)
{
    config->shown = options;
}

void config_free(struct config *config)
{
    config_lines_free(&config->lines);
    free(config);
}

const struct host_options *config_host_options(const struct config *config)
{
    return &config->host;
}
