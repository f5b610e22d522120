/* A program's connections to its node (connections.h).
 *
 * Commands are written to a buffer, which connections_feed gives to the front. A connection that the program lets go of
 * is closed there too. So a callback may do either while the front is still writing answers.
 *
 * Every command has exactly one answer that is not a push (connection_embed), so answers are matched with callbacks by
 * their order.
 *
 * The shared connection is opened again by the first command after its end. The program may not have noticed the end,
 * so commands are refused while they would miss something that it has set on the old connection. */
#include "lib/embedded/connections.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/panic.h"
#include "contract/reply_read.h"
#include "front/resp/consistency/read_session.h"
#include "front/resp/core/front.h"
#include "host/fronts/client_door.h"

enum {
    UNANSWERED_MAX = 1 << 20,
    WAITING_BYTES_MAX = 256 << 20, /* of commands that the front has not taken yet */
    WAITING_KEPT_MAX = 1 << 20,    /* of an emptied buffer, for the next commands */
    NUMBER_SIZE_MAX = 32,
};

/* What commands leave behind on a connection, and what changes the meaning of later ones. */
enum setting {
    SETTING_LOGIN = 1 << 0,
    SETTING_DATABASE = 1 << 1,
    SETTING_CONSISTENCY = 1 << 2,
    SETTING_WATCH = 1 << 3,
    SETTING_MULTI = 1 << 4,
    SETTINGS_TRANSACTION = SETTING_WATCH | SETTING_MULTI,
};

struct call {
    lockstep_callback callback;
    void *context;
    unsigned restores; /* the lost setting that this command makes again, if it succeeds */
};

struct lockstep_connection {
    struct client_door door; /* first, so that a door is its connection */
    struct connections *owner;
    LIST_ENTRY(lockstep_connection) all;
    TAILQ_ENTRY(lockstep_connection) due;
    struct connection *connection; /* NULL once it has ended */
    struct call listener;          /* without a callback: nobody listens */
    char *waiting;                 /* commands that the front has not taken yet */
    size_t waiting_size, waiting_capacity;
    struct call *calls;                           /* a ring */
    size_t call_first, call_count, call_capacity; /* a power of two */
    /* Of the shared connection: the settings that the program has asked for, whatever the answer was, and those among
     * them that ended with an earlier connection. */
    unsigned settings, lost;
    bool shared, is_due;
    bool released; /* by lockstep_disconnect */
};

static void make_due(struct lockstep_connection *own)
{
    if (!own->is_due)
        TAILQ_INSERT_TAIL(&own->owner->due, own, due);
    own->is_due = true;
    own->owner->wake(own->owner->host);
}

static void leave_due(struct lockstep_connection *own)
{
    if (own->is_due)
        TAILQ_REMOVE(&own->owner->due, own, due);
    own->is_due = false;
}

/* ---- answers ---- */

static void call_back(struct lockstep_connection *own, struct call call, int status, struct span reply)
{
    if (call.callback == NULL)
        return;
    own->owner->called++;
    own->owner->calling++;
    call.callback(call.context, status, (const char *)reply.data, reply.size);
    own->owner->calling--;
}

static void answer(struct lockstep_connection *own, int status, struct span reply)
{
    invariant(own->call_count > 0, "every answer belongs to a command");
    struct call call = own->calls[own->call_first];
    own->call_first = (own->call_first + 1) & (own->call_capacity - 1);
    own->call_count--;
    own->owner->unanswered--;
    if (status == LOCKSTEP_OK && reply.data[0] != '-')
        own->lost &= ~call.restores;
    call_back(own, call, status, reply);
}

/* Commands that the callbacks hand in belong to the next connection. */
static void give_up_calls(struct lockstep_connection *own)
{
    own->waiting_size = 0;
    for (size_t count = own->call_count; count > 0 && own->call_count > 0; count--)
        answer(own, LOCKSTEP_ERROR_CLOSED, (struct span){0});
}

static void end(struct lockstep_connection *own)
{
    struct connection *connection = own->connection;
    if (connection == NULL)
        return;
    own->connection = NULL;
    own->lost = own->settings;
    front_disconnected(own->owner->front, connection);
    own->owner->wake(own->owner->host); /* its group must hear of that */
    give_up_calls(own);
    call_back(own, own->listener, LOCKSTEP_ERROR_CLOSED, (struct span){0});
}

