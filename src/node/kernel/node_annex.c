/* Writing a checkpoint with an annex (node_annex.h).
 *
 * It is always whole. Its size is that of what the memory holds, so increments would save little, and they would keep
 * all value files of their base. */
#include "node/kernel/node_annex.h"

#include "base/compare.h"
#include "node/kernel/node_internal.h"
#include "node/node_cold.h"
#include "storage/value_keep.h"

enum { SIZE_SIZE = 4, END_SIZE = 3 * SIZE_SIZE };

/* Members that must write equal checkpoints write the values themselves, wherever those are. */
static bool has_places(const struct member *member)
{
    return member->values != nullptr && member->memory->cache.places > 0 && group_can(member->spec)->checkpoint_alone &&
           member_level_written(member) >= LEVEL_PLACES;
}

uint64_t member_checkpoint_bytes(const struct member *member)
{
    uint64_t data = member->service->bytes_used(member->service_self);
    if (!has_places(member))
        return data;
    return smaller(data, larger(beyond(data, member->memory->cache.placed_bytes), heap_used(member->service_heap) / 2));
}

bool member_annex_begin(struct member *member)
{
    struct checkpointing *writing = &member->checkpointing;
    if (!has_places(member))
        return true;
    uint8_t *at = buffer_grow(&writing->piece, SIZE_SIZE);
    if (at != nullptr)
        store_u32(at, ANNEX_MAGIC);
    writing->annex = (struct annexing){.stage = ANNEX_WRAPS, .list.heap = member->node->heap};
    member->memory->cache.writes_places = true;
    return at != nullptr;
}

static bool wrap_next(struct member *member, size_t bytes)
{
    struct buffer *piece = &member->checkpointing.piece;
    if (buffer_grow(piece, SIZE_SIZE) == nullptr)
        return true;
    size_t begin = piece->size;
    bool has_more = member->service->checkpoint_next(member->service_self, piece, bytes);
    store_u32(piece->data + begin - SIZE_SIZE, (uint32_t)(piece->size - begin));
    piece->size -= piece->size == begin ? SIZE_SIZE : 0;
    return has_more;
}

/* False: it cannot be done yet. */
static bool append_list(struct member *member)
{
    struct checkpointing *writing = &member->checkpointing;
    struct buffer *list = &writing->annex.list;
    buffer_clear(list);
    if (value_files_figures(member->values).is_filling)
        value_files_flush(member->values);
    if (value_keep_list(member->values, list) != OK)
        return false;
    writing->annex.list_at = writing->added_bytes + writing->piece.size + END_SIZE;
    size_t filling = list->size > 0 ? checkpoint_filling(writing->annex.list_at + list->size) : 0;
    uint8_t *at = buffer_grow(&writing->piece, END_SIZE + list->size + filling);
    if (at == nullptr)
        return false;
    memset(at, 0, END_SIZE + list->size + filling);
    store_u32(at + SIZE_SIZE, (uint32_t)list->size);
    store_u32(at + 2 * SIZE_SIZE, (uint32_t)filling);
    if (list->size > 0)
        memcpy(at + END_SIZE, list->data, list->size);
    return true;
}

bool member_annex_next(struct member *member, size_t bytes)
{
    struct annexing *annex = &member->checkpointing.annex;
    if (annex->stage == ANNEX_NONE)
        return member->service->checkpoint_next(member->service_self, &member->checkpointing.piece, bytes);
    if (annex->stage == ANNEX_WRAPS && !wrap_next(member, bytes))
        annex->stage = ANNEX_LISTS;
    if (annex->stage == ANNEX_LISTS && append_list(member))
        annex->stage = ANNEX_SYNCS;
    return annex->stage != ANNEX_SYNCS || !value_keep_is_durable(member->values);
}

static bool needs_disk(const struct member *member)
{
    const struct annexing *annex = &member->checkpointing.annex;
    return annex->stage == ANNEX_LISTS || (annex->stage == ANNEX_SYNCS && !value_keep_is_durable(member->values));
}

bool member_annex_waits(const struct member *member)
{
    return needs_disk(member) && value_files_figures(member->values).is_writing;
}

int member_annex_failure(const struct member *member)
{
    return needs_disk(member) ? value_files_figures(member->values).failure : OK;
}

void member_annex_finish(struct member *member)
{
    const struct annexing *annex = &member->checkpointing.annex;
    if (annex->list.size > 0)
        checkpoint_add_annex(member->checkpointing.writer, annex->list_at, buffer_span(&annex->list));
}

void member_annex_end(struct member *member)
{
    struct annexing *annex = &member->checkpointing.annex;
    if (annex->stage == ANNEX_NONE)
        return;
    buffer_free(&annex->list);
    annex->stage = ANNEX_NONE;
    member->memory->cache.writes_places = false;
    value_keep_end(member->values);
}

/* A checkpoint that was set aside may be the only copy of something, and so may its value files. An adoption has files
 * that no checkpoint lists yet. */
void member_sweep_values(struct member *member)
{
    const struct checkpoint_writer *adopted = member->adopting.writer;
    if (member->values != nullptr && !member->kept.awaits_checkpoint)
        value_keep_sweep(member->values, SWEEP_ALL, adopted != nullptr ? checkpoint_list(adopted) : (struct span){});
}

bool member_annex_is_damaged(struct member *member, const struct checkpoint_reader *reader)
{
    if (member->values == nullptr ||
        !value_files_condemn(member->values, value_files_number_of(member->values, checkpoint_damaged_values(reader))))
        return false;
    member_wake(member);
    return true;
}
