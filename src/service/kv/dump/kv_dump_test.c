/* DUMP and RESTORE, with payloads of real servers: as they are, and damaged under a right checksum. */
#include "base/test_seed.h"
#include "service/kv/dump/rdb.h"
#include "service/kv/kv_test.h"

#define BAD "-ERR Bad data format"

static const struct sample {
    const char *hex, *question, *answer;
} SAMPLES[] = {
    /* Redis 7.0 */
    {"00c1d4fe0a00c6c48623febede2e", "GET k", "$4|-300|"},
    {"00c30a2802616261e01a010161620a00f727ec340732c3b6", "GET k", "$40|abababababababababababababababababababab|"},
    {"120102282800000007008161020501df9c02f178ec03f290eefe04f3c0ab76ff05f4000efad5feffffff09ff0a00e76ae1bbd73a0fb9",
     "LRANGE k 0 -1", "*7|$1|a|$1|5|$4|-100|$5|-5000|$6|-70000|$8|-9000000|$11|-5000000000|"},
    {"0b10040000000200000090eefeff030000000a005714a59719ee8fe9", "SMISMEMBER k -70000 3 4", "*3|:1|:1|:0|"},
    {"0202016201610a0075d99d835ef85f65", "SMISMEMBER k a b c", "*3|:1|:1|:0|"},
    {"10121200000004008161020101816202816302ff0a009c7fd31106c1d3ee", "HMGET k a b", "*2|$1|1|$1|c|"},
    {"04020162c3094046017878e039000178780161c0010a00f164dd00426d8df6", "HSTRLEN k b", ":70|"},
    {"111d1d0000000600816102842d696e660581620283312e35048163020201ff0a0064e56c5b7e3c30e5", "ZRANGEBYSCORE k -inf 1.5",
     "*2|$1|a|$1|b|"},
    {"0502c3094046017878e0390001787800000000000000400161000000000000f83f0a00cca75a4cd50472b7",
     "ZRANGEBYSCORE k 1.5 1.5", "*1|$1|a|"},
    {"130110000000000000000100000000000000053f3f00000018000201010101018166020001020100010001817602040103010101dffb02"
     "0701040100010201dffc0202018167028177028168028178020801ff020301010502000302016703010303000000000000000100000000"
     "00000005a2fe82aba20100000100000000000000020000000000000000a2fe82aba20100000100000000000000030000000000000001a8"
     "fe82aba201000001020161a2fe82aba20100000200000000000000010000000000000005000000000000000200000000000000000162a8"
     "fe82aba201000001000000000000000300000000000000010168030181ffffffffffffffff00000a00f6862c0eea8d18fb",
     "XRANGE k - +", "*2|*2|$3|1-5|*2|$1|f|$1|v|*2|$3|3-1|*4|$1|g|$1|w|$1|h|$1|x|"},
    /* Redis 7.4 */
    {"1900409452a30300002c2c00000009008161020101f400409452a3030000098163020301f407409452a30300000981620202010001ff0c"
     "000d6c6dc717fa06aa",
     "HPEXPIRETIME k FIELDS 3 a b c", "*3|:4000000000000|:-1|:4000000000007|"},
    {"1800409452a303000003080163c3094046017878e03900017878000162c002010161c0010c00fb33ddc3cf9468b4",
     "HPEXPIRETIME k FIELDS 3 a b c", "*3|:4000000000000|:-1|:4000000000007|"},
    /* Redis 8.10: the names and the values of a hash with a template, each in a listpack or not */
    {"1d000f0f00000003000701816102816202ff131300000004000001ded4028374776f040101ff0f00d39b4d3ea0220297",
     "HMGET k 7 a b", "*3|$4|-300|$3|two|$1|1|"},
    {"1f000f0f00000003000701816102816202ff00c002c3094046017878e039000178780f00ffaab1442471cfa5", "HMGET k 7 a",
     "*2|$0||$1|2|"},
    {"1d01020161c3094046017979e039000179790d0d0000000300010102010101ff0f0095d97712f1e007e2", "HGET k a", "$1|2|"},
    {"1f01020161c3094046017979e03900017979c002c3094046017878e039000178780f00892df9841ff39478", "HLEN k", ":2|"},
    /* Valkey 9 */
    {"16030161c00100409452a30300000162c002ffffffffffffffff0163c00307409452a3030000500094bc64d6b761b43c",
     "HPEXPIRETIME k FIELDS 3 a b c", "*3|:4000000000000|:-1|:4000000000007|"},
    {"140c0c00000002008161020701ff5000027b42880d8b2c8b", "SMISMEMBER k a 7 b", "*3|:1|:1|:0|"},
    {"150110000000000000000100000000000000053f3f00000018000201010101018166020001020100010001817602040103010101dffb02"
     "0701040100010201dffc0202018167028177028168028178020801ff020301010502000302016703010303000000000000000100000000"
     "00000005f5fe82aba20100000100000000000000020000000000000000f5fe82aba20100000100000000000000030000000000000001f5"
     "fe82aba201000001020161f5fe82aba2010000f5fe82aba201000002000000000000000100000000000000050000000000000002000000"
     "00000000000162f5fe82aba2010000f5fe82aba201000001000000000000000300000000000000010168030181ffffffffffffffff0000"
     "500083de62e9214be04a",
     "XPENDING k g", "*4|:3|$3|1-5|$3|3-1|*2|*2|$1|a|$1|2|*2|$1|b|$1|1|"},
    /* Encodings that Redis 7.0 only reads, put together from the format; the answers are its own. */
    {"0a2c2c00000021000000070000016103fd02fefe03c0008004f000008005d00000008006e00000000000000080ff0600b503a4ac95f53e"
     "fb",
     "LRANGE k 0 -1", "*7|$1|a|$2|12|$2|-2|$6|-32768|$8|-8388608|$11|-2147483648|$20|-9223372036854775808|"},
    {"0e020e0e0000000a0000000100000161ff11110000000e00000002000040016204f1ff0600652dfb4a8b9d00d6", "LRANGE k 0 -1",
     "*3|$1|a|$1|b|$1|0|"},
    {"0c18180000001500000004000001610303312e3505016203f3ff0600b85155658656d1e1", "ZRANGEBYSCORE k 2 2", "*1|$1|b|"},
    {"0d10100000000d000000020000016103f3ff0600a0d4649fffbd0321", "HGET k a", "$1|2|"},
    {"090d0201610101783f0162010079ff06000063e3ded66d1ad1", "HMGET k a b", "*2|$1|x|$1|y|"},
    {"03030161fe0162ff016303312e3506005673880add1c1c4e", "ZRANGE k 0 -1", "*3|$1|b|$1|c|$1|a|"},
    {"0f00000500010167030000010161000000000000000000060018bd56a9b49168bd", "XGROUP CREATECONSUMER k g a", ":0|"},
};
enum { SAMPLE_COUNT = sizeof SAMPLES / sizeof SAMPLES[0] };