static void on_ready(struct client_door *door)
{
    struct lockstep_connection *own = (struct lockstep_connection *)door;
    while (!own->released) {
        struct span output = connection_output(own->connection);
        int64_t size = resp_scan(output);
        invariant(size >= 0, "the front answers in RESP");
        if (size == 0)
            break;
        output.size = (size_t)size;
        if (output.data[0] == '>')
            call_back(own, own->listener, LOCKSTEP_OK, output);
        else
            answer(own, LOCKSTEP_OK, output);
        connection_output_sent(own->connection, output.size);
    }
    if (connection_closing(own->connection))
        end(own);
}

static void on_resumed(struct client_door *door)
{
    (void)door; /* connections_feed looks before each turn */
}

/* ---- commands ---- */

static bool waiting_reserve(struct lockstep_connection *own, size_t extra)
{
    if (own->waiting_capacity - own->waiting_size >= extra)
        return true;
    size_t capacity = own->waiting_capacity * 2;
    if (capacity < own->waiting_size + extra)
        capacity = own->waiting_size + extra;
    char *waiting = realloc(own->waiting, capacity);
    if (waiting == NULL)
        return false;
    own->waiting = waiting;
    own->waiting_capacity = capacity;
    return true;
}

static bool calls_reserve(struct lockstep_connection *own)
{
    if (own->call_count < own->call_capacity)
        return true;
    size_t capacity = own->call_capacity > 0 ? own->call_capacity * 2 : 8;
    struct call *calls = malloc(capacity * sizeof *calls);
    if (calls == NULL)
        return false;
    for (size_t i = 0; i < own->call_count; i++)
        calls[i] = own->calls[(own->call_first + i) & (own->call_capacity - 1)];
    free(own->calls);
    own->calls = calls;
    own->call_first = 0;
    own->call_capacity = capacity;
    return true;
}

struct arguments {
    int count;
    const char *const *texts;
    const size_t *sizes; /* NULL: the texts end with a zero */
};

static size_t size_at(const struct arguments *arguments, int place)
{
    return arguments->sizes != NULL ? arguments->sizes[place] : strlen(arguments->texts[place]);
}

/* `words` ends with NULL. */
static bool is_among(const struct arguments *arguments, int place, const char *const *words)
{
    size_t size = place < arguments->count ? size_at(arguments, place) : 0;
    for (; *words != NULL; words++)
        if (strlen(*words) == size && strncasecmp(arguments->texts[place], *words, size) == 0)
            return true;
    return false;
}

/* Commands that have no answer of their own or more than one, or that change how answers look. */
static bool is_refused(const struct lockstep_connection *own, const struct arguments *arguments)
{
    static const char *const always[] = {"MONITOR", "HELLO", "RESET", "QUIT", "GROUP.ASK", NULL};
    static const char *const if_shared[] = {"SUBSCRIBE",    "PSUBSCRIBE",   "SSUBSCRIBE", "UNSUBSCRIBE",
                                            "PUNSUBSCRIBE", "SUNSUBSCRIBE", NULL};
    static const char *const client[] = {"CLIENT", NULL}, *const reply[] = {"REPLY", NULL};
    return is_among(arguments, 0, always) || (own->shared && is_among(arguments, 0, if_shared)) ||
           (is_among(arguments, 0, client) && is_among(arguments, 1, reply));
}

static void write_bytes(struct lockstep_connection *own, const char *bytes, size_t size)
{
    if (size > 0)
        memcpy(own->waiting + own->waiting_size, bytes, size);
    own->waiting_size += size;
}

static void write_number(struct lockstep_connection *own, char type, size_t number)
{
    char line[NUMBER_SIZE_MAX];
    int size = snprintf(line, sizeof line, "%c%zu\r\n", type, number);
    write_bytes(own, line, (size_t)size);
}

