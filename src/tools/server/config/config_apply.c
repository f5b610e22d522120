/* Applies the lines of a configuration to a node's options, and finds the lines that are wrong or give way to others
 * (config_internal.h). */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/escape.h"
#include "tools/server/config/config_internal.h"
#include "tools/server/config/config_redis.h"
#include "tools/server/config/config_rewrite.h"
#include "tools/words.h"
#include "host/real/socket.h"
#include "service/users/consistency_level.h"

/* ---- the file ---- */

static const struct option *option_named(const struct config *config, const char *name)
{
    return subcommand_option(config->command, name, strlen(name));
}

/* People who edit an included file expect it to count, so the log says when another file overrides it. */
static void note_override(struct config *config, struct config_line *before, const struct config_line *line)
{
    if (before != NULL && before->path != line->path && strcmp(before->value, line->value) != 0 &&
        (before->origin == CONFIG_INCLUDED || line->origin == CONFIG_REWRITTEN))
        before->warning = config_text(&config->lines, "%s is overridden by %s", before->name, line->place);
}

/* What CONFIG SET can change, and CONFIG REWRITE writes, may stand in the file too. The host checks the values. */
static void setting_read(struct config *config, struct config_line *line)
{
    uint32_t at = config->host.setting_count;
    if (at == SETTINGS_MAX) {
        line->problem = config_text(
            &config->lines, "more than %d parameters of CONFIG SET and users; an aclfile takes more", SETTINGS_MAX);
        return;
    }
    bool user = strcmp(line->name, "user") == 0; /* a password may have spaces */
    /* Each line of client-output-buffer-limit names its own classes, but CONFIG REWRITE writes all of them. */
    bool adds = user || (strcmp(line->name, "client-output-buffer-limit") == 0 && line->value_count > 1);
    for (uint32_t i = 0; i < at && !adds; i++)
        if (strcmp(config->settings[i].name, line->name) == 0)
            note_override(config, config->setting_lines[i], line);
    config->settings[at] = (struct front_setting){line->name,
                                                  user ? config_line_join(&config->lines, line, '\n') : line->value};
    config->places[at] = line->place;
    config->setting_lines[at] = line;
    config->host.setting_count++;
    if (front_setting_is_idle(line->name))
        line->no_effect = CONFIG_REDIS_INTERNALS;
    if (!user && adds && line->value_count == 4 &&
        (strcmp(line->values, "replica") == 0 || strcmp(line->values, "slave") == 0))
        line->no_effect = "no client is a replica";
    /* The groups must be able to take a request of that size. A wrong value is refused with the other settings. */
    static const struct option request_limit = {
        NULL, 0, OPTION_BYTES, NULL, OPTION_AT(struct host_options, request_bytes_max), .max = UINT64_MAX};
    char unused[1];
    if (strcmp(line->name, "client-query-buffer-limit") == 0)
        (void)option_set(&config->host, &request_limit, line->value, unused, sizeof unused);
}

/* A path with spaces may stand there without quotes; what looks like a comment or an assignment may not. */
static bool is_text_with_spaces(const struct option *option, const struct config_line *line)
{
    return option->kind == OPTION_OWN || /* a participant is several words */
           (option->kind == OPTION_TEXT && !line->has_comment && strcmp(line->values, "=") != 0);
}

/* NULL, or why the line is not a value of that option. */
static const char *option_problem(struct config *config, const struct option *option, const struct config_line *line)
{
    struct config_lines *lines = &config->lines;
    const char *name = line->name;
    if (!subcommand_takes(config->command, option))
        return config_text(lines, "%s is an option of `lockstep %s`; `lockstep %s` does not take it", name,
                           option->only, config->command->name);
    if (strcmp(name, "config") == 0)
        return "config names this file; `include FILE` reads another one";
    if (option->kind == OPTION_ON)
        return config_text(lines, "%s is for the command line only", name);
    if (line->value_count == 0)
        return config_text(lines, "a value is missing after '%s'; \"\" is an empty one", name);
    if (line->value_count > 1 && option->kind != OPTION_LIST && !is_text_with_spaces(option, line))
        return config_text(lines,
                           "%s takes one value, not '%.200s': with spaces it stands in quotes, and a comment has a "
                           "line of its own",
                           name, strstr(name, "pass") != NULL ? "***" : line->value);
    if (line->value_count > 1 && line->has_comment) /* its words would pass for more values */
        return config_text(lines, "a value of %s begins with #, but a comment has a line of its own", name);
    const char *value = option->kind == OPTION_LIST ? config_line_list(lines, line)
                                                    : config_redis_option_value(lines, line);
    char sentence[512];
    return option_set(&config->host, option, value, sentence, sizeof sentence)
               ? NULL
               : config_text(lines, "%s %s", name, sentence);
}

