/* The making of a process of message logging, and the reading of its journal (logging_internal.h). Each life begins
 * with a write that replaces the journal, which also gets rid of a torn frame. */
#include "base/error.h"
#include "base/hash.h"
#include "contract/text.h"
#include "lib/group/later_options.h"
#include "lib/group/logging_internal.h"

/* The fields up to `checkpoint_bytes` are in every version of the options. */
#define OPTIONS_SIZE_MIN (offsetof(struct lockstep_logging_options, checkpoint_bytes) + sizeof(uint64_t))

enum { CHECKPOINT_BYTES = 8 << 20, TURN_BYTES = 256 << 10, LAZY_BYTES = 16 << 10, PACKETS = 32 };

_Static_assert(LOCKSTEP_STATIONS_MAX == LOGGER_PROCESSES_MAX, "a process for each station");
_Static_assert(STATION_DATAGRAM_BYTES_MIN >
                   HEADER_SIZE + LOGGER_PACKET_HEAD_SIZE + 3 * 8 * LOGGER_PROCESSES_MAX + LOGGER_ENTRY_SIZE,
               "a datagram has room behind the vectors");

static const char no_memory[] = "the station has no memory left for message logging; raise memory_bytes_max";

static int refuse(int error, struct text *why, const char *sentence)
{
    text_add(why, sentence);
    return error;
}

static int refuse_data(const struct lockstep_logging *logging, int error, struct text *why, const char *rest)
{
    text_add(why, "options.data '");
    text_add(why, logging->options.data);
    text_add(why, "' ");
    return refuse(error, why, rest);
}

/* ---- the journal ---- */

static int read_journal(struct lockstep_logging *logging, struct span rest, struct text *why)
{
    struct span body;
    int error = OK;
    while (error == OK && journal_next(&rest, &body))
        error = logger_restore(&logging->logger, body);
    if (error == OK && logging->logger.restored && !journal_is_damaged(rest))
        return OK;
    if (error == ERROR_NO_MEMORY)
        return refuse(error, why, no_memory);
    if (error == ERROR_VERSION)
        return refuse_data(logging, error, why, "was written by a later release; use that one");
    if (error == ERROR_WRONG_NODE)
        return refuse_data(logging, error, why,
                           "belongs to another station or name, or to other ids in options.peers; give each its own");
    if (error == ERROR_INVALID)
        return refuse_data(logging, error, why, "was written with another options.scheme or at_receiver; use those");
    return refuse_data(logging, ERROR_CORRUPT, why,
                       "has a damaged file 'messages'; mend the disk, or start all processes with empty directories");
}

static int open_journal(struct lockstep_logging *logging, struct text *why)
{
    struct lockstep_station *station = logging->station;
    struct buffer bytes = {.heap = station->heap};
    int error = station->door.journals->open(station->door.context, logging->options.data, "messages", &bytes,
                                             &logging->file, why->out, why->size);
    if (error == OK && bytes.size > 0)
        error = read_journal(logging, buffer_span(&bytes), why);
    buffer_free(&bytes);
    uint64_t done = logging->options.outputs_done;
    if (error == OK && done != 0 && done < logging->logger.emitted)
        return refuse_data(logging, ERROR_INVALID, why,
                           "no longer holds the outputs behind options.outputs_done: the sink has lost some that it "
                           "had flushed. Give 0 to go on without them");
    return error;
}

static int start(struct lockstep_logging *logging, struct text *why)
{
    struct lockstep_station *station = logging->station;
    struct logger *logger = &logging->logger;
    logger_start(logger, (uint32_t)hash_mix(station->incarnation, 0), logging->options.outputs_done);
    if (logger->failure != LOGGER_SOUND)
        return refuse(ERROR_NO_MEMORY, why, no_memory);
    if (logging->file == NULL)
        return OK;
    int error = station->door.journals->write(logging->file, buffer_span(&logger->frame), true);
    if (error != OK) {
        refuse_data(logging, error, why, "takes no checkpoint: ");
        return refuse(error, why, error_text(error));
    }
    logger_written(logger);
    return OK;
}

/* ---- opening ---- */

/* -1: there is none of that name. */
static int scheme_named(const char *name)
{
    for (int scheme = 0; scheme <= LOGGER_NONE; scheme++)
        if (name == NULL || strcmp(name, logger_scheme_names[scheme]) == 0)
            return scheme;
    return -1;
}

