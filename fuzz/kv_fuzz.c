/* Fuzzes the key-value service: commands with whatever arguments, and damaged checkpoints.
 *
 * The first byte chooses: 'G' and 'g' kv with the directory of groups beside it, else kv. 'C' and 'G': what follows is
 * a sequence of steps, each u8 op, u8 number of arguments, then u8 size and bytes of each; an op that no command has
 * moves time, ticks, or takes a step of a checkpoint. At the end the service is checkpointed and restored into another
 * one, which must have the same digest. 'T': the same with commands of all families as lines of text, but for scripts,
 * which are slow by right. 'V': such lines at a service that has a voice; those of transactions are among them, and
 * "hear" brings the answer to a call. 'R': u8 version and the body of a payload, which is restored, dumped and restored
 * again. Else: what follows is a checkpoint. */
#include <stdlib.h>

#include "base/heap_system.h"
#include "base/panic.h"
#include "base/time.h"
#include "contract/command.h"
#include "contract/reply.h"
#include "contract/reply_read.h"
#include "contract/speech.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"
#include "service/kv/dump/rdb.h"
#include "service/kv/kv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { HEAP_SIZE = 2 << 20, DEPTH_MAX = 8 };

struct fuzz {
    const struct service *service;
    struct group_spec spec;
    struct heap *heap, *twin_heap, *other;
    void *kv;
    struct buffer command, reply, checkpoint;
    bool writing, held;
    const struct voice *voice;
    uint64_t index;
    int64_t now_ns;
};

static uint8_t take(struct span *rest)
{
    if (rest->size == 0)
        return 0;
    rest->size--;
    return *rest->data++;
}

static void encode(struct fuzz *fuzz, uint16_t op, struct span *rest)
{
    uint32_t argc = take(rest) % 16;
    buffer_clear(&fuzz->command);
    size_t at = command_begin(&fuzz->command, op, 0, argc);
    for (uint32_t i = 0; i < argc; i++) {
        size_t size = take(rest);
        if (size > rest->size)
            size = rest->size;
        command_argument(&fuzz->command, span_of(rest->data, size));
        rest->data += size;
        rest->size -= size;
    }
    command_end(&fuzz->command, at);
}

static bool hold(void *context, struct ticket *out)
{
    struct fuzz *fuzz = context;
    *out = (struct ticket){{1, fuzz->index}, fuzz->index};
    return fuzz->held = true;
}

static bool reply_later(void *context, const struct ticket *ticket, struct span value)
{
    (void)context, (void)ticket;
    invariant(value.size >= 3, "FUZZ a later reply is one");
    return true;
}

static bool reaches(void *context, const struct ticket *ticket)
{
    return (((struct fuzz *)context)->index + ticket->index) % 8 != 0;
}

static bool watches(void *context, uint32_t node)
{
    return spec_member_place(&((struct fuzz *)context)->spec, node) >= 0;
}

static bool listens(void *context, struct asker_id *out)
{
    (void)context, (void)out;
    return false;
}

static uint64_t call(void *context, uint32_t to, struct span command)
{
    (void)to, (void)command;
    return ((struct fuzz *)context)->index % 8;
}

static void hear(struct fuzz *fuzz, struct span line)
{
    struct service_out out = {.voice = fuzz->voice};
    struct news news = {.kind = NEWS_ANSWER, .index = ++fuzz->index, .time_ns = fuzz->now_ns};
    for (int shift = 0; shift < 32; shift += 8)
        news.answer.from |= (uint32_t)take(&line) << shift;
    news.answer.value = line;
    buffer_clear(&fuzz->command); /* a line cannot hold the head of a bulk string */
    if (line.size > 0 && line.data[0] != '-' && reply_bulk(&fuzz->command, line))
        news.answer.value = buffer_span(&fuzz->command);
    fuzz->service->hear(fuzz->kv, &news, &out);
}

static void deliver(struct fuzz *fuzz, bool read)
{
    struct delivery delivery = {.read = read, .time_ns = fuzz->now_ns, .random = fuzz->index};
    struct service_out out = {.reply = &fuzz->reply, .voice = read ? NULL : fuzz->voice};
    invariant(command_open(buffer_span(&fuzz->command), &delivery.command), "FUZZ the command is well-formed");
    fuzz->index += !read;
    delivery.index = fuzz->index;
    buffer_clear(&fuzz->reply);
    fuzz->held = false;
    fuzz->service->deliver(fuzz->kv, &delivery, &out);
    invariant(fuzz->reply.size >= 3 || fuzz->held, "FUZZ every command is answered");
}

