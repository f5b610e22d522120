/* Strings, lists, sets, sorted sets and hashes of RDB (rdb_value.h). */
#include "service/kv/dump/rdb_value.h"

#include "service/kv/dump/rdb_pack.h"
#include "service/kv/dump/rdb_stream.h"

static const struct encoding {
    enum kv_type type;
    enum rdb_packing packing;
    bool counted; /* a length says how many parts, or packs, follow; else there is one */
} ENCODINGS[] = {
    [RDB_STRING] = {TYPE_STRING, PACK_NONE, false},
    [RDB_LIST] = {TYPE_LIST, PACK_NONE, true},
    [RDB_LIST_ZIPLIST] = {TYPE_LIST, PACK_ZIPLIST, false},
    [RDB_LIST_ZIPLISTS] = {TYPE_LIST, PACK_ZIPLIST, true},
    [RDB_LIST_LISTPACKS] = {TYPE_LIST, PACK_LISTPACK, true},
    [RDB_SET] = {TYPE_SET, PACK_NONE, true},
    [RDB_SET_INTSET] = {TYPE_SET, PACK_INTSET, false},
    [RDB_SET_LISTPACK] = {TYPE_SET, PACK_LISTPACK, false},
    [RDB_ZSET_TEXT] = {TYPE_ZSET, PACK_NONE, true},
    [RDB_ZSET] = {TYPE_ZSET, PACK_NONE, true},
    [RDB_ZSET_ZIPLIST] = {TYPE_ZSET, PACK_ZIPLIST, false},
    [RDB_ZSET_LISTPACK] = {TYPE_ZSET, PACK_LISTPACK, false},
    [RDB_HASH] = {TYPE_HASH, PACK_NONE, true},
    [RDB_HASH_ZIPMAP] = {TYPE_HASH, PACK_ZIPMAP, false},
    [RDB_HASH_ZIPLIST] = {TYPE_HASH, PACK_ZIPLIST, false},
    [RDB_HASH_LISTPACK] = {TYPE_HASH, PACK_LISTPACK, false},
    [RDB_HASH_TIMED] = {TYPE_HASH, PACK_NONE, true},
    [RDB_HASH_TIMED_LISTPACK_DRAFT] = {TYPE_HASH, PACK_LISTPACK, false},
    [RDB_HASH_DELAYS] = {TYPE_HASH, PACK_NONE, true},
    [RDB_HASH_TIMED_LISTPACK] = {TYPE_HASH, PACK_LISTPACK, false},
    [RDB_STREAM_1] = {TYPE_STREAM, PACK_LISTPACK, true},
    [RDB_STREAM_2] = {TYPE_STREAM, PACK_LISTPACK, true},
    [RDB_STREAM_3] = {TYPE_STREAM, PACK_LISTPACK, true},
    [RDB_STREAM_4] = {TYPE_STREAM, PACK_LISTPACK, true},
    [RDB_STREAM_5] = {TYPE_STREAM, PACK_LISTPACK, true},
    [RDB_HASH_TEMPLATE_LISTPACK] = {TYPE_HASH, PACK_LISTPACK, false},
    [RDB_HASH_TEMPLATE] = {TYPE_HASH, PACK_NONE, false},
};

static bool is_in_version(unsigned tag, unsigned version)
{
    if (rdb_version_is_of_valkey(version))
        return tag <= RDB_HASH_TIMED;
    if (rdb_includes_template(tag))
        return version >= RDB_VERSION_TEMPLATES;
    return tag < RDB_HASH_TIMED || version >= (tag == RDB_STREAM_5   ? RDB_VERSION_ARRAYS
                                               : tag == RDB_STREAM_4 ? RDB_VERSION_IDMP
                                                                     : RDB_VERSION_FIELDS);
}

enum kv_type rdb_type_of(unsigned tag, unsigned version)
{
    if (tag >= sizeof ENCODINGS / sizeof ENCODINGS[0] || (tag != RDB_STRING && ENCODINGS[tag].type == TYPE_STRING))
        return TYPE_COUNT;
    return is_in_version(tag, version) ? ENCODINGS[tag].type : TYPE_COUNT;
}

