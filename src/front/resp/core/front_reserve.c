/* Dividing the reserve among connections (front_reserve.h). */
#include "front/resp/core/front_reserve.h"

#include "base/compare.h"
#include "base/time.h"
#include "front/resp/core/front_check.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_resize.h"
#include "front/resp/core/front_text.h"
#include "front/resp/tx/tx.h"
#include "node/capabilities.h"
#include "node/node_maxmemory.h"
#include "node/node_members.h"
#include "service/kv/limits/kv_room.h"

enum {
    REQUEST_COPIES = 3,           /* in its bundle, in the log, and in the message to the other nodes */
    TINY_BYTES = 4 << 10,         /* a request of this size never waits for space, so that a full node still answers */
    SMALL_BYTES = 64 << 10,       /* so much input is read without a claim */
    SPARED_BYTES = 16 << 10,      /* no connection is closed for holding this much */
    BESIDE_QUEUE_BYTES = 1 << 20, /* a request that needs no more than this may pass those who wait */
};
static const int64_t LOOK_NS = 100 * NS_PER_MS;
static const int64_t STALL_NS = NS_PER_S;         /* a look that comes so late shows that this node has stood still */
static const int64_t IDLE_NS = 3 * NS_PER_S;      /* then a client that holds memory may be closed for one that waits */
static const int64_t PATIENCE_NS = 10 * NS_PER_S; /* of a queue that does not move, beyond the life of a request */

static uint64_t free_bytes(const struct reserve *reserve)
{
    return smaller(beyond(reserve->limit, reserve->held + reserve->promised + reserve->claimed),
                   beyond(reserve->promised_max, reserve->promised));
}

static uint64_t unsent_bytes(const struct connection *connection)
{
    return connection->output.size - connection->output_sent;
}

/* Members send a gateway no answer that is larger than a command may be, and they hold its answers in their own
 * memory until those are sent. So a gateway asks for little more than one such answer at a time, however much memory it
 * has. */
static void set_limits(struct front *front, uint64_t node_bytes)
{
    enum { GATEWAY_PROMISED_BYTES = 32 << 20 };
    struct reserve *reserve = &front->reserve;
    uint64_t limit = front->options.reserve_bytes != 0 ? smaller(front->options.reserve_bytes, node_bytes)
                                                       : NODE_RESERVE_UNLIMITED;
    reserve->limit = reserve->promised_max = limit;
    reserve->single_max = node_reserve_single_max(limit);
    reserve->answer_max = smaller(reserve->single_max, UINT64_C(1) << 30);
    if (reserve->follows_members) {
        reserve->answer_max = smaller(reserve->answer_max, front->access.command_bytes_max);
        reserve->promised_max = GATEWAY_PROMISED_BYTES + reserve->answer_max;
    }
}

void front_follow_memory_limit(struct front *front)
{
    uint64_t bytes = node_reserve_bytes(front->node);
    if (front->options.reserve_bytes != 0)
        front->options.reserve_bytes = larger(front->options.reserve_bytes, bytes);
    set_limits(front, bytes);
}

void reserve_init(struct front *front)
{
    front->reserve = (struct reserve){.ahead_max = FRONT_AHEAD_MAX,
                                      .follows_members = !node_can(front->node)->trust_one_member};
    set_limits(front, NODE_RESERVE_UNLIMITED);
}

/* ---- errors ---- */

static const char *text_of(struct front *front)
{
    return buffer_append(&front->text, "", 1) ? (const char *)front->text.data : "OOM no memory left for clients";
}

const char *reserve_error_full(struct front *front)
{
    enum { TOLD_S = 30 };
    front->counters.refused_reserve++;
    front->reserve.told_until_ns = front->now_ns + TOLD_S * NS_PER_S;
    buffer_clear(&front->text);
    front_print(&front->text,
                "OOM nothing was executed: other requests and unread answers fill the %llu bytes that this node keeps "
                "for its clients; send it again later",
                (unsigned long long)front->reserve.limit);
    return text_of(front);
}

