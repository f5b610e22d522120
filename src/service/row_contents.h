/* What a store of rows (row_store.h) tells its node about its memory. None of it changes the state. */
#ifndef LOCKSTEP_SERVICE_ROW_CONTENTS_H
#define LOCKSTEP_SERVICE_ROW_CONTENTS_H

#include <stdbool.h>
#include <stdint.h>

enum { ROW_CONTENT_KINDS = 3, ROW_CONTENT_QUEUES = 5, ROW_CONTENT_NAME_SIZE = 129 };

struct row_contents {
    uint64_t bytes_max; /* as row_store_bytes_max */
    uint64_t data_max;  /* the limit that follows from maxmemory; 0: none */
    bool refuses;       /* as row_store_refuses */
    /* Their bytes add up to those of the service, and may be estimates. */
    struct row_content {
        const char *name; /* in the plural, as people say it */
        uint64_t count, bytes;
    } kinds[ROW_CONTENT_KINDS];
    /* Of the broker: the sessions with most in their queues, the largest first. Unused places have no messages. */
    struct row_queue {
        char client[ROW_CONTENT_NAME_SIZE]; /* the beginning of its identifier */
        bool is_away;
        uint64_t messages, bytes;
    } queues[ROW_CONTENT_QUEUES];
};

/* It looks at a few thousand items at most. */
void row_store_contents(void *self, struct row_contents *out);
/* What the service gives up by itself when its bound falls below its data. It costs next to nothing. */
uint64_t row_store_history_bytes(const void *self);

#endif
