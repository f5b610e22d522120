/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture synod_picture = {
    .labels = LABELS({"PREPARE", "PREPARE b={round}"}, {"PROMISE accepted", "PROMISE, has {value}"},
                     {"ACCEPT", "ACCEPT b={round} v={value}"}, {"NACK", "NACK b={round}"},
                     {"DECIDED", "DECIDED {value}"}, {"begins a ballot", ""}, {"proposes its own value", ""},
                     {"proposes what it heard of", ""}, {"gives its ballot up", "gives up b=#"},
                     {"decided", "-> DECIDED, v=#"}),
};
