/* Checking one file of a checkpoint (file_check.h): its head, and then its frames; or a value file. */
#include <string.h>

#include "base/error.h"
#include "storage/checkpoint_internal.h"
#include "storage/file_check.h"
#include "storage/value_format.h"

_Static_assert(FILE_CHECK_PIECE_BYTES % FRAME_SIZE == 0, "a piece consists of whole frames");

static void ask_for_next_piece(struct file_check *check)
{
    check->offset += check->size;
    uint64_t left = check->end - check->offset;
    check->size = left < FILE_CHECK_PIECE_BYTES ? (size_t)left : FILE_CHECK_PIECE_BYTES;
}

static int take_frames(struct file_check *check, const uint8_t *piece)
{
    for (size_t at = 0; at < check->size; at += FRAME_SIZE) {
        uint64_t frame = (check->offset + at - FILE_HEAD_SIZE) / FRAME_SIZE;
        uint64_t left = check->checkpoint.content_size - frame * FRAME_CONTENT;
        if (checkpoint_frame_check(piece + at, check->seed, frame, left < FRAME_CONTENT ? left : FRAME_CONTENT) != OK)
            return ERROR_CORRUPT;
    }
    ask_for_next_piece(check);
    return OK;
}

static int take_head(struct file_check *check, const uint8_t *piece)
{
    struct checkpoint_head head;
    if (checkpoint_head_decode(piece, &head) != OK || head.cluster != check->checkpoint.cluster ||
        head.group != check->checkpoint.group || head.index != check->checkpoint.index)
        return ERROR_CORRUPT;
    check->take = take_frames;
    check->seed = checkpoint_seed(&head);
    check->checkpoint.content_size = checkpoint_own_size(&head);
    check->end = FILE_HEAD_SIZE + checkpoint_frames_size(check->checkpoint.content_size);
    ask_for_next_piece(check);
    return OK;
}

void file_check_checkpoint(struct file_check *out, uint64_t cluster, uint32_t group, uint64_t index)
{
    *out = (struct file_check){
        .size = FILE_HEAD_SIZE, .take = take_head, .checkpoint = {.group = group, .index = index, .cluster = cluster}};
}

static int take_blocks(struct file_check *check, const uint8_t *piece)
{
    if (!value_blocks_are_whole(check->seed, check->offset, piece, check->size))
        return ERROR_CORRUPT;
    ask_for_next_piece(check);
    return OK;
}

void file_check_values(struct file_check *out, const char *name, uint64_t size)
{
    *out = (struct file_check){.take = take_blocks, .end = size, .seed = value_seed(name)};
    ask_for_next_piece(out);
}

void checkpoint_file_name(char out[DISK_NAME_SIZE_MAX], uint32_t group, uint64_t index)
{
    checkpoint_name(out, group, index, false);
}

bool checkpoint_file_of(const char *name, uint32_t *group, uint64_t *index)
{
    const char *digit = strchr(name, '-');
    bool temporary;
    if (digit == NULL)
        return false;
    for (*group = 0; *++digit >= '0' && *digit <= '9';) /* a number that wraps does not match the name below */
        *group = *group * 10 + (uint32_t)(*digit - '0');
    return checkpoint_name_parse(name, *group, index, &temporary) && !temporary;
}
