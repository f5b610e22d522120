/* A search engine whose parts can be arranged in eight ways (search_engine.h). */
#include "lessons/shape/search_engine.h"

#include "contract/settings_values.h"

enum { SEARCH, LOOKUP, PAGES, RANK, KEY, QUERY, HITS, ECHO, RESULT, RANKED, INVALID, FAILED };
enum shape { LAYERS, OBJECTS, EVENTS, CUT_A, CUT_B, CUT_C, CUT_D, CUT_E };
enum { TITLES = 12, ALL_PAGES = (1 << TITLES) - 1, LETTERS = 26, CACHED = 1 << TITLES, IDLE_TICKS_MAX = 3 };

static const char *const shapes[] = {"layers", "objects", "events", "a", "b", "c", "d", "e", NULL};
static const char INVALID_QUERY[] = "ERR a query has 1 to 8 letters from a to z";

/* A query that is being typed or processed. Its ticket is 0 where there is none. */
struct job {
    uint64_t ticket, text, done, pages, idle_ticks;
};

struct search_engine {
    struct clerk clerk;
    struct {
        struct job lines[CLERK_MEMBERS_MAX], jobs[CLERK_MEMBERS_MAX]; /* by asker */
        uint32_t cache[LETTERS];                                      /* pages, with CACHED */
        uint64_t text, echoed;                                        /* of this member's own query */
        uint64_t answered_text, answered_title;
        uint64_t queries_seen; /* by a subscriber that no other part knows of */
    } plain;
    int64_t shape;
};

/* ---- what the parts compute, wherever they are ---- */

const char *search_title(uint64_t number)
{
    static const char *const titles[TITLES] = {"middleware", "protocol", "cluster", "message", "network", "process",
                                               "replica",    "client",   "server",  "socket",  "thread",  "clock"};
    return number >= 1 && number <= TITLES ? titles[number - 1] : NULL;
}

static bool has_letter(uint64_t title, uint8_t letter)
{
    return memchr(search_title(title), letter, strlen(search_title(title))) != NULL;
}

static bool is_letter(uint8_t byte)
{
    return byte >= 'a' && byte <= 'z';
}

static bool is_valid(uint64_t text)
{
    while (is_letter((uint8_t)text))
        text >>= 8;
    return text == 0;
}

static uint32_t look_up(uint8_t letter)
{
    uint32_t pages = 0;
    for (uint32_t page = 0; page < TITLES; page++)
        pages |= (uint32_t)has_letter(page + 1, letter) << page;
    return pages;
}

static uint32_t look_up_all(uint64_t text)
{
    uint32_t pages = ALL_PAGES;
    for (; text != 0; text >>= 8)
        pages &= look_up((uint8_t)text);
    return pages;
}

/* The first of the shortest titles; 0 if the set is empty. */
static uint8_t rank(uint64_t pages)
{
    uint8_t best = 0;
    for (uint32_t title = 1; title <= TITLES; title++)
        if ((pages >> (title - 1) & 1) != 0 && (best == 0 || strlen(search_title(title)) < strlen(search_title(best))))
            best = (uint8_t)title;
    return best;
}

/* ---- where they are ---- */

static uint32_t data_place(const struct search_engine *self)
{
    return self->shape < CUT_A && self->clerk.count > 2 ? 2 : shape_server(&self->clerk);
}

/* Of the part that looks the letters up. */
static uint32_t processing_place(const struct search_engine *self)
{
    return self->shape == OBJECTS || self->shape >= CUT_D ? self->clerk.place : shape_server(&self->clerk);
}

static bool client_checks(const struct search_engine *self)
{
    return self->shape != LAYERS && self->shape != CUT_A && self->shape != CUT_B;
}

static void call(struct search_engine *self, uint32_t to, uint16_t type, struct search_message message)
{
    clerk_send(&self->clerk, 1u << to, type, &message);
}

static void publish(struct search_engine *self, uint16_t type, struct search_message message)
{
    clerk_send(&self->clerk, UINT32_MAX, type, &message);
}

/* ---- the processing level, which is a server and a client ---- */

