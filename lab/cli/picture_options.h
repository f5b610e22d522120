/* The options of traces and pictures (pictures.h), as entries of a subcommand's table: PICTURE_OPTIONS("sim", struct
 * arguments, pictures) for a field `pictures`. */
#ifndef LOCKSTEP_CLI_PICTURE_OPTIONS_H
#define LOCKSTEP_CLI_PICTURE_OPTIONS_H

#include "tools/subcommand.h"
#include "lab/cli/pictures.h"

/* clang-format off */
#define PICTURE_OPTIONS(who, type, field)                                                                              \
    {"trace", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.trace_path), 1,                                            \
     .help = "write one line for each event and effect; a FILE.jsonl can be read by `lockstep diagram`"},              \
    {"diagram", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.diagram_path), 1,                                        \
     .help = "write a space-time diagram as SVG"},                                                                     \
    {"html", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.html_path), 1,                                              \
     .help = "write a web page for exploring the whole run"},                                                          \
    {"shiviz", 0, OPTION_TEXT, "FILE", OPTION_AT(type, field.shiviz_path), 1,                                          \
     .help = "write the run in the log format of ShiViz"},                                                             \
    {"from", 0, OPTION_OWN, "T", OPTION_AT(type, field), .only = who, .take = picture_take,                            \
     .help = "begin the diagram at this time, in seconds of the run, such as 1.25"},                                   \
    {"to", 0, OPTION_OWN, "T", OPTION_AT(type, field), .only = who, .take = picture_take,                              \
     .help = "end the diagram at this time; without --from and --to it ends at the first violation, if there is one"}, \
    {"rows", 0, OPTION_NUMBER, "N", OPTION_AT(type, field.diagram.rows), 1, DIAGRAM_ROWS_MAX,                          \
     .help = "the most rows that the diagram may have (default: 150, or 2000 with --from or --to)"},                   \
    {"hide", 0, OPTION_TEXT, "LIST", OPTION_AT(type, field.diagram.hide), 1,                                           \
     .help = "the message types that the diagram leaves out, such as HEARTBEAT, separated by commas"},                 \
    {"lamport", 0, OPTION_ON, NULL, OPTION_AT(type, field.diagram.lamport),                                            \
     .help = "show Lamport times in the diagram"},                                                                     \
    {"vectors", 0, OPTION_ON, NULL, OPTION_AT(type, field.diagram.vectors),                                            \
     .help = "show vector timestamps in the diagram"}
/* clang-format on */

/* The files that those options name, as elements of a list for subcommand_spare_files. */
#define PICTURE_PATHS(pictures)                                                                                        \
    (pictures).trace_path, (pictures).diagram_path, (pictures).html_path, (pictures).shiviz_path

const char *picture_take(void *pictures, const struct option *option, const char *value);

#endif
