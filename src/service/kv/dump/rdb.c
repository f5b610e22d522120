/* The words of RDB (rdb.h). */
#include "service/kv/dump/rdb.h"

#include <isa-l/crc64.h>
#include <liblzf/lzf.h>

#include "base/number.h"
#include "base/vector_state.h"

enum {
    LENGTH_14 = 0x40,
    LENGTH_32 = 0x80,
    LENGTH_64,
    STRING_INTEGER = 0xc0,
    STRING_LZF = 0xc3,
    LZF_GROWTH_MAX = 88, /* three bytes repeat 264 */
};

uint64_t rdb_checksum(uint64_t seed, struct span bytes)
{
    /* ISA-L inverts before and after, Redis does not. */
    uint64_t crc = ~crc64_jones_refl(~seed, bytes.data, bytes.size);
    vector_state_clean();
    return crc;
}

bool rdb_open_payload(struct span payload, struct rdb_reader *out)
{
    *out = (struct rdb_reader){0};
    if (payload.size < RDB_TRAILER_SIZE)
        return false;
    size_t summed = payload.size - sizeof(uint64_t);
    out->rest = span_of(payload.data, payload.size - RDB_TRAILER_SIZE);
    out->version = load_u16(payload.data + out->rest.size);
    uint64_t checksum = load_u64(payload.data + summed);
    if (checksum == 0 && out->version == RDB_VERSION_TEMPLATES) /* Redis 8.10 leaves it out in what it propagates */
        return true;
    return rdb_version_is_known(out->version) && checksum == rdb_checksum(0, span_of(payload.data, summed));
}

bool rdb_require(struct rdb_reader *reader, bool holds)
{
    if (!holds) {
        reader->failed = true;
        reader->rest.size = 0;
    }
    return !reader->failed;
}

struct span rdb_read_bytes(struct rdb_reader *reader, uint64_t size)
{
    reader->cut |= !reader->failed && size > reader->rest.size;
    if (!rdb_require(reader, size <= reader->rest.size) || size == 0)
        return span_string("");
    struct span bytes = span_of(reader->rest.data, size);
    reader->rest = span_of(bytes.data + size, reader->rest.size - size);
    return bytes;
}

uint64_t rdb_read_unsigned(struct rdb_reader *reader, unsigned size)
{
    struct span bytes = rdb_read_bytes(reader, size);
    uint64_t number = 0;
    for (size_t i = 0; i < bytes.size; i++)
        number |= (uint64_t)bytes.data[i] << 8 * i;
    return number;
}

int64_t rdb_read_signed(struct rdb_reader *reader, unsigned size)
{
    uint64_t sign = UINT64_C(1) << (8 * size - 1);
    return (int64_t)((rdb_read_unsigned(reader, size) ^ sign) - sign);
}

uint64_t rdb_read_big_endian(struct rdb_reader *reader, unsigned size)
{
    return __builtin_bswap64(rdb_read_unsigned(reader, size)) >> (64 - 8 * size);
}

static uint64_t length_from(struct rdb_reader *reader, uint64_t first)
{
    if (first < LENGTH_14)
        return first;
    if (first < LENGTH_32)
        return (first - LENGTH_14) << 8 | rdb_read_unsigned(reader, 1);
    rdb_require(reader, first <= LENGTH_64);
    return rdb_read_big_endian(reader, first == LENGTH_32 ? 4 : 8);
}

uint64_t rdb_read_length(struct rdb_reader *reader)
{
    return length_from(reader, rdb_read_unsigned(reader, 1));
}

/* Returns the size that the bytes claim to unpack to, if they can; else 0. */
static uint64_t read_packed(struct rdb_reader *reader, struct span *packed)
{
    uint64_t packed_size = rdb_read_length(reader);
    uint64_t size = rdb_read_length(reader);
    *packed = rdb_read_bytes(reader, packed_size);
    return size <= LZF_GROWTH_MAX * packed->size && size <= RDB_STRING_SIZE_MAX && packed_size <= UINT32_MAX ? size : 0;
}

uint64_t rdb_unpacked_size(struct rdb_reader reader)
{
    struct span packed;
    return rdb_read_unsigned(&reader, 1) == STRING_LZF ? read_packed(&reader, &packed) : 0;
}

