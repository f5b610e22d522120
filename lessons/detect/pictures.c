/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture fuse_picture = {
    .labels = LABELS({"SOFT", "SOFT group {root}"}, {"HARD", "HARD group {root}"},
                     {"is notified", "group # has failed"}, {"joins", ""}),
    .background = "PING,INVITE,ACCEPT,INSTALL,SOFT,HARD",
    .sets = "members",
};
