/* What all files of a station ask of it, and what its host may see of it (station.h). */
#include "lib/group/census.h"

/* ---- for the other files ---- */

void station_enter(struct lockstep_station *station)
{
    if (station->door.lock != NULL)
        station->door.lock(station->door.context);
}

void station_exit(struct lockstep_station *station)
{
    if (station->door.unlock != NULL)
        station->door.unlock(station->door.context);
}

void station_share(struct lockstep_station *station)
{
    station->shared = true;
}

void station_wake(struct lockstep_station *station)
{
    if (station->turn_due)
        return;
    station->turn_due = true;
    if (station->door.wake != NULL)
        station->door.wake(station->door.context);
}

void station_fail(struct lockstep_station *station, const char *why)
{
    station->failure = why;
}

void station_out_of_memory(struct lockstep_station *station)
{
    station_fail(station, "the station has run out of memory; raise memory_bytes_max");
    station_wake(station);
}

void station_say_with(struct lockstep_station *station, enum word_kind kind, struct span name, const void *fields,
                      struct span data)
{
    uint8_t encoded[MESSAGE_HEAD_SIZE_MAX];
    struct outgoing word = {.op = kind < WORD_KEPT ? (uint16_t)kind : WORD_NOTHING,
                            .flags = kind < WORD_KEPT ? 0 : (uint16_t)(kind << WORD_KIND_SHIFT),
                            .manner = MANNER_FIFO,
                            .name = name,
                            .fields = word_encode(kind, fields, encoded)};
    if (kind == WORD_FUSE) /* so that no signal overtakes the creation */
        word.manner = MANNER_CAUSAL;
    if (kind == WORD_LEAVE && station_breaks(station, STATION_LEAVES_AT_ONCE))
        word.manner = MANNER_RELIABLE;
    uint8_t *room = outbox_add(&station->outbox, &word, data.size);
    if (room == NULL)
        station_out_of_memory(station);
    else if (data.size > 0)
        memcpy(room, data.data, data.size);
    station_wake(station);
}

void station_say(struct lockstep_station *station, enum word_kind kind, struct span name, const void *fields)
{
    station_say_with(station, kind, name, fields, span_of(NULL, 0));
}

void station_defer(struct task *task)
{
    tasks_append(&task->station->backlog.waiting, task);
    task->station->backlog.owed++;
    station_wake(task->station);
}

uint32_t station_listed(const struct lockstep_station *station)
{
    return station->census != NULL ? station->census->list.listed
                                   : UINT32_MAX >> (LOCKSTEP_STATIONS_MAX - station->spec.member_count);
}

uint32_t station_ids(const struct lockstep_station *station, uint32_t set, uint32_t *out)
{
    uint32_t count = 0;
    for (; set != 0; set &= set - 1)
        out[count++] = station->nodes[set_first(set)];
    return count;
}

/* ---- looking in ---- */

void *station_host(const struct lockstep_station *station)
{
    return station->door.context;
}

int64_t station_heartbeat_ns(const struct lockstep_station *station)
{
    return station->spec.tuning.heartbeat_ns;
}

uint64_t station_callbacks(const struct lockstep_station *station)
{
    return station->callbacks;
}

const char *station_failure(const struct lockstep_station *station)
{
    return station->failure;
}

void lockstep_station_status(struct lockstep_station *station, struct lockstep_station_status *out)
{
    station_enter(station);
    *out = station->counts;
    out->id = station->spec.self;
    out->view = station->view;
    out->station_count = station_ids(station, station->present, out->stations);
    out->primary = station->majority;
    out->sending = station->sending;
    out->queued_bytes = outbox_bytes(&station->outbox) + station->early_bytes;
    station_exit(station);
}