static void option_read(struct config *config, const struct option *option, struct config_line *line)
{
    line->problem = option_problem(config, option, line);
    if (line->problem != NULL || option->kind == OPTION_OWN)
        return;
    note_override(config, config->option_lines[option - config_options], line);
    config->option_lines[option - config_options] = line;
    if (strcmp(option->name, "listen") == 0)
        config->host.more_hosts = NULL;
    if (strcmp(option->name, "port") == 0)
        config_redis_apply_port(&config->lines, &config->host);
}

/* Redis takes larger requests than a node can. A file that allows them gets the highest limit that holds. */
static void lower_request_limit(struct config *config, struct config_line *line)
{
    static const struct option size = {.kind = OPTION_BYTES, .size = sizeof(uint64_t), .max = UINT64_MAX};
    bool of_request = strcmp(line->name, "client-query-buffer-limit") == 0;
    uint64_t wanted, most_mib = (FRONT_VALUE_BYTES_MAX >> 20) + of_request;
    char unused[1];
    if ((!of_request && strcmp(line->name, "proto-max-bulk-len") != 0) ||
        !option_set(&wanted, &size, line->value, unused, sizeof unused) || wanted <= most_mib << 20)
        return;
    const char *most = config_text(&config->lines, "%" PRIu64 "mb", most_mib);
    line->warning = config_text(&config->lines, "%s is %s instead of %s: a node takes no more than that", line->name,
                                most, line->value);
    line->value = most;
}

/* In `requirepass=secret` the value is a part of the first word, and must not reach the log. */
static const char *name_to_show(struct config_lines *lines, const char *word)
{
    size_t size = strspn(word, "abcdefghijklmnopqrstuvwxyz0123456789-_");
    if (word[size] != '\0')
        size += utf8_size(span_string(word + size));
    return config_text(lines, "%.*s%s", (int)size, word, word[size] != '\0' ? "..." : "");
}

static void line_read(struct config *config, struct config_line *line)
{
    const char *name = line->name;
    lower_request_limit(config, line);
    const struct option *option = option_named(config, config_redis_option_name(name));
    if (option != NULL)
        option_read(config, option, line);
    else if (front_is_setting(name, strlen(name)) || strcmp(name, "user") == 0)
        setting_read(config, line);
    else if (!config_redis_take(&config->lines, line, &config->host))
        line->problem = config_text(&config->lines,
                                    "there is no option '%.60s'; a line is `name value`, and "
                                    "`lockstep help %s` lists the names",
                                    name_to_show(&config->lines, name), config->command->name);
}

void config_apply_file(struct config *config, const char *path)
{
    config->outdated = config_read_all(&config->lines, path);
    for (struct config_line *line = config->lines.first; line != NULL; line = line->next)
        if (line->name[0] != '\0')
            line_read(config, line);
    config_redis_finish(&config->lines, &config->host);
    const struct config_line *pidfile = config_redis_last(&config->lines, "pidfile");
    if (pidfile != NULL && pidfile->value[0] != '\0')
        config->pidfile = config_path(&config->lines, pidfile->value);
    config->host.rewrite = config_file_rewrite;
    config->host.rewrite_context = (void *)(uintptr_t)path;
}

/* ---- what came of the lines ---- */

static bool differs(const struct option *option, const struct host_options *one, const struct host_options *other)
{
    char first[1024], second[1024];
    option_print(one, option, first, sizeof first);
    option_print(other, option, second, sizeof second);
    return strcmp(first, second) != 0;
}

/* `of_file` are the options as they were before the flags and variables applied. */
static void note_what_gave_way(struct config *config, const struct host_options *of_file)
{
    static const char elsewhere[] = "a later line, a flag or a variable chooses the address";
    const struct host_options *host = &config->host;
    for (const struct option *option = config_options; option->name != NULL; option++) {
        struct config_line *line = config->option_lines[option - config_options];
        if (line == NULL)
            continue;
        if (strcmp(option->name, "listen") == 0 && strcmp(line->value, host->listen) != 0)
            line->no_effect = elsewhere;
        else if (differs(option, of_file, host))
            line->no_effect = "a flag or a variable overrides it";
        else if (strcmp(option->name, "port") == 0 && host->tls[TLS_PLAIN_PORT] == NULL &&
                 !words_end_with(host->listen, config_text(&config->lines, ":%s", line->value)))
            line->no_effect = elsewhere;
    }
    struct config_line *bind = config_redis_last(&config->lines, "bind");
    if (bind != NULL && host->more_hosts == NULL)
        bind->no_effect = elsewhere;
}

