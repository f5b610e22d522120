/* Checkpoints beside the log: the format.
 *
 * FILES. "checkpoint-<group>-<index, 20 digits>", with ".tmp" behind while it is being written. The two youngest of a
 * group are kept: if the youngest cannot be read any more, the one before it serves where the log still reaches back
 * so far, which the caller sees from keep_from. Those two may have the same base, so the two youngest whole ones are
 * kept as well, which the youngest head names.
 *
 * FILE. A head of one block, then the content in frames of 64 KiB: u32 crc, u32 size, u64 number, and 65520 bytes of
 * content (fewer in the last frame, which ends with zeros at a whole block). So any piece can be verified alone before
 * it is served to a peer. The CRC covers all of the frame's bytes behind it and is seeded with group, index and node,
 * so that a frame of another file, or at another place, is not taken for this one's.
 *
 *   head: 0 u32 crc of the rest of the block    4 u16 version    6 u16 origin    8 u64 magic "LKCHECKP"
 *        16 u32 group  20 u32 node  24 u64 cluster  32 u64 index  40 u64 keep_from
 *        48 u64 part size  56 u64 table size  64 u64 size  72 u64 digest  80 4 u64 seal
 *       112 u64 spare index  120 u64 index, 128 u64 size and 136 u64 digest of the base
 *       144 u64 size of the annex  152 u64 offset and 160 u64 size of its list, then zeros
 *
 * INCREMENTS have a head of version 2, and whole checkpoints one of version 1. An increment's content is its own
 * frames, all of them full, followed by the entire content of its base; size and digest are those of all that. So it is
 * read, sent to a peer and stored there like any other content. What is not to be loaded, the filling of the last frame
 * and the base's part and table, is announced by its length (contract/service.h). Since frames stay frames, the digest
 * follows from the hashes of the base's frames, without reading them.
 *
 * ANNEX. A whole checkpoint that has places of cold values has a head of version 3. Its content is its own frames, all
 * of them full, followed by the frames of the value files that it lists (value_format.h). So a start reads only the
 * file itself, and a backup gets the values without knowing of this. The list has the hashes of those frames. A peer
 * stores the value files as such again (checkpoint_copy.h).
 *
 * ORIGIN. Only the node that writes a file knows whether its content came from a peer: the content is the same bytes
 * then, and may even be the node's own from before its disk was lost. 1: taken here; 2: adopted; 0: not told, as builds
 * wrote it that know of no origin, and that read over it.
 *
 * WRITING (checkpoint_write.c). Frames, then the head, into the temporary name; one sync; all of it is read back and
 * compared with its CRCs, a bounded part at a time; then the file gets its name. So a file with a final name was whole
 * and durable once, whatever happened to it later, and a crash in between leaves a temporary file, which is removed.
 *
 * DIGEST. Over the content frame by frame, its size and the index. It identifies these bytes. Two members that applied
 * the same commands write the same service pieces, but each its own part; so their digests differ unless the parts are
 * equal, and a checkpoint that was adopted from a peer keeps the peer's digest. It is not cryptographic.
 *
 * SEAL. SHA-256 over the content, then u64 size, part size, table size and index; all zero where none was asked for.
 * Who has it from those whom it believes may take the checkpoint from anybody: neither the bytes nor where the part and
 * the table end can be others. */
#include "storage/checkpoint_internal.h"
#include "storage/checkpoint_point.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/crc32c.h"
#include "base/error.h"
#include "base/hash.h"
#include "base/number.h"

#define HEAD_MAGIC UINT64_C(0x504b434548434b4c)

enum { VERSION_WHOLE = 1, VERSION_INCREMENT = 2, VERSION_ANNEXED = 3, INDEX_DIGITS = 20, KEPT_YOUNGEST = 2 };
enum { ORIGIN_UNTOLD, ORIGIN_OWN, ORIGIN_ADOPTED };

size_t checkpoint_frame_size(size_t content)
{
    size_t size = FRAME_HEADER_SIZE + content;
    return (size + DISK_ALIGNMENT - 1) / DISK_ALIGNMENT * DISK_ALIGNMENT;
}

uint64_t checkpoint_frame_offset(uint64_t frame)
{
    return FILE_HEAD_SIZE + frame * FRAME_SIZE;
}

uint64_t checkpoint_frames_size(uint64_t content)
{
    uint64_t size = content / FRAME_CONTENT * FRAME_SIZE;
    size_t last = (size_t)(content % FRAME_CONTENT);
    return size + (last == 0 ? 0 : checkpoint_frame_size(last));
}

uint32_t checkpoint_seed(const struct checkpoint_head *head)
{
    return (uint32_t)hash_mix(hash_mix(head->cluster, head->index), (uint64_t)head->group << 32 | head->node);
}

void checkpoint_frame_seal(uint8_t *frame, uint32_t seed, uint64_t number, size_t content)
{
    size_t used = FRAME_HEADER_SIZE + content;
    store_u32(frame + 4, (uint32_t)content);
    store_u64(frame + 8, number);
    memset(frame + used, 0, checkpoint_frame_size(content) - used);
    store_u32(frame, crc32c(seed, frame + 4, used - 4));
}