static struct buffer bytes_of(struct kv_test *test, const char *hex)
{
    struct buffer bytes = {.heap = test->other};
    int size;
    for (uint8_t byte; sscanf(hex, "%2hhx%n", &byte, &size) == 1; hex += size)
        buffer_append(&bytes, &byte, 1);
    return bytes;
}

static struct buffer sealed(struct buffer body, unsigned version)
{
    rdb_write_trailer(&(struct rdb_writer){.out = &body}, 0, version);
    return body;
}

/* Under the key k. The first word of the line is the time, the others are options. */
static const char *restore(struct kv_test *test, struct buffer payload, const char *line)
{
    uint32_t words = kv_test_words(line);
    buffer_clear(&test->command);
    size_t begin = command_begin(&test->command, OP_RESTORE, 0, 2 + words);
    command_argument(&test->command, span_string("k"));
    command_argument(&test->command, kv_test_word(&line));
    command_argument(&test->command, buffer_span(&payload));
    while (--words > 0)
        command_argument(&test->command, kv_test_word(&line));
    command_end(&test->command, begin);
    kv_test_deliver(test, false);
    test->reply.data[test->reply.size - 2] = '\0';
    return (const char *)test->reply.data;
}

/* Empty when k is absent. */
static struct buffer dump(struct kv_test *test)
{
    struct buffer payload = {.heap = test->other};
    buffer_clear(&test->command);
    kv_test_encode(&test->command, "DUMP k");
    kv_test_deliver(test, true);
    if (test->reply.data[0] == '$') {
        char *end;
        size_t size = strtoul((char *)test->reply.data + 1, &end, 10);
        buffer_append(&payload, end + 2, size);
    }
    return payload;
}

static void assert_holds(struct kv_test *test, struct buffer payload)
{
    struct buffer found = dump(test);
    assert_true(span_equal(buffer_span(&found), buffer_span(&payload)));
}

