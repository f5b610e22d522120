/* The part `sync` (core/part.h): SYNC sends a snapshot as an RDB file and then closes, for `redis-cli --rdb`.
 *
 * A linearizable read brings this node's copy up to date, and the node writes a checkpoint of it. That checkpoint is
 * read back twice, one piece in a turn. The first pass measures the file, and finds what it cannot hold while an error
 * can still be answered. It begins anew if a value needs a newer format than the one that it has assumed. The second
 * pass sends the file, as fast as the client reads. A front makes one snapshot at a time. */
#include "base/error.h"
#include "base/time.h"
#include "front/resp/core/front_errand.h"
#include "front/resp/core/front_text.h"
#include "front/resp/sync/state_reader.h"
#include "node/backup/node_backup.h"
#include "node/capabilities.h"
#include "service/kv/dump/rdb.h"
#include "service/kv/dump/rdb_checkpoint.h"
#include "service/kv/kv_import.h"

static const int64_t LOOK_NS = NS_PER_MS;
static const int64_t PATIENCE_NS = 60 * NS_PER_S; /* for a checkpoint to begin, and for the client to read on */

struct snapshot {
    struct connection *connection; /* NULL: none is being made */
    uint32_t sequence;             /* of SYNC's slot */
    enum { AWAITS_CHECKPOINT, MEASURES, SENDS } stage;
    uint64_t index;                    /* that the checkpoint must reach */
    struct state_reader *reader;       /* from MEASURES on */
    unsigned version;                  /* of the file */
    struct rdb_conversion *conversion; /* NULL between the passes, and when one has read everything */
    struct buffer file;                /* its next bytes */
    size_t sent;                       /* of those */
    uint64_t size;                     /* of the whole file, as far as it is measured */
    int64_t moved_ns, held_ns;         /* when it last made progress, and last had the node keep the checkpoint */
};

struct sync_client {
    bool is_replica; /* it has said REPLCONF listening-port, and would wait for writes that never come */
};

static struct snapshot *snapshot_of(const struct front *front)
{
    return front_state(front, FRONT_PART_sync);
}

static struct sync_client *sync_client_of(const struct connection *connection)
{
    return connection_state(connection, FRONT_PART_sync);
}

/* ---- the snapshot ---- */

static void resume(struct connection *connection);
static const struct wait_reason making_snapshot = {.queue = PARK_SNAPSHOT, .of_requests = true, .resume = resume};

static void forget(struct connection *connection)
{
    struct snapshot *snapshot = snapshot_of(connection->front);
    if (snapshot->connection != connection)
        return;
    unpark(connection, PARK_SNAPSHOT);
    rdb_conversion_free(snapshot->conversion);
    state_reader_free(snapshot->reader);
    buffer_free(&snapshot->file);
    *snapshot = (struct snapshot){0};
}

/* Once the file has begun, the client can only be told by a connection that ends too early. */
static void fail(struct snapshot *snapshot, const char *error)
{
    struct connection *connection = snapshot->connection;
    uint32_t sequence = snapshot->sequence;
    if (snapshot->stage == SENDS) {
        connection_break(connection);
        return;
    }
    forget(connection);
    connection_answer(connection, sequence, span_string(error));
    front_unstall(connection);
}

static void finish(struct snapshot *snapshot)
{
    struct connection *connection = snapshot->connection;
    uint32_t sequence = snapshot->sequence;
    forget(connection);
    connection_slot(connection, sequence)->silent = true;
    connection_answer(connection, sequence, span_string("+OK\r\n"));
    connection_end(connection);
}

#define ERROR_NO_ROOM "-OOM no memory left to make the snapshot\r\n"
#define ERROR_SPREAD "-ERR SYNC saves a cluster whose keys are in one group; use `lockstep export`\r\n"

/* The functions that follow return NULL, or an error for the client. */
static const char *begin_pass(struct front *front, struct snapshot *snapshot)
{
    struct node_group_status status;
    if (snapshot->reader == NULL || !node_group_status(front->node, 0, &status))
        return ERROR_NO_ROOM;
    state_reader_rewind(snapshot->reader);
    snapshot->conversion = rdb_conversion_create(front->heap, status.spec, snapshot->version,
                                                 state_reader_door(snapshot->reader), &snapshot->file);
    return snapshot->conversion != NULL ? NULL : ERROR_NO_ROOM;
}

