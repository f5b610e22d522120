/* One option of a subcommand: its entry in a table, and its value as text. The table is in subcommand.h. */
#ifndef LOCKSTEP_CLI_OPTION_H
#define LOCKSTEP_CLI_OPTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum option_kind {
    OPTION_ON,      /* bool: true when it is there; takes no value */
    OPTION_OFF,     /* bool: false when it is there */
    OPTION_YES_NO,  /* bool; alone it is yes */
    OPTION_TEXT,    /* const char *, borrowed; from `min` bytes on */
    OPTION_LIST,    /* the same, words between commas; in a file between spaces too */
    OPTION_WORD,    /* the place of the word in `value`: "table|json" */
    OPTION_NUMBER,  /* 1e6 is a million */
    OPTION_BYTES,   /* 64mb */
    OPTION_TIME,    /* int64_t nanoseconds: 50ms, 2.5s; a number alone are milliseconds */
    OPTION_SECONDS, /* the same, but a number alone are seconds */
    OPTION_OWN,     /* `take` reads it; without `value` it stands alone */
};

struct option {
    const char *name; /* "port" for --port; NULL: it has a letter alone */
    char letter;      /* 'p' for -p; 0: none */
    enum option_kind kind;
    const char *value;   /* what --help calls it, and what it takes: FILE, DIR, PROTOCOL, words between | */
    size_t offset, size; /* of the field, in what subcommand_read fills in; numbers and words are unsigned, of any
                            size */
    uint64_t min, max;   /* both allowed */
    const char *help;
    const char *also; /* another name for it, which --help shows last */
    const char *only; /* the one subcommand that takes it, where several share a table */
    /* Reads the value into the field. NULL, or what it takes: "a time such as 4y". */
    const char *(*take)(void *field, const struct option *option, const char *value);
};

#define OPTION_AT(type, field) offsetof(type, field), sizeof(((type *)0)->field)

/* Reads one value into its field. False: `why` says what it takes instead. */
bool option_set(void *into, const struct option *option, const char *value, char *why, size_t why_size);
/* What it takes, for sentences: "a number from 1 to 9". May lie in `out`. */
enum { OPTION_EXPECTED_SIZE = 200 };
const char *option_expected(const struct option *option, char out[OPTION_EXPECTED_SIZE]);
/* Prints the field's value as it is read; "" where there is none. Returns the length that it would have. */
size_t option_print(const void *into, const struct option *option, char *out, size_t size);

/* The place-th word, from 0, of those between |; NULL: there are no more. */
const char *option_word(const char *words, uint64_t place, int *length);

#endif
