/* Listpacks and their forerunners (rdb_pack.h). */
#include "service/kv/dump/rdb_pack.h"

enum { PACK_END = 0xff, ZIP_LONG = 0xfe };

/* The first byte of an element, from which on it is of that kind; the number is that of the bits of size or value. */
enum {
    LISTPACK_STRING_6 = 0x80,
    LISTPACK_INTEGER_13 = 0xc0,
    LISTPACK_STRING_12 = 0xe0,
    LISTPACK_STRING_32 = 0xf0,
    LISTPACK_INTEGER_16,
    LISTPACK_INTEGER_24,
    LISTPACK_INTEGER_32,
    LISTPACK_INTEGER_64,
};
enum {
    ZIPLIST_STRING_32 = 0x80,
    ZIPLIST_INTEGER_16 = 0xc0,
    ZIPLIST_INTEGER_32 = 0xd0,
    ZIPLIST_INTEGER_64 = 0xe0,
    ZIPLIST_INTEGER_24 = 0xf0,
    ZIPLIST_ZERO,
    ZIPLIST_INTEGER_8 = 0xfe,
};

static const uint64_t COUNT_UNKNOWN = UINT64_MAX;

struct rdb_pack rdb_pack_open(struct span bytes, enum rdb_packing packing)
{
    struct rdb_pack pack = {.reader.rest = bytes, .packing = packing};
    struct rdb_reader *reader = &pack.reader;
    if (packing == PACK_INTSET) {
        uint64_t width = rdb_read_unsigned(reader, 4);
        pack.width = rdb_require(reader, width == 2 || width == 4 || width == 8) ? (unsigned)width : 1;
        pack.count = rdb_read_unsigned(reader, 4);
        return pack;
    }
    if (rdb_require(reader, bytes.size > 0 && bytes.data[bytes.size - 1] == PACK_END))
        reader->rest.size--;
    if (packing == PACK_ZIPMAP) {
        uint64_t pairs = rdb_read_unsigned(reader, 1);
        pack.count = pairs < ZIP_LONG ? 2 * pairs : COUNT_UNKNOWN;
        return pack;
    }
    rdb_require(reader, rdb_read_unsigned(reader, 4) == bytes.size);
    if (packing == PACK_ZIPLIST)
        pack.last_size = bytes.size - 1 - rdb_read_unsigned(reader, 4);
    uint64_t count = rdb_read_unsigned(reader, 2);
    pack.count = count < UINT16_MAX ? count : COUNT_UNKNOWN;
    return pack;
}

static struct span spell(struct rdb_pack *pack, int64_t number)
{
    char *digits = pack->digits[pack->taken % (sizeof pack->digits / sizeof pack->digits[0])];
    return span_of(digits, number_print_i64(digits, number));
}

static struct span listpack_element(struct rdb_pack *pack)
{
    struct rdb_reader *reader = &pack->reader;
    unsigned first = (unsigned)rdb_read_unsigned(reader, 1);
    if (first < LISTPACK_STRING_6)
        return spell(pack, first);
    if (first < LISTPACK_INTEGER_13)
        return rdb_read_bytes(reader, first - LISTPACK_STRING_6);
    if (first < LISTPACK_STRING_12) {
        int64_t bits = (int64_t)((first - LISTPACK_INTEGER_13) << 8 | rdb_read_unsigned(reader, 1));
        return spell(pack, bits < 1 << 12 ? bits : bits - (1 << 13));
    }
    if (first < LISTPACK_STRING_32)
        return rdb_read_bytes(reader, (first - LISTPACK_STRING_12) << 8 | rdb_read_unsigned(reader, 1));
    if (first == LISTPACK_STRING_32)
        return rdb_read_bytes(reader, rdb_read_unsigned(reader, 4));
    rdb_require(reader, first <= LISTPACK_INTEGER_64);
    return spell(pack, rdb_read_signed(reader, first < LISTPACK_INTEGER_64 ? first - LISTPACK_INTEGER_16 + 2 : 8));
}

/* Seven bits a byte, the highest first; all bytes but the first are marked. Redis 7.0 begins each form of three bytes
 * or more one size earlier than it must. */
static struct span backward_size(uint8_t out[5], uint64_t size, bool for_7)
{
    unsigned count = size < 1 << 7 ? 1 : 2;
    while (count > 1 && count < 5 && (size + for_7) >> 7 * count != 0)
        count++;
    for (unsigned i = 0; i < count; i++)
        out[i] = (uint8_t)((size >> 7 * (count - 1 - i) & 0x7f) | (i > 0 ? 0x80 : 0));
    return span_of(out, count);
}

static struct span listpack_next(struct rdb_pack *pack)
{
    struct rdb_reader *reader = &pack->reader;
    size_t before = reader->rest.size;
    struct span element = listpack_element(pack);
    uint64_t size = before - reader->rest.size, said = rdb_read_unsigned(reader, 1);
    while (said < size && !reader->failed)
        said = said << 7 | (rdb_read_unsigned(reader, 1) ^ 0x80);
    rdb_require(reader, said == size);
    return element;
}

static uint64_t zip_size(struct rdb_reader *reader)
{
    uint64_t first = rdb_read_unsigned(reader, 1);
    rdb_require(reader, first != PACK_END);
    return first < ZIP_LONG ? first : rdb_read_unsigned(reader, 4);
}