static const char *await_checkpoint(struct front *front, struct snapshot *snapshot)
{
    struct node_group_status status;
    struct backup_offer offer;
    if (node_backup_offer(front->node, 0, &offer) != OK || !node_group_status(front->node, 0, &status))
        return "-TRYAGAIN this node has no whole copy of the data now\r\n";
    if (front_keys_are_spread(front))
        return ERROR_SPREAD;
    if (offer.checkpoint_index >= snapshot->index) {
        snapshot->reader = state_reader_create(front->node, front->heap, offer.checkpoint_index);
        snapshot->stage = MEASURES;
        return begin_pass(front, snapshot);
    }
    if (status.checkpointing)
        snapshot->moved_ns = front->now_ns;
    else if (!status.saving.asked && status.saving.failed)
        return "-ERR a checkpoint could not be written; see the node's log\r\n";
    return front->now_ns - snapshot->moved_ns > PATIENCE_NS
               ? "-ERR the node has not begun its checkpoint within 60 s; see LOCKSTEP STATUS\r\n"
               : NULL;
}

static const char *begin_newer_file(struct front *front, struct snapshot *snapshot)
{
    snapshot->version = rdb_conversion_needed_version(snapshot->conversion);
    rdb_conversion_free(snapshot->conversion);
    snapshot->conversion = NULL;
    snapshot->size = 0;
    buffer_clear(&snapshot->file);
    return begin_pass(front, snapshot);
}

/* Converts the next piece. A few bytes of the checkpoint can stand for large cold values, or for many reads. */
static const char *convert_piece(struct front *front, struct snapshot *snapshot)
{
    enum { READS_MAX = 4 };
    struct state_reader *reader = snapshot->reader;
    struct buffer bytes = {.heap = front->heap};
    enum rdb_conversion_result result = CONVERSION_GOES_ON;
    uint64_t reads_end = state_reader_reads(reader) + READS_MAX, taken = 0;
    bool has_more = true;
    while (result == CONVERSION_GOES_ON && taken + snapshot->file.size < BACKUP_PIECE_BYTES &&
           state_reader_reads(reader) < reads_end && (has_more = state_reader_next(reader, &bytes))) {
        result = bytes.size > 0 ? rdb_conversion_next(snapshot->conversion, buffer_span(&bytes)) : result;
        taken += bytes.size;
    }
    buffer_free(&bytes);
    if (state_reader_error(reader) != OK)
        return state_reader_error(reader) == ERROR_NO_MEMORY
                   ? ERROR_NO_ROOM
                   : "-TRYAGAIN the node's checkpoint cannot be read any more\r\n";
    if (result == CONVERSION_TOO_OLD)
        return begin_newer_file(front, snapshot);
    if (result == CONVERSION_MET_QUEUE)
        return "-ERR a key is a queue, which no RDB file can hold; use `lockstep backup save`\r\n";
    if (!has_more) {
        result = rdb_conversion_end(snapshot->conversion);
        rdb_conversion_free(snapshot->conversion);
        snapshot->conversion = NULL;
    }
    return result == CONVERSION_GOES_ON ? NULL : ERROR_NO_ROOM;
}

static const char *measure(struct front *front, struct snapshot *snapshot)
{
    const char *error = convert_piece(front, snapshot);
    snapshot->size += snapshot->file.size;
    buffer_clear(&snapshot->file);
    if (error != NULL || snapshot->conversion != NULL || (error = begin_pass(front, snapshot)) != NULL)
        return error;
    front_print(&snapshot->file, "$%llu\r\n", (unsigned long long)snapshot->size);
    snapshot->stage = SENDS;
    snapshot->moved_ns = front->now_ns;
    return NULL;
}

static bool has_read_all(const struct connection *connection)
{
    return connection_backlog(connection) == 0;
}

static const char *send_piece(struct front *front, struct snapshot *snapshot)
{
    struct connection *connection = snapshot->connection;
    if (front->now_ns - snapshot->moved_ns > PATIENCE_NS)
        connection_break_slow(connection);
    if (connection->broken || !has_read_all(connection))
        return NULL;
    snapshot->moved_ns = front->now_ns;
    if (snapshot->sent < snapshot->file.size) {
        struct span rest = span_from(buffer_span(&snapshot->file), snapshot->sent);
        uint64_t room = connection->output_bytes_max < BACKUP_PIECE_BYTES ? connection->output_bytes_max
                                                                          : BACKUP_PIECE_BYTES;
        rest.size = rest.size < room ? rest.size : (size_t)room;
        snapshot->sent += rest.size;
        connection_send_bytes(connection, rest);
        return NULL;
    }
    if (snapshot->conversion == NULL) {
        finish(snapshot);
        return NULL;
    }
    buffer_clear(&snapshot->file);
    snapshot->sent = 0;
    return convert_piece(front, snapshot);
}

