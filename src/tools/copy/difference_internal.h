/* Among the files that compare values (difference.h). */
#ifndef LOCKSTEP_TOOLS_COPY_DIFFERENCE_INTERNAL_H
#define LOCKSTEP_TOOLS_COPY_DIFFERENCE_INTERNAL_H

#include "service/kv/store/items_shared.h"
#include "tools/copy/difference.h"

struct row_reader {
    struct value value;
    struct items row;
    uint64_t count;
    struct items_cursor cursor;
};

struct editing {
    struct row_reader old, new;
    struct shared_runs runs;
    edit_visitor *visit;
    void *context;
    struct buffer scratch;
    uint64_t added; /* entries of a stream, as far as they have been counted */
};

struct editing editing_begin(struct value old, struct value new, edit_visitor *visit, void *context);
/* Returns `result`. */
bool editing_end(struct editing *editing, bool result);

/* One of the two is NULL if only the other row has that key. */
typedef bool item_visitor(struct editing *editing, const struct item *old, const struct item *new);
/* In rows of ascending keys: visits the items from one key up to another that are not the same in both. */
bool editing_merge(struct editing *editing, struct item_key from, struct item_key to, item_visitor *visit);

/* --- difference_stream.c --- */

bool stream_is_editable(struct editing *editing);
bool stream_edits(struct editing *editing);

#endif