static struct span ziplist_element(struct rdb_pack *pack)
{
    struct rdb_reader *reader = &pack->reader;
    if (reader->rest.size > 0 && reader->rest.data[0] <= ZIPLIST_STRING_32)
        return rdb_read_bytes(reader, rdb_read_length(reader));
    int64_t first = (int64_t)rdb_read_unsigned(reader, 1);
    switch (first) {
    case ZIPLIST_INTEGER_8:
        return spell(pack, rdb_read_signed(reader, 1));
    case ZIPLIST_INTEGER_16:
        return spell(pack, rdb_read_signed(reader, 2));
    case ZIPLIST_INTEGER_24:
        return spell(pack, rdb_read_signed(reader, 3));
    case ZIPLIST_INTEGER_32:
        return spell(pack, rdb_read_signed(reader, 4));
    case ZIPLIST_INTEGER_64:
        return spell(pack, rdb_read_signed(reader, 8));
    }
    rdb_require(reader, first >= ZIPLIST_ZERO && first != PACK_END);
    return spell(pack, first - ZIPLIST_ZERO);
}

static struct span ziplist_next(struct rdb_pack *pack)
{
    size_t before = pack->reader.rest.size;
    rdb_require(&pack->reader, zip_size(&pack->reader) == pack->previous_size);
    struct span element = ziplist_element(pack);
    pack->previous_size = before - pack->reader.rest.size;
    return element;
}

static struct span zipmap_next(struct rdb_pack *pack)
{
    uint64_t size = zip_size(&pack->reader);
    uint64_t spare = pack->taken % 2 == 0 ? rdb_read_unsigned(&pack->reader, 1) : 0;
    struct span element = rdb_read_bytes(&pack->reader, size);
    (void)rdb_read_bytes(&pack->reader, spare);
    return element;
}

static struct span intset_next(struct rdb_pack *pack)
{
    int64_t number = rdb_read_signed(&pack->reader, pack->width);
    rdb_require(&pack->reader, pack->taken == 1 || number > pack->previous);
    pack->previous = number;
    return spell(pack, number);
}

struct span rdb_pack_next(struct rdb_pack *pack)
{
    pack->taken++;
    switch (pack->packing) {
    case PACK_LISTPACK:
        return listpack_next(pack);
    case PACK_ZIPLIST:
        return ziplist_next(pack);
    case PACK_ZIPMAP:
        return zipmap_next(pack);
    case PACK_INTSET:
        return intset_next(pack);
    case PACK_NONE:
        break;
    }
    return rdb_read_bytes(&pack->reader, pack->reader.rest.size);
}

int64_t rdb_pack_integer(struct rdb_pack *pack)
{
    int64_t number = 0;
    rdb_require(&pack->reader, number_parse_i64(rdb_pack_next(pack), &number));
    return number;
}

bool rdb_pack_whole(const struct rdb_pack *pack)
{
    return !pack->reader.failed && !rdb_pack_more(pack) && pack->previous_size == pack->last_size &&
           (pack->count == COUNT_UNKNOWN || pack->count == pack->taken);
}

struct rdb_packer rdb_packer_begin(struct rdb_writer *writer, bool for_7)
{
    struct rdb_packer packer = {.writer = writer, .begin = rdb_write_length_later(writer), .for_7 = for_7};
    rdb_write_unsigned(writer, 0, 4 + 2);
    return packer;
}

static void element_end(struct rdb_packer *packer, size_t begin)
{
    uint8_t bytes[5];
    rdb_write_bytes(packer->writer, backward_size(bytes, rdb_write_position(packer->writer) - begin, packer->for_7));
    packer->count++;
}

void rdb_packer_string(struct rdb_packer *packer, struct span string)
{
    size_t begin = rdb_write_position(packer->writer);
    if (string.size < 1 << 6)
        rdb_write_unsigned(packer->writer, LISTPACK_STRING_6 | string.size, 1);
    else
        rdb_write_unsigned(packer->writer, LISTPACK_STRING_32 | (uint64_t)string.size << 8, 1 + 4);
    rdb_write_bytes(packer->writer, string);
    element_end(packer, begin);
}

void rdb_packer_integer(struct rdb_packer *packer, uint64_t number)
{
    size_t begin = rdb_write_position(packer->writer);
    unsigned size = number < LISTPACK_STRING_6 ? 1 : number + (1 << 23) < 1 << 24 ? 3 : 8;
    if (size > 1)
        rdb_write_unsigned(packer->writer, size == 3 ? LISTPACK_INTEGER_24 : LISTPACK_INTEGER_64, 1);
    rdb_write_unsigned(packer->writer, number, size);
    element_end(packer, begin);
}

void rdb_packer_end(struct rdb_packer *packer)
{
    rdb_write_unsigned(packer->writer, PACK_END, 1);
    if (packer->writer->failed || packer->writer->out == NULL)
        return;
    struct buffer *out = packer->writer->out;
    rdb_write_length_at(packer->writer, packer->begin, out->size - packer->begin);
    store_u32(out->data + packer->begin, (uint32_t)(out->size - packer->begin));
    store_u16(out->data + packer->begin + 4, packer->count < UINT16_MAX ? (uint16_t)packer->count : UINT16_MAX);
}
