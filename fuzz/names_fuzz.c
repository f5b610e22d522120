/* Commands of the name service: any bytes get an answer, and leave a state that a checkpoint brings back.
 *
 * The input is a row of commands, each with a byte for its op, a byte for its size, and its argument. The upper bits of
 * the first byte let time pass, and make the command a read. */
#include "base/panic.h"
#include "base/time.h"
#include "service/names/names_answer.h"

enum { HEAP_SIZE = 8 << 20 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void deliver(void *self, struct delivery *delivery, uint8_t choice, struct span argument, struct heap *heap)
{
    struct buffer command = {.heap = heap}, reply = {.heap = heap};
    struct names_answer answer;
    uint16_t op = (uint16_t)(NAMES_OP_KV + choice % 16);
    size_t at = command_begin(&command, op <= NAMES_OP_TOKEN_END ? op : OP_TICK, 0, 1);
    command_argument(&command, argument);
    command_end(&command, at);
    invariant(command_open(buffer_span(&command), &delivery->command), "FUZZ the command is well-formed");
    delivery->read = choice >= 128;
    delivery->index += !delivery->read;
    delivery->time_ns += choice / 16 % 8 * 300 * NS_PER_MS;
    uint64_t before = names_service.digest(self);
    names_service.deliver(self, delivery, &(struct service_out){.reply = &reply});
    invariant(names_answer_open(buffer_span(&reply), &answer) || service_left_unbuilt(buffer_span(&reply)) ||
                  span_equal(buffer_span(&reply), span_string(SERVICE_DEFERRED)),
              "FUZZ a command is answered");
    invariant(!delivery->read || names_service.digest(self) == before, "FUZZ a read changes nothing");
    buffer_free(&command);
    buffer_free(&reply);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t regions[3][HEAP_SIZE];
    static const uint32_t members[] = {1};
    struct heap *heap = heap_init(regions[0], HEAP_SIZE), *outer = heap_init(regions[1], HEAP_SIZE);
    struct group_spec spec = {.self = 1, .members = members, .member_count = 1};
    spec_defaults(&spec.tuning);
    struct delivery delivery = {.time_ns = NS_PER_S, .origin = 1};
    void *self = names_service.create(heap, &spec);
    for (struct span rest = span_of(data, size < 8192 ? size : 8192); rest.size >= 2;) {
        const uint8_t *head = span_take(&rest, 2);
        size_t taken = head[1] < rest.size ? head[1] : rest.size;
        deliver(self, &delivery, head[0], span_of(span_take(&rest, taken), taken), outer);
    }
    struct buffer checkpoint = {.heap = outer};
    names_service.checkpoint_begin(self);
    while (names_service.checkpoint_next(self, &checkpoint, 100))
        continue;
    names_service.checkpoint_end(self);
    void *twin = names_service.create(heap_init(regions[2], HEAP_SIZE), &spec);
    names_service.restore_begin(twin);
    invariant(names_service.restore_next(twin, buffer_span(&checkpoint)) && names_service.restore_end(twin) &&
                  names_service.digest(twin) == names_service.digest(self),
              "FUZZ a checkpoint brings the state back");
    heap_check(heap);
    return 0;
}
