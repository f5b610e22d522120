/* Previews: what can be done for commands before their turn, on any thread.
 *
 * A preview follows from the command's bytes and the directory of groups alone: its words, its line of the table, the
 * group of its keys, its form in the log. So it holds whatever the commands before it do to its connection. All that
 * they can change (login, rights, limits, database, MULTI, pauses) the front looks at when the command's turn has come,
 * as it does without previews.
 *
 * Previewing ends at the first thing that is not a whole array of bulks, and where there is no room. The front parses
 * the rest itself, and finds the errors. */
#ifndef LOCKSTEP_FRONT_FRONT_PREVIEW_H
#define LOCKSTEP_FRONT_FRONT_PREVIEW_H

#include "front/resp/core/front.h"
#include "front/resp/core/resp_parser.h"
#include "service/commands.h"

enum { PREVIEWS_MAX = 512, PREVIEW_WORDS_MAX = 2048, PREVIEW_BYTES_MAX = 64 << 10 }; /* all three of one read */

struct key_owner {
    uint32_t group, other; /* of the first key, and of the first that has another one; else the same */
    struct span key;       /* the first */
};

struct preview {
    struct resp_command words;
    const struct command_spec *spec; /* NULL: the name is unknown */
    bool upper;                      /* it came in capitals */
    struct span laid_out;            /* without flags. Empty unless it is a plain command of the service, */
    struct key_owner owner;          /* and then this is not known either */
};

struct previews {
    uint32_t count;
    struct preview list[PREVIEWS_MAX];
    struct resp_piece pieces[PREVIEW_WORDS_MAX];
    uint8_t laid_out[PREVIEW_BYTES_MAX];
};

/* Of the bytes that the connection will get next. It writes nothing but `out`, so many threads may call it at once
 * while nobody changes the front or the node. */
void front_preview(const struct connection *connection, struct span bytes, struct previews *out);

/* front_receive of those very bytes, before the node's next turn. Returns how many previews were of use. */
uint32_t front_receive_previewed(struct front *front, struct connection *connection, struct span bytes,
                                 const struct previews *previews);

/* A subcommand that has a key goes the short way, like any command of the service. */
void preview_find_subcommand(struct preview *preview);

/* The least that a preview has, from its words. */
static inline void preview_begin(struct preview *preview)
{
    struct span name = resp_argument(&preview->words, 0);
    preview->spec = command_find(name);
    if (preview->spec != NULL && preview->spec->kind == COMMAND_FRONT && preview->words.count > 2)
        preview_find_subcommand(preview);
    preview->upper = preview->spec != NULL && name.data[0] < 'a';
    preview->laid_out = (struct span){0};
}

#endif
