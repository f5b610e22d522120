/* The order of a node's work on the cluster's settings, and what its operator is told (cluster_settings.h). */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "access/figure_writer.h"
#include "base/time.h"
#include "front/resp/core/front_text.h"
#include "front/resp/rights/secrets.h"
#include "front/resp/settings/settings_internal.h"
#include "front/resp/settings/settings_state.h"
#include "node/capabilities.h"
#include "node/node_members.h"

/* A node that is awake anyway looks more often than one that would have to wake up for it. */
static const int64_t LOOK_NS = 100 * NS_PER_MS, IDLE_NS = NS_PER_S;

/* ---- the log ---- */

struct setting_text setting_text(struct front *front, uint32_t place, int64_t value)
{
    struct setting_text out = {""};
    struct buffer text = {.heap = front->heap};
    if (place < KV_SETTING_COUNT)
        front_settings_print(place, value, &text);
    else
        front_print(&text, "%" PRId64, value);
    if (text.size > 0)
        snprintf(out.text, sizeof out.text, "%.*s", (int)text.size, (const char *)text.data);
    else
        snprintf(out.text, sizeof out.text, "\"\"");
    buffer_free(&text);
    return out;
}

void settings_log(struct front *front, bool warns, const char *format, ...)
{
    const struct settings_host *host = &settings_of(front)->cluster_settings->host;
    char sentence[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(sentence, sizeof sentence, format, arguments);
    va_end(arguments);
    host->log(host->context, warns, sentence);
}

void settings_log_change(struct front *front, uint32_t place, int64_t before, int64_t after, const char *origin)
{
    if (before != after)
        settings_log(front, false, "the cluster's %s has changed from %s to %s, by %s", own_option_name(place),
                     setting_text(front, place, before).text, setting_text(front, place, after).text, origin);
}

/* ---- where the options differ ---- */

/* False: it is not known. */
static bool cluster_value(const struct cluster_settings *settings, uint32_t place, int64_t *out)
{
    if (place >= KV_SETTING_COUNT) {
        *out = settings_record_value(settings, place);
        return true;
    }
    *out = settings->known.values[place];
    return settings->known.chosen[place];
}

static bool has_users_of_its_own(const struct front *front)
{
    return settings_of(front)->cluster_settings->options[OWN_USERS].state == OWN_IGNORED &&
           front->rights.users.confirmed && !secrets_of(front)->has_users && !front->rights.overwrites;
}

static void log_difference(struct front *front, uint32_t place)
{
    const struct own_option *option = &settings_of(front)->cluster_settings->options[place];
    int64_t value;
    if (cluster_value(settings_of(front)->cluster_settings, place, &value) && value != option->value)
        settings_log(front, option->state == OWN_IGNORED,
                     "node %u has the option %s %s, but the cluster keeps its %s. Options change it only when a member "
                     "founds the cluster, or is restarted with a new value",
                     node_id(front->node), own_option_name(place), setting_text(front, place, option->value).text,
                     setting_text(front, place, value).text);
}

static void compare_options(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings->tells || settings->replaces)
        return;
    uint32_t end = front->now_ns < settings->offers_end_ns ? OWN_MAXMEMORY : OWN_USERS;
    for (uint32_t place = 0; place < end; place++) {
        struct own_option *option = &settings->options[place];
        int64_t value;
        if (option->given && place >= settings->compares_from)
            log_difference(front, place);
        if (option->state == OWN_IGNORED && cluster_value(settings, place, &value) && value == option->value)
            option->state = OWN_SETTLED;
    }
    if (settings->compares_from == 0 && has_users_of_its_own(front))
        settings_log(front, true,
                     "the cluster has no users, and node %u has not founded it, so its users apply at this node only; "
                     "ACL LOAD at this node gives them to the cluster",
                     node_id(front->node));
    if (settings->compares_from < end)
        settings->compares_from = end;
}

void cluster_settings_print_status(struct front *front, struct buffer *out)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings == NULL || !settings->confirmed)
        return;
    FIGURES_IF_ANY (out, .ignored_options) {
        for (uint32_t place = 0; place < OWN_USERS; place++) {
            const struct own_option *option = &settings->options[place];
            int64_t value;
            if (option->given && option->state == OWN_IGNORED && cluster_value(settings, place, &value) &&
                value != option->value)
                FIGURES_OBJECT (out) {
                    figure_put(out, .name, own_option_name(place));
                    figure_put(out, .value, setting_text(front, place, option->value).text);
                    figure_put(out, .cluster_value, setting_text(front, place, value).text);
                }
        }
        if (has_users_of_its_own(front))
            FIGURES_OBJECT (out)
                figure_put(out, .name, "users");
    }
}

/* ---- turns ---- */

static void ignore_options_of_replica(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (!node_is_replica(front->node, node_id(front->node)))
        return;
    for (uint32_t place = 0; place < OWN_OPTION_COUNT; place++)
        if (own_is_pending(&settings->options[place]))
            settings->options[place].state = OWN_IGNORED;
}

bool cluster_settings_allow_users(struct front *front)
{
    if (settings_of(front)->cluster_settings == NULL || !node_can(front->node)->change_cluster)
        return true;
    settings_note_arrival(front);
    ignore_options_of_replica(front);
    return own_is_pending(&settings_of(front)->cluster_settings->options[OWN_USERS]);
}

static void look(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings->confirmed && !settings->arrives && node_can(front->node)->change_cluster) {
        ignore_options_of_replica(front);
        settings_record_look(front);
        settings_groups_look(front);
        settings_groups_sweep(front);
        if (front->rights.users.confirmed || settings->options[OWN_USERS].state != OWN_IGNORED)
            compare_options(front);
    }
    settings_record_read(front);
    settings_record_apply(front);
    settings_note_keep(front);
}

void cluster_settings_turn(struct front *front)
{
    struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings == NULL)
        return;
    settings_note_arrival(front);
    bool looks = settings->has_news || settings->look_ns <= front->now_ns;
    /* Options that are due go in the first turn that allows it, and so before the commands of clients. */
    if (looks || !settings->confirmed)
        settings_groups_tell(front);
    if (!looks)
        return;
    settings->has_news = false;
    settings->look_ns = front->now_ns + LOOK_NS;
    look(front);
}

int64_t cluster_settings_next_ns(const struct front *front)
{
    const struct cluster_settings *settings = settings_of(front)->cluster_settings;
    if (settings == NULL)
        return INT64_MAX;
    if (settings->has_news)
        return front->now_ns;
    return settings->look_ns + (settings->confirmed && settings->sweep == SWEEP_IDLE ? IDLE_NS : 0);
}
