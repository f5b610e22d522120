/* Long reads (long_read.h). */
#include "front/etcd/long_read.h"

#include "base/array.h"
#include "front/etcd/etcd_memory.h"
#include "front/etcd/sorter.h"
#include "service/names/names_request.h"

enum { READS_AT_ONCE = 4, RESTARTS_MAX = 3, FIELD_RANGE = 1, FIELD_KVS = 2, FIELD_PREVIOUS_KVS = 3 };

enum stage { STAGE_BETWEEN_RESULTS, STAGE_READING, STAGE_ASKING, STAGE_SORTING };

struct long_read {
    struct link link;
    struct etcd_call *call;
    long_read_done *done;
    uint32_t group, restarts;
    bool has_written;
    struct names_answer answer; /* its bytes are those below */
    struct span unread;         /* its results behind the present one */
    struct long_result *results;
    uint32_t result_count, result_capacity;
    size_t size; /* of the results before the present one */

    /* Of the present result, which is the last of those: */
    enum stage stage;
    uint32_t field;
    struct names_range range;
    struct names_moment moment;
    struct buffer next; /* where the next piece begins; empty: at the range's key */
    uint64_t found;     /* keys that have passed the filters */
    struct sorter sorter;
    uint8_t bytes[];
};

static struct long_result *present_result(const struct long_read *read)
{
    return &read->results[read->result_count - 1];
}

/* The client of a write must not take this for a refusal. */
static void fail(struct long_read *read, struct span why)
{
    if (read->has_written)
        etcd_call_drop(read->call, "lockstep: the request was executed, but its response was dropped: its many keys "
                                   "were compacted or out of reach before this node had read them");
    else
        etcd_call_unavailable(read->call, why);
}

bool long_read_begin(struct etcd_call *call, const struct names_answer *answer, bool has_written, long_read_done *done)
{
    struct names_result result = {.postponed = false};
    for (struct span rest = answer->rest; !result.postponed;)
        if (!names_take_result(&rest, &result))
            return false;
    struct etcd_front *front = call->front;
    struct heap *heap = front->access.heap;
    if (!etcd_memory_admits_long(call, answer->rest.size))
        return true;
    struct long_read *read = heap_alloc(heap, sizeof *read + answer->rest.size);
    if (read == NULL) {
        etcd_call_drop_for_memory(call);
        return true;
    }
    *read = (struct long_read){.call = call,
                               .done = done,
                               .group = front->group.number,
                               .has_written = has_written,
                               .answer = *answer,
                               .next.heap = heap,
                               .sorter = {.heap = heap, .range = &read->range}};
    memcpy(read->bytes, answer->rest.data, answer->rest.size);
    read->unread = read->answer.rest = span_of(read->bytes, answer->rest.size);
    etcd_call_retain(call);
    list_append(&front->long_reads, &read->link);
    return true;
}

static void begin_next_result(struct long_read *read)
{
    struct heap *heap = read->next.heap;
    struct names_result result = {.postponed = false};
    read->size += read->result_count > 0 ? present_result(read)->kvs.size : 0;
    while (!result.postponed) {
        if (!names_take_result(&read->unread, &result)) {
            read->done(read->call, &read->answer, read->results);
            return;
        }
    }
    const struct long_result empty = {.kvs.heap = heap, .count = result.count};
    if (!names_take_postponed(result.kvs, &read->range, &read->moment))
        etcd_call_misanswered(read->call);
    else if (!array_append(heap, &read->results, &read->result_count, &read->result_capacity, empty))
        etcd_call_drop_for_memory(read->call);
    read->field = result.kind == NAMES_DELETE ? FIELD_PREVIOUS_KVS : FIELD_KVS;
    read->found = 0;
    buffer_clear(&read->next);
    read->stage = STAGE_READING;
}

/* ---- pieces ---- */

/* How many more keys can matter. The one behind the limit tells that there are more. */
static uint64_t keys_wanted(const struct long_read *read)
{
    if (read->range.count_only)
        return 0;
    return names_range_sorts_all(&read->range) ? UINT64_MAX : names_range_limit(&read->range) + 1 - read->found;
}

