/* A station as the host of one member of the heavy group: its start, its steps and their effects (station.h). */
#include "base/error.h"
#include "base/panic.h"
#include "lib/group/census.h"

/* ---- effects ---- */

static void store(struct lockstep_station *station, const struct effect_store *record)
{
    if (station->door.store == NULL)
        station_fail(station, "the station's protocol stores records, but its host has no disk for them");
    else if (station->door.store(station->door.context, record) != OK)
        station_fail(station, "the station could not store a record; check its disk and start it again");
    else
        station->stored = record->position;
}

static bool hear(struct lockstep_station *station, uint32_t place, uint64_t number, const struct word *word)
{
    switch (word->kind) {
    case WORD_MESSAGE:
    case WORD_PIECE:
        return multicast_hear(station, place, number, word);
    case WORD_STATE:
        return transfer_hear(station, place, word);
    case WORD_JOIN:
    case WORD_LEAVE:
    case WORD_TOLD:
        return roll_hear(station, place, word);
    case WORD_KEPT:
    case WORD_ENDED:
        return keepers_hear(station, word);
    case WORD_FUSE:
        return fuses_hear(station, place, &word->fields.fuse);
    case WORD_NOTHING:
    case WORD_KINDS:
        break;
    }
    return true;
}

static void deliver(struct lockstep_station *station, struct span bytes, bool leftover)
{
    struct bundle bundle;
    int place = bundle_open(bytes, &bundle) ? spec_member_place(&station->spec, bundle.node) : -1;
    if (place < 0 || (station->present & set_of((uint32_t)place)) == 0) {
        station->counts.refused_damaged++;
        return;
    }
    struct command command;
    struct word word;
    for (uint64_t number = bundle.first_number; station->failure == NULL && command_next(&bundle.commands, &command);
         number++)
        if (!word_decode(&command, &word) ||
            !(leftover ? multicast_hear_leftover : hear)(station, (uint32_t)place, number, &word))
            station->counts.refused_damaged++;
}

static bool interpret(void *owner, const struct effect *effect)
{
    struct lockstep_station *station = owner;
    if (station->failure != NULL)
        return false;
    switch (effect->kind) {
    case EFFECT_SEND:
        station_send(station, &effect->send);
        break;
    case EFFECT_STORE:
        store(station, &effect->store);
        break;
    case EFFECT_DELIVER:
        deliver(station, effect->deliver.bundle, effect->deliver.index == 0);
        break;
    case EFFECT_VIEW:
        station->sending = effect->view.orderer != 0;
        if (effect->view.member_count > 0)
            roll_view(station, &effect->view);
        break;
    case EFFECT_REPLY:
        invariant(effect->reply.kind != REPLY_AGAIN, "a member that has room takes a request");
        break;
    case EFFECT_ARM:
    case EFFECT_AGAIN:
    case EFFECT_SUSPECT:
    case EFFECT_NOTE:
        break;
    case EFFECT_CHECKPOINT:
    case EFFECT_ADOPT:
        invariant(false, "the protocol of a station takes no checkpoints");
    }
    return true;
}

void station_step(struct lockstep_station *station, struct event *event)
{
    if (station->failure != NULL)
        return;
    runner_stamp(event, station->now_ns, 0, 0, 0);
    runner_step(&station->runner, event, station->stored + 1, 0);
    if (station->census != NULL)
        census_cover_ballot(station);
    if (!runner_dispatch(&station->runner, interpret, station))
        station_out_of_memory(station);
}

/* ---- lives ---- */

void station_begin(struct lockstep_station *station, uint64_t incarnation, uint64_t seed, int64_t now_ns)
{
    struct heap *heap = heap_init(station->region, station->protocol.heap_size(&station->spec));
    runner_create(&station->runner, &station->spec, heap, seed);
    if (!station_breaks(station, STATION_LEFTOVERS_DROPPED))
        synchrony_want_leftovers(station->runner.core);
    station->incarnation = station->outbox.last.incarnation = incarnation;
    station_begin_input(station, now_ns);
    station->stored_told = station->stored;
    const struct event_start start = {.kind = START_FIRST, .incarnation = incarnation, .position = station->stored};
    station_step(station, &(struct event){.kind = EVENT_START, .start = start});
    if (station->census != NULL)
        census_begin(station);
}

static void renew_calls(struct task *task)
{
    calls_renew(task->station);
}

/* The new member's first view has no past, which empties the outbox and joins the groups again. */
void station_renew(struct lockstep_station *station, uint64_t incarnation, int64_t now_ns)
{
    station->sending = false;
    buffer_clear(&station->echoes);
    buffer_clear(&station->beat);
    station_begin(station, incarnation, incarnation, now_ns);
    static const struct task_kind renewal = {.end = renew_calls};
    struct task *task = task_make(station, NULL, &renewal, 0);
    if (task != NULL)
        backlog_add(task);
}

void station_peer_lost(struct lockstep_station *station, uint32_t node, int64_t now_ns)
{
    station_begin_input(station, now_ns);
    if (node != station->spec.self && spec_member_place(&station->spec, node) >= 0)
        station_step(station, &(struct event){.kind = EVENT_PEER, .peer = {node, PEER_LOST}});
}
