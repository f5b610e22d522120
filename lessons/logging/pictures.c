/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

const struct exhibit_picture sender_based_picture = {
    .labels = (const struct picture_label[]){{"MESSAGE", "m#"}, {"STATUS held_received", "ACK"}, {0}},
    .background = "STATUS",
};
