/* Programs that send to a feed and read it, in the world of lockstep_group_simulate.
 *
 * RM-1   each number of a stream is told once and in order, and a delivered message is the one that was sent
 * NAK-1  a message is lost only if its sender is a window ahead of it, or is then told to be silent
 * NAK-2  at rest a receiver has been told of all messages of each sender that is up, and of the silence of the others */
#include "lockstep_feed.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { PROCESSES = 4, LIVES = 40, SIZE_MAX_SENT = 1200 };

struct run {
    struct sender {
        uint32_t life; /* counts its starts */
        bool up;
        uint64_t sent[LIVES];
    } senders[1 + PROCESSES];
};

struct program {
    struct lockstep_process *process;
    struct lockstep_feed *feed;
    struct reading {
        uint64_t incarnation, told;
        uint32_t life;  /* 0: no message has shown it yet */
        uint64_t early; /* the highest lost number, until silence excuses it */
        bool silent;
    } readings[1 + PROCESSES];
    const char *wrong;
};

static struct campaign {
    struct lockstep_feed_options options;
    bool keeps_quiet; /* the program ignores losses, which the checks must notice */
    uint64_t delivered, lost, silences, repairs;
} campaign;

static size_t fill(uint8_t *out, uint32_t sender, uint32_t life, uint64_t number)
{
    size_t size = 1 + (number * 331 + sender) % SIZE_MAX_SENT;
    memset(out, (int)(number + sender), size);
    out[0] = (uint8_t)life;
    return size;
}

static struct reading *reading_of(struct program *program, const struct lockstep_stream *stream, uint64_t first)
{
    struct reading *reading = &program->readings[stream->sender];
    if (stream->incarnation < reading->incarnation || stream->sender == program->process->id)
        program->wrong = "RM-1 it is told of a former stream, or of its own";
    if (stream->incarnation > reading->incarnation && reading->incarnation != 0 && !reading->silent)
        program->wrong = "NAK-2 a stream has ended without a word";
    if (stream->incarnation > reading->incarnation)
        *reading = (struct reading){.incarnation = stream->incarnation};
    if (first != reading->told + 1)
        program->wrong = "RM-1 a number was left out, or told twice";
    reading->silent = false;
    return reading;
}

static void deliver(void *context, const struct lockstep_stream *stream, uint64_t number, const void *data, size_t size)
{
    struct program *program = context;
    struct reading *reading = reading_of(program, stream, number);
    uint8_t sent[SIZE_MAX_SENT];
    reading->life = reading->life != 0 ? reading->life : *(const uint8_t *)data;
    if (size != fill(sent, stream->sender, reading->life, number) || memcmp(sent, data, size) != 0)
        program->wrong = "RM-1 a message is not the one that was sent";
    reading->told = number;
    campaign.delivered++;
}

static void lost(void *context, const struct lockstep_stream *stream, uint64_t first, uint64_t count)
{
    if (campaign.keeps_quiet)
        return;
    struct reading *reading = reading_of(context, stream, first);
    reading->early = reading->told = first + count - 1;
    campaign.lost += count;
}

static void silent(void *context, const struct lockstep_stream *stream, uint64_t last)
{
    struct reading *reading = reading_of(context, stream, last + 1);
    reading->silent = true;
    reading->early = 0;
    campaign.silences++;
}

static void start(struct lockstep_process *process)
{
    struct program *program = process->memory;
    struct sender *sender = &((struct run *)process->shared)->senders[process->id];
    struct lockstep_feed_options options = campaign.options;
    options.context = program;
    program->process = process;
    sender->up = true;
    assert_true(++sender->life < LIVES);
    assert_int_equal(lockstep_feed_open(process->station, "news", &options, &program->feed, NULL, 0), LOCKSTEP_OK);
}

static void stop(struct lockstep_process *process)
{
    struct lockstep_feed_status status;
    lockstep_feed_status(((struct program *)process->memory)->feed, &status);
    campaign.repairs += status.repairs_sent;
    ((struct run *)process->shared)->senders[process->id].up = false;
}

static void act(struct lockstep_process *process, uint64_t random)
{
    struct sender *sender = &((struct run *)process->shared)->senders[process->id];
    uint8_t message[SIZE_MAX_SENT];
    if (random % 23 == 0) /* which a fixed set refuses */
        lockstep_station_remove(process->station, 1 + (uint32_t)(random / 23 % PROCESSES));
    for (uint64_t count = 1 + random % 4; count > 0; count--) {
        size_t size = fill(message, process->id, sender->life, sender->sent[sender->life] + 1);
        int error = lockstep_feed_send(((struct program *)process->memory)->feed, message, size);
        assert_true(error == LOCKSTEP_OK || error == LOCKSTEP_ERROR_BUSY || error == LOCKSTEP_ERROR_CLOSED);
        sender->sent[sender->life] += error == LOCKSTEP_OK;
    }
}