static void every_encoding_is_read_and_written_again(void **state)
{
    struct kv_test *test = *state;
    for (const struct sample *sample = SAMPLES; sample < SAMPLES + SAMPLE_COUNT; sample++) {
        assert_string_equal(restore(test, bytes_of(test, sample->hex), "0 REPLACE"), "+OK");
        expect(test, sample->question, sample->answer);
        assert_string_equal(restore(test, dump(test), "0 REPLACE"), "+OK");
        expect(test, sample->question, sample->answer);
    }
}

#define ID " 0000000000000001 0000000000000000 "
#define TIME " 0000000000000000 "
#define STREAM "0f 00 00 0500 "
#define PENDING STREAM "01 0167 0100 01" ID TIME "01 "
#define NODE " 10" ID "1d 1d000000 0a00 0101 0001 0101 816602 0001 0201 0001 0001 817602 0401 ff "

static void one_flaw_is_enough(void **state)
{
    static const char *const sound_and_flawed[][2] = {
        {"00 0161", "00 0161 00"},                                   /* bytes behind the value */
        {"00 c3 02 01 0061", "00 c3 02 02 0061"},                    /* unpacks to less */
        {"01 01 00", "01 00"},                                       /* empty */
        {"01 01 00", "01 81ffffffffffffffff 00"},                    /* a count that lies */
        {"02 02 0131 c002", "02 02 0131 c001"},                      /* a member twice */
        {"04 02 0161 00 0162 00", "04 02 0161 00 0161 00"},          /* a field twice */
        {"03 02 0161 fe 0162 ff", "03 02 0161 fe 0161 ff"},          /* two scores */
        {"05 01 00 000000000000f07f", "05 01 00 000000000000f87f"},  /* NaN */
        {"0b 0c 02000000 02000000 0100 0200", "0b 0c 02000000 02000000 0200 0100"}, /* descending */
        {"14 09 09000000 0100 0501 ff", "14 09 09000000 0200 0501 ff"}, /* a listpack's count */
        {"14 09 09000000 0100 0501 ff", "14 09 09000000 0100 0502 ff"}, /* its backward size */
        {"14 09 09000000 0100 0501 ff", "10 09 09000000 0100 0501 ff"}, /* a field without a value */
        {"0f 01" NODE "01 0100 00", "0f 02" NODE NODE "02 0100 00"}, /* an id twice */
        {"0f 01" NODE "01 0100 00", "0f 01" NODE "02 0100 00"},      /* the length */
        {"0f 01" NODE "01 0100 00", "0f 01" NODE "01 0005 00"},      /* behind the last id */
        {STREAM "02 0167 0000 0000 0168 0000 0000", STREAM "02 0167 0000 0000 0167 0000 0000"}, /* a group twice */
        {PENDING "01 0161" TIME "01" ID, PENDING "01 0161" TIME "00"}, /* nobody's */
        {PENDING "02 0161" TIME "00 0162" TIME "01" ID, PENDING "02 0161" TIME "00 0161" TIME "01" ID},
    };
    struct kv_test *test = *state;
    for (size_t i = 0; i < sizeof sound_and_flawed / sizeof sound_and_flawed[0]; i++) {
        assert_string_equal(restore(test, sealed(bytes_of(test, sound_and_flawed[i][0]), 11), "0 REPLACE"), "+OK");
        assert_string_equal(restore(test, sealed(bytes_of(test, sound_and_flawed[i][1]), 11), "0 REPLACE"), BAD);
    }
}

#define LATER "00409452a3030000"
#define HASH_22 "16 02 81000003a352944000 0161 0131 00 0162 0132"
#define HASH_23 "17 1d 1d000000 0600 816102 0101 f4" LATER "09 816202 0201 0001 ff"
#define GROUP_5 "1b 00 00 0500 0000 0000 00 01 0167 0100 00 01" ID TIME "01 00 "
#define STREAM_4 "1a 00 00 0500 0000 0000 00 00 "

