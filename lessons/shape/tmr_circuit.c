/* The devices and voters of one lane (tmr_circuit.h). */
#include "lessons/shape/tmr_circuit.h"

#include "contract/settings_values.h"

/* FEED goes to a device, and SIGNAL from a device to a voter. The FEED after the last stage is the output. */
enum { FEED, SIGNAL };
enum { FIRST = 0, STAGES = 3, INPUT_MAX = 1000000000 };
enum stuck_part { NONE, DEVICE, VOTER };

/* `faults` has a set of lanes for each stage, and one for the output. */
#define FIELDS(FIELD, S) FIELD(S, U64, wave) FIELD(S, U8, stage) FIELD(S, U64, value) FIELD(S, U64, faults)
MESSAGE_STRUCT(circuit_signal, FIELDS)

struct ballot {
    uint64_t heard, faults, closed, values[CLERK_MEMBERS_MAX];
};

struct tmr_circuit {
    struct clerk clerk;
    struct {
        uint64_t part, stage; /* that is stuck */
    } kept;
    struct {
        uint64_t wave; /* names one attempt to send an input through */
        uint64_t input, wrong;
        struct ballot ballots[STAGES + 1]; /* the last is that of the output */
    } plain;
    int64_t single;
};

static uint64_t fault_bit(const struct tmr_circuit *self, uint32_t stage)
{
    return UINT64_C(1) << ((stage - 1) * CLERK_MEMBERS_MAX + self->clerk.place);
}

static bool is_stuck(const struct tmr_circuit *self, enum stuck_part part, uint8_t stage)
{
    return self->kept.part == part && self->kept.stage == stage;
}

/* Counts a lane's value. True, once, when all `lanes` have spoken or most of them agree. */
static bool count(struct ballot *ballot, uint32_t from, uint32_t lanes, struct circuit_signal *signal)
{
    uint32_t same = 0;
    if (ballot->closed || (ballot->heard >> from & 1) != 0)
        return false;
    ballot->heard |= 1u << from;
    ballot->values[from] = signal->value;
    signal->faults = ballot->faults |= signal->faults;
    for (uint32_t lane = 0; lane < CLERK_MEMBERS_MAX; lane++)
        same += (ballot->heard >> lane & 1) != 0 && ballot->values[lane] == signal->value;
    if (2 * same <= lanes)
        signal->value = CIRCUIT_NO_MAJORITY;
    ballot->closed = 2 * same > lanes || (uint32_t)__builtin_popcountll(ballot->heard) == lanes;
    return ballot->closed;
}

static void run_device(struct tmr_circuit *self, struct circuit_signal signal)
{
    signal.value = signal.value == CIRCUIT_NO_MAJORITY ? signal.value : 2 * signal.value + 1;
    if (is_stuck(self, DEVICE, signal.stage)) {
        signal.value = 0;
        signal.faults |= fault_bit(self, signal.stage);
    }
    clerk_send(&self->clerk, self->single ? 1u << FIRST : UINT32_MAX, SIGNAL, &signal);
}

static void run_voter(struct tmr_circuit *self, uint32_t from, struct circuit_signal signal)
{
    bool trusts = clerk_lack(&self->clerk, CIRCUIT_OWN_LANE_BELIEVED);
    if ((trusts && from != self->clerk.place) ||
        !count(&self->plain.ballots[signal.stage - 1], from, trusts ? 1 : self->clerk.count, &signal))
        return;
    if (is_stuck(self, VOTER, signal.stage++)) {
        signal.value = 0;
        signal.faults |= fault_bit(self, signal.stage);
    }
    if (signal.stage > STAGES)
        clerk_send(&self->clerk, 1u << FIRST, FEED, &signal);
    else if (self->single)
        clerk_send(&self->clerk, UINT32_MAX, FEED, &signal);
    else
        run_device(self, signal);
}

static bool are_maskable(const struct tmr_circuit *self, uint64_t faults)
{
    for (; faults != 0; faults >>= CLERK_MEMBERS_MAX)
        if (2 * (uint32_t)__builtin_popcountll(faults & ((1u << CLERK_MEMBERS_MAX) - 1)) >= self->clerk.count)
            return false;
    return true;
}

static void take_output(struct tmr_circuit *self, uint32_t from, struct circuit_signal signal)
{
    struct clerk *clerk = &self->clerk;
    if (!clerk->serving || !count(&self->plain.ballots[STAGES], from, self->single ? 1 : clerk->count, &signal))
        return;
    if (signal.value == CIRCUIT_NO_MAJORITY) {
        clerk_refuse(clerk, "DISAGREE the lanes have no majority, so too many of their parts are stuck");
        return;
    }
    self->plain.wrong = signal.value != ((self->plain.input + 1) << STAGES) - 1 && are_maskable(self, signal.faults);
    clerk_answer_number(clerk, (int64_t)signal.value);
}

