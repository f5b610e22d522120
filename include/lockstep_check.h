/* lockstep's checkers inside your test program: is what clients saw, or what members did, right?
 *
 * They are those of `lockstep check` and read the same texts, as JSON Lines, JSON or EDN; `lockstep help check` lists
 * models, levels and promises. They know nothing of the system under test, and need no node.
 *
 *     struct lockstep_check_options options = LOCKSTEP_CHECK_OPTIONS;
 *     char why[LOCKSTEP_CHECK_WHY_SIZE];
 *     options.model = "queue";
 *     if (lockstep_check_history(text, strlen(text), &options, why, sizeof why) != LOCKSTEP_VERDICT_OK)
 *         fprintf(stderr, "%s\n", why);
 *
 * A call keeps nothing and shares nothing: any thread may make one at any time.
 *
 * Link with `pkg-config --libs lockstep-check`. */
#ifndef LOCKSTEP_CHECK_PUBLIC_H
#define LOCKSTEP_CHECK_PUBLIC_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The exit status of `lockstep check`. */
enum lockstep_verdict {
    LOCKSTEP_VERDICT_OK = 0,
    LOCKSTEP_VERDICT_ILLEGAL = 1,
    LOCKSTEP_VERDICT_UNKNOWN = 2 /* a bound was reached, or the text or an option is not understood */
};

/* Enough for every sentence; into less it is cut. */
#define LOCKSTEP_CHECK_WHY_SIZE 1280

/* What is 0 or NULL has the meaning in brackets. */
struct lockstep_check_options {
    size_t size;             /* of this structure, as LOCKSTEP_CHECK_OPTIONS sets it */
    const char *model;       /* "register", "queue", "list-append", ... ("kv") */
    const char *consistency; /* "sequential", "causal", "serializable", ... (the model's strongest) */
    const char *initial;     /* what registers and keys hold at first, as JSON or EDN ("nil") */
    const char *format;      /* "jsonl", "json" or "edn" (guessed) */
    int independent;         /* keys are inside of values, [key value] (guessed) */
    uint32_t seconds_max;    /* of the processor, over all threads of the process (no bound) */
    uint32_t memory_mib_max; /* (64 GiB, taken as they are needed) */
    uint64_t work_max;       /* steps of the search in one object (20 million) */
};
#define LOCKSTEP_CHECK_OPTIONS                                                                                         \
    {                                                                                                                  \
        sizeof(struct lockstep_check_options), NULL, NULL, NULL, NULL, 0, 0, 0, 0                                      \
    }

/* Checks a history of operations, of `size` bytes. `options` may be NULL. Unless it is OK, `why` gets a sentence that
 * names the operations, the line or the bound; it may be NULL if `why_size` is 0. */
enum lockstep_verdict lockstep_check_history(const char *text, size_t size,
                                             const struct lockstep_check_options *options, char *why, size_t why_size);

/* The same for observations of a protocol's members and one promise, such as "uniform-agreement", or "all". */
enum lockstep_verdict lockstep_check_promise(const char *text, size_t size, const char *promise, char *why,
                                             size_t why_size);

#ifdef __cplusplus
}
#endif

#endif