static struct search_message message_of(const struct job *job, uint32_t asker)
{
    return (struct search_message){.asker = (uint8_t)asker,
                                   .done = (uint8_t)job->done,
                                   .letter = shape_byte(job->text, job->done),
                                   .pages = (uint32_t)job->pages,
                                   .ticket = job->ticket,
                                   .text = job->text};
}

/* Asks for the next letter that is not cached, or ends the job. */
static void process(struct search_engine *self, uint32_t asker)
{
    struct job *job = &self->plain.jobs[asker];
    uint8_t letter;
    for (; (letter = shape_byte(job->text, job->done)) != 0 && self->plain.cache[letter - 'a'] != 0; job->done++)
        job->pages &= self->plain.cache[letter - 'a'];
    struct search_message message = message_of(job, asker);
    if (letter != 0) {
        call(self, data_place(self), LOOKUP, message);
        return;
    }
    *job = (struct job){0};
    if (self->shape == OBJECTS) {
        call(self, shape_server(&self->clerk), RANK, message);
    } else {
        message.title = rank(message.pages);
        call(self, asker, RESULT, message);
    }
}

static void on_search(struct search_engine *self, struct search_message message)
{
    struct job *job = &self->plain.jobs[message.asker];
    if (!is_valid(message.text)) {
        call(self, message.asker, INVALID, message);
    } else if (message.ticket > job->ticket) {
        *job = (struct job){.ticket = message.ticket, .text = message.text, .pages = ALL_PAGES};
        process(self, message.asker);
    }
}

static void on_pages(struct search_engine *self, const struct search_message *message)
{
    struct job *job = &self->plain.jobs[message->asker];
    uint8_t letter = shape_byte(job->text, job->done);
    if (letter == 0 || message->ticket != job->ticket || message->done != job->done)
        return;
    if (self->shape == CUT_E)
        self->plain.cache[letter - 'a'] = message->pages | CACHED;
    job->pages &= message->pages;
    job->done++;
    job->idle_ticks = 0;
    process(self, message->asker);
}

static bool advance(struct clerk *clerk, bool tick)
{
    struct search_engine *self = (struct search_engine *)clerk;
    bool awaits = false;
    for (uint32_t asker = 0; asker < clerk->count; asker++) {
        struct job *job = &self->plain.jobs[asker];
        if (job->ticket != 0 && tick && ++job->idle_ticks < IDLE_TICKS_MAX) {
            process(self, asker);
        } else if (job->ticket != 0 && tick) {
            call(self, asker, clerk_lack(clerk, SEARCH_FAILURE_IS_EMPTY) ? RESULT : FAILED, message_of(job, asker));
            *job = (struct job){0};
        }
        awaits |= job->ticket != 0;
    }
    return awaits;
}

/* ---- the user interface ---- */

/* At the server of a terminal. The key 0 ends the line, and an echo says how much of it is here. */
static void on_key(struct search_engine *self, struct search_message message)
{
    struct job *line = &self->plain.lines[message.asker];
    if (message.ticket < line->ticket)
        return;
    if (message.ticket > line->ticket)
        *line = (struct job){.ticket = message.ticket};
    if (message.done == line->done && message.letter == 0) {
        on_search(self, message_of(line, message.asker));
        return;
    }
    if (message.done == line->done && line->done < SHAPE_WORD_SIZE)
        line->text |= (uint64_t)message.letter << 8 * line->done++;
    message.done = (uint8_t)line->done;
    call(self, message.asker, ECHO, message);
}

static void ask(struct search_engine *self)
{
    struct search_message message = {.asker = (uint8_t)self->clerk.place, .ticket = self->clerk.ticket};
    if (self->shape == CUT_A) {
        message.done = (uint8_t)self->plain.echoed;
        message.letter = shape_byte(self->plain.text, self->plain.echoed);
    } else {
        message.text = self->plain.text;
    }
    if (self->shape == EVENTS)
        publish(self, QUERY, message);
    else
        call(self, processing_place(self), self->shape == CUT_A ? KEY : SEARCH, message);
}

static void serve(struct clerk *clerk, bool due)
{
    struct search_engine *self = (struct search_engine *)clerk;
    if (shape_begins(clerk, due))
        self->plain.echoed = 0;
    if (!shape_pack(clerk->command.words[0], &self->plain.text) || (client_checks(self) && !is_valid(self->plain.text)))
        clerk_refuse(clerk, INVALID_QUERY);
    else if (due)
        ask(self);
}

