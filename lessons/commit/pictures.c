/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture commit_picture = {
    .labels = LABELS({"DECISION state=1", "UNDECIDED"}, {"DECISION state=2", "DECISION commit"},
                     {"DECISION state=3", "DECISION abort"}, {"coordinator: END", "forgets it"},
                     {"blocked: asks for the decision", "blocked"}),
};

const struct exhibit_picture cohort_picture = {
    .labels = LABELS(
        {"STATE state=0", "STATE init"}, {"STATE state=1", "STATE ready"}, {"STATE state=2", "STATE precommit"},
        {"STATE state=3", "STATE commit"}, {"STATE state=4", "STATE abort"}, {"STATE state=5", "STATE preabort"},
        {"REPORT state=1", "STATE ready"}, {"REPORT state=2", "STATE precommit"}, {"REPORT state=5", "STATE preabort"}),
};
