/* How a protocol's messages, notes and states appear in the picture of a scenario. Its line in the list of protocols
 * names one. In the plain one, a message is drawn with its name and its first small fields, and a note as it is.
 *
 * Lists are words separated by commas. docs/laboratory/diagrams.md says which notes become signs. */
#ifndef LOCKSTEP_TRACE_PICTURE_H
#define LOCKSTEP_TRACE_PICTURE_H

#include "contract/protocol.h"

/* The first one that matches gives the words. In them, {name} is that field of a message, m# the name of the message
 * that it carries (m1), # the value of a note, and @ the member with that number. */
struct picture_label {
    /* A message's type, and after a blank a condition: "VOTE pre=1", or "APPEND records" for a field that is neither
     * zero nor empty. Or a note; one that begins with "->" matches every note that leads to that state. */
    const char *of;
    const char *words; /* "": the note is not drawn */
};

struct exhibit_picture {
    const char *letter;                 /* before a member's number; NULL: "P" */
    const struct picture_label *labels; /* ends with an empty one. A message without one has only its name */
    /* Messages, by the first word of their label, that are drawn only where the script strikes them or waits for them,
     * or where they change the receiver's role. */
    const char *background;
    const char *answers; /* acknowledgements, which are left out with what they answer unless they commit something */
    const char *shown;   /* words of the member's state that are drawn when they change */
    const char *sets;    /* fields that hold a set of members, a bit for each place */
    bool holds_back;     /* a message that has arrived and is not delivered at once is held back */
    bool periodic;       /* the rhythm is the lesson: repetitions are drawn, and timeouts are no news */
    uint8_t digits_max;  /* a longer number is written as a Greek letter; 0: 9 */
    /* Adds words " name=value" that say what the bulk of a message holds. May be NULL. */
    void (*bulk)(const struct message_type *type, struct span bulk, struct text *out);
    /* Writes the value of a field that a label names, in place of its digits. May be NULL. */
    void (*number)(struct span name, int64_t value, struct text *out);
};

#define LABELS(...) ((const struct picture_label[]){__VA_ARGS__, {0}})

/* A table of these is made from a list of protocols, and ends with an empty row. */
struct protocol_picture {
    const struct protocol *protocol;
    const struct exhibit_picture *picture;
};
#define PICTURE_DECLARE(name, picture) extern const struct exhibit_picture picture##_picture;
#define PICTURE_ROW(name, picture) {&name##_protocol, &picture##_picture},

/* Declares nothing. */
extern const struct exhibit_picture plain_picture;
extern const struct exhibit_picture raft_picture;

/* That of the protocol with this name in the table, or NULL. */
const struct exhibit_picture *picture_find(const struct protocol_picture *table, struct span protocol);

/* That of the protocol with this name, or the plain one. Each program defines it for the protocols that it has. */
const struct exhibit_picture *exhibit_picture_of(struct span protocol);

#endif
