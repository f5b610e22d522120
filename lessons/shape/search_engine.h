/* One small service in three architectural styles, and on two or three tiers (Tanenbaum and van Steen, sections 2.1 and
 * 2.2.1).
 *
 * SEARCH finds the shortest of twelve titles that has all the given letters. The *user interface* reads the query. The
 * *processing level* checks it, looks each letter up, and ranks what is left. The *data level* knows which titles have
 * a letter. The member that is asked is the client. The setting `shape` says how the parts are connected:
 *
 *   layers    Each level calls the one below it. The second member processes, and the third has the data.
 *   objects   The client calls the index at the third member, and then the ranker at the second.
 *   events    Nobody calls anybody. Each part publishes to all members, and reacts to one kind of event.
 *   a to e    Layers on two tiers, the client and the second member. The client has only the keyboard (a), or also the
 *             user interface (b), the check of the query (c), all processing (d), and a cache of the data (e).
 *
 * Invariant.
 *   TIER-1   an answer is what one machine would compute. A tier that fails causes an error, never an empty result.
 *
 * Deviations. The data never changes, so a cache is never stale and a repeated request does no harm. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_SEARCH_ENGINE_H
#define LOCKSTEP_PROTOCOL_SHAPE_SEARCH_ENGINE_H

#include "lessons/shape/shape.h"

extern const struct protocol search_engine_protocol;

enum search_ablation { SEARCH_FAILURE_IS_EMPTY, SEARCH_ANSWERS_UNMATCHED };

/* `asker` and `ticket` name the search. `done` counts letters, `pages` is a set of titles, `title` counts from 1. */
#define SEARCH_FIELDS(FIELD, S)                                                                                        \
    FIELD(S, U8, asker)                                                                                                \
    FIELD(S, U8, done)                                                                                                 \
    FIELD(S, U8, letter) FIELD(S, U8, title) FIELD(S, U32, pages) FIELD(S, U64, ticket) FIELD(S, U64, text)
MESSAGE_STRUCT(search_message, SEARCH_FIELDS)

/* The title with that number; NULL if there is none. Static. */
const char *search_title(uint64_t number);

#endif
