/* The list of measurements, and what they share (measure.h). */
#include "lab/measure/measure.h"

#include <math.h>
#include <stdarg.h>
#include <stdlib.h>

#include "lab/sketch/sketch.h"

/* X(name): there is a `const struct measurement name_measurement`. */
#define MEASUREMENT_LIST(X)                                                                                            \
    X(feedback)                                                                                                        \
    X(suppression)                                                                                                     \
    X(detection)                                                                                                       \
    X(commit)                                                                                                          \
    X(commit_model)                                                                                                    \
    X(checkpoints)                                                                                                     \
    X(secded)                                                                                                          \
    X(crc)                                                                                                             \
    X(erasure)                                                                                                         \
    X(retries)                                                                                                         \
    X(logging)                                                                                                         \
    X(replication)                                                                                                     \
    X(clocks)                                                                                                          \
    X(overlays)                                                                                                        \
    X(ring)                                                                                                            \
    X(zones)                                                                                                           \
    X(locating)                                                                                                        \
    X(shapes)                                                                                                          \
    X(stream)                                                                                                          \
    X(playout)                                                                                                         \
    X(raid)                                                                                                            \
    X(stable)                                                                                                          \
    /* a new one goes above this line */

#define DECLARE(name) extern const struct measurement name##_measurement;
#define POINT_TO(name) &name##_measurement,
MEASUREMENT_LIST(DECLARE)
const struct measurement *const measurements[] = {MEASUREMENT_LIST(POINT_TO) NULL};

void measure_progress(const struct measure_options *options, const char *format, ...)
{
    if (options->progress == NULL)
        return;
    va_list arguments;
    va_start(arguments, format);
    fputs("\r\033[K", options->progress);
    vfprintf(options->progress, format, arguments);
    va_end(arguments);
    fflush(options->progress);
}

bool measure_list_within(const struct measure_list *list, uint32_t least, uint32_t most)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->values[i] < least || list->values[i] > most)
            return false;
    return true;
}

const char *measure_sketch(const struct measure_options *options, const char *title,
                           const char *(*draw)(const struct measure_options *options, struct sketch *sketch))
{
    struct sketch *sketch = calloc(1, sizeof *sketch);
    const char *wrong = sketch != NULL ? draw(options, sketch) : "there is not enough memory";
    if (wrong == NULL && options->plot != NULL)
        sketch_write_svg(sketch, span_string(title), options->plot);
    free(sketch);
    return wrong;
}

/* Welford's recurrence, which does not cancel. */
void mean_add(struct mean *mean, double trial)
{
    double step = trial - mean->value;
    mean->value += step / (double)++mean->count;
    mean->squares += step * (trial - mean->value);
}

double mean_error(const struct mean *mean)
{
    if (mean->count < 2)
        return INFINITY;
    double count = (double)mean->count;
    return mean->squares > 0 ? sqrt(mean->squares / (count - 1) / count) / fabs(mean->value) : 0;
}

bool measure_share_fits(double found, double expected, uint64_t trials)
{
    double count = (double)trials;
    return fabs(found - expected) <= 6 * sqrt(fmax(0, expected * (1 - expected)) / count) + 3 / count;
}
