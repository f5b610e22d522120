/* What the lessons on architecture share. Their members are clerks, and each can be a client. Where a lesson has one
 * server, that is the second member, so that pictures have a client on either side of it. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_SHAPE_H
#define LOCKSTEP_PROTOCOL_SHAPE_SHAPE_H

#include "contract/shape_ops.h"
#include "lessons/clerk/clerk.h"

enum { SHAPE_WORD_SIZE = 8 }; /* bytes of text that fit into one field of a message */

#define SHAPE_OP(name) (1u << (SHAPE_OP_##name - SHAPE_OP_LISTEN))
#define SHAPE_PROTOCOL(message_types) CLERK_PROTOCOL(message_types), .question = "shape"

static inline uint32_t shape_server(const struct clerk *self)
{
    return self->count > 1 ? 1 : 0;
}

/* In `serve`: has the command begun in this step? */
static inline bool shape_begins(const struct clerk *self, bool due)
{
    return due && self->attempt == 0;
}

/* Does a message with that ticket answer the command that is under way? */
static inline bool shape_awaits(const struct clerk *self, uint64_t ticket)
{
    return self->serving && ticket == self->ticket;
}

/* Makes a member's ticket unique in the group. */
static inline uint64_t shape_name(uint64_t ticket, uint64_t place)
{
    return ticket * CLERK_MEMBERS_MAX + place;
}

/* A command's word as a number, with its first byte lowest. False if it has more than SHAPE_WORD_SIZE bytes. */
static inline bool shape_pack(const char word[CLERK_TEXT_SIZE], uint64_t *out)
{
    *out = load_u64((const uint8_t *)word);
    return word[SHAPE_WORD_SIZE] == '\0';
}

static inline uint8_t shape_byte(uint64_t packed, uint64_t index)
{
    return (uint8_t)(index < SHAPE_WORD_SIZE ? packed >> 8 * index : 0);
}

/* The place of the name that begins with the word, in a list that ends with NULL; -1 if none does. */
static inline int shape_choose(const char *word, const char *const *names)
{
    for (int i = 0; names[i] != NULL; i++)
        if (strlen(word) <= strlen(names[i]) && memcmp(word, names[i], strlen(word)) == 0)
            return i;
    return -1;
}

/* Adds a packed word for people, with a dot for each blank or byte that cannot be printed. */
static inline void shape_print_word(uint64_t packed, struct text *out)
{
    for (; packed != 0; packed >>= 8) {
        uint8_t byte = (uint8_t)packed;
        text_add_bytes(out, &(char){(char)(byte > ' ' && byte <= '~' ? byte : '.')}, 1);
    }
}

static inline void shape_print_number(const char *name, uint64_t value, struct text *out)
{
    text_add(out, name);
    text_add_u64(out, value);
}

#endif