static uint64_t request_bytes_max(const struct front *front)
{
    return smaller(front->reserve.single_max, node_request_bytes_max(front->node));
}

static const char *error_request(struct front *front)
{
    front->counters.refused_reserve++;
    buffer_clear(&front->text);
    front_print(&front->text,
                "OOM nothing was executed: this node has memory for requests of up to %llu bytes now; send less "
                "at once, delete keys, or give the nodes more memory",
                (unsigned long long)request_bytes_max(front));
    return text_of(front);
}

const char *reserve_error_request(struct front *front, uint64_t size)
{
    return size > request_bytes_max(front) ? error_request(front) : reserve_error_full(front);
}

const char *reserve_error_answer(struct connection *connection, uint64_t size)
{
    struct front *front = connection->front;
    static const char without_vote[] =
        "the limit of one answer to a write at a node that does not vote in the group (see max-value-size),";
    bool cut_by_group = size <= reserve_answer_max(connection);
    uint64_t limit = cut_by_group ? front->access.command_bytes_max : reserve_answer_max(connection);
    const char *name = cut_by_group && !front->reserve.follows_members ? without_vote
                       : limit == connection->output_bytes_max         ? limits_output_name(connection)
                       : limit == front->reserve.single_max            ? "this node's memory allows for one answer,"
                                                                       : "the limit of one answer here,";
    front->counters.over_limit[USER_OUTPUT]++;
    buffer_clear(&front->text);
    front_print(&front->text,
                "ERR nothing was executed: the answer would have %llu bytes, which is more than %s %llu bytes; ask "
                "for less at once",
                (unsigned long long)size, name, (unsigned long long)limit);
    return text_of(front);
}

/* ---- buffers ---- */

static uint64_t queued_bytes(const struct connection *connection)
{
    const struct transaction *transaction = connection->transaction;
    return transaction == NULL ? 0 : transaction->queued.size + transaction->watched.size;
}

static uint64_t input_held(const struct connection *connection)
{
    const struct resp_parser *parser = &connection->parser;
    return parser->rest.capacity + parser->capacity * sizeof *parser->pieces + queued_bytes(connection);
}

static uint64_t output_held(const struct connection *connection)
{
    return connection->output.capacity + (connection->listener != NULL ? connection->listener->deferred.capacity : 0) +
           (connection->errand != NULL ? connection->errand->answer_bytes : 0);
}

static bool waits_with_input(const struct connection *connection)
{
    return connection->stall.reason == &for_reserve && connection->share.wants_input;
}

static uint64_t waiting_bytes(const struct connection *connection)
{
    return connection->share.counts_as_waiting ? connection->share.held : 0;
}

void reserve_recount(struct connection *connection)
{
    struct reserve *reserve = &connection->front->reserve;
    uint64_t held = connection->broken ? 0 : input_held(connection) + output_held(connection);
    reserve->held += held - connection->share.held;
    reserve->waiting -= waiting_bytes(connection);
    connection->share.held = held;
    connection->share.counts_as_waiting = connection_is_in(connection, LIST_MEMORY) && waits_with_input(connection);
    reserve->waiting += waiting_bytes(connection);
    reserve->ahead_max = reserve->held > reserve->limit / 4 * 3 ? 0 : FRONT_AHEAD_MAX;
}

static void set_claim(struct connection *connection, uint64_t bytes)
{
    struct reserve *reserve = &connection->front->reserve;
    reserve->claimed += bytes - connection->share.claimed;
    connection->share.claimed = (uint32_t)bytes;
    if (bytes == 0 && reserve->overdrawn == connection)
        reserve->overdrawn = NULL;
}

void reserve_leave(struct connection *connection)
{
    connection_list_remove(connection, LIST_MEMORY);
    set_claim(connection, 0);
    reserve_recount(connection);
}

/* ---- closing connections to make space ---- */

