/* One turn of a station: what is due in which order, and when the next is (station.h). */
#include "base/compare.h"
#include "lib/group/census.h"

static void tell_stored(struct lockstep_station *station)
{
    if (station->stored_told == station->stored)
        return;
    station->stored_told = station->stored;
    const struct event_stored stored = {.position = station->stored, .room_bytes = UINT32_MAX};
    station_step(station, &(struct event){.kind = EVENT_STORED, .stored = stored});
}

static void fire_timers(struct lockstep_station *station)
{
    struct runner *runner = &station->runner;
    for (uint32_t most = runner->timers.count; most > 0 && runner_next_ns(runner) <= station->now_ns; most--) {
        struct event event = runner_take_earliest(runner);
        station_step(station, &event);
    }
}

static bool can_hand_in(struct lockstep_station *station, struct event_request *request)
{
    return outbox_first(&station->outbox, request) && synchrony_has_room(station->runner.core, request->bytes.size);
}

/* One cut serves all joins and leaves of a turn. What callbacks queue meanwhile waits for the next turn, so that a
 * station which answers its own messages still reads those of others. */
static void hand_in(struct lockstep_station *station)
{
    struct outgoing cut = {.op = WORD_NOTHING, .manner = MANNER_FIFO | MANNER_CUTS};
    if (station->cut_wanted && outbox_add(&station->outbox, &cut, 0) == NULL)
        station_out_of_memory(station);
    station->cut_wanted = false;
    struct event event = {.kind = EVENT_REQUEST};
    for (uint64_t end = station->outbox.next_number;
         station->failure == NULL && can_hand_in(station, &event.request) && event.request.first_number < end;) {
        outbox_drop_first(&station->outbox);
        station_step(station, &event);
    }
}

static void notice_cut_off(struct lockstep_station *station)
{
    bool before = station->cut_off;
    station->cut_off = synchrony_is_cut_off(station->runner.core, before) ||
                       !census_connects(station, station->spec.self);
    if (station->cut_off != before)
        election_tell_all(station);
}

static bool has_work(struct lockstep_station *station)
{
    struct event_request request;
    return station->runner.again || station->stored_told < station->stored || station->cut_wanted ||
           (station->census != NULL && station->census->due) || station->echoes.size > 0 ||
           can_hand_in(station, &request) || transfer_is_due(station) ||
           (station->backlog.slow == NULL && !backlog_is_empty(&station->backlog));
}

/* The parts of a turn that call the program without the backlog. Returns when they are due again. */
static int64_t serve_program(struct lockstep_station *station)
{
    multicast_offer_room(station);
    logging_turn(station);
    feeds_turn(station);
    int64_t calls_ns = calls_turn(station);
    return earlier(calls_ns, earlier(logging_next_ns(station), feeds_next_ns(station)));
}

int64_t station_turn(struct lockstep_station *station, int64_t now_ns)
{
    station_begin_input(station, now_ns);
    station->runner.again = false;
    tell_stored(station);
    station_hear_echoes(station);
    fire_timers(station);
    keepers_turn(station);
    transfer_donate(station);
    hand_in(station);
    station_step(station, &(struct event){.kind = EVENT_TURN});
    notice_cut_off(station);
    int64_t next_ns = fuses_turn(station);
    if (station->census != NULL)
        next_ns = earlier(next_ns, census_turn(station));
    backlog_turn(station);
    if (station->backlog.slow == NULL)
        next_ns = earlier(next_ns, serve_program(station));
    if (station->failure != NULL)
        return INT64_MAX;
    station->turn_due = false;
    if (has_work(station))
        return now_ns;
    next_ns = earlier(next_ns, runner_next_ns(&station->runner));
    return next_ns > now_ns ? next_ns : now_ns;
}
