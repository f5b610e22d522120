/* How the protocols of this folder are drawn (trace/picture.h). */
#include "lessons/clock/clock_sync.h"
#include "trace/picture.h"

static void number(struct span name, int64_t value, struct text *out)
{
    if (span_equal(name, span_string("time")))
        sync_print_time(value, true, out);
    else
        sync_print_duration(value, true, out);
}

static const struct picture_label labels[] = {{"TIME", "TIME {time}"},      {"falseticker", "@ is a falseticker"},
                                              {"POLL", "POLL {time}"},      {"DELTA", "DELTA {delta}"},
                                              {"ADJUST", "ADJUST {delta}"}, {0}};
const struct exhibit_picture clock_picture = {
    .labels = labels, .shown = "correction,error", .periodic = true, .number = number};