static void the_types_of_redis_8_are_checked(void **state)
{
    static const char *const sound_and_flawed[][2] = {
        {GROUP_5 "01" ID "01 01 00 00 00", GROUP_5 "00 01 01 00 00 00"},            /* pending, but nobody's */
        {GROUP_5 "01" ID "01 01 00 00 00", GROUP_5 "02" ID ID "01 01 00 00 00"},    /* released twice */
        {STREAM_4 "01 01 00 00 00", STREAM_4 "01 00 00 00 00"},                     /* keeps no iids */
        {STREAM_4 "01 01 01 0170 01 0169 0100 01 00", STREAM_4 "01 01 01 0170 01 00 0100 01 00"}, /* an empty iid */
        {"f3 01 01000000 0205 00 00 0161", "f3 01 01000000 0605 00 00 0161"},       /* a module's metadata */
    };
    struct kv_test *test = *state;
    for (size_t i = 0; i < sizeof sound_and_flawed / sizeof sound_and_flawed[0]; i++) {
        assert_string_equal(restore(test, sealed(bytes_of(test, sound_and_flawed[i][0]), 14), "0 REPLACE"), "+OK");
        struct buffer held = dump(test);
        assert_string_equal(restore(test, held, "0 REPLACE"), "+OK");
        assert_string_equal(restore(test, sealed(bytes_of(test, sound_and_flawed[i][1]), 14), "0 REPLACE"), BAD);
        assert_holds(test, held);
    }
    assert_string_equal(restore(test, sealed(bytes_of(test, "1c 01 00 00 03 0161"), 14), "0 REPLACE"),
                        BAD ": this is an array, and lockstep has no arrays");
    assert_string_equal(restore(test, sealed(bytes_of(test, "17 01 0170 01 0161 0162"), 81), "0 REPLACE"),
                        BAD ": this is a path hash, and lockstep has no path hashes");
    assert_string_equal(restore(test, bytes_of(test, "00 0161 0e00 0000000000000000"), "0 REPLACE"),
                        "-" RDB_ERROR_PAYLOAD);
    assert_string_equal(restore(test, bytes_of(test, "00 0161 0f00 0000000000000000"), "0 REPLACE"), "+OK");
}

static void what_is_new_needs_its_level(void **state)
{
    static const char *const hashes[] = {HASH_22, HASH_23};
    struct kv_test *test = *state;
    for (unsigned i = 0; i < 2; i++) {
        unsigned version = i == 0 ? RDB_VERSION_TEMPLATES : RDB_VERSION_PATHS;
        test->level = LEVEL_REDIS_8_10 - 1;
        assert_string_equal(restore(test, sealed(bytes_of(test, "00 0161"), version), "0"), "-" RDB_ERROR_PAYLOAD);
        test->level = LEVEL_REDIS_8_10;
        assert_string_equal(restore(test, sealed(bytes_of(test, "00 0161"), version), "0"), "+OK");
        expect(test, "GETDEL k", "$1|a|");
    }
    test->level = LEVEL_REDIS_8 - 1;
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(restore(test, sealed(bytes_of(test, hashes[i]), 12), "0"), BAD);
        assert_string_equal(restore(test, sealed(bytes_of(test, "00 0161"), 13 + i), "0"), "-" RDB_ERROR_PAYLOAD);
    }
    assert_string_equal(restore(test, sealed(bytes_of(test, "07 01 00"), 12), "0"), BAD);
    test->level = LEVEL_REDIS_8;
    for (unsigned i = 0; i < 2; i++) {
        assert_string_equal(restore(test, sealed(bytes_of(test, hashes[i]), 12), "0 REPLACE"), "+OK");
        expect(test, "HPEXPIRETIME k FIELDS 2 a b", "*2|:4000000000000|:-1|");
        assert_string_equal(restore(test, sealed(bytes_of(test, "00 0161"), 13 + i), "0 REPLACE"), "+OK");
    }
}

static struct buffer damaged(struct buffer payload, struct random *random)
{
    payload.size -= RDB_TRAILER_SIZE;
    unsigned version = load_u16(payload.data + payload.size);
    do {
        size_t at = random_below(random, payload.size);
        switch (random_below(random, 8)) {
        case 0:
            payload.size = at + 1;
            break;
        case 1:
            payload.data[at]++;
            break;
        case 2:
            payload.data[at]--;
            break;
        case 3:
            payload.data[at] = payload.data[random_below(random, payload.size)];
            break;
        default:
            payload.data[at] = (uint8_t)random_u64(random);
        }
    } while (random_chance(random, 1, 3));
    return sealed(payload, version);
}

