/* How much memory the broker takes, and how expired messages give way (broker_state.h).
 *
 * No index leads from a time to the entries of queues, since every message would pay for it. Instead a *sweep* goes
 * through all entries, a bounded number in each command, and drops those that have expired unsent. It begins when the
 * first of them has expired. While the broker has more than its reserve, which other groups could use, ticks drive the
 * sweep, with a pause after each round that grows with the queues. A step that would be refused does not wait for that,
 * and takes the sweep further itself. */
#include "base/compare.h"
#include "service/broker/broker_state.h"

enum {
    /* A session has a connection or a deadline or neither, and a retained message may have a deadline. Each counts as
     * if it had the largest of them, so that no connection ends or resumes for lack of memory. */
    RESERVED_BYTES = 40,
    DROPS_MAX = 50000,       /* of expired entries, to make room for one step */
    LOOKS_A_TICK = 2000,     /* at entries */
    LOOKS_A_STEP = 10000,    /* the same for a step that lacks memory, */
    IN_VAIN_MS = 100,        /* and for how long no other does that if it has not helped */
    RESERVE_PARTS = 16,      /* of the share (node/memory/node_services.c) */
    PAUSE_MS = 10000,        /* between two rounds, */
    ENTRIES_A_PAUSE_MS = 20, /* and one more for so many entries */
    SAMPLES = 128,           /* of a row, for an estimate */
    SESSION_LOOKS = 2048,    /* in search of the largest queues */
};
enum { EXTRA_SESSIONS = 4, EXTRA_SESSION_BYTES = 1024 };

uint64_t broker_bytes(const void *self)
{
    const struct items *rows = ((const struct broker *)self)->rows;
    uint64_t bytes = RESERVED_BYTES * (items_count(&rows[ROW_SESSIONS]) + items_count(&rows[ROW_RETAINED]));
    for (size_t row = ROW_CLIENTS; row < ROW_DEADLINES; row++)
        bytes += items_bytes(&rows[row]);
    return bytes;
}

/* ---- the sweep ---- */

/* The times are the last at which a message has not expired. */
struct sweep {
    int64_t first_ms;  /* no unsent entry expires earlier */
    int64_t behind_ms; /* the same for those that the present round has passed, or that have come since it began */
    int64_t paused_ms, steps_paused_ms; /* until when, for ticks and for steps */
    uint64_t session, place;            /* where the round goes on */
};

/* Without the note, nothing is known of the entries, which may have been queued below LEVEL_RESERVES. */
static struct sweep sweep_load(struct broker *broker)
{
    struct sweep sweep;
    if (!row_store_note_get(&broker->store, ROW_NOTE_OWN, &sweep, sizeof sweep / 8))
        sweep.behind_ms = NEVER_MS;
    return sweep;
}

static void sweep_save(struct broker *broker, const struct sweep *sweep)
{
    row_store_note_set(&broker->store, ROW_NOTE_OWN, sweep, sizeof *sweep / 8);
}

void broker_sweep_expect(struct broker *broker, int64_t expires_ms)
{
    if (expires_ms == NEVER_MS || !row_store_has_reserves(&broker->store))
        return;
    struct sweep sweep = sweep_load(broker);
    if (expires_ms >= sweep.behind_ms)
        return;
    sweep.behind_ms = expires_ms;
    sweep.first_ms = expires_ms < sweep.first_ms ? expires_ms : sweep.first_ms;
    sweep_save(broker, &sweep);
}

int64_t broker_sweep_due_ms(struct broker *broker)
{
    uint64_t share = broker->store.bound.share;
    if (!row_store_has_reserves(&broker->store) || share == 0 || broker_bytes(broker) <= share / RESERVE_PARTS)
        return NEVER_MS;
    const struct sweep sweep = sweep_load(broker);
    if (sweep.first_ms == NEVER_MS)
        return NEVER_MS;
    return sweep.first_ms >= sweep.paused_ms ? sweep.first_ms + 1 : sweep.paused_ms;
}

/* Looks at one entry, or ends the round. False: nothing can have expired. */
static bool sweep_step(struct broker *broker, struct sweep *sweep)
{
    const struct items *queues = &broker->rows[ROW_QUEUES];
    if (!broker_letter_has_expired(broker, sweep->first_ms))
        return false;
    uint64_t rank = broker_rank(broker, ROW_QUEUES, key_of_pair(sweep->session, sweep->place));
    broker->effort++;
    if (rank == items_count(queues)) {
        int64_t pause_ms = PAUSE_MS + (int64_t)items_count(queues) / ENTRIES_A_PAUSE_MS;
        *sweep = (struct sweep){
            .first_ms = sweep->behind_ms, .behind_ms = NEVER_MS, .paused_ms = broker->numbers.now_ms + pause_ms};
        return true;
    }
    struct span key = items_at(queues, rank).key;
    sweep->session = item_key_number(key, 0, 8);
    sweep->place = item_key_number(key, 8, 8) + 1;
    int64_t expires_ms = broker_queue_expire(broker, rank);
    sweep->behind_ms = expires_ms < sweep->behind_ms ? expires_ms : sweep->behind_ms;
    return true;
}

