#include "lab/search/run_history.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/number.h"

struct happening {
    int64_t at_ns;
    uint32_t operation;
    bool ends;
};

/* Who does what: lane l of client c is process c + l * client_count. */
struct lanes {
    struct record *record;
    uint32_t client_count, lane_count; /* of each client */
    bool *busy;                        /* by process */
    uint32_t *process_of, *id_of;      /* by operation of the world */
};

static int compare(const void *left, const void *right)
{
    const struct happening *a = left, *b = right;
    if (a->at_ns != b->at_ns)
        return a->at_ns < b->at_ns ? -1 : 1;
    if (a->ends != b->ends)
        return a->ends ? 1 : -1;
    return a->operation < b->operation ? -1 : a->operation > b->operation;
}

/* The first process of a client that has nothing under way; UINT32_MAX when the heap is full. */
static uint32_t take_process(struct lanes *lanes, uint32_t client)
{
    for (uint32_t lane = 0; lane < lanes->lane_count; lane++)
        if (!lanes->busy[client + lane * lanes->client_count])
            return client + lane * lanes->client_count;
    uint32_t lane_count = lanes->lane_count == 0 ? 4 : lanes->lane_count * 2;
    size_t before = (size_t)lanes->lane_count * lanes->client_count, after = (size_t)lane_count * lanes->client_count;
    bool *busy = heap_resize(lanes->record->heap, lanes->busy, after);
    if (busy == NULL)
        return UINT32_MAX;
    memset(busy + before, 0, after - before);
    lanes->busy = busy;
    lanes->lane_count = lane_count;
    return client + (uint32_t)before;
}

static uint32_t text(struct record *record, const char *name)
{
    return record_text(record, span_string(name));
}

static uint32_t function_of(struct record *record, const struct world_operation *operation)
{
    static const char *const names[WORLD_OP_COUNT] = {
        [WORLD_OP_GET] = "get",       [WORLD_OP_SET] = "set", [WORLD_OP_GETSET] = "getset", [WORLD_OP_SETNX] = "setnx",
        [WORLD_OP_APPEND] = "append", [WORLD_OP_DEL] = "del", [WORLD_OP_INCR] = "incr"};
    return text(record, operation->form != NULL ? operation->form->function : names[operation->op]);
}

static uint32_t number_of(struct record *record, struct span word)
{
    double number;
    return number_parse_double(word, &number) ? record_real(record, number) : record_text(record, word);
}

static uint32_t pair_of(struct record *record, uint32_t first, uint32_t second)
{
    return record_list(record, VALUE_LIST, (uint32_t[]){first, second}, 2);
}

static uint32_t key_of(struct record *record, const struct world *world, const struct world_operation *operation)
{
    uint32_t name = record_text(record, world_key_name(world, operation->key));
    return operation->form != NULL ? pair_of(record, record_integer(record, operation->database), name) : name;
}

static uint32_t argument_of(struct record *record, const struct world_operation *operation)
{
    if (!world_op_writes_value(operation->op) && operation->argument.size == 0)
        return VALUE_NONE;
    uint32_t value = record_text(record, operation->argument);
    return operation->score.size > 0 ? pair_of(record, value, number_of(record, operation->score)) : value;
}

/* Takes a word for each letter (world_form.answer); two that count are a pair. */
static uint32_t take_element(struct record *record, const char *letters, struct span *words)
{
    uint32_t element = VALUE_NONE;
    for (; *letters != '\0' && words->size > 0; letters++) {
        struct span word = {.data = words->data};
        while (word.data[word.size] != ' ')
            word.size++;
        *words = span_of(word.data + word.size + 1, words->size - word.size - 1);
        if (*letters == '-')
            continue;
        uint32_t value = *letters == 'n' ? number_of(record, word) : record_text(record, word);
        element = element == VALUE_NONE ? value : pair_of(record, element, value);
    }
    return element == VALUE_NONE ? record_null(record) : element;
}