/* Writes a command behind those that wait. */
static int write_command(struct lockstep_connection *own, const struct arguments *arguments)
{
    size_t total = NUMBER_SIZE_MAX;
    for (int i = 0; i < arguments->count; i++) {
        size_t size = size_at(arguments, i);
        if (size > WAITING_BYTES_MAX)
            return LOCKSTEP_ERROR_TOO_LARGE;
        total += size + NUMBER_SIZE_MAX + 2;
    }
    if (own->waiting_size > 0 && own->waiting_size + total > WAITING_BYTES_MAX)
        return LOCKSTEP_ERROR_BUSY;
    if (!waiting_reserve(own, total))
        return LOCKSTEP_ERROR_MEMORY;
    write_number(own, '*', (size_t)arguments->count);
    for (int i = 0; i < arguments->count; i++) {
        size_t size = size_at(arguments, i);
        write_number(own, '$', size);
        write_bytes(own, arguments->texts[i], size);
        write_bytes(own, "\r\n", 2);
    }
    return LOCKSTEP_OK;
}

/* ---- the shared connection's settings ---- */

static bool is_word(const struct arguments *arguments, int place, const char *word)
{
    return is_among(arguments, place, (const char *const[]){word, NULL});
}

/* Or 0. */
static unsigned setting_made_by(const struct arguments *arguments)
{
    if (is_word(arguments, 0, "AUTH"))
        return SETTING_LOGIN;
    if (is_word(arguments, 0, "SELECT"))
        return SETTING_DATABASE;
    if (is_word(arguments, 0, "CLIENT") && is_word(arguments, 1, "CONSISTENCY") && arguments->count > 2)
        return SETTING_CONSISTENCY;
    if (is_word(arguments, 0, "WATCH"))
        return SETTING_WATCH;
    return is_word(arguments, 0, "MULTI") ? SETTING_MULTI : 0;
}

static bool ends_transaction(const struct lockstep_connection *own, const struct arguments *arguments)
{
    if ((own->settings & SETTINGS_TRANSACTION) == 0)
        return false;
    if (is_word(arguments, 0, "EXEC") || is_word(arguments, 0, "DISCARD"))
        return ((own->settings & SETTING_MULTI) | (own->lost & SETTING_WATCH)) != 0;
    return (own->settings & SETTING_MULTI) == 0 && is_word(arguments, 0, "UNWATCH");
}

/* False: the command would miss a lost setting. A lost transaction is refused up to and including its last command. */
static bool admit(struct lockstep_connection *own, const struct arguments *arguments, unsigned made)
{
    if ((own->lost & SETTINGS_TRANSACTION) == 0)
        return own->lost == 0 || (made != 0 && (made & SETTINGS_TRANSACTION) == 0);
    own->settings |= made & SETTING_MULTI;
    if (ends_transaction(own, arguments)) {
        own->settings &= ~(unsigned)SETTINGS_TRANSACTION;
        own->lost &= ~(unsigned)SETTINGS_TRANSACTION;
    }
    return false;
}

/* False: the front has no room for another connection. */
static bool attach(struct lockstep_connection *own)
{
    own->connection = front_accept(own->owner->front, "library", "library", own);
    if (own->connection != NULL)
        connection_embed(own->connection);
    return own->connection != NULL;
}

static bool reopen(struct lockstep_connection *own)
{
    if (!attach(own))
        return false;
    connection_share(own->connection);
    read_session_forget(own->connection); /* so its reads see what the old one has written */
    return true;
}

/* ---- handing in ---- */

int lockstep_connection_execute(struct lockstep_connection *connection, int argc, const char *const *argv,
                                const size_t *argument_sizes, lockstep_callback callback, void *context)
{
    const struct arguments arguments = {argc, argv, argument_sizes};
    if ((connection->connection == NULL && !connection->shared) || connection->released || connection->owner->closing)
        return LOCKSTEP_ERROR_CLOSED;
    if (argc < 1 || callback == NULL || is_refused(connection, &arguments))
        return LOCKSTEP_ERROR_INVALID;
    unsigned made = connection->shared ? setting_made_by(&arguments) : 0;
    if (!admit(connection, &arguments, made))
        return LOCKSTEP_ERROR_CLOSED;
    if (connection->call_count >= UNANSWERED_MAX || (connection->connection == NULL && !reopen(connection)))
        return LOCKSTEP_ERROR_BUSY;
    if (!calls_reserve(connection))
        return LOCKSTEP_ERROR_MEMORY;
    int status = write_command(connection, &arguments);
    if (status != LOCKSTEP_OK)
        return status;
    size_t place = (connection->call_first + connection->call_count++) & (connection->call_capacity - 1);
    connection->calls[place] = (struct call){callback, context, made & connection->lost};
    connection->settings |= made;
    if (ends_transaction(connection, &arguments))
        connection->settings &= ~(unsigned)SETTINGS_TRANSACTION;
    connection->owner->unanswered++;
    make_due(connection);
    return LOCKSTEP_OK;
}