void broker_sweep(struct broker *broker)
{
    if (broker_sweep_due_ms(broker) > broker->numbers.now_ms)
        return;
    struct sweep sweep = sweep_load(broker);
    for (int looks = 0; looks < LOOKS_A_TICK && sweep.paused_ms <= broker->numbers.now_ms; looks++)
        if (!sweep_step(broker, &sweep))
            break;
    sweep_save(broker, &sweep);
}

/* ---- room ---- */

static enum row_room room_for(struct broker *broker, uint64_t bytes)
{
    return row_store_room(&broker->store, broker_bytes(broker) + bytes, broker->index, broker->numbers.now_ms);
}

bool broker_has_room(struct broker *broker, uint64_t bytes)
{
    return room_for(broker, bytes) == ROOM_THERE;
}

static enum row_room sweep_for(struct broker *broker, uint64_t bytes)
{
    struct sweep sweep = sweep_load(broker);
    enum row_room room = ROOM_LACKING;
    int looks = 0;
    if (broker->numbers.now_ms < sweep.steps_paused_ms)
        return room;
    for (; room == ROOM_LACKING && looks < LOOKS_A_STEP && sweep_step(broker, &sweep); looks++)
        room = room_for(broker, bytes);
    if (looks == LOOKS_A_STEP)
        sweep.steps_paused_ms = broker->numbers.now_ms + IN_VAIN_MS;
    sweep_save(broker, &sweep);
    return room;
}

enum row_room broker_room(struct broker *broker, uint64_t bytes)
{
    if (bytes == 0)
        return ROOM_THERE;
    enum row_room room = room_for(broker, bytes);
    for (int drops = 0; room == ROOM_LACKING && drops < DROPS_MAX && broker_queue_drop_any_expired(broker); drops++)
        room = room_for(broker, bytes);
    if (room == ROOM_LACKING && row_store_has_reserves(&broker->store))
        room = sweep_for(broker, bytes);
    if (room == ROOM_THERE)
        row_store_accepted(&broker->store, broker->numbers.now_ms);
    else if (room == ROOM_LACKING)
        row_store_refused(&broker->store, bytes, broker->numbers.now_ms);
    return room;
}

/* ---- wills and sessions beyond the bound ---- */

enum row_room broker_room_for_will(struct broker *broker, uint64_t bytes)
{
    enum { PARTS = 8 };
    enum row_room room = broker_room(broker, bytes);
    if (room != ROOM_LACKING || !broker_speaks(broker, LEVEL_WHOLE_QUEUES))
        return room;
    uint64_t bound = smaller(broker->store.bound.bytes, row_store_bytes_max(&broker->store));
    return broker_bytes(broker) + bytes <= bound + bound / PARTS ? ROOM_THERE : ROOM_LACKING;
}

/* Only a client can delete a retained message, so a broker that such messages have filled still admits a few. They are
 * the newest sessions, and this note has the number of the first of them. */
static const enum row_note NOTE_EXTRA = ROW_NOTE_OWN + 1;

enum row_room broker_room_for_session(struct broker *broker, uint64_t bytes, bool ends_with_connection)
{
    enum row_room room = broker_room(broker, bytes);
    if (room == ROOM_THERE)
        row_store_note_remove(&broker->store, NOTE_EXTRA);
    if (room != ROOM_LACKING || !ends_with_connection || bytes > EXTRA_SESSION_BYTES ||
        !row_store_has_reserves(&broker->store))
        return room;
    uint64_t first;
    if (!row_store_note_get(&broker->store, NOTE_EXTRA, &first, 1)) {
        first = (uint64_t)broker->numbers.last_session + 1;
        row_store_note_set(&broker->store, NOTE_EXTRA, &first, 1);
    }
    uint64_t extra = items_count(&broker->rows[ROW_SESSIONS]) - broker_rank(broker, ROW_SESSIONS, key_of(first));
    return extra < EXTRA_SESSIONS ? ROOM_THERE : ROOM_LACKING;
}

/* ---- large queues ---- */

/* Other groups may leave the broker no more than its reserve, which is less than one queue may take. So a queue with
 * more than its part of what the nodes have granted is *large*, and grows only while half a reserve stays free for the
 * other sessions. That is the *headroom*. */
bool broker_is_large_queue(const struct broker *broker, uint64_t bytes)
{
    const struct bound *bound = &broker->store.bound;
    return row_store_has_reserves(&broker->store) && bound->share != 0 && bytes > bound->bytes / BROKER_QUEUE_PARTS &&
           bytes > bound->share / RESERVE_PARTS / BROKER_QUEUE_PARTS;
}