static const char *objection(const struct lockstep_station *station, const struct lockstep_logging_options *options)
{
    const struct journal_door *journals = station->door.journals;
    int scheme = scheme_named(options->scheme);
    if (later_options_are_set(options, sizeof *options))
        return LATER_OPTIONS_ADVICE;
    if (station->census != NULL)
        return "message logging needs a fixed set of stations; open its station without options.data";
    if (scheme < 0)
        return "options.scheme must be \"pessimistic\", \"optimistic\", \"causal\" or \"none\"";
    if (options->handle == NULL || (scheme != LOGGER_NONE && (options->save == NULL || options->restore == NULL)))
        return "message logging needs options.handle, save and restore";
    if (scheme != LOGGER_NONE &&
        (options->data == NULL || options->data[0] == '\0' || journals == NULL || journals->begin == NULL))
        return "options.data names no directory that this station can use";
    return NULL;
}

static bool init_core(struct lockstep_logging *logging)
{
    const struct lockstep_station *station = logging->station;
    uint32_t room = station->datagram_bytes_max - HEADER_SIZE - LOGGER_PACKET_HEAD_SIZE;
    struct logger_options options = {
        .self = set_first(station->self),
        .count = station->spec.member_count,
        .identity = hash_mix(logging->group, station->spec.self),
        .scheme = (enum logger_scheme)scheme_named(logging->options.scheme),
        .at_receiver = logging->options.at_receiver != 0,
        .source_repeats = logging->options.source_repeats != 0,
        .packet_bytes_max = room,
        .data_bytes_max = room,
        .packets_max = PACKETS,
        .turn_bytes_max = TURN_BYTES,
        .window_bytes = station->queue_bytes_max,
        .checkpoint_bytes = logging->options.checkpoint_bytes != 0 ? logging->options.checkpoint_bytes
                                                                   : CHECKPOINT_BYTES,
        .lazy_bytes = LAZY_BYTES,
        .frame_head_size = JOURNAL_HEAD_SIZE,
    };
    for (uint32_t place = 0; place < options.count; place++)
        options.identity = hash_mix(options.identity, station->nodes[place]);
    const struct logger_door door = logging_door(logging);
    return logger_init(&logging->logger, station->heap, &options, &door);
}

/* The file is closed first, since a write may still be reading the frame. */
static void destroy(struct lockstep_logging *logging)
{
    if (logging->file != NULL)
        logging->station->door.journals->close(logging->file);
    logger_free(&logging->logger);
    heap_free(logging->station->heap, logging);
}

static int open_logging(struct lockstep_station *station, uint64_t group,
                        const struct lockstep_logging_options *options, struct lockstep_logging **out, struct text *why)
{
    if (station->failure != NULL)
        return refuse(ERROR_CLOSED, why, station->failure);
    for (const struct lockstep_logging *other = station->logging; other != NULL; other = other->next)
        if (other->group == group)
            return refuse(ERROR_INVALID, why, "the station has opened message logging of that name before; use that");
    struct lockstep_logging *logging = heap_alloc(station->heap, sizeof *logging);
    if (logging == NULL)
        return refuse(ERROR_NO_MEMORY, why, no_memory);
    *logging = (struct lockstep_logging){station, station->logging, group, .tick_ns = INT64_MAX, .due = true};
    memcpy(&logging->options, options, options->size < sizeof *options ? options->size : sizeof *options);
    int error = init_core(logging) ? OK : refuse(ERROR_NO_MEMORY, why, no_memory);
    if (error == OK && logging->logger.options.scheme != LOGGER_NONE)
        error = open_journal(logging, why);
    if (error != OK || (error = start(logging, why)) != OK) {
        destroy(logging);
        return error;
    }
    *out = station->logging = logging;
    station_wake(station);
    return OK;
}

int lockstep_logging_open(struct lockstep_station *station, const char *name,
                          const struct lockstep_logging_options *options, struct lockstep_logging **logging,
                          char *why_text, size_t why_size)
{
    struct text why = text_begin(why_text, why_text != NULL ? why_size : 0);
    if (station == NULL || name == NULL || name[0] == '\0' || options == NULL || options->size < OPTIONS_SIZE_MIN ||
        logging == NULL)
        return refuse(ERROR_INVALID, &why,
                      "lockstep_logging_open needs a station, a name, options with their size, and a place for the "
                      "result");
    const char *wrong = objection(station, options);
    if (wrong != NULL)
        return refuse(ERROR_INVALID, &why, wrong);
    station_enter(station);
    int error = open_logging(station, hash_keyed((const uint64_t[2]){1}, name, strlen(name)), options, logging, &why);
    station_exit(station);
    return error;
}

void logging_close(struct lockstep_station *station)
{
    while (station->logging != NULL) {
        struct lockstep_logging *logging = station->logging;
        station->logging = logging->next;
        destroy(logging);
    }
}
