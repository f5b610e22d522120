/* MAXCOUNT and MAXSIZE of XREAD and XREADGROUP, which hold for all streams of an answer together. */
#ifndef LOCKSTEP_SERVICE_KV_STREAM_CAPS_H
#define LOCKSTEP_SERVICE_KV_STREAM_CAPS_H

#include <stdint.h>

struct stream_caps {
    int64_t count_max, size_max; /* 0: there is none */
    int64_t count, size;         /* the entries and the bytes of the answer so far */
};

/* The first entry is answered however large it is. */
static inline bool stream_caps_are_reached(const struct stream_caps *caps)
{
    return (caps->count_max > 0 && caps->count >= caps->count_max) ||
           (caps->size_max > 0 && caps->count > 0 && caps->size >= caps->size_max);
}

#endif
