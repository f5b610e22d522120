/* CONFIG, over the families of parameters (front_config.h).
 *
 * SET changes nothing when a name is unknown or a value is wrong. Then the groups take the replicated settings
 * (front_everywhere.c), and only then this node its own. The host's parameters can only be tried: the first refusal
 * ends the command. */
#include "front/resp/config/front_config.h"

#include <stdio.h>

#include "front/resp/cluster/cluster.h"
#include "front/resp/config/config_cache.h"
#include "front/resp/config/config_state.h"
#include "front/resp/core/front_text.h"
#include "front/resp/rights/front_password.h"
#include "front/resp/settings/cluster_settings.h"
#include "front/resp/settings/settings_state.h"
#include "node/capabilities.h"

/* ---- the host's family ---- */

static const char *host_name(const struct front *front, uint32_t place)
{
    return front != NULL && place < front->options.parameter_count ? front->options.parameters[place].name : NULL;
}

static void host_print(struct front *front, uint32_t place, struct buffer *out)
{
    const struct front_parameter *parameter = &front->options.parameters[place];
    /* A value that fills the room may have been cut, as a long list of peers would be. */
    for (size_t room = VALUE_SIZE_MAX; buffer_reserve(out, room); room *= 2) {
        size_t size = parameter->get(parameter->context, parameter->name, (char *)out->data + out->size, room);
        if (size + 1 < room) {
            out->size += size;
            return;
        }
    }
}

static bool host_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    const struct front_parameter *parameter = &front->options.parameters[place];
    snprintf(why, WHY_SIZE_MAX, CONFIG_IMMUTABLE);
    return parameter->set != NULL &&
           (!commit || parameter->set(parameter->context, parameter->name, value, why, WHY_SIZE_MAX));
}

static const struct config_family config_host = {host_name, host_print, host_set};

/* ---- all parameters ---- */

/* A name belongs to the first family that has it. */
static const struct config_family *const families[] = {&config_own,  &config_shared, &config_tls, &config_host,
                                                       &config_idle, &config_fixed,  NULL};

struct parameter {
    const struct config_family *family;
    const char *name;
    uint32_t family_place, place;
};

/* A walk begins with zeros. */
static bool parameter_next(const struct front *front, struct parameter *at)
{
    at->place += at->family != NULL;
    for (; (at->family = families[at->family_place]) != NULL; at->family_place++, at->place = 0)
        if ((at->name = at->family->name(front, at->place)) != NULL)
            return true;
    return false;
}

/* Its family is NULL when there is none. */
static struct parameter parameter_find(const struct front *front, struct span name)
{
    struct parameter at = {0};
    while (parameter_next(front, &at) && !front_same(name, at.name))
        ;
    return at;
}

/* ---- GET ---- */

/* Empty when it was not asked for. A name that was asked for as it is comes back in the letters of the question. */
static struct span name_asked(const struct front_call *call, const struct parameter *parameter)
{
    struct span name = span_string(parameter->name), told = {0};
    for (uint32_t i = 2; i < call->words.count; i++) {
        if (front_same(call_argument(call, i), parameter->name))
            told = call_argument(call, i);
        else if (told.size == 0 && front_glob(call_argument(call, i), name))
            told = name;
    }
    return told.size > 0 && parameter_find(call->front, name).family == parameter->family ? told : (struct span){0};
}

void front_config_get(struct front_call *call, struct buffer *reply)
{
    struct front *front = call->front;
    uint64_t count = 0;
    for (struct parameter at = {0}; parameter_next(front, &at);)
        count += name_asked(call, &at).size > 0;
    (void)reply_map(reply, count);
    for (struct parameter at = {0}; parameter_next(front, &at);) {
        struct span name = name_asked(call, &at);
        if (name.size == 0)
            continue;
        buffer_clear(&front->text);
        if (!cluster_print_parameter(call->connection, at.name, &front->text))
            at.family->print(front, at.place, &front->text);
        (void)reply_bulk(reply, name);
        (void)reply_bulk(reply, buffer_span(&front->text));
    }
}

/* ---- SET ---- */

static bool named_before(const struct front_call *call, uint32_t place, const char *name)
{
    for (uint32_t i = 2; i < place; i += 2)
        if (front_same(call_argument(call, i), name))
            return true;
    return false;
}

