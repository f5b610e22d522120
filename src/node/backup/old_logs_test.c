/* Logs of every released level are executed as release 1.0 executed them.
 *
 * tests/stored/logs.txt has logs whose commands reach the rules that have changed with a level. Each is replayed at
 * each of its levels, by the code with which members and `restore` do that. The indented lines of the file are what
 * release 1.0 answered, and the digests of its final states. The file's head explains how commands are written.
 *
 * With the argument --answer, this program copies such a file from its input, with its own answers in those lines. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/crc32c.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "base/time.h"
#include "node/backup/revival.h"
#include "node/kernel/node_state.h"
#include "protocol/registry.h"
#include "service/commands.h"
#include "service/registry.h"

enum { NODES_MAX = 256, LINE_SIZE = 2048, ANSWER_SIZE = 512, SHOWN_BYTES = 96 };

static const char stored[] = {
#embed "../../../tests/stored/logs.txt"
    , 0};

/* The stored digests are those of release 1.0, which folded a row in item by item. The linker puts this function in the
 * place of items_digest. A build of that release has no such header, and needs none. */
#if __has_include("service/kv/store/items.h")
#include "base/hash.h"
#include "service/kv/store/items.h"

uint64_t digest_as_release_1_0(const struct items *items, const uint64_t hash_key[2],
                               uint64_t digest) __asm__("__wrap_items_digest");

uint64_t digest_as_release_1_0(const struct items *items, const uint64_t hash_key[2], uint64_t digest)
{
    struct items_cursor cursor = items_from(items, 0);
    for (struct item item; items_next(&cursor, &item);) {
        digest = hash_mix(digest, hash_keyed(hash_key, item.key.data, item.key.size));
        digest = hash_mix(digest, hash_keyed(hash_key, item.value.data, item.value.size));
    }
    return digest;
}
#endif

/* ---- from a line to a command ---- */

static void put(struct buffer *out, const void *bytes, size_t size)
{
    invariant(buffer_append(out, bytes, size), "a test has memory");
}

static uint64_t read_number(const char **text)
{
    char *end;
    uint64_t number = strtoull(*text, &end, 0);
    *text = end;
    return number;
}

static bool skips(const char **text, char sign)
{
    bool is_there = **text == sign;
    *text += is_there;
    return is_there;
}

static void read_command(const char **text, struct buffer *out);
static void read_word(const char **text, struct buffer *out);

/* `reader` appends bytes, and their size is put in front of them. */
static void read_sized(const char **text, struct buffer *out, void (*reader)(const char **, struct buffer *))
{
    size_t at = out->size;
    put(out, "size", 4);
    reader(text, out);
    store_u32(out->data + at, (uint32_t)(out->size - at - 4));
}

static void read_joined(const char **text, struct buffer *out)
{
    do
        read_word(text, out);
    while (skips(text, ' '));
    (*text)++;
}

/* <SIZE:NUMBER> or <COUNT*WORD> */
static void read_counted(const char **text, struct buffer *out)
{
    uint64_t count = read_number(text);
    if (skips(text, ':')) {
        uint8_t bytes[8];
        store_u64(bytes, read_number(text));
        put(out, bytes, count);
    } else {
        size_t at = out->size;
        (*text)++;
        read_word(text, out);
        size_t size = out->size - at, total = count * size;
        invariant(buffer_grow(out, total - size) != nullptr, "a test has memory");
        for (; size < total; size *= 2)
            memcpy(out->data + at + size, out->data + at, size < total - size ? size : total - size);
    }
    (*text)++;
}

static void read_word(const char **text, struct buffer *out)
{
    while (strchr(" )]}>", **text) == nullptr) {
        if (skips(text, '\'')) {
            size_t size = strcspn(*text, "'");
            put(out, *text, size);
            *text += size + 1;
        } else if (skips(text, '(')) {
            read_sized(text, out, read_joined);
        } else if (skips(text, '[')) {
            read_joined(text, out);
        } else if (skips(text, '<')) {
            read_counted(text, out);
        } else if (skips(text, '{')) {
            read_command(text, out);
            (*text)++;
        } else {
            put(out, (*text)++, 1);
        }
    }
}