static bool unpack(struct rdb_reader *reader, struct buffer *out)
{
    struct span packed;
    uint64_t size = read_packed(reader, &packed);
    if (size == 0)
        return false;
    uint8_t *to = buffer_grow(out, size);
    return to != NULL && lzf_decompress(packed.data, (unsigned)packed.size, to, (unsigned)size) == size;
}

static bool spell(int64_t number, struct buffer *out)
{
    char digits[NUMBER_INTEGER_SIZE_MAX];
    return buffer_append(out, digits, number_print_i64(digits, number));
}

struct span rdb_read_string(struct rdb_reader *reader, struct buffer *scratch)
{
    uint64_t first = rdb_read_unsigned(reader, 1);
    if (first < STRING_INTEGER || first > STRING_LZF)
        return rdb_read_bytes(reader, length_from(reader, first));
    buffer_clear(scratch);
    bool made = first == STRING_LZF ? unpack(reader, scratch)
                                    : spell(rdb_read_signed(reader, 1u << (first - STRING_INTEGER)), scratch);
    return rdb_require(reader, made) ? buffer_span(scratch) : span_string("");
}

void rdb_skip_string(struct rdb_reader *reader)
{
    struct span packed;
    uint64_t first = rdb_read_unsigned(reader, 1);
    if (first == STRING_LZF)
        (void)read_packed(reader, &packed);
    else if (first >= STRING_INTEGER && first < STRING_LZF)
        (void)rdb_read_bytes(reader, 1u << (first - STRING_INTEGER));
    else
        (void)rdb_read_bytes(reader, length_from(reader, first));
}

/* Appends so many bytes, and eight more may be written. NULL: they are only counted, or there is no room. */
static inline uint8_t *extend(struct rdb_writer *writer, size_t size)
{
    struct buffer *out = writer->out;
    if (out != NULL && writer->size_max != 0 && out->size + size > writer->size_max) {
        writer->counted = out->size;
        writer->out = out = NULL;
    }
    if (out == NULL) {
        writer->counted += size;
        return NULL;
    }
    uint8_t *at = writer->failed ? NULL : buffer_grow(out, size + sizeof(uint64_t));
    writer->failed = at == NULL;
    out->size -= at != NULL ? sizeof(uint64_t) : 0;
    return at;
}

void rdb_write_bytes(struct rdb_writer *writer, struct span bytes)
{
    uint8_t *at = extend(writer, bytes.size);
    if (at != NULL && bytes.size > 0)
        memcpy(at, bytes.data, bytes.size);
}

void rdb_write_unsigned(struct rdb_writer *writer, uint64_t number, unsigned size)
{
    uint8_t *at = extend(writer, size);
    if (at != NULL)
        store_u64(at, number);
}

void rdb_write_big_endian(struct rdb_writer *writer, uint64_t number, unsigned size)
{
    rdb_write_unsigned(writer, __builtin_bswap64(number) >> (64 - 8 * size), size);
}

void rdb_write_length(struct rdb_writer *writer, uint64_t length)
{
    if (length < 1 << 6) {
        rdb_write_unsigned(writer, length, 1);
    } else if (length < 1 << 14) {
        rdb_write_big_endian(writer, LENGTH_14 << 8 | length, 2);
    } else {
        rdb_write_unsigned(writer, length <= UINT32_MAX ? LENGTH_32 : LENGTH_64, 1);
        rdb_write_big_endian(writer, length, length <= UINT32_MAX ? 4 : 8);
    }
}

size_t rdb_write_length_later(struct rdb_writer *writer)
{
    rdb_write_length(writer, UINT32_MAX);
    return rdb_write_position(writer);
}

void rdb_write_length_at(struct rdb_writer *writer, size_t behind, uint64_t length)
{
    if (!writer->failed && writer->out != NULL)
        store_u32(writer->out->data + behind - 4, __builtin_bswap32((uint32_t)length));
}

void rdb_write_string(struct rdb_writer *writer, struct span string)
{
    rdb_write_length(writer, string.size);
    rdb_write_bytes(writer, string);
}

void rdb_write_trailer(struct rdb_writer *writer, size_t begin, unsigned version)
{
    rdb_write_unsigned(writer, version, 2);
    if (writer->out == NULL)
        rdb_write_unsigned(writer, 0, 8);
    else if (!writer->failed)
        rdb_write_unsigned(writer, rdb_checksum(0, span_of(writer->out->data + begin, writer->out->size - begin)), 8);
}
