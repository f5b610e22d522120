/* Three workers count the lines, words and bytes of a file, each once, whichever of them are killed and whenever.
 *
 *     logged_pipeline 1 PEERS SCHEME DIRECTORY FILE      reads the lines of FILE
 *     logged_pipeline 2 PEERS SCHEME DIRECTORY           measures each line
 *     logged_pipeline 3 PEERS SCHEME DIRECTORY REPORT    adds up, and writes the totals to REPORT now and then */
#define _POSIX_C_SOURCE 200809L
#include <fcntl.h>
#include <lockstep_logging.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { ROW_SIZE = 48, LINES_A_ROW = 100000 };
static unsigned long long totals[3]; /* all of the state: lines, words and bytes */
static int id, report;

/* A record without bytes is the end of the file. */
static void handle(void *context, const struct lockstep_delivery *record)
{
    const char *text = record->data;
    uint32_t measure[2] = {0, (uint32_t)record->size}; /* words and bytes */
    char row[128];
    (void)context;
    if (id == 1) {
        lockstep_logging_send(record->logging, 2, text, record->size);
    } else if (id == 2) {
        for (size_t i = 0; i < record->size; i++)
            measure[0] += text[i] > ' ' && (i == 0 || text[i - 1] <= ' ');
        lockstep_logging_send(record->logging, 3, measure, sizeof measure);
    } else {
        memcpy(measure, text, sizeof measure);
        totals[0] += measure[1] > 0, totals[1] += measure[0], totals[2] += measure[1];
        if (measure[1] == 0 || totals[0] % LINES_A_ROW == 0) {
            sprintf(row, "%13llu %13llu %15llu %s\n", totals[0], totals[1], totals[2], measure[1] ? "..." : "end");
            lockstep_logging_output(record->logging, row, ROW_SIZE);
        }
    }
}

static void save(void *context, struct lockstep_state *state)
{
    lockstep_state_write(state, context, sizeof totals);
}

static void restore(void *context, const void *data, size_t size)
{
    memcpy(context, data, size);
}

/* The sink. Rows have one size, so the length of the report says how many it has taken. */
static int write_row(void *context, uint64_t number, const void *row, size_t size)
{
    (void)context;
    return pwrite(report, row, size, (off_t)(number - 1) * ROW_SIZE) != ROW_SIZE || fdatasync(report) != 0;
}

int main(int argc, char **argv)
{
    if (argc < 5 || (id = atoi(argv[1])) < 1 || id > 3 || argc != (id == 2 ? 5 : 6))
        return fprintf(stderr, "usage: logged_pipeline 1|2|3 PEERS SCHEME DIRECTORY [FILE|REPORT]\n"), 2;
    FILE *source = id == 1 ? fopen(argv[5], "r") : NULL;
    if ((id == 1 && source == NULL) || (id == 3 && (report = open(argv[5], O_WRONLY | O_CREAT, 0666)) < 0))
        return perror(argv[5]), 1;
    struct lockstep_station_options options;
    lockstep_station_options_init(&options);
    options.id = (uint32_t)id;
    options.peers = argv[2];
    uint64_t rows = id == 3 ? (uint64_t)lseek(report, 0, SEEK_END) / ROW_SIZE : 0;
    struct lockstep_logging_options worker = {
        sizeof worker,      totals, argv[3], argv[4], handle, save, restore, write_row, .outputs_done = rows,
        .source_repeats = 1};
    struct lockstep_station *station;
    struct lockstep_logging *logging;
    char why[LOCKSTEP_WHY_SIZE], *line = NULL;
    if (lockstep_station_open(&options, &station, why, sizeof why) != LOCKSTEP_OK ||
        lockstep_logging_open(station, "count", &worker, &logging, why, sizeof why) != LOCKSTEP_OK)
        return fprintf(stderr, "%s\n", why), 1;
    struct lockstep_logging_status status;
    lockstep_logging_status(logging, &status);
    if (source != NULL)
        __fsetlocking(source, FSETLOCKING_BYCALLER); /* or each line takes a lock, since the log has a thread */
    size_t room = 0;
    for (uint64_t number = 1, ended = source == NULL; !ended; number++) { /* skips the inputs that it has kept */
        ssize_t size = getline(&line, &room, source);
        ended = size < 0;
        while (number > status.inputs && lockstep_logging_input(logging, line, ended ? 0 : (size_t)size) != LOCKSTEP_OK)
            if (size > LOCKSTEP_MESSAGE_BYTES_MAX || lockstep_station_dispatch(station, -1) < 0)
                return free(line), fprintf(stderr, "line %llu was not taken\n", (unsigned long long)number), 1;
    }
    free(line);
    while (lockstep_station_dispatch(station, -1) >= 0)
        continue;
    return 1;
}