static void damage_changes_nothing_or_gives_a_sound_value(void **state)
{
    enum { ROUNDS = 10000 };
    struct kv_test *test = *state;
    struct random random;
    unsigned taken = 0;
    random_seed(&random, test_seed("kv_dump_test"));
    struct buffer held = dump(test);
    for (unsigned round = 0; round < ROUNDS; round++) {
        const char *answer = restore(test, damaged(bytes_of(test, SAMPLES[round % SAMPLE_COUNT].hex), &random),
                                     "0 REPLACE");
        if (strncmp(answer, BAD, strlen(BAD)) == 0) {
            assert_holds(test, held);
            continue;
        }
        assert_string_equal(answer, "+OK");
        taken++;
        (void)kv_test_run(test, "XINFO STREAM k FULL");
        (void)kv_test_run(test, "XAUTOCLAIM k g c 0 0");
        held = dump(test);
        if (held.size > 0)
            assert_string_equal(restore(test, held, "0 REPLACE"), "+OK");
        held = dump(test);
    }
    assert_in_range(taken, ROUNDS / 20, ROUNDS / 2);
}

static void options_are_as_in_redis(void **state)
{
    struct kv_test *test = *state;
    struct buffer payload = sealed(bytes_of(test, "01 01 0161"), 10), newer = sealed(bytes_of(test, "00 00"), 16);
    assert_string_equal(restore(test, newer, "0"), "-ERR DUMP payload version or checksum are wrong");
    assert_string_equal(restore(test, payload, "-1"), "-ERR Invalid TTL value, must be >= 0");
    assert_string_equal(restore(test, payload, "9223372036854775807"), "-ERR invalid expire time in 'restore' command");
    assert_string_equal(restore(test, payload, "0 IDLETIME 1 FREQ 1"), "-ERR syntax error");
    assert_string_equal(restore(test, payload, "0 FREQ 256"), "-ERR Invalid FREQ value, must be >= 0 and <= 255");
    assert_string_equal(restore(test, payload, "500 IDLETIME 70"), "+OK");
    expect(test, "OBJECT IDLETIME k", ":70|");
    expect(test, "PTTL k", ":500|");
    assert_string_equal(restore(test, newer, "x"), "-BUSYKEY Target key name already exists.");
    test->kv->settings[KV_POLICY] = POLICY_ALLKEYS_LFU;
    assert_string_equal(restore(test, payload, "0 REPLACE FREQ 99"), "+OK");
    expect(test, "OBJECT FREQ k", ":99|");
    assert_string_equal(restore(test, payload, "500 REPLACE ABSTTL"), "+OK");
    expect(test, "DUMP k", "_|");
    payload.data[3]++;
    assert_string_equal(restore(test, payload, "0"), "-ERR DUMP payload version or checksum are wrong");
}

static void what_unpacks_beyond_the_memory_is_refused(void **state)
{
    enum { ELEMENTS = 400, REPEATS = 1000 };
    (void)state;
    struct kv_test *test = kv_test_new(32 << 20, 0);
    struct buffer body = bytes_of(test, "01");
    struct rdb_writer writer = {.out = &body};
    rdb_write_length(&writer, ELEMENTS);
    for (unsigned element = 0; element < ELEMENTS; element++) {
        rdb_write_bytes(&writer, span_of("\xc3", 1));
        rdb_write_length(&writer, 2 + 3 * REPEATS);
        rdb_write_length(&writer, 1 + 264 * REPEATS);
        rdb_write_bytes(&writer, span_of("\0a", 2));
        for (unsigned i = 0; i < REPEATS; i++)
            rdb_write_bytes(&writer, span_of("\xe0\xff\0", 3));
    }
    body = sealed(body, 10);
    for (unsigned i = 0; i < 5; i++)
        assert_string_equal(restore(test, body, "0"), "-" KV_ERROR_MEMORY);
    expect(test, "RPUSH k a", ":1|");
    kv_test_free(test);
}

/* A string of 1 + 264 * `repeats` bytes. */
static struct buffer packed_string(struct kv_test *test, uint64_t repeats)
{
    struct buffer body = bytes_of(test, "00 c3");
    struct rdb_writer writer = {.out = &body};
    rdb_write_length(&writer, 2 + 3 * repeats);
    rdb_write_length(&writer, 1 + 264 * repeats);
    rdb_write_big_endian(&writer, 'a', 2);
    for (uint64_t i = 0; i < repeats; i++)
        rdb_write_big_endian(&writer, 0xe0ff00, 3);
    return sealed(body, RDB_VERSION_WRITTEN);
}

/* Nothing is stored, since the deadline has passed. A script could repeat this for minutes if it were free. */
static void unpacking_counts_as_work(void **state)
{
    enum { REPEATS = 1000, SIZE = 1 + 264 * REPEATS };
    struct kv_test *test = *state;
    struct buffer body = packed_string(test, REPEATS);
    assert_string_equal(restore(test, body, "1 ABSTTL"), "+OK");
    assert_true(test->usage.work > SIZE / KV_BYTES_A_STEP);
    test->level = LEVEL_REDIS_8;
    assert_string_equal(restore(test, body, "1 ABSTTL"), "+OK");
    assert_true(test->usage.work < SIZE / KV_BYTES_A_STEP);
}

