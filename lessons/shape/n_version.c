/* Three versions of one program, and their voter (n_version.h). */
#include "lessons/shape/n_version.h"

#include "contract/settings.h"

enum { QUESTION, ANSWER };
enum { VOTER = 0, DAYS = 7, YEAR_MAX = 9999 };

#define FIELDS(FIELD, S) FIELD(S, U64, ticket) FIELD(S, U64, year) FIELD(S, U8, day)
MESSAGE_STRUCT(version_message, FIELDS)

struct n_version {
    struct clerk clerk;
    struct {
        uint64_t year, heard, wrong;
        uint64_t said[DAYS]; /* the replicas that have said that day */
    } plain;
    struct span versions;
};

const char *n_version_day_name(uint64_t day)
{
    static const char *const names[] = {"Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday"};
    return names[day % DAYS];
}

/* ---- the versions ---- */

/* Gauss's formula. */
static int64_t version_a(int64_t year)
{
    return (1 + 5 * ((year - 1) % 4) + 4 * ((year - 1) % 100) + 6 * ((year - 1) % 400)) % DAYS;
}

/* Zeller's congruence, in which January is the 13th month of the year before, and Saturday is 0. */
static int64_t version_b(int64_t year)
{
    int64_t century = (year - 1) / 100, rest = (year - 1) % 100;
    int64_t zeller = (1 + 13 * (13 + 1) / 5 + rest + rest / 4 + century / 4 + 5 * century) % DAYS;
    return (zeller + 6) % DAYS;
}

/* The calendar repeats itself after 28 years, if there are no centuries. 2001 began on a Monday. */
static int64_t version_c(int64_t year)
{
    int64_t years = ((year - 2001) % 28 + 28) % 28;
    return (1 + years + years / 4) % DAYS;
}

/* The specification, for the check alone: it adds up the years. The first began on a Monday. */
static uint64_t true_day(uint64_t year)
{
    uint64_t days = 1;
    for (uint64_t past = 1; past < year; past++)
        days += past % 4 == 0 && (past % 100 != 0 || past % 400 == 0) ? 366 : 365;
    return days % DAYS;
}

static uint8_t version_of(const struct n_version *self)
{
    return self->versions.data[(self->clerk.place - 1) % self->versions.size];
}

static void compute(struct n_version *self, struct version_message message)
{
    static int64_t (*const versions[])(int64_t) = {version_a, version_b, version_c};
    message.day = (uint8_t)versions[version_of(self) - 'a']((int64_t)message.year);
    clerk_send(&self->clerk, 1u << VOTER, ANSWER, &message);
}

/* ---- the voter ---- */

static void serve(struct clerk *clerk, bool due)
{
    struct n_version *self = (struct n_version *)clerk;
    int64_t year;
    if (!due)
        return;
    if (clerk->place != VOTER || clerk->count < 2) {
        clerk_refuse(clerk, "ERR this lesson needs a voter and a replica; ask the voter, which is member 1");
    } else if (!number_parse_i64(span_string(clerk->command.words[0]), &year) || year < 1 || year > YEAR_MAX) {
        clerk_refuse(clerk, "ERR a year is a whole number from 1 to 9999");
    } else {
        if (shape_begins(clerk, due))
            memset(&self->plain, 0, sizeof self->plain);
        self->plain.year = (uint64_t)year;
        clerk_send(clerk, ~(1u << VOTER | (uint32_t)self->plain.heard), QUESTION,
                   &(struct version_message){.ticket = clerk->ticket, .year = self->plain.year});
    }
}

static void vote(struct n_version *self, uint32_t from, uint8_t day)
{
    int replicas = (int)self->clerk.count - 1;
    self->plain.heard |= 1u << from;
    self->plain.said[day] |= 1u << from;
    if (2 * __builtin_popcountll(self->plain.said[day]) > replicas ||
        clerk_lack(&self->clerk, N_VERSION_FIRST_BELIEVED)) {
        self->plain.wrong = day != true_day(self->plain.year);
        clerk_answer_text(&self->clerk, n_version_day_name(day));
    } else if (__builtin_popcountll(self->plain.heard) == replicas) {
        clerk_refuse(&self->clerk, "DISAGREE no answer has a majority of the replicas, so one of them has a fault");
    }
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct n_version *self = (struct n_version *)clerk;
    const struct version_message *message = body;
    if (type == QUESTION && clerk->place != VOTER && message->year >= 1 && message->year <= YEAR_MAX)
        compute(self, *message);
    else if (type == ANSWER && shape_awaits(clerk, message->ticket) && message->day < DAYS)
        vote(self, from, message->day);
}

/* ---- the table ---- */

static const char *check(void *state)
{
    return ((const struct n_version *)state)->plain.wrong ? "TMR-1 the voter has passed on a wrong answer" : NULL;
}

static void print(const void *state, struct text *out)
{
    const struct n_version *self = state;
    if (self->clerk.place == VOTER) {
        shape_print_number("answers=", (uint64_t)__builtin_popcountll(self->plain.heard), out);
    } else {
        text_add(out, "version=");
        shape_print_word(version_of(self), out);
    }
}

static bool read_settings(const struct group_spec *spec, struct span *versions, struct text *why)
{
    if (!settings_find(spec->settings, "versions", versions))
        *versions = span_string("abc");
    size_t known = 0;
    while (known < versions->size && versions->data[known] >= 'a' && versions->data[known] <= 'c')
        known++;
    if (known > 0 && known == versions->size)
        return true;
    text_add(why, "versions must have one of the letters a, b and c for each replica, as in abc");
    return false;
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_settings(spec, &(struct span){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {.size = sizeof(struct n_version),
                                               .plain_at = offsetof(struct n_version, plain),
                                               .plain_size = sizeof((struct n_version *)NULL)->plain,
                                               .op_first = SHAPE_OP_LISTEN,
                                               .ops = SHAPE_OP(WEEKDAY),
                                               .usage = "ERR this lesson takes only WEEKDAY year",
                                               .serve = serve,
                                               .hear = hear};
    struct n_version *self = (struct n_version *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->versions, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(version_message, FIELDS)};
static const struct message_type message_types[] = {[QUESTION] = MESSAGE_TYPE("QUESTION", version_message, fields),
                                                    [ANSWER] = MESSAGE_TYPE("ANSWER", version_message, fields)};

const struct protocol n_version_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "n-version",
    .summary = "A voter compares replicas that run different versions of a program, one of which has a bug.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){"first-believed", NULL},
    .settings = (const char *const[]){"versions", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
