/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture chord_picture = {
    .labels = (const struct picture_label[]){{"LOOKUP", "LOOKUP {key}"}, {"HAND", "HAND {key}"}, {0}},
    .background = "SEEN,FIX,FINGER,PING,PONG,PROBE,COPY",
    .shown = "successors"};

static const struct picture_label names_only[] = {{0}};
const struct exhibit_picture can_picture = {
    .labels = names_only, .background = "SEEN,PROBE,UPDATE,GREET,REPLY", .shown = "percent,keys"};
const struct exhibit_picture superpeers_picture = {
    .labels = names_only, .background = "SEEN,HELLO", .shown = "indexed"};