/* The pair at that place. False: front->text has the error. */
static bool pair_set(const struct front_call *call, uint32_t place, bool commit)
{
    struct front *front = call->front;
    struct span name = call_argument(call, place);
    struct parameter parameter = parameter_find(front, name);
    char why[WHY_SIZE_MAX] = "duplicate parameter";
    if (parameter.family != NULL && !named_before(call, place, parameter.name) &&
        parameter.family->set(front, parameter.place, call_argument(call, place + 1), commit, why))
        return true;
    int size = (int)(name.size < 128 ? name.size : 128);
    buffer_clear(&front->text);
    if (parameter.family == NULL)
        front_print(&front->text, "ERR Unknown option or number of arguments for CONFIG SET - '%.*s'", size,
                    (const char *)name.data);
    else
        front_print(&front->text, "ERR CONFIG SET failed (possibly related to argument '%.*s') - %s", size,
                    (const char *)name.data, why);
    return false;
}

static bool pairs_check(const struct front_call *call)
{
    for (uint32_t i = 2; i < call->words.count; i += 2)
        if (!pair_set(call, i, false))
            return false;
    return config_spares_large_data(call);
}

/* `save` is kept by the front's own family, which checks its value. */
static bool is_idle(const struct parameter *parameter)
{
    return parameter->family == &config_idle ||
           (parameter->family == &config_own && strcmp(parameter->name, "save") == 0);
}

/* Remembers the change for CONFIG REWRITE. The log is told once of each parameter that has no effect. */
static void note_change(struct front *front, const struct parameter *parameter)
{
    uint32_t own_before = config_of(front)->settings_changed;
    uint64_t idle_before = config_of(front)->idle_changed;
    if (parameter->family == &config_own)
        config_of(front)->settings_changed |= 1U << parameter->place;
    if (parameter->family == &config_idle)
        config_of(front)->idle_changed |= UINT64_C(1) << parameter->place;
    const struct front_host *host = &front->options.host;
    bool first = own_before != config_of(front)->settings_changed || idle_before != config_of(front)->idle_changed;
    if (first && is_idle(parameter) && host->ignored != NULL)
        host->ignored(host->context, parameter->name);
}

static bool pairs_commit(const struct front_call *call, bool of_host)
{
    for (uint32_t i = 2; i < call->words.count; i += 2) {
        struct parameter parameter = parameter_find(call->front, call_argument(call, i));
        if ((parameter.family == &config_host) != of_host)
            continue;
        if (!pair_set(call, i, true))
            return false;
        note_change(call->front, &parameter);
    }
    limits_apply_all(call->front);
    return true;
}

void front_config_set(struct front_call *call, struct buffer *reply)
{
    if (call->words.count % 2 != 0)
        (void)reply_error(reply, "ERR syntax error");
    else if (pairs_check(call) && front_tls_configure(call) && pairs_commit(call, true) && pairs_commit(call, false))
        (void)reply_simple(reply, "OK");
    else
        (void)resp_error_write(reply, buffer_span(&call->front->text));
}

bool front_config_check(const struct front_call *call)
{
    return call->words.count % 2 == 0 && pairs_check(call);
}

/* ---- the file ---- */

/* A replicated setting outlives a restart by itself. It is written only where the options name it already. */
static bool belongs_in_file(const struct front *front, const struct parameter *parameter)
{
    if (parameter->family == &config_shared)
        return (settings_of(front)->wished_places >> parameter->place & 1) != 0;
    if (!node_can(front->node)->keep_data && strcmp(parameter->name, "maxmemory") == 0)
        return false; /* it is always 0, and no option of a gateway */
    if (strcmp(parameter->name, "requirepass") == 0 && !front_password_is_known(front))
        return false;
    if (parameter->family == &config_idle)
        return (config_of(front)->idle_changed >> parameter->place & 1) != 0;
    if (parameter->family == &config_tls)
        return (config_of(front)->tls_changed >> parameter->place & 1) != 0;
    return parameter->family == &config_own && (config_of(front)->settings_changed >> parameter->place & 1) != 0;
}

