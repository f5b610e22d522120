/* The front's side of TLS (front_tls.h). */
#include "front/resp/config/front_tls.h"

#include <stdio.h>

#include "access/figure_writer.h"
#include "front/resp/config/config_state.h"
#include "front/resp/config/front_config.h"
#include "front/resp/core/front_text.h"

/* ---- CONFIG ---- */

static const char *setting_name(const struct front *front, uint32_t place)
{
    return front != NULL && front->options.host.tls != NULL ? front->options.host.tls->name(place) : NULL;
}

static void setting_print(struct front *front, uint32_t place, struct buffer *out)
{
    const char *value = front->options.host.tls->get(front->options.host.context, place);
    (void)buffer_append(out, value, strlen(value));
}

/* The host has taken it by the time that it is committed. */
static bool setting_set(struct front *front, uint32_t place, struct span value, bool commit, char *why)
{
    if (commit)
        config_of(front)->tls_changed |= 1U << place;
    snprintf(why, WHY_SIZE_MAX, "argument must be a text of less than %d bytes", VALUE_SIZE_MAX - 1);
    return value.size < VALUE_SIZE_MAX - 1 && (value.size == 0 || memchr(value.data, 0, value.size) == NULL);
}

const struct config_family config_tls = {setting_name, setting_print, setting_set};

bool front_tls_configure(const struct front_call *call)
{
    struct front *front = call->front;
    char texts[FRONT_TLS_SETTINGS_MAX][VALUE_SIZE_MAX], why[1024];
    const char *values[FRONT_TLS_SETTINGS_MAX] = {0}, *first = NULL, *name;
    for (uint32_t i = 2; i < call->words.count; i += 2) {
        for (uint32_t place = 0; (name = setting_name(front, place)) != NULL; place++) {
            if (!front_same(call_argument(call, i), name))
                continue;
            struct span value = call_argument(call, i + 1);
            snprintf(texts[place], VALUE_SIZE_MAX, "%.*s", (int)value.size, (const char *)value.data);
            values[place] = texts[place];
            first = first != NULL ? first : name;
        }
    }
    if (first == NULL || front->options.host.tls->set(front->options.host.context, values, why, sizeof why))
        return true;
    buffer_clear(&front->text);
    front_print(&front->text, "ERR CONFIG SET failed (possibly related to argument '%s') - %s", first, why);
    return false;
}

/* ---- INFO ---- */

struct front_tls_state front_tls_look(const struct front *front)
{
    const struct front_host *host = &front->options.host;
    return host->tls != NULL ? host->tls->look(host->context) : (struct front_tls_state){.cluster = "no"};
}

void front_tls_print(struct front *front, struct buffer *out)
{
    struct front_tls_state state = front_tls_look(front);
    front_print(out, "# TLS\r\ntls_port:%u\r\ntls_cluster:%s\r\n", state.port, state.cluster);
    front_print(out, "tls_encrypted_peers:%u\r\ntls_plain_peers:%u\r\ntls_renewing_peers:%u\r\n", state.encrypted_peers,
                state.plain_peers, state.renewing_peers);
    front_print(out, "tls_pending_handshakes:%u\r\ntls_failed_handshakes:%llu\r\n", state.handshakes,
                (unsigned long long)state.failed_handshakes);
    if (!state.has_certificate)
        return;
    figure_put_line(out, .info.tls_certificate_expires_in_seconds, state.expires_in_s);
    front_print(out, "tls_certificate_status:%s\r\n", state.validity);
    figure_put_line(out, .info.tls_reload_failed, state.reload_error[0] != '\0');
}