static uint32_t answer_of_form(struct record *record, const char *letters, struct span words)
{
    bool list = letters[0] == '*';
    uint32_t *elements = NULL, count = 0, capacity = 0;
    while (words.size > 0) {
        uint32_t element = take_element(record, letters + list, &words);
        record->incomplete |= !array_append(record->heap, &elements, &count, &capacity, element);
    }
    uint32_t answer = list || count > 1 ? record_list(record, VALUE_LIST, elements, count)
                      : count == 1      ? elements[0]
                                        : record_null(record);
    heap_free(record->heap, elements);
    return answer;
}

static uint32_t answer_of(struct record *record, const struct world_operation *operation)
{
    if (operation->form != NULL)
        return answer_of_form(record, operation->form->answer, operation->string);
    switch (operation->result) {
    case WORLD_RESULT_NONE:
        break;
    case WORLD_RESULT_NULL:
        return record_null(record);
    case WORLD_RESULT_STRING:
        return record_text(record, operation->string);
    case WORLD_RESULT_INTEGER:
        return record_integer(record, operation->integer);
    }
    return text(record, "OK");
}

static void begin(struct lanes *lanes, const struct world *world, const struct world_operation *operation, uint32_t at)
{
    struct record *record = lanes->record;
    uint32_t process = take_process(lanes, operation->client);
    if (process == UINT32_MAX) {
        record->incomplete = true;
        return;
    }
    lanes->busy[process] = true;
    lanes->process_of[at] = process;
    uint32_t value = argument_of(record, operation), key = key_of(record, world, operation);
    lanes->id_of[at] = record_invoke(record, record_process(record, process), function_of(record, operation), key,
                                     value, operation->invoke_ns);
}

static void end(struct lanes *lanes, const struct world_operation *operation, uint32_t at)
{
    bool ok = operation->outcome == WORLD_OK;
    record_end(lanes->record, lanes->id_of[at], ok ? RECORD_OK : RECORD_FAIL,
               ok ? answer_of(lanes->record, operation) : VALUE_NONE, operation->complete_ns);
    lanes->busy[lanes->process_of[at]] = false;
}

bool run_history(const struct world *world, uint32_t client_count, uint64_t keys_left_out, struct record *record)
{
    size_t count, happening_count = 0;
    const struct world_operation *operations = world_history(world, &count);
    struct lanes lanes = {.record = record, .client_count = client_count};
    struct happening *happenings = heap_alloc(record->heap, (2 * count + 1) * sizeof *happenings);
    lanes.process_of = heap_alloc(record->heap, (count + 1) * sizeof(uint32_t));
    lanes.id_of = heap_alloc(record->heap, (count + 1) * sizeof(uint32_t));
    bool room = happenings != NULL && lanes.process_of != NULL && lanes.id_of != NULL && count < UINT32_MAX;
    for (size_t at = 0; room && at < count; at++) {
        if (operations[at].stale_allowed || (operations[at].key < 64 && (keys_left_out >> operations[at].key & 1) != 0))
            continue;
        happenings[happening_count++] = (struct happening){operations[at].invoke_ns, (uint32_t)at, false};
        if (operations[at].outcome != WORLD_OPEN)
            happenings[happening_count++] = (struct happening){operations[at].complete_ns, (uint32_t)at, true};
    }
    if (room)
        qsort(happenings, happening_count, sizeof *happenings, compare);
    for (size_t at = 0; room && at < happening_count && !record->incomplete; at++) {
        const struct world_operation *operation = &operations[happenings[at].operation];
        if (happenings[at].ends)
            end(&lanes, operation, happenings[at].operation);
        else
            begin(&lanes, world, operation, happenings[at].operation);
    }
    heap_free(record->heap, happenings);
    heap_free(record->heap, lanes.process_of);
    heap_free(record->heap, lanes.id_of);
    heap_free(record->heap, lanes.busy);
    return room && !record->incomplete;
}