/* The service sorts a piece only if the limit then leaves some of its keys out. */
static struct names_range range_of_piece(const struct long_read *read)
{
    struct names_range piece = read->range;
    uint64_t wanted = keys_wanted(read);
    if (read->next.size > 0)
        piece.key = buffer_span(&read->next);
    piece.count_only = wanted == 0;
    piece.keys_only &= piece.sort_target != NAMES_BY_VALUE;
    if (wanted != UINT64_MAX || piece.limit <= 0) {
        piece.sort_order = NAMES_SORT_NONE;
        piece.sort_target = NAMES_BY_KEY;
        piece.limit = piece.limit > 0 && wanted <= INT64_MAX ? (int64_t)wanted : 0;
    }
    return piece;
}

static struct pb_writer begin_writing(const struct long_read *read)
{
    buffer_clear(&read->call->front->response);
    return (struct pb_writer){.out = &read->call->front->response};
}

static void write_kv(struct long_read *read, struct pb_writer *writer, struct names_kv kv)
{
    if (read->range.keys_only)
        kv.value.size = 0;
    pb_flush_before(writer, &present_result(read)->kvs, kv.key.size + kv.value.size);
    pb_kv(writer, read->field, &kv);
}

static void end_writing(struct long_read *read, struct pb_writer *writer)
{
    struct chain *kvs = &present_result(read)->kvs;
    pb_flush(writer, kvs);
    if (writer->failed)
        etcd_call_drop_for_memory(read->call);
    else
        (void)etcd_memory_admits_long(read->call, read->size + kvs->size + read->sorter.bytes);
}

static void take_keys(struct long_read *read, struct names_result *piece)
{
    struct long_result *result = present_result(read);
    struct pb_writer writer = begin_writing(read);
    uint64_t limit = names_range_limit(&read->range);
    for (struct names_kv kv; names_take_kv(&piece->kvs, &kv); read->found++) {
        if (names_range_sorts(&read->range))
            writer.failed = writer.failed || !sorter_add(&read->sorter, &kv);
        else if (read->found < limit)
            write_kv(read, &writer, kv);
    }
    result->count += piece->count;
    result->more |= piece->more || read->found > limit;
    end_writing(read, &writer);
}

/* A later revision still lies within the call, so the read stays linearizable. The compares of a Txn would not hold. */
static void take_compaction(struct long_read *read, int64_t revision)
{
    bool is_range = read->call->method->request == &etcdserverpb__range_request__descriptor;
    if ((read->range.revision > 0 && !read->has_written) || read->call->method->streams_out) {
        etcd_call_fail(read->call, NAMES_COMPACTED);
    } else if (!is_range || read->restarts++ == RESTARTS_MAX) {
        fail(read, span_string("the history was compacted while this large read went on; try again, or ask for less"));
    } else {
        struct long_result *result = present_result(read);
        chain_free(&result->kvs);
        *result = (struct long_result){.kvs = result->kvs};
        sorter_discard(&read->sorter);
        buffer_clear(&read->next);
        read->found = 0;
        read->range.uncounted = false;
        read->answer.revision = revision;
        read->moment = (struct names_moment){.revision = revision + 1};
    }
}

/* False: these bytes are no piece, as from a copy that has not reached the moment. */
static bool take_piece(struct long_read *read, struct span bytes)
{
    struct names_answer answer;
    struct names_result piece;
    struct span next;
    if (!names_answer_open(bytes, &answer))
        return false;
    if (answer.error == NAMES_COMPACTED) {
        take_compaction(read, answer.revision);
        return true;
    }
    if (answer.error != NAMES_OK || !names_take_piece(&answer.rest, &next, &piece) ||
        piece.kv_count > keys_wanted(read))
        return false;
    take_keys(read, &piece);
    buffer_clear(&read->next);
    if (next.size == 0 || (keys_wanted(read) == 0 && read->range.uncounted))
        read->stage = names_range_sorts(&read->range) ? STAGE_SORTING : STAGE_BETWEEN_RESULTS;
    else if (!buffer_append(&read->next, next.data, next.size))
        etcd_call_drop_for_memory(read->call);
    return true;
}

static void on_piece(const struct ask *ask, const struct answer *answer)
{
    struct long_read *read = ask->context;
    read->stage = STAGE_READING;
    if (etcd_call_is_over(read->call))
        return;
    if (answer->kind != ANSWER_VALUE)
        fail(read, answer->bytes);
    else if (!take_piece(read, answer->bytes))
        fail(read, span_string("the group could not give the next keys of this large read; try again"));
}