/* What a connection holds without having asked for it. */
static uint64_t unforeseen_bytes(const struct connection *connection)
{
    return beyond(input_held(connection), UINT64_C(2) * connection->share.claimed) +
           (connection->listener != NULL || connection->may_get_pushes ? output_held(connection) : 0);
}

/* What a connection holds although its client has neither sent nor read for some time. */
static uint64_t idle_bytes(const struct connection *connection)
{
    int64_t since_ns = connection->front->now_ns - IDLE_NS;
    bool waits_for_node = connection->pending > 0 || connection_is_in(connection, LIST_MEMORY) ||
                          is_parked(connection, PARK_ROOM);
    bool idle = connection->active_ns <= since_ns && (!waits_for_node || unsent_bytes(connection) > 0);
    return idle ? connection->share.held + connection->share.claimed : 0;
}

/* The output of a connection whose client has not read all that its commands have taken from the data. */
static uint64_t untaken_bytes(const struct connection *connection)
{
    return connection->share.owed > 0 ? output_held(connection) : 0;
}

/* The same, if the client has neither sent nor read for a long time. */
static uint64_t abandoned_bytes(const struct connection *connection)
{
    return connection->active_ns <= connection->front->now_ns - PATIENCE_NS ? untaken_bytes(connection) : 0;
}

enum closing { CLOSE_WITHOUT_LOSS, CLOSE_ANY };

/* Closing a connection loses what its commands have taken from the data, or are about to. */
static bool may_close(const struct connection *connection, enum closing closing)
{
    return connection != NULL && !connection->broken && !connection->embedded &&
           (closing == CLOSE_ANY || (connection->share.owed == 0 && connection->caller.updates == 0));
}

/* Closes connections for which `measure` is above `spared`, the largest first, until they have given up `bytes`. Each
 * round takes those that are more than half as large as the largest. */
static void close_largest(struct front *front, enum closing closing, uint64_t (*measure)(const struct connection *),
                          uint64_t spared, uint64_t bytes)
{
    for (uint64_t above = UINT64_MAX, largest = 0; bytes > 0; largest = 0) {
        for (uint32_t place = 0; bytes > 0 && place < front->place_count; place++) {
            struct connection *connection = front->places[place].connection;
            uint64_t size = may_close(connection, closing) ? measure(connection) : 0;
            if (size <= above) {
                largest = size > largest ? size : largest;
                continue;
            }
            bytes = beyond(bytes, size);
            front->counters.evicted++;
            connection_break(connection);
        }
        if (largest <= spared)
            return;
        above = largest / 2 > spared ? largest / 2 : spared;
    }
}

/* Unread answers that must not be dropped can be more than the reserve. They count for at most half of it here, or
 * every other connection with some input or output would be closed in their place. */
static uint64_t limit_for_unforeseen(const struct front *front)
{
    uint64_t untaken = 0;
    for (uint32_t place = 0; place < front->place_count; place++)
        untaken += front->places[place].connection != NULL ? untaken_bytes(front->places[place].connection) : 0;
    return front->reserve.limit + beyond(untaken, front->reserve.limit / 2);
}

/* An eighth more is freed than is missing, so that the next message does not look at all connections again. */
static bool make_space(struct front *front, uint64_t size, uint64_t spared)
{
    const struct reserve *reserve = &front->reserve;
    if (reserve->held + size <= reserve->limit)
        return true;
    uint64_t limit = limit_for_unforeseen(front);
    if (reserve->held + size > limit)
        close_largest(front, CLOSE_WITHOUT_LOSS, unforeseen_bytes, spared > SPARED_BYTES ? spared : SPARED_BYTES,
                      reserve->held + size - limit + reserve->limit / 8);
    return reserve->held + size <= limit;
}

/* What blocking commands take moves from the data to the output, so the output may use most of the memory that the data
 * leaves free. But other nodes go on adding data, and clients that never read would take that too. */