static void on_answer(struct search_engine *self, uint16_t type, const struct search_message *message)
{
    struct clerk *clerk = &self->clerk;
    if (message->asker != clerk->place || !clerk->serving ||
        (message->ticket != clerk->ticket && !clerk_lack(clerk, SEARCH_ANSWERS_UNMATCHED)))
        return;
    if (type == INVALID) {
        clerk_refuse(clerk, INVALID_QUERY);
    } else if (type == FAILED) {
        clerk_refuse(clerk, "CLUSTERDOWN the data level does not answer; try again");
    } else if (type != ECHO) {
        self->plain.answered_text = self->plain.text;
        self->plain.answered_title = message->title;
        clerk_answer_text(clerk, search_title(message->title));
    } else if (message->done != self->plain.echoed) {
        self->plain.echoed = message->done;
        ask(self);
    }
}

/* ---- messages ---- */

static void on_event(struct search_engine *self, uint16_t type, struct search_message message)
{
    self->plain.queries_seen += type == QUERY;
    if (type == QUERY && self->clerk.place == data_place(self)) {
        message.pages = look_up_all(message.text);
        publish(self, HITS, message);
    } else if (type == HITS && self->clerk.place == shape_server(&self->clerk)) {
        message.title = rank(message.pages);
        publish(self, RANKED, message);
    }
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct search_engine *self = (struct search_engine *)clerk;
    struct search_message message = *(const struct search_message *)body;
    if (message.asker >= clerk->count)
        return;
    if (type == SEARCH) {
        on_search(self, message);
    } else if (type == LOOKUP) {
        message.pages = look_up(message.letter);
        call(self, from, PAGES, message);
    } else if (type == PAGES) {
        on_pages(self, &message);
    } else if (type == RANK) {
        message.title = rank(message.pages);
        call(self, from, RESULT, message);
    } else if (type == KEY) {
        on_key(self, message);
    } else if (type == QUERY || type == HITS) {
        on_event(self, type, message);
    } else {
        on_answer(self, type, &message);
    }
}

/* ---- the table ---- */

static const char *check(void *state)
{
    const struct search_engine *self = state;
    if (self->clerk.answer.size == 0 || self->plain.answered_text == 0 ||
        self->plain.answered_title == rank(look_up_all(self->plain.answered_text)))
        return NULL;
    return "TIER-1 an answer is not what one machine would have computed";
}

static void print(const void *state, struct text *out)
{
    const struct search_engine *self = state;
    uint64_t jobs = 0;
    for (uint32_t asker = 0; asker < self->clerk.count; asker++)
        jobs += self->plain.jobs[asker].ticket != 0;
    shape_print_number("jobs=", jobs, out);
    shape_print_number(" seen=", self->plain.queries_seen, out);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return setting_among(spec->settings, "shape", shapes, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {.size = sizeof(struct search_engine),
                                               .plain_at = offsetof(struct search_engine, plain),
                                               .plain_size = sizeof((struct search_engine *)NULL)->plain,
                                               .op_first = SHAPE_OP_LISTEN,
                                               .ops = SHAPE_OP(SEARCH),
                                               .usage = "ERR this lesson takes only SEARCH letters",
                                               .serve = serve,
                                               .hear = hear,
                                               .advance = advance};
    struct search_engine *self = (struct search_engine *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && setting_among(spec->settings, "shape", shapes, &self->shape, &(struct text){0}) ? self
                                                                                                           : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(search_message, SEARCH_FIELDS)};
#define TYPE(name) [name] = MESSAGE_TYPE(#name, search_message, fields)
static const struct message_type message_types[] = {TYPE(SEARCH), TYPE(LOOKUP), TYPE(PAGES),   TYPE(RANK),
                                                    TYPE(KEY),    TYPE(QUERY),  TYPE(HITS),    TYPE(ECHO),
                                                    TYPE(RESULT), TYPE(RANKED), TYPE(INVALID), TYPE(FAILED)};

const struct protocol search_engine_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "search-engine",
    .summary = "One small service is built of layers, of objects or of events, and runs on two or three tiers.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){"failure-is-empty", "answers-unmatched", NULL},
    .settings = (const char *const[]){"shape", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