/* If it paid for what it has not unpacked, a deferred RESTORE would keep its group busy by its own attempts. */
static void a_stopped_restore_says_why_and_pays_for_what_it_did(void **state)
{
    struct kv_test *test = *state;
    expect(test, "CONFIGURE script-max-steps 100000", "+OK|");
    assert_non_null(strstr(restore(test, packed_string(test, 40000), "0"), "-ERR the command took far more work"));
    assert_in_range(test->usage.work, 0, 1000);
    expect(test, "EXISTS k", ":0|");
}

static void a_stream_whose_counters_have_overflowed_is_restored(void **state)
{
    struct kv_test *test = *state;
    expect(test, "XGROUP CREATE k g 0 MKSTREAM", "+OK|");
    expect(test, "XSETID k 1-0 ENTRIESADDED 9223372036854775807", "+OK|");
    expect(test, "XADD k 2-0 a b", "$3|2-0|");
    (void)kv_test_run(test, "XREADGROUP GROUP g c STREAMS k >");
    struct buffer payload = dump(test), checkpoint = {.heap = test->other};
    kv_test_checkpoint(test, &checkpoint, 1000);
    assert_true(kv_test_restore(test, buffer_span(&checkpoint), 4096));
    assert_holds(test, payload);
    assert_string_equal(restore(test, payload, "0 REPLACE"), "+OK");
    assert_non_null(strstr(kv_test_run(test, "XINFO STREAM k"), "entries-added|:9223372036854775807|"));
    assert_non_null(strstr(kv_test_run(test, "XINFO GROUPS k"), "lag|:0|"));
    expect(test, "XACK k g 2-0", ":1|");
    test->level = LEVEL_REDIS_8;
    assert_string_equal(restore(test, payload, "0 REPLACE"), BAD);
}

static int start(void **state)
{
    *state = kv_test_start();
    return 0;
}

static int end(void **state)
{
    kv_test_free(*state);
    return 0;
}

/* A long value is sorted at its end, and only then is a repeat seen. */
static void a_long_value_must_not_repeat_a_name(void **)
{
    static const uint8_t tags[] = {RDB_SET, RDB_ZSET, RDB_HASH};
    struct kv_test *test = kv_test_start();
    for (unsigned round = 0; round < 2 * sizeof tags; round++) {
        enum { COUNT = 1000 };
        bool repeats = round % 2 == 0;
        struct buffer body = {.heap = test->other};
        struct rdb_writer writer = {.out = &body};
        rdb_write_unsigned(&writer, tags[round / 2], 1);
        rdb_write_length(&writer, COUNT);
        for (unsigned i = 0; i < COUNT; i++) {
            char name[16];
            snprintf(name, sizeof name, "m%u", repeats && i == COUNT - 1 ? COUNT / 2 : i);
            rdb_write_string(&writer, span_string(name));
            if (tags[round / 2] != RDB_SET) /* a score of 0, or an empty value */
                rdb_write_unsigned(&writer, 0, tags[round / 2] == RDB_ZSET ? 8 : 1);
        }
        assert_string_equal(restore(test, sealed(body, RDB_VERSION_WRITTEN), "0 REPLACE"),
                            repeats ? "-ERR Bad data format" : "+OK");
    }
    kv_test_free(test);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_encoding_is_read_and_written_again, start, end),
        cmocka_unit_test_setup_teardown(one_flaw_is_enough, start, end),
        cmocka_unit_test_setup_teardown(the_types_of_redis_8_are_checked, start, end),
        cmocka_unit_test_setup_teardown(what_is_new_needs_its_level, start, end),
        cmocka_unit_test_setup_teardown(damage_changes_nothing_or_gives_a_sound_value, start, end),
        cmocka_unit_test_setup_teardown(options_are_as_in_redis, start, end),
        cmocka_unit_test_setup_teardown(unpacking_counts_as_work, start, end),
        cmocka_unit_test_setup_teardown(a_stopped_restore_says_why_and_pays_for_what_it_did, start, end),
        cmocka_unit_test_setup_teardown(a_stream_whose_counters_have_overflowed_is_restored, start, end),
        cmocka_unit_test(a_long_value_must_not_repeat_a_name),
        cmocka_unit_test(what_unpacks_beyond_the_memory_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