static void close_before_memory_ends(struct front *front)
{
    const struct reserve *reserve = &front->reserve;
    uint64_t for_data = larger(2 * reserve->limit, node_maxmemory(front->node).keys_max);
    uint64_t unused = beyond(for_data, node_data_bytes(front->node));
    uint64_t most = reserve->limit + reserve->limit / 8 + unused / 4 * 3;
    if (reserve->held > most)
        close_largest(front, CLOSE_ANY, abandoned_bytes, SPARED_BYTES, reserve->held - most);
    if (reserve->held > most)
        close_largest(front, CLOSE_ANY, untaken_bytes, SPARED_BYTES, reserve->held - most);
}

bool reserve_allows_output(struct connection *connection, size_t size)
{
    const struct buffer *output = &connection->output;
    if (output->size + size <= output->capacity || output->size + size <= SPARED_BYTES)
        return true;
    return make_space(connection->front, size, unforeseen_bytes(connection));
}

/* ---- the queue ---- */

/* Those who wait may fill the second half of the reserve, since their input stays until one of them goes on. */
static bool may_overdraw(const struct reserve *reserve, const struct connection *connection)
{
    uint64_t others = reserve->held - connection->share.held + reserve->promised, half = reserve->limit / 2;
    return reserve->overdrawn == NULL && others <= reserve->limit &&
           others <= half + reserve->waiting - waiting_bytes(connection);
}

static bool has_space_for(const struct connection *connection)
{
    const struct reserve *reserve = &connection->front->reserve;
    return connection->share.wanted <= free_bytes(reserve) ||
           (connection->share.wants_input && may_overdraw(reserve, connection));
}

/* Those who wait already go first. */
static enum reserve_verdict ask(struct connection *connection, uint64_t bytes, bool for_input)
{
    struct front *front = connection->front;
    struct reserve *reserve = &front->reserve;
    bool nobody_waits = front->queues[LIST_MEMORY].first == NULL, served = reserve->served == connection;
    if (connection_is_in(connection, LIST_MEMORY))
        return RESERVE_WAIT; /* for something else, after which it asks again */
    connection->share.wanted = (uint32_t)smaller(bytes, UINT32_MAX);
    connection->share.wants_input = for_input;
    if (served)
        reserve->served = NULL;
    if ((nobody_waits || served) && has_space_for(connection))
        return RESERVE_GRANTED;
    if (served && reserve->refuses)
        return RESERVE_REFUSED;
    if (nobody_waits && !served)
        reserve->moved_ns = front->now_ns;
    connection_list_add(connection, LIST_MEMORY);
    return RESERVE_WAIT;
}

static void serve(struct connection *connection, bool refuses, reserve_resume *resume)
{
    struct front *front = connection->front;
    connection_list_remove(connection, LIST_MEMORY);
    reserve_recount(connection);
    connection->active_ns = front->now_ns; /* it was not read while it waited */
    front->reserve.served = connection;
    front->reserve.refuses = refuses;
    resume(connection);
    front->reserve.served = NULL;
}

/* Everybody who cannot be served now is refused. */
static void refuse_all(struct front *front, reserve_resume *resume)
{
    const struct connection *last = front->queues[LIST_MEMORY].last;
    front->reserve.moved_ns = front->now_ns;
    for (struct connection *first = NULL; first != last && (first = front->queues[LIST_MEMORY].first) != NULL;) {
        if (!connection_is_in(last, LIST_MEMORY))
            return;
        serve(first, true, resume);
    }
}

static bool may_read_again(const struct reserve *reserve)
{
    return reserve->some_unread && reserve->ahead_max > 0;
}

/* A client that sends all its commands before it reads would otherwise wait for ever. */
static void read_again(struct front *front)
{
    front->reserve.some_unread = false;
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        if (connection != NULL && connection->unread && !connection->broken) {
            connection->unread = false;
            connection_list_add(connection, LIST_RESUMED);
        }
    }
}

