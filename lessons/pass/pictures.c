/* How the protocols of this folder are drawn (trace/picture.h). */
#include "trace/picture.h"

static const struct picture_label labels[] = {{"MESSAGE", "m#"}, {"MATCHED", "m# matched"}, {"-> RUNNING", ""}, {0}};
const struct exhibit_picture mpi_picture = {.labels = labels, .background = "START,AGAIN,FINISHED"};