/* While its life is not known, the longest stream of the sender counts. */
static uint64_t sent_by(const struct sender *sender, uint32_t life)
{
    uint64_t most = sender->sent[life];
    for (uint32_t each = 1; life == 0 && each <= sender->life; each++)
        most = sender->sent[each] > most ? sender->sent[each] : most;
    return most;
}

static const char *check(struct lockstep_process *process, int at_rest)
{
    const struct program *program = process->memory;
    for (uint32_t id = 1; id <= PROCESSES && program->wrong == NULL; id++) {
        const struct sender *sender = &((const struct run *)process->shared)->senders[id];
        const struct reading *reading = &program->readings[id];
        bool sends = sender->up && sender->sent[sender->life] > 0;
        if (reading->told > sent_by(sender, reading->life))
            return "RM-1 it was told of a message that nobody has sent";
        if (reading->early > 0 && reading->early + campaign.options.window > sent_by(sender, reading->life))
            return "NAK-1 it has lost a message that its sender still keeps";
        if (at_rest && id != process->id && sends &&
            (reading->told != sender->sent[sender->life] || (reading->life != 0 && reading->life != sender->life)))
            return "NAK-2 it was not told of all messages of a sender that is up";
        if (at_rest && !sends && reading->incarnation != 0 && !reading->silent)
            return "NAK-2 it was not told that a sender is gone";
    }
    return program->wrong;
}

static void print_nothing(void *context, const char *line)
{
    (void)context, (void)line;
}

static int simulate(enum lockstep_repair repair, uint32_t window, unsigned spared, uint32_t founders, bool keeps_quiet)
{
    const char *seeds = getenv("CAMPAIGN_SEEDS");
    campaign = (struct campaign){
        {sizeof campaign.options, NULL, deliver, lost, silent, .repair = repair, .window = window, .patience_ms = 500},
        .keeps_quiet = keeps_quiet};
    const struct lockstep_simulation simulation = {.size = sizeof simulation,
                                                   .memory_size = sizeof(struct program),
                                                   .shared_size = sizeof(struct run),
                                                   .start = start,
                                                   .act = act,
                                                   .check = check,
                                                   .stop = stop,
                                                   .processes = PROCESSES,
                                                   .seeds = seeds != NULL ? (uint32_t)atoi(seeds) : 20,
                                                   .spared = spared,
                                                   .founders = founders,
                                                   .print = keeps_quiet ? print_nothing : NULL};
    return lockstep_group_simulate(&simulation);
}

static void each_message_is_delivered_or_told_lost_under_all_faults(void **state)
{
    (void)state;
    for (int repair = LOCKSTEP_BY_NAK; repair <= LOCKSTEP_BY_SRM; repair++) {
        assert_int_equal(simulate((enum lockstep_repair)repair, 8, 0, 0, false), LOCKSTEP_OK);
        assert_true(campaign.delivered > 1000 && campaign.lost > 0 && campaign.silences > 0 && campaign.repairs > 0);
    }
}

static void a_wide_window_repairs_what_the_network_drops(void **state)
{
    (void)state;
    for (int repair = LOCKSTEP_BY_NAK; repair <= LOCKSTEP_BY_SRM; repair++) {
        unsigned spared = LOCKSTEP_PARTITION | LOCKSTEP_PAUSE | LOCKSTEP_CRASH;
        assert_int_equal(simulate((enum lockstep_repair)repair, 256, spared, 0, false), LOCKSTEP_OK);
        assert_true(campaign.lost == 0 && campaign.repairs > 0);
    }
}

static void stations_may_join_and_leave_meanwhile(void **state)
{
    (void)state;
    for (int repair = LOCKSTEP_BY_NAK; repair <= LOCKSTEP_BY_SRM; repair++) {
        assert_int_equal(simulate((enum lockstep_repair)repair, 8, 0, 2, false), LOCKSTEP_OK);
        assert_true(campaign.delivered > 500 && campaign.silences > 0);
    }
}

static void a_loss_that_is_not_told_is_found(void **state)
{
    (void)state;
    assert_int_equal(simulate(LOCKSTEP_BY_NAK, 8, 0, 0, true), LOCKSTEP_FOUND);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_message_is_delivered_or_told_lost_under_all_faults),
        cmocka_unit_test(a_wide_window_repairs_what_the_network_drops),
        cmocka_unit_test(stations_may_join_and_leave_meanwhile),
        cmocka_unit_test(a_loss_that_is_not_told_is_found),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