void reserve_turn(struct front *front, reserve_resume *resume)
{
    struct reserve *reserve = &front->reserve;
    struct connection *first;
    bool may_change = front->options.memory_bytes_max != 0 || reserve->limit < front->options.reserve_bytes;
    if (reserve->follows_members || may_change)
        set_limits(front, node_reserve_bytes(front->node));
    if (!reserve->follows_members && reserve->held > reserve->limit)
        close_before_memory_ends(front);
    if (may_read_again(reserve))
        read_again(front);
    while ((first = front->queues[LIST_MEMORY].first) != NULL && has_space_for(first)) {
        reserve->moved_ns = front->now_ns;
        serve(first, false, resume);
    }
    if (first == NULL || front->now_ns < reserve->look_ns)
        return;
    /* A node that stands still neither reads nor writes, so all its clients seem idle afterwards. */
    if (front->now_ns - reserve->look_ns >= STALL_NS)
        reserve->heard_ns = front->now_ns + STALL_NS;
    reserve->look_ns = front->now_ns + LOOK_NS;
    bool may_judge = front->now_ns >= reserve->heard_ns;
    int64_t stuck_ns = front->now_ns - reserve->moved_ns;
    uint64_t missing = first->share.wanted - free_bytes(reserve), held = reserve->held;
    if (stuck_ns >= PATIENCE_NS + node_request_timeout_ns(front->node))
        refuse_all(front, resume);
    else if (may_judge && stuck_ns >= IDLE_NS)
        close_largest(front, CLOSE_WITHOUT_LOSS, idle_bytes, 2 * SMALL_BYTES, missing);
    if (may_judge && stuck_ns >= PATIENCE_NS && reserve->held == held)
        close_largest(front, CLOSE_ANY, abandoned_bytes, SPARED_BYTES, missing + beyond(held, reserve->limit));
}

int64_t reserve_next_ns(const struct front *front)
{
    const struct connection *first = front->queues[LIST_MEMORY].first;
    if (may_read_again(&front->reserve))
        return front->now_ns;
    if (first == NULL)
        return INT64_MAX;
    return has_space_for(first) || front->reserve.look_ns < front->now_ns ? front->now_ns : front->reserve.look_ns;
}

/* ---- input ---- */

/* The rest of the request cannot be told from further commands without reading it, so the connection ends. */
static void refuse_input(struct connection *connection, const char *error)
{
    struct front *front = connection->front;
    buffer_clear(&front->value);
    (void)reply_error(&front->value, error);
    connection_answer_new(connection, buffer_span(&front->value));
    connection_end(connection);
    resp_parser_free(&connection->parser);
    if (front_multi_open(connection))
        front_multi_reset(connection);
    set_claim(connection, 0);
}

/* The input of the requests that are being read, or that wait for space. */
static uint64_t arriving_input(const struct front *front)
{
    uint64_t bytes = 0;
    for (uint32_t place = 0; place < front->place_count; place++) {
        const struct connection *at = front->places[place].connection;
        if (at != NULL && !at->broken && (at->stall.reason == NULL || waits_with_input(at)))
            bytes += input_held(at);
    }
    return bytes;
}

/* The last in the queue are told why there is no space for them, before make_space would close them without a word.
 * Small requests keep their places, since refusing them would free little. */
static void shorten_queue(struct front *front)
{
    const struct reserve *reserve = &front->reserve;
    if (reserve->held <= reserve->limit || front->queues[LIST_MEMORY].last == NULL ||
        arriving_input(front) <= reserve->limit / 2)
        return;
    struct connection *before = front->queues[LIST_MEMORY].last;
    while (before != NULL && reserve->held > reserve->limit - reserve->limit / 8) {
        struct connection *last = before;
        before = last->links[LIST_MEMORY].previous;
        if (!waits_with_input(last) || input_held(last) <= SMALL_BYTES || last->embedded || last->ending ||
            last->deferred > 0)
            continue;
        connection_list_remove(last, LIST_MEMORY);
        park_end_stall(last);
        refuse_input(last, reserve_error_full(front));
        reserve_recount(last);
    }
}

