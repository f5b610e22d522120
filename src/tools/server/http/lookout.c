/* Looking at the own node from other threads (lookout.h). */
#include "tools/server/http/lookout.h"

#include <stdlib.h>
#include <string.h>

#include <openssl/ssl.h>

#include "access/access.h"
#include "base/heap_system.h"
#include "front/resp/info/front_figures.h"
#include "host/real/clock.h"
#include "host/real/socket.h"
#include "service/commands.h"

enum { DOOR = NODE_DOORS_MAX - 1, HEAP_BYTES = 8 << 20 /* a status takes about 700 bytes for each shard */ };

/* Questions of one kind are numbered; an answer is one to all that were asked when it was begun. */
struct questions {
    uint64_t asked, begun, answered;
};

struct lookout {
    uv_async_t bell;
    const char *listen;
    uv_mutex_t mutex; /* for all below */
    uv_cond_t answered;
    struct real_host *host; /* NULL: there is none */
    struct questions looks, reads;
    struct heap *heap;
    struct access access; /* by a door of its own, so it needs no login and is no client */
    struct buffer status, info;
    struct entrance entrance;
    char read_error[LOOKOUT_TEXT_SIZE]; /* "": none */
};

/* ---- the loop ---- */

static void find_entrance(struct lookout *lookout)
{
    struct entrance *entrance = &lookout->entrance;
    char host[SOCKET_HOST_SIZE_MAX] = "", port[SOCKET_PORT_SIZE_MAX] = "";
    SSL_CTX_free(entrance->reach.context);
    *entrance = (struct entrance){.wants_password = front_has_password(real_host_front(lookout->host))};
    front_password_get(real_host_front(lookout->host), entrance->password);
    (void)socket_address_fault(lookout->listen, host, port);
    const struct tls_settings *tls = real_host_tls(lookout->host);
    if (tls->plain_port == 0 && tls->dialling != NULL && SSL_CTX_up_ref(tls->dialling) == 1) {
        snprintf(port, sizeof port, "%u", tls->port);
        entrance->reach = (struct reach){.tls = true, .context = tls->dialling};
        entrance->wants_certificate = tls->auth_clients == TLS_YES;
        if (tls->cluster != TLS_NO)
            memcpy(entrance->node_name, tls->texts[TLS_NODE_NAME], sizeof entrance->node_name);
    }
    const char *here = strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 ? "127.0.0.1" : host;
    snprintf(entrance->address, sizeof entrance->address, strchr(here, ':') != NULL ? "[%s]:%s" : "%s:%s", here, port);
}

static void take_look(struct lookout *lookout)
{
    buffer_clear(&lookout->status);
    buffer_clear(&lookout->info);
    front_print_status(real_host_front(lookout->host), &lookout->status);
    front_print_info(real_host_front(lookout->host), &lookout->info);
    find_entrance(lookout);
    lookout->looks.answered = lookout->looks.begun = lookout->looks.asked;
}

static void end_read(struct lookout *lookout, uint64_t number, struct span error)
{
    if (number < lookout->reads.answered)
        return;
    lookout->reads.answered = number;
    snprintf(lookout->read_error, sizeof lookout->read_error, "%.*s", (int)error.size, (const char *)error.data);
}

static void on_answer(const struct ask *ask, const struct answer *answer)
{
    struct lookout *lookout = ask->context;
    uv_mutex_lock(&lookout->mutex);
    end_read(lookout, ask->note, answer->kind == ANSWER_VALUE ? span_string("") : answer->bytes);
    uv_cond_broadcast(&lookout->answered);
    uv_mutex_unlock(&lookout->mutex);
}

/* One attempt only, since a probe is to tell how the node is now. */
static bool begin_read(struct lookout *lookout, uint64_t number)
{
    struct access *access = &lookout->access;
    struct buffer command = {.heap = lookout->heap};
    struct ask ask = {.read = true, .done = on_answer, .context = lookout, .note = number};
    bool begun = node_hosts(access->node, 0) && node_request_room(access->node, 0, true) &&
                 access_compose(&command, OP_DBSIZE, NULL, 0);
    ask.command = buffer_span(&command);
    begun = begun && ask_once(access, &ask, NULL) == NULL;
    buffer_free(&command);
    return begun;
}