void front_config_rewrite(struct front_call *call, struct buffer *reply)
{
    enum { CHANGED_MAX = 32 + 64 + FRONT_IDLE_MAX + FRONT_TLS_SETTINGS_MAX }; /* the bits of the families */
    struct front *front = call->front;
    const struct front_host *host = &front->options.host;
    const char *file = front->options.config_file;
    if (host->rewrite == NULL || file == NULL || file[0] == '\0') {
        (void)reply_error(reply, "ERR The server is running without a config file");
        return;
    }
    struct front_setting changed[CHANGED_MAX];
    char values[CHANGED_MAX][VALUE_SIZE_MAX];
    uint32_t count = 0;
    for (struct parameter at = {0}; parameter_next(front, &at);) {
        if (!belongs_in_file(front, &at))
            continue;
        buffer_clear(&front->text);
        at.family->print(front, at.place, &front->text);
        snprintf(values[count], VALUE_SIZE_MAX, "%.*s", (int)front->text.size,
                 front->text.size > 0 ? (const char *)front->text.data : "");
        changed[count] = (struct front_setting){at.name, values[count]};
        count++;
    }
    char why[WHY_SIZE_MAX] = "";
    if (host->rewrite(host->context, changed, count, why, sizeof why)) {
        struct parameter password = parameter_find(front, span_string("requirepass"));
        if (belongs_in_file(front, &password))
            front_password_was_rewritten(front);
        (void)reply_simple(reply, "OK");
        return;
    }
    buffer_clear(&front->text);
    front_print(&front->text, "ERR Rewriting config file: %s", why);
    (void)resp_error_write(reply, buffer_span(&front->text));
}

bool front_is_setting(const char *name, size_t name_size)
{
    const struct config_family *family = parameter_find(NULL, span_of(name, name_size)).family;
    return family != NULL && family != &config_fixed;
}

bool front_setting_is_idle(const char *name)
{
    struct parameter parameter = parameter_find(NULL, span_string(name));
    return is_idle(&parameter);
}

static const char NOT_OF_GATEWAY[] = "it is a setting of the cluster's nodes, not of a gateway";

static bool refuse_setting(const struct front_setting *setting, const char *reason, char *why, size_t why_size)
{
    bool secret = front_same(span_string(setting->name), "requirepass");
    snprintf(why, why_size, "%s %.100s: %s", setting->name, secret ? "***" : setting->value, reason);
    return false;
}

bool front_check_setting(struct front *front, const struct front_setting *setting, bool gateway, char *why,
                         size_t why_size)
{
    char reason[WHY_SIZE_MAX] = "";
    struct parameter parameter = parameter_find(NULL, span_string(setting->name));
    if (gateway && parameter.family == &config_shared)
        return refuse_setting(setting, NOT_OF_GATEWAY, why, why_size);
    if (parameter.family != NULL &&
        parameter.family->set(front, parameter.place, span_string(setting->value), false, reason))
        return true;
    return refuse_setting(setting, reason, why, why_size);
}

/* Whether the cluster gets it is decided in settings/cluster_settings.h. */
static bool wish(struct front *front, uint32_t place, struct span value, char *why)
{
    snprintf(why, WHY_SIZE_MAX, "%s", NOT_OF_GATEWAY);
    if (!node_can(front->node)->change_cluster ||
        !front_settings_choose(&settings_of(front)->wished, place, value, why))
        return false;
    settings_of(front)->wished_places |= UINT64_C(1) << place;
    return true;
}

bool front_set(struct front *front, const struct front_setting *setting, char *why, size_t why_size)
{
    char reason[WHY_SIZE_MAX] = "";
    struct parameter parameter = parameter_find(NULL, span_string(setting->name));
    struct span value = span_string(setting->value);
    if (parameter.family == &config_shared
            ? wish(front, parameter.place, value, reason)
            : parameter.family != NULL && parameter.family->set(front, parameter.place, value, true, reason))
        return true;
    return refuse_setting(setting, reason, why, why_size);
}

/* ---- the rest ---- */

void front_config_help(struct front_call *call, struct buffer *reply)
{
    static const char *const lines[] = {
        "CONFIG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
        "GET <pattern> [<pattern> ...]",
        "    Parameters whose names match, with their values.",
        "SET <parameter> <value> [<parameter> <value> ...]",
        "    Changes parameters, of this node or of the cluster.",
        "RESETSTAT",
        "    Sets the counters of commands back to zero.",
        "REWRITE",
        "    Writes what SET has changed into the configuration file.",
        "HELP",
        "    Prints this help.",
    };
    (void)call;
    front_reply_lines(reply, lines, sizeof lines / sizeof lines[0]);
}

bool front_config_asks_shared(const struct front_call *call)
{
    for (struct parameter at = {0}; parameter_next(call->front, &at);)
        if (at.family == &config_shared && name_asked(call, &at).size > 0)
            return true;
    return false;
}