static void claim_more(struct connection *connection, uint64_t size, uint64_t claim)
{
    struct front *front = connection->front;
    struct reserve *reserve = &front->reserve;
    uint64_t missing = resp_parser_missing(&connection->parser);
    uint64_t more = claim - connection->share.claimed + missing;
    if (size > request_bytes_max(front)) {
        refuse_input(connection, error_request(front));
        return;
    }
    enum reserve_verdict verdict = reserve->overdrawn == connection ? RESERVE_GRANTED : ask(connection, more, true);
    if (verdict == RESERVE_WAIT) {
        front_stall(connection, &for_reserve);
        if (resp_parser_kept(&connection->parser) <= 2 * SMALL_BYTES)
            resp_parser_compact(&connection->parser);
    } else if (verdict == RESERVE_REFUSED) {
        refuse_input(connection, reserve_error_full(front));
    } else {
        if (more > free_bytes(reserve))
            reserve->overdrawn = connection;
        set_claim(connection, claim);
        /* In one step, and with space for what follows in the same read: a buffer that doubles is copied each time. */
        if (missing > SMALL_BYTES)
            (void)buffer_reserve(&connection->parser.rest, missing + SMALL_BYTES);
    }
}

void reserve_check_input(struct connection *connection)
{
    const struct resp_parser *parser = &connection->parser;
    uint64_t received = resp_parser_kept(parser) + queued_bytes(connection);
    uint64_t size = received + resp_parser_missing(parser);
    /* An announcement alone claims nothing. The input itself is one of the copies, and counts as held. */
    bool claims = received > SMALL_BYTES && !connection->ending && !connection->embedded;
    uint64_t claim = claims ? smaller((REQUEST_COPIES - 1) * size, UINT32_MAX) : 0;
    if (claim < connection->share.claimed)
        set_claim(connection, claim);
    else if (claim > connection->share.claimed && connection->stall.reason == NULL)
        claim_more(connection, size, claim);
    reserve_recount(connection);
    if (unforeseen_bytes(connection) <= SPARED_BYTES)
        return;
    shorten_queue(connection->front);
    if (!make_space(connection->front, 0, 0)) {
        connection->unread = connection->stall.reason != NULL;
        connection->front->reserve.some_unread |= connection->unread;
    }
}

/* ---- requests ---- */

static unsigned bit_length(uint32_t number)
{
    return number == 0 ? 0 : 32 - (unsigned)__builtin_clz(number);
}

static uint64_t output_left(const struct connection *connection)
{
    return beyond(connection->output_bytes_max, unsent_bytes(connection));
}

uint64_t reserve_answer_max(const struct connection *connection)
{
    return smaller(connection->output_bytes_max, connection->front->reserve.answer_max);
}

/* The n-th request under way gets 1 / (16 n) of what is free, and 1 / (8 n) of what its connection may hold. The sum of
 * 1 / n grows so slowly that these shares never add up to the whole; yet most answers fit theirs. */
static unsigned room_by_share(const struct connection *connection, uint64_t free)
{
    const struct reserve *reserve = &connection->front->reserve;
    uint64_t of_node = smaller(free >> (4 + bit_length(reserve->promises)), reserve->answer_max / 2);
    uint64_t of_connection = output_left(connection) >> (3 + bit_length(connection_unanswered(connection)));
    return kv_room_within(smaller(of_node, of_connection));
}

/* The next answers of a connection are likely to be like its last ones. */
static unsigned room_by_guess(const struct connection *connection)
{
    if (connection->answer_size <= TINY_BYTES / 2)
        return KV_ROOM_SMALLEST;
    unsigned room = kv_room_holding(connection->answer_size), most = kv_room_within(reserve_answer_max(connection));
    return room < most ? room : most;
}

struct answer_promise reserve_share(const struct connection *connection)
{
    unsigned room = room_by_share(connection, free_bytes(&connection->front->reserve));
    return (struct answer_promise){kv_room_bytes(room), (uint8_t)room};
}