int checkpoint_frame_check(const uint8_t *frame, uint32_t seed, uint64_t number, size_t content)
{
    if (load_u32(frame + 4) != content || load_u64(frame + 8) != number)
        return ERROR_CORRUPT;
    return load_u32(frame) == crc32c(seed, frame + 4, FRAME_HEADER_SIZE + content - 4) ? OK : ERROR_CORRUPT;
}

uint64_t checkpoint_frame_hash(const uint8_t *content, size_t size)
{
    static const uint64_t key[2] = {UINT64_C(0x6c6f636b73746570), UINT64_C(0x636865636b706f69)};
    return hash_keyed(key, content, size);
}

uint64_t checkpoint_digest_add(uint64_t digest, const uint8_t *content, size_t size)
{
    return hash_mix(digest, checkpoint_frame_hash(content, size));
}

uint64_t checkpoint_digest_close(uint64_t digest, const struct checkpoint_head *head)
{
    digest = hash_mix(hash_mix(digest, head->size), head->index);
    return digest == 0 ? 1 : digest; /* 0 means "not known" */
}

void checkpoint_seal_close(struct sha256 *sha, struct checkpoint_head *head)
{
    uint8_t sizes[32], digest[SHA256_SIZE];
    store_u64(sizes, head->size);
    store_u64(sizes + 8, head->part_size);
    store_u64(sizes + 16, head->table_size);
    store_u64(sizes + 24, head->index);
    sha256_add(sha, sizes, sizeof sizes);
    sha256_end(sha, digest);
    head->seal.size = head->size;
    for (size_t i = 0; i < 4; i++)
        head->seal.digest[i] = load_u64(digest + 8 * i);
}

static uint16_t origin_encode(enum part_origin origin)
{
    switch (origin) {
    case PART_OWN:
        return ORIGIN_OWN;
    case PART_GIVEN:
    case PART_ADOPTED:
        return ORIGIN_ADOPTED;
    case PART_UNTOLD:
        break;
    }
    return ORIGIN_UNTOLD;
}

static enum part_origin origin_decode(uint16_t told)
{
    return told == ORIGIN_OWN ? PART_OWN : told == ORIGIN_ADOPTED ? PART_ADOPTED : PART_UNTOLD;
}

void checkpoint_head_encode(const struct checkpoint_head *head, uint8_t out[FILE_HEAD_SIZE])
{
    memset(out, 0, FILE_HEAD_SIZE);
    store_u16(out + 4, head->base.index != 0   ? VERSION_INCREMENT
                       : head->annex.size != 0 ? VERSION_ANNEXED
                                               : VERSION_WHOLE);
    store_u16(out + 6, origin_encode(head->origin));
    store_u64(out + 8, HEAD_MAGIC);
    store_u32(out + 16, head->group);
    store_u32(out + 20, head->node);
    store_u64(out + 24, head->cluster);
    store_u64(out + 32, head->index);
    store_u64(out + 40, head->keep_from);
    store_u64(out + 48, head->part_size);
    store_u64(out + 56, head->table_size);
    store_u64(out + 64, head->size);
    store_u64(out + 72, head->digest);
    for (size_t i = 0; i < 4; i++)
        store_u64(out + 80 + 8 * i, head->sealed ? head->seal.digest[i] : 0);
    store_u64(out + 112, head->spare_index);
    store_u64(out + 120, head->base.index);
    store_u64(out + 128, head->base.size);
    store_u64(out + 136, head->base.digest);
    store_u64(out + 144, head->annex.size);
    store_u64(out + 152, head->annex.list_at);
    store_u64(out + 160, head->annex.list_size);
    store_u32(out, crc32c(0, out + 4, FILE_HEAD_SIZE - 4));
}

static bool base_is_sane(const struct checkpoint_head *head, uint16_t version)
{
    if (version != VERSION_INCREMENT)
        return head->base.index == 0 && head->base.size == 0;
    return head->base.index > 0 && head->base.index < head->index && head->base.size < head->size &&
           checkpoint_own_size(head) % FRAME_CONTENT == 0;
}

static bool annex_is_sane(const struct checkpoint_head *head, uint16_t version)
{
    if (version != VERSION_ANNEXED)
        return head->annex.size == 0 && head->annex.list_size == 0;
    uint64_t own = checkpoint_own_size(head);
    return head->annex.size > 0 && head->annex.size < head->size && head->size % FRAME_CONTENT == 0 &&
           own % FRAME_CONTENT == 0 && head->annex.list_size <= own &&
           head->annex.list_at <= own - head->annex.list_size;
}

