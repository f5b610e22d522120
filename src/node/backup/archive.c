/* The format of backups (archive.h). */
#include "node/backup/archive.h"

#include "base/crc32c.h"
#include "base/error.h"

enum { MAGIC_SIZE = 8 };
static const uint8_t chapter_head[ARCHIVE_HEAD_SIZE] = ARCHIVE_MAGIC "\1";
static const int64_t TIME_NS_MAX = INT64_MAX / 4 * 3; /* so that sums with spans of time do not wrap */

struct span archive_base_encode(const struct archive_base *base, uint8_t out[ARCHIVE_GROUP_SIZE])
{
    (void)origin_encode(&base->origin, out);
    store_u64(out + ORIGIN_SIZE, base->index);
    store_u64(out + ORIGIN_SIZE + 8, base->size);
    store_u64(out + ORIGIN_SIZE + 16, base->table_size);
    return span_of(out, ARCHIVE_GROUP_SIZE);
}

bool archive_base_decode(struct span body, struct archive_base *out)
{
    if (body.size != ARCHIVE_GROUP_SIZE)
        return false;
    out->index = load_u64(body.data + ORIGIN_SIZE);
    out->size = load_u64(body.data + ORIGIN_SIZE + 8);
    out->table_size = load_u64(body.data + ORIGIN_SIZE + 16);
    return origin_decode(span_of(body.data, ORIGIN_SIZE), &out->origin);
}

/* ---- what may follow what ---- */

void archive_place_copy(struct archive_place *out, const struct archive_place *place)
{
    memcpy(out, place, offsetof(struct archive_place, groups) + place->group_count * sizeof *place->groups);
}

struct archive_group *archive_group_of(struct archive_place *place, uint32_t group)
{
    for (uint32_t i = 0; i < place->group_count; i++)
        if (place->groups[i].group == group)
            return &place->groups[i];
    return NULL;
}

static bool follow_group(struct archive_place *place, uint32_t group, const struct archive_base *base)
{
    bool belongs = place->group_count == 0 ? group == 0 : base->origin.cluster == place->cluster;
    if (!belongs || place->group_count == ARCHIVE_GROUPS_MAX || base->origin.group != group ||
        base->table_size > base->size || (base->size == 0) != (base->index == 0) || base->index > INT64_MAX)
        return false;
    place->cluster = base->origin.cluster;
    place->groups[place->group_count++] = (struct archive_group){group, .index = base->index, .state_size = base->size};
    return true;
}

static bool follow_state(struct archive_group *group, struct span body)
{
    if (body.size <= 8 || load_u64(body.data) != group->state_have ||
        body.size - 8 > group->state_size - group->state_have)
        return false;
    group->state_have += body.size - 8;
    return true;
}

static bool follow_deliveries(struct archive_group *group, struct span rest)
{
    struct stream_delivery delivery;
    struct bundle bundle;
    do {
        if (!stream_next(&rest, &delivery) || delivery.index != group->index + 1 || delivery.time_ns < 0 ||
            delivery.time_ns > TIME_NS_MAX || !bundle_open(delivery.bundle, &bundle))
            return false;
        group->index = delivery.last;
    } while (rest.size > 0);
    group->last_first = delivery.index;
    group->last_ns = delivery.time_ns;
    group->last_crc = crc32c(0, delivery.whole.data, delivery.whole.size);
    return group->state_have == group->state_size;
}

static bool follow_saved(struct archive_place *place, struct span body)
{
    for (uint32_t i = 0; i < place->group_count; i++)
        if (place->groups[i].state_have != place->groups[i].state_size)
            return false;
    place->saved_ns = body.size == 8 ? (int64_t)load_u64(body.data) : 0;
    return place->group_count > 0 && place->saved_ns > 0 && place->saved_ns <= TIME_NS_MAX;
}

int archive_follow(struct archive_place *place, const struct archive_record *record)
{
    struct archive_group *group = archive_group_of(place, record->group);
    struct archive_base base;
    bool follows = true;
    switch (record->kind) {
    case ARCHIVE_CHAPTER:
        place->chapter_at = place->size;
        place->cluster = place->group_count = 0;
        place->saved_ns = 0;
        break;
    case ARCHIVE_GROUP:
        if (!archive_base_decode(record->body, &base))
            return ERROR_VERSION;
        follows = group == NULL && follow_group(place, record->group, &base);
        break;
    case ARCHIVE_STATE:
        follows = group != NULL && follow_state(group, record->body);
        break;
    case ARCHIVE_DELIVERIES:
        follows = group != NULL && follow_deliveries(group, record->body);
        break;
    case ARCHIVE_SAVED:
        follows = follow_saved(place, record->body);
        break;
    }
    if (follows)
        place->size += ARCHIVE_HEAD_SIZE + record->body.size;
    return follows ? OK : ERROR_CORRUPT;
}