/* What is not a command: time, ticks, checkpoints. */
static void other_step(struct fuzz *fuzz, uint8_t op)
{
    if (op % 4 == 0)
        fuzz->now_ns += op * 10 * NS_PER_MS;
    else if (op % 4 == 1) {
        buffer_clear(&fuzz->command);
        command_end(&fuzz->command, command_begin(&fuzz->command, OP_TICK, 0, 0));
        deliver(fuzz, false);
    } else if (!fuzz->writing) {
        fuzz->service->checkpoint_begin(fuzz->kv);
        fuzz->writing = true;
    } else if (!fuzz->service->checkpoint_next(fuzz->kv, &fuzz->checkpoint, op)) {
        fuzz->service->checkpoint_end(fuzz->kv);
        fuzz->writing = false;
    }
}

static struct span take_until(struct span *rest, uint8_t end)
{
    struct span part = {rest->data, 0};
    while (rest->size > 0 && take(rest) != end)
        part.size++;
    return part;
}

/* Or one of those that only fronts and groups say. */
static const struct command_spec *command_named(struct span name)
{
    for (uint16_t op = OP_USERS; op <= OP_USERS_SEED; op++)
        if (command_word_is(name, command_of_service(op)->name))
            return command_of_service(op);
    for (uint16_t op = OP_TX_STEP; op <= OP_TX_ONCE; op++)
        if (command_word_is(name, command_of_service(op)->name))
            return command_of_service(op);
    return command_find(name);
}

/* The rest of the line is then a command, the last argument. */
static uint32_t words_before_command(uint16_t op)
{
    if (op == OP_TX_STEP || op == OP_TX_ONCE)
        return 4;
    return op == OP_TX_AWAIT || op == OP_EXEC ? 1 : command_wraps(op) ? 2 : UINT32_MAX;
}

/* Appends it. NULL: it names no command. */
static const struct command_spec *encode_line(struct buffer *out, struct span line, int depth)
{
    const struct command_spec *spec = command_named(take_until(&line, ' '));
    struct span ahead = line;
    if (spec != NULL && spec->kind == COMMAND_FRONT && words_before_command(spec->op) == UINT32_MAX)
        spec = command_find_sub(spec, take_until(&ahead, ' '));
    if (spec == NULL || spec->group == GROUP_SCRIPTING || depth == DEPTH_MAX)
        return NULL;
    uint32_t argc = 0, words = words_before_command(spec->op);
    for (ahead = line; ahead.size > 0 && argc < words; argc++)
        take_until(&ahead, ' ');
    size_t at = command_begin(out, spec->op, 0, argc + (ahead.size > 0));
    while (argc-- > 0)
        command_argument(out, take_until(&line, ' '));
    if (line.size > 0) {
        struct buffer inner = {.heap = out->heap};
        command_argument(out, encode_line(&inner, line, depth + 1) != NULL ? buffer_span(&inner) : line);
        buffer_free(&inner);
    }
    command_end(out, at);
    return spec;
}

static void line_step(struct fuzz *fuzz, struct span line)
{
    buffer_clear(&fuzz->command);
    const struct command_spec *spec = encode_line(&fuzz->command, line, 0);
    if (spec != NULL)
        deliver(fuzz, spec->kind == COMMAND_READ);
    else if (command_word_is(take_until(&line, ' '), "hear") && fuzz->voice != NULL)
        hear(fuzz, line);
    else
        other_step(fuzz, take(&line));
}