static uint16_t read_op(const char **text)
{
    const struct span name = span_of(*text, strcspn(*text, " =/}"));
    *text += name.size;
    if (skips(text, '='))
        return (uint16_t)read_number(text);
    const struct command_spec *spec = command_find(name), *sub = nullptr;
    invariant(spec != nullptr, "a command without a number is in the table");
    if (**text == ' ')
        sub = command_find_sub(spec, span_of(*text + 1, strcspn(*text + 1, " }")));
    return (sub != nullptr ? sub : spec)->op;
}

static void read_command(const char **text, struct buffer *out)
{
    uint16_t op = read_op(text), flags = skips(text, '/') ? (uint16_t)read_number(text) : 0;
    size_t at = command_begin(out, op, flags, 0);
    uint32_t count = 0;
    for (; skips(text, ' '); count++)
        read_sized(text, out, read_word);
    store_u32(out->data + at + 8, count);
    command_end(out, at);
}

/* ---- one log at one level ---- */

struct replay {
    struct revival *revival;
    uint32_t level;
    uint64_t index;
    int64_t time_ns;
    struct session_end {
        uint64_t start, number;
    } sessions[NODES_MAX];
    char answer[ANSWER_SIZE];
};

static void replay_begin(struct replay *replay, const char *service, uint32_t level, uint64_t bytes_max)
{
    const struct archive_base base = {.origin = {.hash_key = {1, 2},
                                                 .service_bytes_max = bytes_max,
                                                 .birth_level = level,
                                                 .k = 1,
                                                 .founder_count = 3,
                                                 .founders = {1, 2, 3},
                                                 .name = "default",
                                                 .protocol = protocol_find("raft"),
                                                 .service = service_find(service)}};
    const struct revival_memory memory = {.region_make = heap_create_system, .region_free = heap_destroy_system};
    *replay =
        (struct replay){.revival = revival_create(&base, &memory), .level = level, .time_ns = 1'700'000'000 * NS_PER_S};
    invariant(replay->revival != nullptr, "a test has memory");
}

static void note_answer(struct replay *replay, struct span reply)
{
    char *to = replay->answer;
    for (size_t i = 0; i < reply.size && i < SHOWN_BYTES; i++) {
        uint8_t byte = reply.data[i];
        if (byte == '\r' || byte == '\n')
            to += sprintf(to, "%s", byte == '\n' && i + 1 < reply.size ? " " : "");
        else
            to += sprintf(to, byte >= ' ' && byte <= '~' ? "%c" : "\\%x", byte);
    }
    if (reply.size > SHOWN_BYTES || reply.size == 0)
        sprintf(to, "... %zu bytes, %08x", reply.size, crc32c(0, reply.data, reply.size));
}

static void execute(struct replay *replay, const char *text, struct buffer *bytes)
{
    struct bundle bundle = {.node = 1, .count = 1, .level = replay->level};
    if (skips(&text, '@')) {
        bundle.node = (uint32_t)read_number(&text);
        bundle.incarnation = skips(&text, '.') ? read_number(&text) : 0;
        bundle.level = skips(&text, '.') ? (uint32_t)read_number(&text) : bundle.level;
        bundle.flags = skips(&text, '!') ? BUNDLE_OF_NODE : 0;
        text++;
    }
    struct session_end *session = &replay->sessions[bundle.node];
    if (session->start == 0 || bundle.incarnation > session->start)
        *session = (struct session_end){.start = bundle.incarnation > 0 ? bundle.incarnation : 1};
    bundle.incarnation = session->start;
    bundle.first_number = bundle.first_incomplete = ++session->number;
    buffer_clear(bytes);
    invariant(bundle_begin(bytes), "a test has memory");
    bundle_header_write(bytes->data, &bundle);
    read_command(&text, bytes);
    invariant(*text == 0, "the brackets of a line are balanced");

    struct buffer *reply = &revival_member(replay->revival)->reply;
    buffer_clear(reply);
    replay->index++;
    replay->time_ns += NS_PER_MS;
    const struct stream_delivery delivery = {
        .index = replay->index, .last = replay->index, .time_ns = replay->time_ns, .bundle = buffer_span(bytes)};
    const char *failure = revival_apply(replay->revival, &delivery);
    note_answer(replay, failure != nullptr ? span_string(failure) : buffer_span(reply));
}

static void replay_line(struct replay *replay, const char *text, struct buffer *bytes)
{
    if (skips(&text, '+')) {
        replay->time_ns += (int64_t)read_number(&text) * NS_PER_MS;
        text++;
    }
    if (!skips(&text, '*')) {
        execute(replay, text, bytes);
        return;
    }
    for (uint64_t count = read_number(&text), round = 1; round <= count; round++) {
        char line[2 * LINE_SIZE], *to = line;
        for (const char *from = text + 1; *from != 0; from++)
            to += *from == '%' ? sprintf(to, "%u", (unsigned)(100 + round)) : sprintf(to, "%c", *from);
        execute(replay, line, bytes);
    }
}

/* ---- one log at all its levels ---- */

struct replays {
    struct replay list[LEVEL_NEWEST];
    uint32_t count;
};

static void replays_begin(struct replays *replays, const char *head)
{
    char service[32];
    unsigned first, last, bytes_max = 0;
    invariant(sscanf(head, "log %31s %u-%u %u", service, &first, &last, &bytes_max) >= 3, "a log names its levels");
    for (uint32_t level = first; level <= last; level++)
        replay_begin(&replays->list[replays->count++], service, level, bytes_max);
}

/* The node's digest leaves out most of the roster. */
static uint32_t digest_of(const struct revival *revival)
{
    const struct member *member = revival_member(revival);
    uint8_t bytes[ROSTER_BYTES_MAX];
    const struct span encoded = roster_encode(member->instance.roster, bytes);
    return crc32c((uint32_t)node_digest(member->node, 0) + revival_follower_count(revival), encoded.data, encoded.size);
}

static void replays_end(struct replays *replays, FILE *out)
{
    fputs("    states:", out);
    for (const struct replay *replay = replays->list; replay < replays->list + replays->count; replay++) {
        fprintf(out, " %08x", digest_of(replay->revival));
        revival_free(replay->revival);
    }
    fputc('\n', out);
    replays->count = 0;
}

/* Levels with the same answer share a line. */
static void replays_answer(struct replays *replays, const char *line, struct buffer *bytes, FILE *out)
{
    struct replay *list = replays->list;
    for (uint32_t i = 0; i < replays->count; i++)
        replay_line(&list[i], line, bytes);
    for (uint32_t first = 0, end = 0; first < replays->count; first = end) {
        while (end < replays->count && strcmp(list[end].answer, list[first].answer) == 0)
            end++;
        fprintf(out, "    %u-%u: %s\n", list[first].level, list[end - 1].level, list[first].answer);
    }
}

static void answer_all(FILE *in, FILE *out)
{
    static struct replays replays;
    struct buffer bytes = {.heap = heap_create_system(256 << 20)};
    for (char line[LINE_SIZE]; fgets(line, sizeof line, in) != nullptr;) {
        if (line[0] == ' ')
            continue;
        fputs(line, out);
        line[strcspn(line, "\n")] = 0;
        if (strncmp(line, "log ", 4) == 0)
            replays_begin(&replays, line);
        else if (strcmp(line, "end") == 0)
            replays_end(&replays, out);
        else if (line[0] != '#' && line[0] != 0)
            replays_answer(&replays, line, &bytes, out);
    }
    heap_destroy_system(bytes.heap);
}

static void answers_and_states_are_those_of_release_1_0(void **)
{
    char *found = nullptr;
    size_t size = 0, line = 1, begin = 0;
    FILE *in = fmemopen((void *)(uintptr_t)stored, sizeof stored - 1, "r"), *out = open_memstream(&found, &size);
    assert_true(in != nullptr && out != nullptr);
    answer_all(in, out);
    fclose(in);
    fclose(out);
    for (size_t at = 0; at <= size; at++) {
        if (found[at] != stored[at])
            fail_msg("logs.txt:%zu has\n%.*s\nbut this build gives\n%.*s", line, (int)strcspn(stored + begin, "\n"),
                     stored + begin, (int)strcspn(found + begin, "\n"), found + begin);
        line += found[at] == '\n';
        begin = found[at] == '\n' ? at + 1 : begin;
    }
    free(found);
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--answer") == 0) {
        answer_all(stdin, stdout);
        return 0;
    }
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers_and_states_are_those_of_release_1_0)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