static void begin_wave(struct tmr_circuit *self, uint64_t wave)
{
    self->plain.wave = wave;
    memset(self->plain.ballots, 0, sizeof self->plain.ballots);
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct tmr_circuit *self = (struct tmr_circuit *)clerk;
    const struct circuit_signal *signal = body;
    if (signal->wave < self->plain.wave || signal->stage < 1 || signal->stage > STAGES + (type == FEED))
        return;
    if (signal->wave > self->plain.wave && clerk->place == FIRST)
        return; /* of an earlier life */
    if (signal->wave > self->plain.wave)
        begin_wave(self, signal->wave);
    if (type == SIGNAL)
        run_voter(self, from, *signal);
    else if (signal->stage <= STAGES)
        run_device(self, *signal);
    else
        take_output(self, from, *signal);
}

static void stick(struct tmr_circuit *self)
{
    const struct clerk_command *command = &self->clerk.command;
    int part = shape_choose(command->words[0], (const char *const[]){"none", "device", "voter", NULL});
    int64_t stage;
    if (part < 0 || !number_parse_i64(span_string(command->words[1]), &stage) || stage < 1 || stage > STAGES) {
        clerk_refuse(&self->clerk, "ERR STICK takes device, voter or none, and a stage from 1 to 3");
        return;
    }
    self->kept.part = (uint64_t)part;
    self->kept.stage = (uint64_t)stage;
    clerk_answer_ok(&self->clerk);
}

static void serve(struct clerk *clerk, bool due)
{
    struct tmr_circuit *self = (struct tmr_circuit *)clerk;
    int64_t input;
    if (!due)
        return;
    if (clerk->command.op == SHAPE_OP_STICK) {
        stick(self);
    } else if (clerk->place != FIRST) {
        clerk_refuse(clerk, "ERR the circuit's input is at member 1");
    } else if (!number_parse_i64(span_string(clerk->command.words[0]), &input) || input < 0 || input > INPUT_MAX) {
        clerk_refuse(clerk, "ERR an input is a whole number from 0 to 1000000000");
    } else {
        self->plain.input = (uint64_t)input;
        begin_wave(self, clerk_ticket(clerk));
        clerk_send(clerk, UINT32_MAX, FEED,
                   &(struct circuit_signal){.wave = self->plain.wave, .stage = 1, .value = self->plain.input});
    }
}

/* ---- the table ---- */

static const char *check(void *state)
{
    const struct tmr_circuit *self = state;
    return self->plain.wrong ? "TMR-1 the output is wrong, although most lanes of each stage are sound" : NULL;
}

static void print(const void *state, struct text *out)
{
    const struct tmr_circuit *self = state;
    if (self->kept.part == NONE)
        text_add(out, "stuck=none");
    else
        shape_print_number(self->kept.part == DEVICE ? "stuck=device" : "stuck=voter", self->kept.stage, out);
}

static bool read_settings(const struct group_spec *spec, int64_t *single, struct text *why)
{
    *single = 0;
    return setting_among(spec->settings, "voters", (const char *const[]){"all", "one", NULL}, single, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {
        .size = sizeof(struct tmr_circuit),
        .kept_at = offsetof(struct tmr_circuit, kept),
        .kept_size = sizeof((struct tmr_circuit *)NULL)->kept,
        .plain_at = offsetof(struct tmr_circuit, plain),
        .plain_size = sizeof((struct tmr_circuit *)NULL)->plain,
        .op_first = SHAPE_OP_LISTEN,
        .ops = SHAPE_OP(INPUT) | SHAPE_OP(STICK),
        .usage = "ERR this lesson takes only INPUT number, STICK device|voter|none stage",
        .serve = serve,
        .hear = hear};
    struct tmr_circuit *self = (struct tmr_circuit *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->single, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(circuit_signal, FIELDS)};
static const struct message_type message_types[] = {
    [FEED] = MESSAGE_TYPE("FEED", circuit_signal, fields), [SIGNAL] = MESSAGE_TYPE("SIGNAL", circuit_signal, fields)};

const struct protocol tmr_circuit_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "tmr-circuit",
    .summary = "Three stages of devices and voters in several lanes, which mask a stuck part in each stage.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){"own-lane-believed", NULL},
    .settings = (const char *const[]){"voters", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