static void on_bell(uv_async_t *bell)
{
    struct lookout *lookout = bell->data;
    uv_mutex_lock(&lookout->mutex);
    if (lookout->looks.begun < lookout->looks.asked)
        take_look(lookout);
    if (lookout->reads.begun < lookout->reads.asked && !begin_read(lookout, lookout->reads.asked))
        end_read(lookout, lookout->reads.asked, span_string("the node takes no more reads now"));
    lookout->reads.begun = lookout->reads.asked;
    uv_cond_broadcast(&lookout->answered);
    uv_mutex_unlock(&lookout->mutex);
}

struct lookout *lookout_create(const char *listen)
{
    struct lookout *lookout = calloc(1, sizeof *lookout);
    if (lookout == NULL || uv_mutex_init(&lookout->mutex) != 0 || uv_cond_init(&lookout->answered) != 0 ||
        (lookout->heap = heap_create_system(HEAP_BYTES)) == NULL) {
        free(lookout);
        return NULL;
    }
    lookout->listen = listen;
    buffer_init(&lookout->status, lookout->heap);
    buffer_init(&lookout->info, lookout->heap);
    return lookout;
}

static void set_host(struct lookout *lookout, struct real_host *host)
{
    uv_mutex_lock(&lookout->mutex);
    lookout->host = host;
    uv_cond_broadcast(&lookout->answered);
    uv_mutex_unlock(&lookout->mutex);
}

bool lookout_attach(struct lookout *lookout, struct real_host *host)
{
    if (uv_async_init(real_host_loop(host), &lookout->bell, on_bell) != 0)
        return false;
    lookout->bell.data = lookout;
    if (lookout->access.node != NULL) /* of a host that has ended */
        access_free(&lookout->access);
    access_open(&lookout->access,
                &(struct access_setup){.heap = lookout->heap, .node = real_host_node(host), .door = DOOR});
    set_host(lookout, host);
    return true;
}

void lookout_detach(struct lookout *lookout)
{
    if (lookout->host == NULL)
        return;
    set_host(lookout, NULL);
    uv_close((uv_handle_t *)&lookout->bell, NULL);
}

void lookout_free(struct lookout *lookout)
{
    SSL_CTX_free(lookout->entrance.reach.context);
    heap_destroy_system(lookout->heap);
    uv_cond_destroy(&lookout->answered);
    uv_mutex_destroy(&lookout->mutex);
    free(lookout);
}

/* ---- other threads ---- */

/* With the mutex held. False: no answer came. */
static bool ask(struct lookout *lookout, struct questions *questions)
{
    uint64_t number = ++questions->asked;
    int64_t until_ns = clock_monotone_ns() + LOOKOUT_WAIT_S * NS_PER_S, left_ns;
    if (lookout->host != NULL)
        uv_async_send(&lookout->bell);
    while (questions->answered < number && lookout->host != NULL && (left_ns = until_ns - clock_monotone_ns()) > 0)
        (void)uv_cond_timedwait(&lookout->answered, &lookout->mutex, (uint64_t)left_ns);
    return questions->answered >= number;
}

struct look lookout_look(struct lookout *lookout)
{
    struct look look = {.outcome = LOOK_SEEN};
    char *status = NULL, *info = NULL;
    uv_mutex_lock(&lookout->mutex);
    if (ask(lookout, &lookout->looks)) {
        status = strndup((const char *)lookout->status.data, lookout->status.size);
        info = strndup((const char *)lookout->info.data, lookout->info.size);
        look.entrance = lookout->entrance;
        if (look.entrance.reach.context != NULL)
            SSL_CTX_up_ref(look.entrance.reach.context);
    } else {
        look.outcome = lookout->host != NULL ? LOOK_STALLED : LOOK_ABSENT;
    }
    uv_mutex_unlock(&lookout->mutex);
    if (status != NULL && info != NULL)
        look.figures = figures_read(status, info);
    free(status);
    free(info);
    return look;
}

void look_free(struct look *look)
{
    json_decref(look->figures);
    SSL_CTX_free(look->entrance.reach.context);
    explicit_bzero(look->entrance.password, sizeof look->entrance.password);
}

bool lookout_read(struct lookout *lookout, char why[LOOKOUT_TEXT_SIZE])
{
    uv_mutex_lock(&lookout->mutex);
    if (ask(lookout, &lookout->reads))
        memcpy(why, lookout->read_error, LOOKOUT_TEXT_SIZE);
    else
        snprintf(why, LOOKOUT_TEXT_SIZE, "no answer within %d s", LOOKOUT_WAIT_S);
    uv_mutex_unlock(&lookout->mutex);
    return why[0] == '\0';
}