__attribute__((noinline)) static enum reserve_verdict admit_anew(struct connection *connection, uint64_t request_size,
                                                                 struct answer_promise *out)
{
    uint64_t free = free_bytes(&connection->front->reserve), copies = REQUEST_COPIES * request_size;
    if (request_size > SMALL_BYTES && request_size > request_bytes_max(connection->front))
        return RESERVE_REFUSED; /* the data has grown while it arrived */
    if (connection->front->queues[LIST_MEMORY].first != NULL)
        free = smaller(free, BESIDE_QUEUE_BYTES);
    uint64_t unclaimed = connection->share.claimed > 0 && request_size > SMALL_BYTES ? 0 : copies;
    unsigned room = room_by_share(connection, free), guess = room_by_guess(connection);
    if (unclaimed + kv_room_bytes(guess) <= free &&
        (guess <= room || (connection_unanswered(connection) + 1) * kv_room_bytes(guess) <= output_left(connection))) {
        room = guess > room ? guess : room;
    } else if (connection_unanswered(connection) > 0) {
        front_stall(connection, &for_answers);
        return RESERVE_WAIT;
    } else if (unclaimed > free && request_size > TINY_BYTES) {
        enum reserve_verdict verdict = ask(connection, unclaimed, true);
        if (verdict == RESERVE_WAIT)
            front_stall(connection, &for_reserve);
        if (verdict != RESERVE_GRANTED)
            return verdict;
    }
    *out = (struct answer_promise){copies + kv_room_bytes(room), (uint8_t)room};
    return RESERVE_GRANTED;
}

/* In a pipeline a small request gets the room of the one before it, while that is still within its share. The share of
 * the connection halves only when the number of its requests reaches a power of two. */
enum reserve_verdict reserve_admit(struct connection *connection, uint64_t request_size, struct answer_promise *out)
{
    const struct front *front = connection->front;
    uint32_t before = connection_unanswered(connection);
    if ((before & (before - 1)) == 0 || request_size > TINY_BYTES || front->queues[LIST_MEMORY].first != NULL)
        return admit_anew(connection, request_size, out);
    uint8_t room = connection_slot(connection, connection->tail - 1)->room;
    uint64_t bytes = kv_room_bytes(room);
    if (connection->answer_size >= bytes || 16 * bytes * (front->reserve.promises + 1) > free_bytes(&front->reserve) ||
        8 * bytes * before > output_left(connection))
        return admit_anew(connection, request_size, out);
    *out = (struct answer_promise){REQUEST_COPIES * request_size + bytes, room};
    return RESERVE_GRANTED;
}

void reserve_promise(struct connection *connection, struct slot *slot, struct answer_promise promise)
{
    struct reserve *reserve = &connection->front->reserve;
    reserve->promises += slot->promised == 0;
    reserve->promised += promise.bytes;
    slot->promised += promise.bytes;
    slot->room = promise.room;
}

void reserve_release(struct connection *connection, struct slot *slot)
{
    struct reserve *reserve = &connection->front->reserve;
    reserve->promises -= slot->promised != 0;
    reserve->promised -= slot->promised;
    slot->promised = 0;
}

void reserve_release_all(struct connection *connection)
{
    for (uint32_t at = connection->head; at != connection->tail; at++)
        reserve_release(connection, connection_slot(connection, at));
}

/* ---- requests that are handed in again ---- */

static struct answer_promise widening(const struct connection *connection, const struct slot *slot)
{
    unsigned room = slot->room_needed != 0 ? slot->room_needed : room_by_guess(connection);
    if (slot->room == 0 || room <= slot->room)
        return (struct answer_promise){0};
    /* A room can be twice the answer that has asked for it, and so more than the reserve ever has free. */
    uint64_t bytes = smaller(kv_room_bytes(room), connection->front->reserve.single_max);
    return (struct answer_promise){beyond(bytes, kv_room_bytes(slot->room)), (uint8_t)room};
}

/* The group cuts the room of a node that is no member to the size of a command (kv_answer_take_room). A gateway may
 * not know that size, if the member with the lowest limit is down. It then learns it from a request that is deferred
 * although it had the room that it needs. */
