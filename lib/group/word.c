/* What stations say to each other (word.h). */
#include "lib/group/word.h"

#include "lockstep_group.h"

static const struct field piece_fields[] = {MESSAGE_FIELDS(word_piece, WORD_PIECE_FIELDS)};
static const struct field state_fields[] = {MESSAGE_FIELDS(word_state, WORD_STATE_FIELDS)};
static const struct field join_fields[] = {MESSAGE_FIELDS(word_join, WORD_JOIN_FIELDS)};
static const struct field told_fields[] = {MESSAGE_FIELDS(word_told, WORD_TOLD_FIELDS)};
static const struct field kept_fields[] = {MESSAGE_FIELDS(word_kept, WORD_KEPT_FIELDS)};
static const struct field ended_fields[] = {MESSAGE_FIELDS(word_ended, WORD_ENDED_FIELDS)};
static const struct field fuse_fields[] = {MESSAGE_FIELDS(word_fuse, WORD_FUSE_FIELDS)};

static const struct message_type types[WORD_KINDS] = {
    [WORD_PIECE] = MESSAGE_TYPE("PIECE", word_piece, piece_fields),
    [WORD_STATE] = MESSAGE_TYPE("STATE", word_state, state_fields),
    [WORD_JOIN] = MESSAGE_TYPE("JOIN", word_join, join_fields),
    [WORD_TOLD] = MESSAGE_TYPE("TOLD", word_told, told_fields),
    [WORD_KEPT] = MESSAGE_TYPE("KEPT", word_kept, kept_fields),
    [WORD_ENDED] = MESSAGE_TYPE("ENDED", word_ended, ended_fields),
    [WORD_FUSE] = MESSAGE_TYPE("FUSE", word_fuse, fuse_fields),
};

struct span word_encode(enum word_kind kind, const void *fields, uint8_t out[MESSAGE_HEAD_SIZE_MAX])
{
    struct span tail;
    return span_of(out, types[kind].name != NULL ? message_encode(&types[kind], fields, out, &tail) : 0);
}

bool word_decode(const struct command *command, struct word *out)
{
    struct span rest = command->arguments, fields;
    if (command->op >= WORD_KINDS || !argument_next(&rest, &out->name) || !argument_next(&rest, &fields) ||
        !argument_next(&rest, &out->data) || out->name.size > LOCKSTEP_GROUP_NAME_BYTES_MAX)
        return false;
    out->kind = (enum word_kind)command->op;
    out->safe = (command->flags & WORD_IS_SAFE) != 0;
    unsigned later_kind = command->flags >> WORD_KIND_SHIFT;
    if (out->kind == WORD_NOTHING && later_kind >= WORD_KEPT && later_kind < WORD_KINDS)
        out->kind = (enum word_kind)later_kind;
    return types[out->kind].name == NULL || message_decode(&types[out->kind], fields, &out->fields);
}