int checkpoint_head_decode(const uint8_t in[FILE_HEAD_SIZE], struct checkpoint_head *out)
{
    if (load_u64(in + 8) != HEAD_MAGIC || load_u32(in) != crc32c(0, in + 4, FILE_HEAD_SIZE - 4))
        return ERROR_CORRUPT;
    uint16_t version = load_u16(in + 4);
    if (version < VERSION_WHOLE || version > VERSION_ANNEXED)
        return ERROR_VERSION;
    *out = (struct checkpoint_head){
        .group = load_u32(in + 16),
        .node = load_u32(in + 20),
        .cluster = load_u64(in + 24),
        .index = load_u64(in + 32),
        .keep_from = load_u64(in + 40),
        .part_size = load_u64(in + 48),
        .table_size = load_u64(in + 56),
        .size = load_u64(in + 64),
        .digest = load_u64(in + 72),
        .origin = origin_decode(load_u16(in + 6)),
        .spare_index = load_u64(in + 112),
        .base = {load_u64(in + 120), load_u64(in + 128), load_u64(in + 136)},
        .annex = {load_u64(in + 144), load_u64(in + 152), load_u64(in + 160)},
    };
    uint64_t any = 0;
    for (size_t i = 0; i < 4; i++)
        any |= out->seal.digest[i] = load_u64(in + 80 + 8 * i);
    out->sealed = any != 0;
    out->seal.size = out->sealed ? out->size : 0;
    bool sane = out->size <= UINT64_MAX / 4 && out->part_size <= out->size &&
                out->table_size <= out->size - out->part_size;
    return sane && base_is_sane(out, version) && annex_is_sane(out, version) ? OK : ERROR_CORRUPT;
}

static uint64_t whole_index(const struct checkpoint_head *head)
{
    return head->base.index != 0 ? head->base.index : head->index;
}

void checkpoint_follow(struct checkpoint_head *head, const struct checkpoint_head *previous)
{
    head->spare_index = whole_index(head) == whole_index(previous) ? previous->spare_index : whole_index(previous);
}

bool checkpoint_is_kept(const struct checkpoint_head *youngest, uint32_t place, uint64_t index)
{
    return place < KEPT_YOUNGEST || (index != 0 && (index == youngest->base.index || index == youngest->spare_index));
}

/* Returns the size, without a zero. */
static size_t print_group(char out[NUMBER_INTEGER_SIZE_MAX], uint32_t group)
{
    static const char point[] = "point";
    if (group != CHECKPOINT_POINT_GROUP)
        return number_print_u64(out, group);
    memcpy(out, point, sizeof point);
    return sizeof point - 1;
}

void checkpoint_name(char out[DISK_NAME_SIZE_MAX], uint32_t group, uint64_t index, bool temporary)
{
    char number[NUMBER_INTEGER_SIZE_MAX];
    int size = (int)print_group(number, group);
    (void)snprintf(out, DISK_NAME_SIZE_MAX, "checkpoint-%.*s-%020" PRIu64 "%s", size, number, index,
                   temporary ? ".tmp" : "");
}

bool checkpoint_name_parse(const char *name, uint32_t group, uint64_t *index, bool *temporary)
{
    static const char kind[] = "checkpoint-";
    char number[NUMBER_INTEGER_SIZE_MAX];
    size_t size = print_group(number, group);
    if (strncmp(name, kind, sizeof kind - 1) != 0)
        return false;
    name += sizeof kind - 1;
    if (strncmp(name, number, size) != 0 || name[size] != '-')
        return false;
    const char *digits = name + size + 1;
    *index = 0;
    for (int i = 0; i < INDEX_DIGITS; i++) {
        unsigned digit = (unsigned)(digits[i] - '0');
        if (digits[i] < '0' || digits[i] > '9' || *index > (UINT64_MAX - digit) / 10)
            return false;
        *index = *index * 10 + digit;
    }
    *temporary = strcmp(digits + INDEX_DIGITS, ".tmp") == 0;
    return *temporary || digits[INDEX_DIGITS] == '\0';
}

struct index_visit {
    uint32_t group;
    bool temporary;
    uint64_t *out;
    uint32_t size, count;
};

/* Keeps the youngest `size` of the indexes, youngest first. */
static void name_visit(void *context, const char *name)
{
    struct index_visit *visit = context;
    uint64_t index;
    bool temporary;
    if (!checkpoint_name_parse(name, visit->group, &index, &temporary) || temporary != visit->temporary)
        return;
    uint32_t held = visit->count < visit->size ? visit->count : visit->size;
    uint32_t place = 0;
    while (place < held && visit->out[place] > index)
        place++;
    visit->count++;
    if (place == visit->size)
        return;
    for (uint32_t i = held < visit->size ? held : visit->size - 1; i > place; i--)
        visit->out[i] = visit->out[i - 1];
    visit->out[place] = index;
}

int checkpoint_indexes(struct disk *disk, uint32_t group, bool temporary, uint64_t *out, uint32_t size,
                       uint32_t *count)
{
    struct index_visit visit = {.group = group, .temporary = temporary, .out = out, .size = size};
    int result = disk->list(disk, name_visit, &visit);
    *count = visit.count;
    return result;
}