bool reserve_never_fits(const struct connection *connection, const struct slot *slot, uint64_t needed)
{
    const struct front *front = connection->front;
    uint64_t never_cut = front->reserve.follows_members ? 0 : front->access.command_bytes_max;
    return needed > reserve_answer_max(connection) || (needed > never_cut && needed <= kv_room_bytes(slot->room));
}

bool reserve_awaits_reader(const struct connection *connection, const struct slot *slot)
{
    struct answer_promise more = widening(connection, slot);
    uint64_t unsent = unsent_bytes(connection);
    return more.room != 0 && unsent > 0 &&
           (unsent > connection->front->reserve.ahead_max || kv_room_bytes(more.room) > output_left(connection));
}

/* What must be free for it. A large request and its large answer together can be more than the reserve ever has. */
static uint64_t space_to_widen(const struct reserve *reserve, const struct slot *slot, struct answer_promise more)
{
    return smaller(more.bytes, beyond(smaller(reserve->limit, reserve->promised_max), slot->promised) / 4 * 3);
}

bool reserve_widen(struct connection *connection, struct slot *slot)
{
    struct answer_promise more = widening(connection, slot);
    if (more.room == 0)
        return true;
    uint64_t ahead = (uint64_t)(connection->pending + 1) * kv_room_bytes(more.room);
    if (space_to_widen(&connection->front->reserve, slot, more) > free_bytes(&connection->front->reserve) ||
        (slot->deferred && connection->pending > 0 && ahead > smaller(FRONT_AHEAD_MAX, output_left(connection))))
        return false;
    reserve_promise(connection, slot, more);
    return true;
}

enum reserve_verdict reserve_widen_or_wait(struct connection *connection, struct slot *slot)
{
    struct answer_promise more = widening(connection, slot);
    if (slot->room_needed == 0 || more.room == 0) {
        (void)reserve_widen(connection, slot); /* nobody waits for a guess */
        return RESERVE_GRANTED;
    }
    enum reserve_verdict verdict = ask(connection, space_to_widen(&connection->front->reserve, slot, more), false);
    if (verdict == RESERVE_GRANTED)
        reserve_promise(connection, slot, more);
    return verdict;
}

/* ---- invariants ---- */

static const char *check_share(const struct connection *connection, struct reserve *sum)
{
    const struct reserve_share *share = &connection->share;
    if (share->held != (connection->broken ? 0 : input_held(connection) + output_held(connection)))
        return "RESERVE-2 the buffers of a connection differ from what the reserve has counted for them";
    if (share->owed > unsent_bytes(connection))
        return "RESERVE-3 a connection is owed more output than it has";
    sum->held += share->held;
    sum->waiting += waiting_bytes(connection);
    sum->claimed += share->claimed;
    for (uint32_t at = connection->head; at != connection->tail; at++) {
        uint64_t promised = connection->slots[at & (connection->slot_capacity - 1)].promised;
        sum->promised += promised;
        sum->promises += promised != 0;
    }
    return NULL;
}

const char *reserve_check(const struct front *front)
{
    const struct reserve *reserve = &front->reserve;
    struct reserve sum = {0};
    for (uint32_t place = 0; place < front->place_count; place++) {
        struct connection *connection = front->places[place].connection;
        const char *broken = connection != NULL ? check_share(connection, &sum) : NULL;
        if (broken != NULL)
            return broken;
        if (connection != NULL && connection == reserve->overdrawn && connection->share.claimed > 0)
            sum.overdrawn = connection;
    }
    if (sum.held != reserve->held || sum.waiting != reserve->waiting || sum.claimed != reserve->claimed ||
        sum.promised != reserve->promised || sum.promises != reserve->promises)
        return "RESERVE-1 the accounts of the reserve differ from the sums over the connections";
    if (sum.overdrawn != reserve->overdrawn)
        return "RESERVE-4 the right to overdraw the reserve is with a connection that claims nothing";
    return NULL;
}