/* ---- bytes ---- */

void archive_head(const struct archive_record *record, uint8_t out[ARCHIVE_HEAD_SIZE])
{
    if (record->kind == ARCHIVE_CHAPTER) {
        memcpy(out, chapter_head, ARCHIVE_HEAD_SIZE);
        return;
    }
    store_u32(out + 4, record->kind);
    store_u32(out + 8, record->group);
    store_u32(out + 12, (uint32_t)record->body.size);
    store_u32(out, crc32c(crc32c(0, out + 4, ARCHIVE_HEAD_SIZE - 4), record->body.data, record->body.size));
}

static bool has_magic(struct span bytes)
{
    return memcmp(bytes.data, chapter_head, bytes.size < MAGIC_SIZE ? bytes.size : MAGIC_SIZE) == 0;
}

bool archive_head_decode(struct span bytes, struct archive_record *out)
{
    if (bytes.size < ARCHIVE_HEAD_SIZE)
        return false;
    uint32_t kind = has_magic(bytes) ? ARCHIVE_CHAPTER : load_u32(bytes.data + 4);
    if (kind > ARCHIVE_SAVED)
        return false;
    *out =
        (struct archive_record){(enum archive_kind)kind, load_u32(bytes.data + 8), {.size = load_u32(bytes.data + 12)}};
    return true;
}

bool archive_next(struct span *rest, struct archive_record *out)
{
    if (!archive_head_decode(*rest, out) || out->body.size > rest->size - ARCHIVE_HEAD_SIZE)
        return false;
    out->body.data = rest->data + ARCHIVE_HEAD_SIZE;
    *rest = span_of(out->body.data + out->body.size, rest->size - ARCHIVE_HEAD_SIZE - out->body.size);
    return true;
}

static bool is_sound(struct span rest, struct archive_record *out)
{
    uint8_t head[ARCHIVE_HEAD_SIZE];
    const uint8_t *found = rest.data;
    if (!archive_next(&rest, out))
        return false;
    archive_head(out, head);
    return memcmp(head, found, sizeof head) == 0;
}

bool archive_has_saved(struct span bytes)
{
    struct archive_record record;
    for (size_t at = 0; at + ARCHIVE_SAVED_SIZE <= bytes.size; at++)
        if (load_u32(bytes.data + at + 4) == ARCHIVE_SAVED &&
            is_sound(span_of(bytes.data + at, ARCHIVE_SAVED_SIZE), &record))
            return true;
    return false;
}

static enum archive_step judge_rest(struct span rest)
{
    if (rest.size >= ARCHIVE_HEAD_SIZE && has_magic(rest) &&
        load_u32(rest.data + MAGIC_SIZE) > chapter_head[MAGIC_SIZE])
        return ARCHIVE_NEWER;
    if (rest.size == ARCHIVE_SAVED_SIZE && (load_u32(rest.data + 4) == ARCHIVE_SAVED || load_u32(rest.data + 12) == 8))
        return ARCHIVE_DAMAGED; /* the last SAVED itself */
    return archive_has_saved(span_of(rest.data + 1, rest.size - 1)) ? ARCHIVE_DAMAGED : ARCHIVE_AT_END;
}

enum archive_step archive_walk(struct span rest, struct archive_place *place)
{
    struct archive_record record;
    if (rest.size == 0)
        return ARCHIVE_AT_END;
    if (place->size == 0 && !has_magic(rest))
        return ARCHIVE_FOREIGN;
    if (!is_sound(rest, &record))
        return judge_rest(rest);
    int error = archive_follow(place, &record);
    if (error != OK)
        return error == ERROR_VERSION ? ARCHIVE_NEWER : ARCHIVE_DAMAGED;
    return record.kind == ARCHIVE_SAVED ? ARCHIVE_AT_SAVED : ARCHIVE_AT_RECORD;
}