static uint64_t headroom_of(const struct broker *broker)
{
    return broker->store.bound.share / RESERVE_PARTS / 2;
}

enum row_room broker_headroom(const struct broker *broker)
{
    return row_store_peek_room(&broker->store, broker_bytes(broker) + headroom_of(broker), broker->numbers.now_ms);
}

enum row_room broker_ask_for_headroom(struct broker *broker)
{
    return room_for(broker, headroom_of(broker));
}

/* ---- what fills it ---- */

/* A message that is queued too counts here alone. */
static uint64_t retained_bytes(struct broker *broker)
{
    const struct items *row = &broker->rows[ROW_RETAINED];
    uint64_t count = items_count(row), samples = count < SAMPLES ? count : SAMPLES, bytes = 0;
    for (uint64_t i = 0; i < samples; i++) {
        const struct letter letter = broker_letter_load(broker,
                                                        load_u64(items_at(row, i * count / samples).value.data));
        bytes += broker_message_size(&letter.message);
    }
    return samples > 0 ? bytes / samples * count : 0;
}

static uint64_t bytes_of_queue(const struct session *session)
{
    return session->queued_bytes + session->queued * ITEM_BYTES;
}

/* Keeps the list in descending order, with each session once. */
static void rank_queue(struct broker *broker, uint64_t number, struct session largest[ROW_CONTENT_QUEUES])
{
    struct session session;
    for (size_t i = 0; i < ROW_CONTENT_QUEUES; i++)
        if (largest[i].number == number)
            return;
    if (!broker_get(broker, ROW_SESSIONS, key_of(number), NULL))
        return;
    broker_session_load(broker, number, &session);
    size_t place = ROW_CONTENT_QUEUES;
    while (place > 0 && bytes_of_queue(&largest[place - 1]) < bytes_of_queue(&session))
        place--;
    if (place == ROW_CONTENT_QUEUES)
        return;
    memmove(largest + place + 1, largest + place, (ROW_CONTENT_QUEUES - place - 1) * sizeof session);
    largest[place] = session;
}

/* It looks at the first sessions that have entries, which finds a queue of a few large messages, and at a sample of all
 * entries, which finds a long queue among any number of sessions. */
static void find_largest_queues(struct broker *broker, struct row_contents *out)
{
    const struct items *row = &broker->rows[ROW_QUEUES];
    struct session largest[ROW_CONTENT_QUEUES] = {0};
    uint64_t count = items_count(row), samples = count < SAMPLES ? count : SAMPLES;
    for (uint64_t rank = 0, looks = 0; rank < count && looks < SESSION_LOOKS; looks++) {
        uint64_t number = item_key_number(items_at(row, rank).key, 0, 8);
        rank_queue(broker, number, largest);
        rank = broker_rank(broker, ROW_QUEUES, key_of(number + 1));
    }
    for (uint64_t i = 0; i < samples; i++)
        rank_queue(broker, item_key_number(items_at(row, i * count / samples).key, 0, 8), largest);
    for (size_t i = 0; i < ROW_CONTENT_QUEUES && largest[i].number != 0; i++) {
        struct row_queue *queue = &out->queues[i];
        struct wire label = {.bad = false};
        (void)broker_get(broker, ROW_LABELS, key_of(largest[i].number), &label.rest);
        struct span client = wire_bytes(&label);
        const uint8_t *own = memchr(client.data, BROKER_OWN_CLIENT, client.size);
        size_t size = own != NULL ? (size_t)(own - client.data) : client.size;
        *queue = (struct row_queue){.messages = largest[i].queued,
                                    .bytes = largest[i].queued_bytes,
                                    .is_away = !session_is_connected(&largest[i])};
        memcpy(queue->client, client.data, smaller(size, sizeof queue->client - 1));
    }
}

void broker_contents(void *self, struct row_contents *out)
{
    struct broker *broker = self;
    const struct items *rows = broker->rows;
    uint64_t messages = items_bytes(&rows[ROW_MESSAGES]), retained = retained_bytes(broker);
    if (retained > messages || items_count(&rows[ROW_QUEUES]) == 0)
        retained = messages;
    uint64_t queued = messages - retained + items_bytes(&rows[ROW_QUEUES]) + items_bytes(&rows[ROW_USES]);
    retained += items_bytes(&rows[ROW_RETAINED]) + RESERVED_BYTES * items_count(&rows[ROW_RETAINED]);
    out->kinds[0] = (struct row_content){"sessions", items_count(&rows[ROW_SESSIONS]),
                                         broker_bytes(broker) - queued - retained};
    out->kinds[1] = (struct row_content){"queued messages", items_count(&rows[ROW_QUEUES]), queued};
    out->kinds[2] = (struct row_content){"retained messages", items_count(&rows[ROW_RETAINED]), retained};
    find_largest_queues(broker, out);
}