static void resume(struct connection *connection)
{
    struct front *front = connection->front;
    struct snapshot *snapshot = snapshot_of(front);
    const char *error = front->handover.leaves                 ? "-TRYAGAIN this node is about to restart or stop\r\n"
                        : snapshot->stage == AWAITS_CHECKPOINT ? await_checkpoint(front, snapshot)
                        : snapshot->stage == MEASURES          ? measure(front, snapshot)
                                                               : send_piece(front, snapshot);
    if (error != NULL)
        fail(snapshot, error);
    if (snapshot->connection == NULL)
        return;
    if (snapshot->conversion != NULL && front->now_ns - snapshot->held_ns > NS_PER_S) {
        state_reader_hold(snapshot->reader);
        snapshot->held_ns = front->now_ns;
    }
    bool waits = snapshot->stage == AWAITS_CHECKPOINT || !has_read_all(connection);
    park(connection, &making_snapshot, front->now_ns + (waits ? LOOK_NS : 0));
}

/* ---- the commands ---- */

/* The read has been answered, so this node's copy has every write that was answered before SYNC came. */
static enum front_outcome begin_snapshot(struct front_call *call)
{
    struct front *front = call->front;
    struct connection *connection = call->connection;
    const struct errand_part *failure = errand_failure(connection->errand);
    struct backup_offer offer;
    if (failure != NULL)
        return front_refuse_with(call, buffer_span(&failure->answer));
    if (node_backup_offer(front->node, 0, &offer) != OK)
        return front_refuse(call,
                            "ERR this node has no copy that SYNC can save; ask another, or use `lockstep export`");
    struct service_figures figures = {0};
    if (node_service_figures(front->node, 0, &figures) && figures.import == IMPORT_UNDER_WAY)
        return front_refuse(call, KV_ERROR_IMPORTING);
    if (snapshot_of(front)->connection != NULL)
        return front_refuse(call, "TRYAGAIN this node is sending a snapshot to another client");
    bool ok;
    uint32_t sequence = connection_slot_add(connection, SLOT_LOCAL, MEANING_PLAIN, &ok);
    if (!ok) {
        connection_break(connection);
        return FRONT_DONE;
    }
    connection->barrier = true;
    *snapshot_of(front) = (struct snapshot){.connection = connection,
                                            .sequence = sequence,
                                            .index = offer.index,
                                            .version = RDB_VERSION_WRITTEN,
                                            .file.heap = front->heap,
                                            .moved_ns = front->now_ns};
    node_checkpoint_ask(front->node, 0);
    front->access.handed_in = true;
    park(connection, &making_snapshot, PARK_AT_ONCE);
    return FRONT_DONE;
}

static enum front_outcome route(struct front_call *call)
{
    struct connection *connection = call->connection;
    if (call->spec->op != OP_SYNC)
        return FRONT_PASSED;
    if (sync_client_of(connection)->is_replica)
        return front_refuse(call,
                            "ERR no Redis can follow this server; SYNC sends only a snapshot, for `redis-cli --rdb`");
    if (connection->listener != NULL || connection->may_get_pushes || connection->embedded ||
        connection->coordinator != NULL)
        return front_refuse(call, "ERR SYNC needs a socket of its own, which gets no pushes and has no transaction");
    if (!node_can(call->front->node)->keep_data)
        return front_refuse(call, "ERR a gateway holds no data; ask a node, or use `lockstep export`");
    if (front_keys_are_spread(call->front))
        return front_refuse_with(call, span_string(ERROR_SPREAD));
    if (!errand_begin(connection, (const uint32_t[]){0}, 1))
        return FRONT_STALL;
    return errand_look(call, OP_DBSIZE, begin_snapshot);
}

/* REPLCONF is not in the command table, since it does nothing here. What a client says before SYNC is only noted. */
static enum front_outcome take_replconf(struct front_call *call)
{
    if (!front_same(call_argument(call, 0), "replconf") || call->words.count < 3 ||
        front_multi_open(call->connection) || (call->connection->lacks & LACKS_LOGIN) != 0)
        return FRONT_PASSED;
    struct span option = call_argument(call, 1);
    sync_client_of(call->connection)->is_replica |= front_same(option, "listening-port");
    if (!front_same(option, "capa") && !front_same(option, "rdb-only"))
        return FRONT_PASSED;
    connection_answer_new(call->connection, span_string("+OK\r\n"));
    return FRONT_DONE;
}

const struct front_part sync_front_part = {
    .name = "sync",
    .front_size = sizeof(struct snapshot),
    .connection_size = sizeof(struct sync_client),
    .on_connection[CONNECTION_BROKEN] = forget,
    .gate[GATE_UNKNOWN] = take_replconf,
    .gate[GATE_ROUTE] = route,
};
