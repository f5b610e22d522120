/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture checkpoints_picture = {
    .labels = (const struct picture_label[]){{"MESSAGE", "m#"}, {"ROLLBACK", "ROLLBACK to {checkpoint}"}, {0}},
    .background = "HEARD,SURVEY,KEPT",
};

const struct exhibit_picture coffee_picture = {
    .labels = (const struct picture_label[]){{"MAKE retry", "MAKE again"}, {0}},
};

const struct exhibit_picture snapshot_picture = {
    .labels = LABELS({"DATA kind=1", "MARKER"}, {"DATA kind=2", "REPORT"}, {"DATA", "token"},
                     {"state recorded", "records its state"}, {"snapshot complete here", "has all markers"}),
    .background = "ACK",
    .periodic = true,
};