/* ---- opening and closing ---- */

void connections_init(struct connections *connections, struct front *front, void (*wake)(void *host), void *host)
{
    *connections = (struct connections){.front = front, .wake = wake, .host = host};
    TAILQ_INIT(&connections->due);
}

int connections_open(struct connections *connections, lockstep_callback listener, void *context,
                     struct lockstep_connection **out)
{
    *out = NULL;
    if (connections->closing)
        return LOCKSTEP_ERROR_CLOSED;
    struct lockstep_connection *own = malloc(sizeof *own);
    if (own == NULL)
        return LOCKSTEP_ERROR_MEMORY;
    *own = (struct lockstep_connection){
        .door = {on_ready, on_resumed}, .owner = connections, .listener = {.callback = listener, .context = context}};
    if (!attach(own)) {
        free(own);
        return LOCKSTEP_ERROR_BUSY;
    }
    LIST_INSERT_HEAD(&connections->all, own, all);
    *out = own;
    return LOCKSTEP_OK;
}

int connections_open_shared(struct connections *connections, struct lockstep_connection **out)
{
    int status = connections_open(connections, NULL, NULL, out);
    if (status == LOCKSTEP_OK) {
        (*out)->shared = true;
        connection_share((*out)->connection);
    }
    return status;
}

void lockstep_disconnect(struct lockstep_connection *connection)
{
    if (connection == NULL || connection->released)
        return;
    connection->released = true;
    connection->listener.callback = NULL;
    make_due(connection);
    give_up_calls(connection);
}

static void destroy(struct lockstep_connection *own)
{
    leave_due(own);
    LIST_REMOVE(own, all);
    free(own->waiting);
    free(own->calls);
    free(own);
}

void connections_end(struct connections *connections)
{
    struct lockstep_connection *own;
    LIST_FOREACH (own, &connections->all, all)
        end(own);
}

void connections_free(struct connections *connections)
{
    for (struct lockstep_connection *own = LIST_FIRST(&connections->all), *next; own != NULL; own = next) {
        next = LIST_NEXT(own, all);
        destroy(own);
    }
}

/* ---- feeding ---- */

static bool can_give(const struct lockstep_connection *own)
{
    return own->waiting_size > 0 && connection_wants_read(own->connection);
}

static void give(struct lockstep_connection *own)
{
    front_receive(own->owner->front, own->connection, (const uint8_t *)own->waiting, own->waiting_size);
    own->waiting_size = 0;
    if (own->waiting_capacity > WAITING_KEPT_MAX) {
        free(own->waiting);
        own->waiting = NULL;
        own->waiting_capacity = 0;
    }
    own->owner->wake(own->owner->host);
}

void connections_sweep(struct connections *connections)
{
    for (struct lockstep_connection *own = TAILQ_FIRST(&connections->due), *next; own != NULL; own = next) {
        next = TAILQ_NEXT(own, due);
        if (own->released) {
            end(own);
            destroy(own);
        }
    }
}

/* Those that were let go of end first, so that no later command of the program serves a waiter that is gone. */
void connections_feed(struct connections *connections)
{
    connections_sweep(connections);
    for (struct lockstep_connection *own = TAILQ_FIRST(&connections->due), *next; own != NULL; own = next) {
        next = TAILQ_NEXT(own, due);
        if (can_give(own))
            give(own);
        if (own->waiting_size == 0)
            leave_due(own);
    }
}

/* The front gets even the commands that it has no room to execute yet, since there is no later feeding. */
void connections_finish(struct connections *connections)
{
    connections->closing = true;
    connections_feed(connections);
    struct lockstep_connection *own;
    LIST_FOREACH (own, &connections->all, all) {
        if (own->waiting_size > 0)
            give(own);
        if (own->connection != NULL && !own->shared)
            connection_input_over(own->connection);
    }
}

bool connections_can_feed(const struct connections *connections)
{
    const struct lockstep_connection *own;
    TAILQ_FOREACH(own, &connections->due, due)
    if (own->released || can_give(own))
        return true;
    return false;
}