static void commands(struct fuzz *fuzz, struct span rest, bool text)
{
    while (text && rest.size > 0)
        line_step(fuzz, take_until(&rest, '\n'));
    while (rest.size > 0) {
        uint8_t op = take(&rest);
        if (command_by_op(op) == NULL) {
            other_step(fuzz, op);
            continue;
        }
        bool read = command_by_op(op)->kind == COMMAND_READ;
        encode(fuzz, op, &rest);
        deliver(fuzz, read);
    }
    if (fuzz->writing)
        fuzz->service->checkpoint_end(fuzz->kv);
    buffer_clear(&fuzz->checkpoint);
    fuzz->service->checkpoint_begin(fuzz->kv);
    while (fuzz->service->checkpoint_next(fuzz->kv, &fuzz->checkpoint, 1000))
        ;
    fuzz->service->checkpoint_end(fuzz->kv);
    void *twin = fuzz->service->create(fuzz->twin_heap, &fuzz->spec);
    fuzz->service->restore_begin(twin);
    invariant(fuzz->service->restore_next(twin, buffer_span(&fuzz->checkpoint)), "FUZZ a checkpoint can be read");
    invariant(fuzz->service->restore_end(twin), "FUZZ a checkpoint is whole");
    invariant(fuzz->service->digest(twin) == fuzz->service->digest(fuzz->kv), "FUZZ restored state is the same");
}

/* False if it is refused for anything but memory. */
static bool restore_key(struct fuzz *fuzz, const char *key, struct span payload)
{
    buffer_clear(&fuzz->command);
    size_t at = command_begin(&fuzz->command, OP_RESTORE, 0, 3);
    command_argument(&fuzz->command, span_string(key));
    command_argument(&fuzz->command, span_string("0"));
    command_argument(&fuzz->command, payload);
    command_end(&fuzz->command, at);
    deliver(fuzz, false);
    return fuzz->reply.data[0] == '+' || memcmp(fuzz->reply.data, "-OOM", 4) == 0;
}

static void payload(struct fuzz *fuzz, struct span rest)
{
    struct rdb_writer writer = {.out = &fuzz->checkpoint};
    unsigned version = take(&rest);
    rdb_write_bytes(&writer, rest);
    rdb_write_trailer(&writer, 0, version);
    (void)restore_key(fuzz, "k", buffer_span(&fuzz->checkpoint));
    line_step(fuzz, span_string("DUMP k"));
    struct span dumped = resp_bulk(buffer_span(&fuzz->reply));
    invariant(dumped.size == 0 || restore_key(fuzz, "copy", dumped), "FUZZ what is dumped can be restored");
    commands(fuzz,
             span_string("XINFO STREAM k FULL\nXADD k IDMP p i * f v\nXREADGROUP GROUP g c CLAIM 0 STREAMS k >\n"
                         "XAUTOCLAIM k g c 0 0\nHGETALL k"),
             true);
}

static void restore(struct fuzz *fuzz, struct span rest)
{
    fuzz->service->restore_begin(fuzz->kv);
    fuzz->service->restore_next(fuzz->kv, rest);
    fuzz->service->restore_end(fuzz->kv);
    (void)fuzz->service->digest(fuzz->kv);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0)
        return 0;
    static const uint32_t nodes[] = {1, 2, 3};
    bool groups = data[0] == 'G' || data[0] == 'g';
    struct fuzz fuzz = {.now_ns = NS_PER_S, .service = groups ? &kv_groups_service : &kv_service};
    fuzz.spec.members = nodes;
    fuzz.spec.member_count = 3;
    static _Alignas(HEAP_ALIGNMENT) uint8_t regions[35 * HEAP_SIZE];
    fuzz.heap = heap_init(regions, HEAP_SIZE);
    fuzz.twin_heap = heap_init(regions + HEAP_SIZE, 2 * HEAP_SIZE);
    fuzz.other = heap_init(regions + 3 * HEAP_SIZE, 16 * HEAP_SIZE);
    fuzz.spec.hash_key[0] = 1;
    fuzz.kv = fuzz.service->create(fuzz.heap, &fuzz.spec);
    buffer_init(&fuzz.command, fuzz.other);
    buffer_init(&fuzz.reply, heap_init(regions + 19 * HEAP_SIZE, 16 * HEAP_SIZE));
    buffer_init(&fuzz.checkpoint, fuzz.other);
    struct span rest = span_of(data + 1, size - 1);
    const struct voice voice = {&fuzz, hold, reply_later, listens, NULL, call, reaches, watches};
    fuzz.voice = data[0] == 'V' ? &voice : NULL;
    if (data[0] == 'C' || data[0] == 'G' || data[0] == 'T' || data[0] == 'V')
        commands(&fuzz, rest, data[0] == 'T' || data[0] == 'V');
    else if (data[0] == 'R')
        payload(&fuzz, rest);
    else
        restore(&fuzz, rest);
    heap_check(fuzz.heap);
    return 0;
}
