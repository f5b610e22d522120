/* Three stations in two groups, of which one says what it likes. The input is a row of steps, each a byte that says
 * what, a byte of size, and so many bytes: a datagram under a right header; a change to one that is under way, sealed
 * again; a word of the light groups in a sound stream; or time that passes while the programs join, send and leave. */
#include <stdlib.h>

#include "contract/header.h"
#include "lib/group/station_testing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { REGION_SIZE = 256 << 20, STEPS_MAX = 64 };

static const char *const names[] = {"a", "b"};
static struct lockstep_group *groups[TRIO][2];
static volatile uint8_t sink;

static void restore(void *context, const void *data, size_t size)
{
    (void)context;
    for (size_t i = 0; i < size; i++)
        sink = ((const uint8_t *)data)[i];
}

static void deliver(void *context, const struct lockstep_message *message)
{
    restore(context, message->data, message->size);
}

static void view(void *context, const struct lockstep_view *view)
{
    if (view->last)
        *(struct lockstep_group **)context = NULL;
}

static void save(void *context, struct lockstep_state *state)
{
    static const uint8_t bytes[2000];
    (void)context;
    lockstep_state_write(state, bytes, sizeof bytes);
}

static void use(struct trio *trio, uint8_t choice)
{
    static const uint8_t bytes[2000];
    struct lockstep_group **group = &groups[choice % TRIO][choice / TRIO % 2];
    struct lockstep_group_options options = {sizeof options, group, deliver, view, .save = save, .restore = restore};
    if (*group == NULL)
        lockstep_group_join(trio->seats[choice % TRIO].station, names[choice / TRIO % 2], &options, group);
    else if (choice >= 240)
        lockstep_group_leave(*group);
    else
        lockstep_group_multicast(*group, choice / 6 % 6, choice / 36 % 2, bytes, choice * 8u);
}

/* From station 3 to station 1, in a block of its very size. */
static void inject(struct trio *trio, uint8_t what, struct span body)
{
    const struct lockstep_station *sender = trio->seats[2].station;
    struct header header = {.length = (uint32_t)body.size,
                            .magic = HEADER_MAGIC,
                            .version = HEADER_VERSION,
                            .slot = what >> 4 & 1,
                            .type = what & 15,
                            .kind = HEADER_MESSAGE,
                            .sender = 3,
                            .incarnation = sender->incarnation + (what >> 5),
                            .sequence = sender->cluster_digest,
                            .synced = sender->options_digest};
    uint8_t *datagram = malloc(HEADER_SIZE + body.size);
    header_seal(0, &header, body, span_of(NULL, 0), datagram);
    memcpy(datagram + HEADER_SIZE, body.data, body.size);
    station_receive(trio->seats[0].station, span_of(datagram, HEADER_SIZE + body.size), trio->now_ns);
    station_receive(trio->seats[0].station, body, trio->now_ns);
    free(datagram);
}

/* Each two bytes are a place and its new value. */
static void change(struct buffer *inbox, uint8_t which, struct span changes)
{
    size_t at = 0;
    for (; which > 0 && at < inbox->size; which--)
        at += 4 + load_u32(inbox->data + at);
    if (at == inbox->size)
        return;
    uint8_t *datagram = inbox->data + at + 4;
    size_t size = load_u32(datagram - 4);
    for (size_t i = 0; i + 2 <= changes.size; i += 2)
        datagram[changes.data[i] % size] = changes.data[i + 1];
    store_u32(datagram, header_crc(0, datagram, span_of(datagram + HEADER_SIZE, size - HEADER_SIZE), span_of(NULL, 0)));
}

static void say(struct lockstep_station *station, uint8_t what, struct span bytes)
{
    static const uint8_t sizes[WORD_KINDS] = {[WORD_PIECE] = 16, [WORD_STATE] = 36, [WORD_JOIN] = 30,
                                              [WORD_TOLD] = 17,  [WORD_KEPT] = 25,  [WORD_ENDED] = 12};
    uint16_t kind = (what & 39) == 39 ? WORD_ENDED : what & 7;
    size_t size = sizes[kind] < bytes.size ? sizes[kind] : bytes.size;
    struct outgoing word = {kind < WORD_KEPT ? kind : WORD_NOTHING, what & 16 ? MANNER_FIFO | MANNER_CUTS : MANNER_FIFO,
                            span_string(names[what >> 3 & 1]), span_of(bytes.data, size),
                            (uint16_t)(kind << WORD_KIND_SHIFT | what >> 5)};
    memcpy(outbox_add(&station->outbox, &word, bytes.size - size), bytes.data + size, bytes.size - size);
    station_wake(station);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void *region;
    region = region != NULL ? region : aligned_alloc(HEAP_ALIGNMENT, REGION_SIZE);
    struct trio trio;
    struct station_options options = {.partitionable = size % 2 != 0, .datagram_bytes_max = 1400};
    trio_init(&trio, heap_init(region, REGION_SIZE), options);
    memset(groups, 0, sizeof groups);
    for (uint8_t id = 1; id <= TRIO; id++)
        trio_start(&trio, id);
    for (uint8_t choice = 0; choice < 4; choice++)
        use(&trio, choice);
    trio_run(&trio, 5);
    struct span rest = span_of(data, size);
    const uint8_t *head;
    for (int step = 0; step < STEPS_MAX && (head = span_take(&rest, 2)) != NULL; step++) {
        struct span bytes = span_of(rest.data, head[1] < rest.size ? head[1] : rest.size);
        uint8_t what = head[0] >> 2;
        if (head[0] % 4 != 3)
            span_take(&rest, bytes.size);
        if (head[0] % 4 == 0)
            inject(&trio, what, bytes);
        else if (head[0] % 4 == 1)
            change(&trio.seats[what % 2].inbox, what / 2 % 4, bytes);
        else if (head[0] % 4 == 2)
            say(trio.seats[2].station, what, bytes);
        else
            use(&trio, head[1]);
        trio_round(&trio);
        if (head[0] % 4 == 3)
            trio_run(&trio, what < 62 ? what / 16 : 101);
    }
    trio_run(&trio, 3);
    heap_check(trio.heap);
    return 0;
}