static void read_piece(struct long_read *read)
{
    struct etcd_front *front = read->call->front;
    const struct names_range piece = range_of_piece(read);
    buffer_clear(&front->command);
    if (!front->group.exists || front->group.number != read->group) {
        fail(read, span_string("the group names was dropped during this read"));
    } else if (!names_compose_piece(&front->command, &piece, read->moment)) {
        etcd_call_drop_for_memory(read->call);
    } else if (!etcd_read_here(front, buffer_span(&front->command), &front->reply) ||
               !take_piece(read, buffer_span(&front->reply))) {
        const struct ask ask = {.group = read->group,
                                .read = true,
                                .command = buffer_span(&front->command),
                                .done = on_piece,
                                .context = read};
        if (ask_begin(&front->access, &ask))
            read->stage = STAGE_ASKING;
        else
            etcd_call_drop_for_memory(read->call);
    }
}

/* The last piece stays for the response that has the header. */
static void send_piece(struct long_read *read)
{
    struct pb_writer writer = begin_writing(read);
    size_t begun = pb_begin(&writer, FIELD_RANGE);
    pb_insert(&writer, &present_result(read)->kvs);
    pb_end(&writer, begun);
    etcd_response_send(read->call, &writer);
}

static void write_sorted(struct long_read *read)
{
    if (!sorter_sort(&read->sorter))
        return;
    struct pb_writer writer = begin_writing(read);
    size_t before = read->sorter.bytes;
    for (const struct names_kv *kv; before - read->sorter.bytes < SORTER_STEP_BYTES; sorter_drop_first(&read->sorter)) {
        if ((kv = sorter_first(&read->sorter)) == NULL) {
            read->stage = STAGE_BETWEEN_RESULTS;
            break;
        }
        write_kv(read, &writer, *kv);
    }
    end_writing(read, &writer);
}

/* ---- turns ---- */

static void end(struct long_read *read)
{
    struct heap *heap = read->next.heap;
    for (uint32_t i = 0; i < read->result_count; i++)
        chain_free(&read->results[i].kvs);
    etcd_call_release(read->call);
    link_remove(&read->link);
    buffer_free(&read->next);
    heap_free(heap, read->results);
    heap_free(heap, read);
}

static void step(struct long_read *read)
{
    if (read->stage == STAGE_ASKING || !sorter_tidy(&read->sorter))
        return;
    if (!etcd_call_is_over(read->call) && read->stage == STAGE_READING)
        (read->call->method->streams_out && present_result(read)->kvs.size > 0 ? send_piece : read_piece)(read);
    else if (!etcd_call_is_over(read->call) && read->stage == STAGE_SORTING)
        write_sorted(read);
    if (!etcd_call_is_over(read->call) && read->stage == STAGE_BETWEEN_RESULTS)
        begin_next_result(read);
    if (!etcd_call_is_over(read->call))
        return;
    sorter_discard(&read->sorter);
    if (sorter_tidy(&read->sorter))
        end(read);
}

static bool awaits_client(const struct long_read *read)
{
    const struct etcd_call *call = read->call;
    return call->method->streams_out && !etcd_call_is_over(call) &&
           (!etcd_call_has_room(call) || etcd_call_is_crowded(call));
}

void long_reads_turn(struct etcd_front *front)
{
    struct link *link = front->long_reads.next;
    for (int placed = 0; placed < READS_AT_ONCE && link != &front->long_reads;) {
        struct long_read *read = LINK_OWNER(link, struct long_read, link);
        link = link->next;
        if (awaits_client(read))
            continue;
        placed++;
        step(read);
    }
}

int64_t long_reads_next_ns(const struct etcd_front *front)
{
    struct link *link = front->long_reads.next;
    for (int placed = 0; placed < READS_AT_ONCE && link != &front->long_reads; link = link->next) {
        const struct long_read *read = LINK_OWNER(link, struct long_read, link);
        if (awaits_client(read))
            continue;
        placed++;
        if (read->stage != STAGE_ASKING)
            return front->access.now_ns;
    }
    return INT64_MAX;
}