bool rdb_reading_afford(struct rdb_reading *reading, uint64_t bytes)
{
    const struct rdb_visitor *visitor = reading->visitor;
    return !reading->reader->failed && rdb_require(reading->reader, bytes == 0 || visitor->afford == NULL ||
                                                                        visitor->afford(visitor->context, bytes));
}

struct span rdb_reading_string(struct rdb_reading *reading, struct buffer *scratch)
{
    rdb_reading_afford(reading, rdb_unpacked_size(*reading->reader));
    return rdb_read_string(reading->reader, scratch);
}

void rdb_reading_visit(struct rdb_reading *reading, const struct rdb_part *part)
{
    if (!reading->reader->failed)
        rdb_require(reading->reader, reading->visitor->visit(reading->visitor->context, part));
}

static struct rdb_part part_of(unsigned tag, struct span name)
{
    static const enum rdb_part_kind kinds[TYPE_COUNT] = {
        [TYPE_STRING] = PART_STRING, [TYPE_LIST] = PART_ELEMENT, [TYPE_SET] = PART_MEMBER,
        [TYPE_ZSET] = PART_SCORED,   [TYPE_HASH] = PART_FIELD,
    };
    return (struct rdb_part){.kind = kinds[ENCODINGS[tag].type], .name = name, .deadline_ms = KV_NEVER};
}

static double score_of(struct rdb_reader *reader, struct span text)
{
    double score = 0;
    rdb_require(reader, number_parse_double(text, &score));
    return score;
}

static double read_score(struct rdb_reader *reader, unsigned tag)
{
    enum { SIZE_NAN = 253, SIZE_INFINITY, SIZE_MINUS_INFINITY };
    if (tag == RDB_ZSET) {
        uint64_t bits = rdb_read_unsigned(reader, 8);
        double score;
        memcpy(&score, &bits, sizeof score);
        rdb_require(reader, !__builtin_isnan(score));
        return score;
    }
    uint64_t size = rdb_read_unsigned(reader, 1);
    if (size >= SIZE_INFINITY)
        return size == SIZE_INFINITY ? __builtin_inf() : -__builtin_inf();
    rdb_require(reader, size != SIZE_NAN);
    return score_of(reader, rdb_read_bytes(reader, size));
}

static int64_t deadline_of(struct rdb_reader *reader, int64_t said_ms, int64_t never)
{
    rdb_require(reader, said_ms >= never);
    return said_ms == never ? KV_NEVER : said_ms;
}

static void read_part(struct rdb_reading *reading, uint64_t earliest_ms)
{
    struct rdb_reader *reader = reading->reader;
    bool timed = rdb_fields_expire(reading->tag), of_valkey = rdb_version_is_of_valkey(reader->version);
    uint64_t delay_ms = timed && !of_valkey ? rdb_read_length(reader) : 0; /* 1 is the earliest */
    struct rdb_part part = part_of(reading->tag, rdb_reading_string(reading, &reading->first));
    if (part.kind == PART_SCORED)
        part.score = read_score(reader, reading->tag);
    if (part.kind == PART_FIELD)
        part.value = rdb_reading_string(reading, &reading->second);
    if (timed && of_valkey)
        part.deadline_ms = deadline_of(reader, rdb_read_signed(reader, 8), -1);
    if (delay_ms != 0)
        part.deadline_ms = deadline_of(reader, (int64_t)(earliest_ms + delay_ms - 1), 0);
    rdb_reading_visit(reading, &part);
}

static void read_pack(struct rdb_reading *reading, enum rdb_packing packing)
{
    struct rdb_pack pack = rdb_pack_open(rdb_reading_string(reading, &reading->first), packing);
    while (rdb_pack_more(&pack) && !reading->reader->failed) {
        struct rdb_part part = part_of(reading->tag, rdb_pack_next(&pack));
        if (part.kind == PART_SCORED)
            part.score = score_of(&pack.reader, rdb_pack_next(&pack));
        if (part.kind == PART_FIELD)
            part.value = rdb_pack_next(&pack);
        if (rdb_fields_expire(reading->tag))
            part.deadline_ms = deadline_of(&pack.reader, rdb_pack_integer(&pack), 0);
        if (!pack.reader.failed)
            rdb_reading_visit(reading, &part);
    }
    rdb_require(reading->reader, rdb_pack_whole(&pack));
}

