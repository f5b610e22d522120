/* Two signalmen and the tunnel between them (tunnel.h). */
#include "lessons/shape/tunnel.h"

#include "contract/settings_values.h"

enum { ENTERS, LEAVES, PASSED, TRAIN_IN_TUNNEL, HAS_THE_TRAIN_LEFT, TUNNEL_IS_CLEAR };
enum { A, TUNNEL, B, MEMBERS };
enum { PASSAGE_MS_USUAL = 60, PASSAGE_MS_MAX = 60000 };
enum deed { NOTHING, TELEGRAPHS, FLAGS, TRAVELS };

#define FIELDS(FIELD, S) FIELD(S, U64, train) FIELD(S, U64, passage_ms) FIELD(S, U8, unwarned)
MESSAGE_STRUCT(tunnel_message, FIELDS)

struct tunnel {
    struct clerk clerk;
    struct {
        /* Trains are counted: those that have come to this member, gone on from it, and been confirmed by the next. */
        uint64_t come, gone, confirmed;
        struct train {
            uint64_t passage_ms, unwarned;
        } trains[TUNNEL_TRAINS_MAX]; /* by number, in a ring */
        uint64_t told;               /* the last train that A has telegraphed, and that B has heard of */
        uint64_t cleared;            /* the last one that A believes to be out */
        uint64_t stop, jammed;
    } kept;
    struct {
        uint64_t deed, collided;
    } plain;
    int64_t flag_first;
};

static struct train *train_of(struct tunnel *self, uint64_t number)
{
    return &self->kept.trains[number % TUNNEL_TRAINS_MAX];
}

static bool has_room(const struct tunnel *self)
{
    return self->kept.come - self->kept.confirmed < TUNNEL_TRAINS_MAX;
}

static void send_train(struct tunnel *self, uint64_t number)
{
    const struct train *train = train_of(self, number);
    clerk_send(&self->clerk, 2u << self->clerk.place, self->clerk.place == A ? ENTERS : LEAVES,
               &(struct tunnel_message){number, train->passage_ms, (uint8_t)train->unwarned});
}

static void telegraph(struct tunnel *self, uint16_t type, uint64_t train)
{
    bool numbered = !clerk_lack(&self->clerk, TUNNEL_TELEGRAMS_UNNUMBERED);
    clerk_send(&self->clerk, 1u << (A + B - self->clerk.place), type,
               &(struct tunnel_message){.train = numbered ? train : 0});
}

static void begin_deed(struct tunnel *self, enum deed deed, uint64_t duration_ms)
{
    self->plain.deed = deed;
    clerk_work(&self->clerk, self->clerk.place, (int64_t)duration_ms);
}

/* ---- signalman A ---- */

static void show(struct tunnel *self, bool stop, const char *note)
{
    self->kept.stop = stop;
    effect_note(self->clerk.out, note, 0);
}

static void admit(struct tunnel *self)
{
    while (!self->kept.stop && self->kept.gone < self->kept.come) {
        train_of(self, self->kept.gone + 1)->unwarned = self->kept.cleared < self->kept.gone;
        send_train(self, ++self->kept.gone);
        if (!self->kept.jammed)
            show(self, true, "CLEAR -> STOP");
    }
}

static bool needs_flag(const struct tunnel *self)
{
    return !self->kept.stop && self->kept.cleared < self->kept.gone;
}

static void mind_entrance(struct tunnel *self, bool tick)
{
    admit(self);
    bool untold = self->kept.told < self->kept.gone;
    /* Having telegraphed the first train, he goes for the flag before he reports another. */
    bool flags = needs_flag(self) && (self->flag_first || self->kept.told > self->kept.cleared);
    if (self->plain.deed == NOTHING && (flags || untold))
        begin_deed(self, flags ? FLAGS : TELEGRAPHS, TUNNEL_DEED_MS);
    else if (self->plain.deed == NOTHING && tick && self->kept.cleared < self->kept.gone)
        telegraph(self, HAS_THE_TRAIN_LEFT, self->kept.gone);
}

static void on_clear(struct tunnel *self, uint64_t train)
{
    if (train != self->kept.gone && !clerk_lack(&self->clerk, TUNNEL_TELEGRAMS_UNNUMBERED))
        return;
    self->kept.cleared = self->kept.gone;
    if (self->kept.stop)
        show(self, false, "STOP -> CLEAR");
}

static void serve(struct clerk *clerk, bool due)
{
    struct tunnel *self = (struct tunnel *)clerk;
    const char *word = clerk->command.words[0];
    int64_t passage_ms = PASSAGE_MS_USUAL;
    (void)due; /* each command ends at once */
    if (clerk->count < MEMBERS || clerk->place != A) {
        clerk_refuse(clerk, "ERR this lesson needs three members, and trains come to the first");
    } else if (clerk->command.op == SHAPE_OP_JAM && self->kept.stop) {
        clerk_refuse(clerk, "ERR the signal shows stop; the semaphore can jam only while it shows clear");
    } else if (clerk->command.op == SHAPE_OP_JAM) {
        self->kept.jammed = true;
        clerk_answer_ok(clerk);
    } else if (word[0] != '\0' &&
               (!number_parse_i64(span_string(word), &passage_ms) || passage_ms < 1 || passage_ms > PASSAGE_MS_MAX)) {
        clerk_refuse(clerk, "ERR a train takes 1 to 60000 milliseconds through the tunnel");
    } else if (!has_room(self)) {
        clerk_refuse(clerk, "BUSY 8 trains wait at the entrance; send this one later");
    } else {
        *train_of(self, ++self->kept.come) = (struct train){.passage_ms = (uint64_t)passage_ms};
        clerk_answer_text(clerk, self->kept.stop ? "waits" : "enters");
    }
}

