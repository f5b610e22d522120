/* Loading a service's state, which may have an annex (node_annex.h). The bytes may be split anywhere. */
#include "base/compare.h"
#include "node/kernel/node_annex.h"
#include "node/kernel/node_parts.h"
#include "node/node_cold.h"
#include "storage/value_keep.h"

enum { SIZE_SIZE = 4, FRAMES_AT_ONCE = 16 };

static int take_size(struct member *member);
static int take_frames(struct member *member);

static int wait_for(struct member *member, size_t wanted, int (*take)(struct member *member))
{
    member->unpacking.wanted = wanted;
    member->unpacking.take = take;
    return OK;
}

/* The rest of the list begins behind that file. */
static struct span present_file(const struct unpacking *state, struct listed_file *out)
{
    struct span rest = span_of(state->list.data + state->listed_at, state->list.size - state->listed_at);
    *out = (struct listed_file){};
    (void)value_list_next(&rest, out);
    return rest;
}

static int await_frames(struct member *member)
{
    struct unpacking *state = &member->unpacking;
    struct listed_file file;
    (void)present_file(state, &file);
    if (state->frames_left == 0)
        state->frames_left = value_frames_of(file.size);
    size_t frames = (size_t)smaller(state->frames_left, FRAMES_AT_ONCE);
    return wait_for(member, frames * CHECKPOINT_FRAME_CONTENT, frames > 0 ? take_frames : nullptr);
}

static int take_frames(struct member *member)
{
    struct unpacking *state = &member->unpacking;
    struct listed_file file;
    const struct span rest = present_file(state, &file);
    int result = value_keep_take_frames(member->values, file.number, buffer_span(&state->gathered));
    state->frames_left -= (uint32_t)(state->gathered.size / CHECKPOINT_FRAME_CONTENT);
    if (state->frames_left == 0)
        state->listed_at = state->list.size - rest.size;
    return result == OK ? await_frames(member) : result;
}

static int take_list(struct member *member)
{
    struct unpacking *state = &member->unpacking;
    state->gathered.size = state->list.size;
    buffer_clear(&state->list);
    if (!buffer_append(&state->list, state->gathered.data, state->gathered.size))
        return ERROR_NO_MEMORY;
    int result = value_keep_take_list(member->values, buffer_span(&state->list), state->has_files);
    return result != OK ? result : state->has_files ? wait_for(member, 0, nullptr) : await_frames(member);
}

static int take_list_sizes(struct member *member)
{
    struct unpacking *state = &member->unpacking;
    uint32_t size = load_u32(state->gathered.data), filling = load_u32(state->gathered.data + SIZE_SIZE);
    if (size > INT32_MAX || filling >= CHECKPOINT_FRAME_CONTENT)
        return ERROR_CORRUPT;
    return buffer_grow(&state->list, size) != nullptr ? wait_for(member, size + filling, take_list) : ERROR_NO_MEMORY;
}

static int take_size(struct member *member)
{
    member->unpacking.passed = load_u32(member->unpacking.gathered.data);
    return member->unpacking.passed > 0 ? OK : wait_for(member, 2 * SIZE_SIZE, take_list_sizes);
}

static int take_magic(struct member *member)
{
    struct unpacking *state = &member->unpacking;
    if (load_u32(state->gathered.data) != ANNEX_MAGIC) {
        state->passed = UINT64_MAX;
        return member->service->restore_next(member->service_self, buffer_span(&state->gathered)) ? OK : ERROR_CORRUPT;
    }
    if (member->values == nullptr)
        return ERROR_VERSION;
    value_keep_begin_load(member->values);
    return wait_for(member, SIZE_SIZE, take_size);
}

void member_unpack_begin(struct member *member, bool has_files)
{
    struct heap *heap = member->node->heap;
    bool may_be_wrapped = member->memory != nullptr && member->memory->cache.keeper.context != nullptr;
    member_unpack_free(member);
    member->unpacking = (struct unpacking){
        .gathered.heap = heap, .list.heap = heap, .passed = may_be_wrapped ? 0 : UINT64_MAX, .has_files = has_files};
    (void)wait_for(member, SIZE_SIZE, take_magic);
    member->service->restore_begin(member->service_self);
}

static int pass_on(struct member *member, struct span *bytes)
{
    struct unpacking *state = &member->unpacking;
    size_t size = (size_t)smaller(state->passed, bytes->size);
    state->passed -= state->passed != UINT64_MAX ? size : 0;
    return member->service->restore_next(member->service_self, span_of(span_take(bytes, size), size)) ? OK
                                                                                                      : ERROR_CORRUPT;
}

static int gather(struct member *member, struct span *bytes)
{
    struct unpacking *state = &member->unpacking;
    size_t size = (size_t)smaller(state->wanted - state->gathered.size, bytes->size);
    if (state->take == nullptr)
        return ERROR_CORRUPT;
    if (!buffer_append(&state->gathered, span_take(bytes, size), size))
        return ERROR_NO_MEMORY;
    int result = OK;
    while (result == OK && state->take != nullptr && state->gathered.size == state->wanted) {
        result = state->take(member);
        buffer_clear(&state->gathered);
    }
    return result;
}

int member_unpack(struct member *member, struct span bytes)
{
    int result = OK;
    while (result == OK && bytes.size > 0)
        result = member->unpacking.passed > 0 ? pass_on(member, &bytes) : gather(member, &bytes);
    if (result == OK)
        parts_on_member(member, MEMBER_LOADING);
    return result;
}

int member_unpack_end(struct member *member)
{
    const struct unpacking *state = &member->unpacking;
    bool is_whole = state->passed == UINT64_MAX || state->take == nullptr;
    member_unpack_free(member);
    if (member->values != nullptr)
        value_keep_end(member->values);
    return is_whole && member->service->restore_end(member->service_self) ? OK : ERROR_CORRUPT;
}

void member_unpack_free(struct member *member)
{
    struct unpacking *state = &member->unpacking;
    if (state->gathered.heap == nullptr)
        return;
    buffer_free(&state->gathered);
    buffer_free(&state->list);
    *state = (struct unpacking){};
}
