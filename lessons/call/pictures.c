/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture call_picture = {
    .labels = LABELS({"REQUEST", "REQUEST {number}"}, {"RESULT", "RESULT {number}"}, {"rolls back", "undoes the call"}),
    .background = "LOCATE,HERE,POLL,ACCEPTED,EPOCH_HEARD",
    .shown = "total,locks",
};
