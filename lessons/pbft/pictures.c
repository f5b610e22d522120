/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture pbft_picture = {
    .letter = "S",
    .labels = LABELS({"PRE_PREPARE digest0=0", "PRE-PREPARE {number} null"}, {"PRE_PREPARE", "PRE-PREPARE {number}"},
                     {"PREPARE", "PREPARE {number}"}, {"COMMIT", "COMMIT {number}"},
                     {"CHECKPOINT", "CHECKPOINT {number}"}, {"VIEW_CHANGE", "VIEW-CHANGE {view}"},
                     {"NEW_VIEW", "NEW-VIEW {view}"}, {"CLIENT_REQUEST", "REQUEST"}, {"CLIENT_LOOK", "READ"},
                     {"CLIENT_ANSWERS plain", "REPLY {says}"}, {"CLIENT_ANSWERS", "REPLY"}, {"VIEW CHANGE", ""},
                     {"NEW VIEW", "in view #"}, {"stable", "# is stable"}, {"adopts the state after", "adopts state #"},
                     {"a member answers otherwise than the others", "@ differs"}),
    .background = "STATUS,HAVE,FETCH,BODY,COMMITTED,VIEW_CHANGE_ACK",
    .shown = "executed",
};