/* ---- the tunnel, and signalman B ---- */

static void on_train(struct tunnel *self, const struct tunnel_message *message)
{
    uint32_t place = self->clerk.place;
    if (message->train == self->kept.come + 1 && has_room(self) && message->passage_ms <= PASSAGE_MS_MAX) {
        self->plain.collided |= self->kept.gone < self->kept.come && !message->unwarned;
        *train_of(self, ++self->kept.come) = (struct train){.passage_ms = message->passage_ms};
        if (place == B) {
            self->kept.gone = self->kept.confirmed = self->kept.come;
            telegraph(self, TUNNEL_IS_CLEAR, self->kept.come);
        }
    }
    clerk_send(&self->clerk, 1u << (place - 1), PASSED, &(struct tunnel_message){.train = self->kept.come});
}

/* Without numbers, all that B can know is whether a train has come out since he last heard of one. */
static void on_telegram(struct tunnel *self, uint16_t type, uint64_t train)
{
    if (type == TRAIN_IN_TUNNEL)
        self->kept.told = train != 0 ? train : self->kept.come + 1;
    else if (self->kept.come >= (train != 0 ? train : self->kept.told))
        telegraph(self, TUNNEL_IS_CLEAR, self->kept.come);
}

/* ---- the table ---- */

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct tunnel *self = (struct tunnel *)clerk;
    const struct tunnel_message *message = body;
    if (type <= LEAVES && clerk->place == from + 1)
        on_train(self, message);
    else if (type == PASSED && message->train > self->kept.confirmed && message->train <= self->kept.gone)
        self->kept.confirmed = message->train;
    else if (type == TUNNEL_IS_CLEAR && clerk->place == A)
        on_clear(self, message->train);
    else if (type > PASSED && clerk->place == B)
        on_telegram(self, type, message->train);
}

static void worked(struct clerk *clerk, uint32_t place)
{
    struct tunnel *self = (struct tunnel *)clerk;
    (void)place;
    if (self->plain.deed == TRAVELS) {
        send_train(self, ++self->kept.gone);
    } else if (self->plain.deed == TELEGRAPHS) {
        telegraph(self, TRAIN_IN_TUNNEL, ++self->kept.told);
    } else if (self->plain.deed == FLAGS && needs_flag(self)) {
        self->kept.jammed = false;
        effect_note(clerk->out, "raises the flag", 0);
        show(self, true, "CLEAR -> STOP");
    }
    self->plain.deed = NOTHING;
}

static bool advance(struct clerk *clerk, bool tick)
{
    struct tunnel *self = (struct tunnel *)clerk;
    for (uint64_t train = self->kept.confirmed + 1; tick && train <= self->kept.gone; train++)
        send_train(self, train);
    if (clerk->place == A)
        mind_entrance(self, tick);
    else if (self->plain.deed == NOTHING && self->kept.gone < self->kept.come)
        begin_deed(self, TRAVELS, train_of(self, self->kept.gone + 1)->passage_ms);
    return self->kept.confirmed < self->kept.gone || (clerk->place == A && self->kept.cleared < self->kept.gone);
}

static const char *check(void *state)
{
    const struct tunnel *self = state;
    return self->plain.collided ? "COR-1 a cleared signal has let a train into the tunnel while another is in it"
                                : NULL;
}

static void print(const void *state, struct text *out)
{
    const struct tunnel *self = state;
    uint32_t place = self->clerk.place;
    if (place == A)
        text_add(out, self->kept.stop ? "signal=stop " : "signal=clear ");
    if (place < B)
        shape_print_number(place == A ? "waiting=" : "inside=", self->kept.come - self->kept.gone, out);
    shape_print_number(place < B ? " passed=" : "passed=", self->kept.gone, out);
}

static bool read_settings(const struct group_spec *spec, int64_t *flag_first, struct text *why)
{
    *flag_first = 0;
    return setting_among(spec->settings, "first", (const char *const[]){"telegraph", "flag", NULL}, flag_first, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {.size = sizeof(struct tunnel),
                                               .kept_at = offsetof(struct tunnel, kept),
                                               .kept_size = sizeof((struct tunnel *)NULL)->kept,
                                               .plain_at = offsetof(struct tunnel, plain),
                                               .plain_size = sizeof((struct tunnel *)NULL)->plain,
                                               .op_first = SHAPE_OP_LISTEN,
                                               .ops = SHAPE_OP(TRAIN) | SHAPE_OP(JAM),
                                               .usage = "ERR this lesson takes only TRAIN [milliseconds], JAM",
                                               .serve = serve,
                                               .hear = hear,
                                               .advance = advance,
                                               .worked = worked};
    struct tunnel *self = (struct tunnel *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->flag_first, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(tunnel_message, FIELDS)};
#define TYPE(name) [name] = MESSAGE_TYPE(#name, tunnel_message, fields)
static const struct message_type message_types[] = {
    TYPE(ENTERS), TYPE(LEAVES), TYPE(PASSED), TYPE(TRAIN_IN_TUNNEL), TYPE(HAS_THE_TRAIN_LEFT), TYPE(TUNNEL_IS_CLEAR)};

const struct protocol tunnel_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "tunnel",
    .summary = "Two signalmen keep trains apart in a tunnel, by telegrams that name the train they mean.",
    .durable = true,
    .timers = clerk_working_timers,
    .ablations = (const char *const[]){"telegrams-unnumbered", NULL},
    .settings = (const char *const[]){"first", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
