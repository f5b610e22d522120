/* The options of traces and pictures (pictures.h), as entries of a subcommand's table: PICTURE_OPTIONS("sim", struct
 * arguments, pictures) for a field `pictures`. */
#ifndef LOCKSTEP_CLI_PICTURE_OPTIONS_H
#define LOCKSTEP_CLI_PICTURE_OPTIONS_H

#include "cli/subcommand.h"
#include "cli/pictures.h"

/* clang-format off */
#define PICTURE_OPTIONS(who, type, field)                                                                              \
    {"trace", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.trace_path), 1,                                            \
     .help = "one line for each event and effect; FILE.jsonl: stored for `lockstep diagram`"},                         \
    {"diagram", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.diagram_path), 1,                                        \
     .help = "a space-time diagram, FILE.svg"},                                                                        \
    {"html", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.html_path), 1,                                              \
     .help = "a page to explore the whole run in"},                                                                    \
    {"shiviz", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.shiviz_path), 1, .help = "the log format of ShiViz"},     \
    {"from", 0, OPTION_OWN, "T", OPTION_AT(type, field), .only = who, .take = picture_take,                            \
     .help = "the diagram begins there, in seconds of the run: 1.25 (default: from the beginning)"},                   \
    {"to", 0, OPTION_OWN, "T", OPTION_AT(type, field), .only = who, .take = picture_take,                              \
     .help = "and ends there (default: with the violation)"},                                                          \
    {"rows", 0, OPTION_NUMBER, "N", OPTION_AT(type, field.diagram.rows), 1, DIAGRAM_ROWS_MAX,                          \
     .help = "at most so many rows in the diagram (default: 150, with --from or --to 2000)"},                          \
    {"hide", 0, OPTION_TEXT, "LIST", OPTION_AT(type, field.diagram.hide), 1,                                           \
     .help = "messages that the diagram leaves out: names such as HEARTBEAT, comma-separated"},                        \
    {"lamport", 0, OPTION_ON, NULL, OPTION_AT(type, field.diagram.lamport), .help = "Lamport times in the diagram"},   \
    {"vectors", 0, OPTION_ON, NULL, OPTION_AT(type, field.diagram.vectors), .help = "vector timestamps in the diagram"}
/* clang-format on */

const char *picture_take(void *pictures, const struct option *option, const char *value);

#endif
