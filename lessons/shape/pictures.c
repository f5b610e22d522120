/* How the protocols of this folder are drawn (trace/picture.h). */
#include "lessons/shape/n_version.h"
#include "lessons/shape/search_engine.h"
#include "lessons/shape/shape.h"
#include "lessons/shape/tmr_circuit.h"
#include "trace/picture.h"

static void shape_number(struct span name, int64_t value, struct text *out)
{
    if (span_equal(name, span_string("title")))
        text_add(out, search_title((uint64_t)value) != NULL ? search_title((uint64_t)value) : "none");
    else if (span_equal(name, span_string("pages")))
        text_add_i64(out, __builtin_popcountll((uint64_t)value));
    else if (span_equal(name, span_string("block")))
        text_add_i64(out, value);
    else
        shape_print_word((uint64_t)value, out);
}

const struct exhibit_picture handoff_picture = {
    .labels =
        (const struct picture_label[]){
            {"DATA", "DATA {text}"}, {"HANDOFF", "HANDOFF {text}"}, {"FORWARD", "FORWARD {text}"}, {0}},
    .number = shape_number,
};

const struct exhibit_picture monitor_picture = {.labels = (const struct picture_label[]){{0}},
                                                .shown = "queue,balance"};

const struct exhibit_picture file_picture = {
    .labels =
        (const struct picture_label[]){
            {"READ handle", "READ next"}, {"READ", "READ block {block}"}, {"BLOCK", "BLOCK {block}"}, {0}},
    .shown = "module",
    .number = shape_number,
};

const struct exhibit_picture tuples_picture = {
    .labels = (const struct picture_label[]){{"COPY", "COPY {name} {value}"}, {"TAKEN", "TAKEN {name} {value}"}, {0}},
    .shown = "tuples",
    .number = shape_number,
};

const struct exhibit_picture sockets_picture = {
    .labels = (const struct picture_label[]){{"DATA size", "DATA {text}"}, {0}}, .number = shape_number};

static const struct picture_label tunnel_labels[] = {{"ENTERS", "train {train}"},
                                                     {"LEAVES", "train {train}"},
                                                     {"TRAIN_IN_TUNNEL train", "TRAIN {train} IN TUNNEL"},
                                                     {"TRAIN_IN_TUNNEL", "TRAIN IN TUNNEL"},
                                                     {"HAS_THE_TRAIN_LEFT train", "HAS TRAIN {train} LEFT?"},
                                                     {"HAS_THE_TRAIN_LEFT", "HAS IT LEFT?"},
                                                     {"TUNNEL_IS_CLEAR train", "CLEAR OF TRAIN {train}"},
                                                     {"TUNNEL_IS_CLEAR", "TUNNEL IS CLEAR"},
                                                     {0}};
const struct exhibit_picture tunnel_picture = {.labels = tunnel_labels, .background = "PASSED", .shown = "inside"};

static const struct picture_label search_labels[] = {{"SEARCH", "SEARCH {text}"},
                                                     {"QUERY", "QUERY {text}"},
                                                     {"LOOKUP", "LOOKUP {letter}"},
                                                     {"PAGES", "{pages} PAGES"},
                                                     {"RANK", "RANK {pages} pages"},
                                                     {"HITS", "{pages} HITS"},
                                                     {"KEY letter", "KEY {letter}"},
                                                     {"KEY", "KEY return"},
                                                     {"RESULT", "RESULT {title}"},
                                                     {"RANKED", "RANKED {title}"},
                                                     {0}};
const struct exhibit_picture search_picture = {.labels = search_labels, .number = shape_number};

static void day_or_signal(struct span name, int64_t value, struct text *out)
{
    if (span_equal(name, span_string("day")))
        text_add(out, n_version_day_name((uint64_t)value));
    else if ((uint64_t)value == CIRCUIT_NO_MAJORITY)
        text_add(out, "none");
    else
        text_add_i64(out, value);
}

const struct exhibit_picture voting_picture = {
    .labels = (const struct picture_label[]){{"QUESTION", "QUESTION {year}"},
                                             {"ANSWER", "{day}"},
                                             {"FEED stage=4", "OUTPUT {value}"},
                                             {"FEED", "FEED {value}"},
                                             {"SIGNAL", "D{stage}={value}"},
                                             {0}},
    .number = day_or_signal,
};