/* A large element of a list stands alone between the packs. */
static enum rdb_packing read_packing(struct rdb_reader *reader, unsigned tag)
{
    enum { ALONE = 1, PACKED };
    uint64_t form = tag == RDB_LIST_LISTPACKS ? rdb_read_length(reader) : PACKED;
    rdb_require(reader, form == ALONE || form == PACKED);
    return form == PACKED ? ENCODINGS[tag].packing : PACK_NONE;
}

static void read_parts(struct rdb_reading *reading)
{
    struct rdb_reader *reader = reading->reader;
    /* Where no earliest deadline is written, the fields have absolute times, which are delays from 1. */
    uint64_t earliest_ms = reading->tag >= RDB_HASH_DELAYS ? rdb_read_unsigned(reader, 8) : 1;
    uint64_t count = ENCODINGS[reading->tag].counted ? rdb_read_length(reader) : 1;
    for (; count > 0 && !reader->failed; count--) {
        enum rdb_packing packing = read_packing(reader, reading->tag);
        if (packing == PACK_NONE)
            read_part(reading, earliest_ms);
        else
            read_pack(reading, packing);
    }
}

/* The names of a template: a listpack, or so many strings. */
struct names {
    struct rdb_reading *reading;
    bool is_packed;
    struct rdb_pack pack;
    struct rdb_reader strings;
    uint64_t left;
};

static struct names names_open(struct rdb_reading *reading, bool is_packed, uint64_t count)
{
    struct names names = {.reading = reading, .is_packed = is_packed, .strings = *reading->reader, .left = count};
    if (is_packed)
        names.pack = rdb_pack_open(rdb_reading_string(reading, &reading->first), PACK_LISTPACK);
    for (; count > 0 && !reading->reader->failed; count--)
        rdb_skip_string(reading->reader);
    return names;
}

static bool names_more(const struct names *names)
{
    return names->is_packed ? rdb_pack_more(&names->pack) : names->left > 0;
}

static struct span names_next(struct names *names)
{
    struct rdb_reader *reader = names->is_packed ? &names->pack.reader : &names->strings;
    struct span string = {0};
    names->left--;
    if (names->is_packed)
        string = rdb_pack_next(&names->pack);
    else if (rdb_reading_afford(names->reading, rdb_unpacked_size(*reader)))
        string = rdb_read_string(reader, &names->reading->first);
    rdb_require(names->reading->reader, !reader->failed);
    return string;
}

static void read_template_hash(struct rdb_reading *reading)
{
    enum { NAMES_PACKED, NAMES_COUNTED };
    struct rdb_reader *reader = reading->reader;
    uint64_t form = rdb_read_length(reader), count = form == NAMES_COUNTED ? rdb_read_length(reader) : 0;
    rdb_require(reader, form <= NAMES_COUNTED);
    struct names names = names_open(reading, form == NAMES_PACKED, count);
    bool is_packed = reading->tag == RDB_HASH_TEMPLATE_LISTPACK;
    struct rdb_pack values = {0};
    if (is_packed) {
        values = rdb_pack_open(rdb_reading_string(reading, &reading->second), PACK_LISTPACK);
        (void)rdb_pack_integer(&values);
    }
    while (names_more(&names) && !reader->failed) {
        struct rdb_part part = part_of(reading->tag, names_next(&names));
        part.value = is_packed ? rdb_pack_next(&values) : rdb_reading_string(reading, &reading->second);
        rdb_require(reader, !values.reader.failed);
        rdb_reading_visit(reading, &part);
    }
    rdb_require(reader, (!names.is_packed || rdb_pack_whole(&names.pack)) && (!is_packed || rdb_pack_whole(&values)));
}

bool rdb_read_value(struct rdb_reader *reader, unsigned tag, const struct rdb_visitor *visitor)
{
    enum kv_type type = rdb_type_of(tag, reader->version);
    if (!rdb_require(reader, type != TYPE_COUNT))
        return false;
    struct rdb_reading reading = {.reader = reader, .visitor = visitor, .tag = tag};
    buffer_init(&reading.first, visitor->heap);
    buffer_init(&reading.second, visitor->heap);
    if (type == TYPE_STREAM)
        rdb_read_stream(&reading);
    else if (rdb_includes_template(tag))
        read_template_hash(&reading);
    else
        read_parts(&reading);
    buffer_free(&reading.first);
    buffer_free(&reading.second);
    return !reader->failed;
}
