/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture election_picture = {
    .labels = LABELS({"DATA", "m#"}, {"ELECTED", "ELECTED P{node}"}, {"ELECTION", "ELECTION P{node}"},
                     {"COORDINATOR", "COORDINATOR epoch {epoch}"}, {"FENCED", "FENCED epoch {epoch}"}),
    .background = "HEARTBEAT,ACK",
    .shown = "coordinator",
};

const struct exhibit_picture membership_picture = {
    .labels = LABELS({"DATA kind=1", "VIEW {number}"}, {"DATA", "m#"}, {"REPORT", "REPORT {nodes}"},
                     {"makes a view", ""}),
    .background = "HEARTBEAT,ACK,REPORT",
    .sets = "nodes",
};