static void setting_refused(void *context, const char *place, const char *sentence)
{
    struct config *config = context;
    const char *problem = config_text(&config->lines, "%s", sentence);
    for (uint32_t i = 0; i < config->host.setting_count; i++) {
        if (config->places[i] == place) {
            config->setting_lines[i]->problem = problem;
            return;
        }
    }
    config_lines_add_problem(&config->lines, problem);
}

static void policy_refused(void *context, const char *place, const char *sentence)
{
    struct config *config = context;
    (void)place;
    config->option_lines[option_named(config, "maxmemory-policy") - config_options]->problem =
        config_text(&config->lines, "%s", sentence);
}

/* NULL, or what is wrong with a text that only the host would look at. Files are tried only if `thorough`. */
static const char *text_problem(struct config *config, const struct option *option, bool thorough)
{
    struct config_lines *lines = &config->lines;
    char text[PATH_MAX], host[SOCKET_HOST_SIZE_MAX], port[SOCKET_PORT_SIZE_MAX];
    const char *name = option->name, *fault;
    bool of_tls = strncmp(name, "tls-", 4) == 0;
    uint64_t number;
    if (option_print(&config->host, option, text, sizeof text) == 0)
        return NULL;
    if (strcmp(option->value, "HOST:PORT") == 0 && strcmp(name, "join") != 0 &&
        (fault = socket_address_fault(text, host, port)) != NULL)
        return config_text(lines, "%s '%.200s' is not an address, since %s: expected host:port", name, text, fault);
    if (strcmp(option->value, "PORT") == 0 && !words_whole(text, 0, UINT16_MAX, &number))
        return config_text(lines, "%s takes a number up to 65535, not '%.200s'", name, text);
    if (strcmp(name, "consistency") == 0 && !consistency_parse(span_string(text), &(struct consistency){0}))
        return config_text(lines, "%s is " CONSISTENCY_EXPECTED ", not '%.200s'", name, text);
    struct option choice = {.kind = OPTION_WORD, .value = option->value, .size = sizeof number};
    char sentence[512];
    if (of_tls && strchr(option->value, '|') != NULL && !option_set(&number, &choice, text, sentence, sizeof sentence))
        return config_text(lines, "%s %s", name, sentence);
    if (thorough && of_tls && config_redis_is_path(name) && access(text, R_OK) != 0)
        return config_text(lines, "%s %s cannot be read: %s", name, text, strerror(errno));
    return NULL;
}

static bool has_problem(const struct config *config)
{
    const struct config_line *line = config->lines.first;
    while (line != NULL && line->problem == NULL)
        line = line->next;
    return line != NULL;
}

/* Finds what the host would refuse one line at a time. The files that lines name are read here only if the node is not
 * going to start: one that is missing may still come, and the host's refusal lets a service manager try again. */
static void lines_check(struct config *config)
{
    bool thorough = config->host.check_config || has_problem(config);
    for (const struct option *option = config_options; option->name != NULL; option++) {
        struct config_line *line = config->option_lines[option - config_options];
        if (line == NULL || line->no_effect != NULL || option->kind != OPTION_TEXT)
            continue;
        line->problem = text_problem(config, option, thorough);
    }
    const struct host_options policy = {
        .settings = &(struct front_setting){"maxmemory-policy", config->host.memory_policy},
        .setting_places = config->places,
        .setting_count = 1};
    const struct config_line *line = config->option_lines[option_named(config, "maxmemory-policy") - config_options];
    if (line != NULL && line->no_effect == NULL)
        real_host_check_settings(&policy, false, policy_refused, config);
    if (config->host.setting_count > 0 || thorough)
        real_host_check_settings(&config->host, thorough, setting_refused, config);
    config_redis_check_data(&config->lines, &config->host);
}

void config_judge_lines(struct config *config, const struct host_options *of_file)
{
    note_what_gave_way(config, of_file);
    lines_check(config);
}
