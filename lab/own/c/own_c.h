/* Protocols in C.
 *
 *   own_c.c          loads a file and calls its functions
 *   own_c_message.c  its `struct message`
 *   own_compile.c    runs the compiler
 *   own_symbols.c    refuses writable variables, and calls that could make two runs of a seed differ
 *   own_guard.c      catches crashes and endless loops in the file's code
 *   own_line.c       finds the line at which that code stands */
#ifndef LOCKSTEP_LAB_OWN_C_OWN_C_H
#define LOCKSTEP_LAB_OWN_C_OWN_C_H

#include "lab/own/own_internal.h"

enum { OWN_FRAMES_MAX = 24, OWN_PLACE_SIZE = 64, OWN_C_FIELDS_MAX = 256 };

/* Compiles, checks and opens the file. Returns the handle of dlopen(), or NULL. The bytes of the file, and of the
 * headers of its own that it includes, are mixed into `digest`. `file` gets a descriptor of the library. */
void *own_compile(const char *path, uint64_t *digest, int *file, char *why);
/* Looks at the symbols of `library`, which was made from `path`. */
bool own_symbols_fit(const char *library, const char *path, char *why);
/* Runs a program with those descriptors for its output; -1 discards it. Returns 0 and the status of wait(), or an
 * errno. */
int own_spawn(const char **words, int output, int errors, int *status);

/* The instructions at which the innermost functions on the stack stand. */
struct own_frames {
    uintptr_t addresses[OWN_FRAMES_MAX];
    volatile int count;
};

struct own_library {
    int file;           /* its descriptor, since its name is gone */
    const void *inside; /* any address in it */
    uintptr_t asked;    /* the latest address that was looked up, because shrinking repeats one crash many times */
    char place[OWN_PLACE_SIZE];
};

/* A loaded file's `runtime`. */
struct own_c {
    struct own_library library;
    struct own_field fields[OWN_C_FIELDS_MAX]; /* of its `struct message` */
    int field_count;
    size_t message_size;
};

/* Declares the file's messages. `fields` is the text of LOCKSTEP_MESSAGE, or NULL. */
bool own_c_declare_messages(struct own *own, const char *fields, const char *path);
/* The message of a call of on_message. */
const struct message *own_c_message(const struct own_call *call);

/* A handler of a signal may call this. */
void own_frames_take(struct own_frames *frames);
/* "FILE:LINE" of the innermost frame in the library. Empty if there is none, or if addr2line is not installed. */
const char *own_frames_place(const struct own_frames *frames, struct own_library *library);
/* Writes "FILE:LINE" without the file's folders. */
void own_place_write(char place[OWN_PLACE_SIZE], const char *path, unsigned long line);

/* Sets up the signals, in case somebody else has taken them or this is a new process. */
void own_guard_install(void);
/* Runs the function. Returns NULL, or what it did that stopped it, such as "divided by zero", and where. */
const char *own_guard(void (*function)(void *context), void *context, struct own_frames *frames);
/* Leaves the function that own_guard() runs, which then returns NULL. */
_Noreturn void own_guard_leave(void);

/* What assert() calls in the file's code, in place of the C library's __assert_fail(). */
_Noreturn void lockstep_assert_failed(const char *condition, const char *file, unsigned line, const char *function);

/* What -fsanitize=bounds calls there, with the same description from gcc and clang. */
struct own_bounds {
    const char *file;
    uint32_t line, column;
};
_Noreturn void own_out_of_bounds(const struct own_bounds *bounds,
                                 uintptr_t index) __asm__("__wrap___ubsan_handle_out_of_bounds");

#endif
