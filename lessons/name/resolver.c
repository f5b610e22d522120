/* Questions, answers and the cache of a name server (resolution.h). */
#include "base/time.h"
#include "lessons/name/resolution.h"

/* ---- the trail ---- */

/* Where a job stands: its last step, and the whole path that this leaves for its server. */
struct position {
    struct name_step step;
    char path[NAME_PATH_SIZE];
    int64_t until_ns;
};

static const struct name_step *last_step(const struct resolution_job *job)
{
    return &job->trail[job->count - 1];
}

static struct position position_of(const struct resolution_job *job)
{
    struct position at = {.step = *last_step(job), .until_ns = job->until_ns[job->count - 1]};
    (void)name_join(at.path, at.step.text, name_tail(job->path, at.step.rest)); /* extend() has seen that it fits */
    return at;
}

static struct resolution_job job_for(uint32_t server, const char *path)
{
    struct resolution_job job = {
        .count = 1,
        .trail = {{.kind = NAME_MOUNT, .server = (uint8_t)server, .rest = (uint8_t)name_labels(path)}},
        .until_ns = {INT64_MAX}};
    name_head(job.path, path, 0);
    return job;
}

/* Adds a step that was taken from that position. It replaces one that resolves the same prefix of the job's path. */
static void extend(struct resolution_job *job, const struct position *from, struct name_step step, int64_t until_ns)
{
    step.turns = (uint8_t)(step.turns + from->step.turns);
    if (job->turns + step.turns > NAME_TURNS_MAX) {
        step = (struct name_step){.kind = NAME_LOOP};
    } else if (step.kind == NAME_MOUNT && !name_join(step.text, step.text, name_tail(from->path, step.rest))) {
        step = (struct name_step){.kind = NAME_TOO_LONG, .turns = step.turns};
    } else if (step.kind == NAME_MOUNT) {
        step.rest = step.rest < from->step.rest ? step.rest : from->step.rest;
        name_head(step.text, step.text, step.rest);
    }
    if (job->count == 1 || (last_step(job)->rest != step.rest && job->count < RESOLUTION_TRAIL_MAX))
        job->count++;
    job->trail[job->count - 1] = step;
    job->until_ns[job->count - 1] = until_ns < from->until_ns ? until_ns : from->until_ns;
}

/* ---- the cache ---- */

bool resolver_is_fresh(const struct resolution *self, const struct resolution_entry *entry)
{
    return entry->until_ns != 0 &&
           (self->clerk.now_ns < entry->until_ns || clerk_lack(&self->clerk, RESOLUTION_NEVER_EXPIRES));
}

/* The errors are not cached, since they depend on the way by which a question has come. */
static void remember(struct resolution *self, const struct position *asked, struct name_step step, int64_t until_ns)
{
    struct resolution_entry entry = {.server = asked->step.server, .step = step, .until_ns = until_ns};
    struct resolution_entry *place = self->cache;
    if (step.kind > NAME_MISSING || until_ns <= self->clerk.now_ns)
        return;
    name_head(entry.prefix, asked->path, step.rest);
    for (struct resolution_entry *at = self->cache; at < self->cache + RESOLUTION_CACHE_MAX; at++) {
        if (at->server == entry.server && strcmp(at->prefix, entry.prefix) == 0) {
            place = at;
            break;
        }
        place = at->until_ns < place->until_ns ? at : place;
    }
    *place = entry;
}

/* Takes the step for the longest prefix that is cached. False: there is none. */
static bool recall(const struct resolution *self, struct resolution_job *job, const struct position *at)
{
    for (uint32_t rest = 0; rest <= name_labels(at->path); rest++) {
        char prefix[NAME_PATH_SIZE];
        name_head(prefix, at->path, rest);
        for (const struct resolution_entry *entry = self->cache; entry < self->cache + RESOLUTION_CACHE_MAX; entry++) {
            if (!resolver_is_fresh(self, entry) || entry->server != at->step.server ||
                strcmp(entry->prefix, prefix) != 0 || (rest > 0 && entry->step.kind != NAME_MOUNT))
                continue;
            struct name_step step = entry->step;
            step.rest = (uint8_t)rest;
            extend(job, at, step, entry->until_ns);
            return true;
        }
    }
    return false;
}

/* ---- questions and answers ---- */

static bool is_path(const char text[NAME_PATH_SIZE])
{
    char path[NAME_PATH_SIZE];
    return text[NAME_PATH_SIZE - 1] == '\0' && name_read(path, "", text) == NULL && strcmp(path, text) == 0;
}

int resolution_decode(struct span bytes, uint32_t member_count, struct resolution_bulk *out)
{
    if (bytes.size < NAME_PATH_SIZE || bytes.size > sizeof *out ||
        (bytes.size - NAME_PATH_SIZE) % sizeof *out->steps != 0)
        return -1;
    memcpy(out, bytes.data, bytes.size);
    int count = (int)((bytes.size - NAME_PATH_SIZE) / sizeof *out->steps);
    bool sound = is_path(out->path);
    for (int i = 0; i < count && sound; i++) {
        const struct name_step *step = &out->steps[i].step;
        sound = step->kind <= NAME_TOO_LONG && step->kind != NAME_SYMLINK && step->server < member_count &&
                step->turns <= NAME_TURNS_MAX && step->text[NAME_PATH_SIZE - 1] == '\0' &&
                (step->kind == NAME_MOUNT
                     ? step->turns > 0 && step->rest <= name_labels(out->path) && is_path(step->text)
                     : step->rest == 0 && i == count - 1);
    }
    return sound ? count : -1;
}

static void ask(struct resolution *self, const struct resolution_job *job)
{
    const struct position at = position_of(job);
    clerk_send(&self->clerk, 1u << at.step.server, RESOLUTION_RESOLVE,
               &(struct resolution_message){job->question, (uint8_t)(job->turns + at.step.turns),
                                            effects_copy(self->clerk.out, at.path, NAME_PATH_SIZE)});
}

static void answer_server(struct resolution *self, const struct resolution_job *job)
{
    struct resolution_bulk bulk;
    memcpy(bulk.path, job->path, NAME_PATH_SIZE);
    for (uint32_t i = 1; i < job->count; i++) {
        int64_t left_ms = clerk_lack(&self->clerk, RESOLUTION_LIFETIME_RENEWED)
                              ? self->ttl_ms
                              : (job->until_ns[i] - self->clerk.now_ns) / NS_PER_MS;
        bulk.steps[i - 1].step = job->trail[i];
        store_u32(bulk.steps[i - 1].lifetime_ms, left_ms > 0 ? (uint32_t)left_ms : 0);
    }
    size_t size = NAME_PATH_SIZE + (job->count - 1u) * sizeof *bulk.steps;
    clerk_send(
        &self->clerk, 1u << job->asker, RESOLUTION_ANSWER,
        &(struct resolution_message){.ticket = job->ticket, .bytes = effects_copy(self->clerk.out, &bulk, size)});
}

static void answer_client(struct clerk *clerk, const struct name_step *step)
{
    char directory[32];
    struct text text = text_begin(directory, sizeof directory);
    text_add(&text, "a directory of member ");
    text_add_u64(&text, step->server + 1u);
    if (step->kind == NAME_LOOP)
        clerk_refuse(clerk, "ERR the name leads through more than 8 links and mount points; look for a loop");
    else if (step->kind == NAME_TOO_LONG)
        clerk_refuse(clerk, "ERR links and mount points make the path longer than 63 bytes");
    else
        clerk_answer_text(clerk, step->kind == NAME_LEAF        ? step->text
                                 : step->kind == NAME_DIRECTORY ? directory
                                                                : NULL);
}

/* Goes on as far as the own graph and the cache allow. Then it asks the next server, or answers. */
static void proceed(struct resolution *self, struct resolution_job *job)
{
    struct clerk *clerk = &self->clerk;
    bool is_own = job == self->jobs, follows = is_own || self->recursive;
    job->question = 0;
    while (last_step(job)->kind == NAME_MOUNT && (follows || last_step(job)->server == clerk->place)) {
        const struct position at = position_of(job);
        if (at.step.server == clerk->place) {
            extend(job, &at, name_walk(&self->kept.graph, clerk->place, at.path),
                   clerk->now_ns + self->ttl_ms * NS_PER_MS);
        } else if (!recall(self, job, &at)) {
            job->question = clerk_ticket(clerk);
            job->asked_ns = clerk->now_ns;
            ask(self, job);
            return;
        }
    }
    if (!is_own)
        answer_server(self, job);
    else if (clerk->serving && job->ticket == clerk->ticket)
        answer_client(clerk, last_step(job));
}

void resolver_begin(struct resolution *self, uint32_t server, const char *path)
{
    self->jobs[0] = job_for(server, path);
    self->jobs[0].ticket = self->clerk.ticket;
    proceed(self, self->jobs);
}

void resolver_repeat(struct resolution *self)
{
    ask(self, self->jobs);
}

static void on_resolve(struct resolution *self, uint32_t from, const struct resolution_message *message,
                       const char *path)
{
    struct resolution_job *oldest = self->jobs + 1;
    for (struct resolution_job *job = self->jobs + 1; job < self->jobs + RESOLUTION_JOBS_MAX; job++) {
        if (job->question != 0 && job->asker == from && job->ticket == message->ticket) {
            ask(self, job);
            return;
        }
        oldest = job->question < oldest->question ? job : oldest;
    }
    *oldest = job_for(self->clerk.place, path);
    oldest->ticket = message->ticket;
    oldest->asker = (uint8_t)from;
    oldest->turns = message->turns;
    proceed(self, oldest);
}

static void on_answer(struct resolution *self, struct resolution_job *job, const struct resolution_bulk *bulk,
                      int count)
{
    const struct position asked = position_of(job);
    if (strcmp(asked.path, bulk->path) != 0)
        return;
    for (const struct resolution_told *told = bulk->steps; told < bulk->steps + count; told++) {
        int64_t until_ns = job->asked_ns + (int64_t)load_u32(told->lifetime_ms) * NS_PER_MS;
        remember(self, &asked, told->step, until_ns);
        if (last_step(job)->kind == NAME_MOUNT)
            extend(job, &asked, told->step, until_ns);
    }
    proceed(self, job);
}

void resolver_hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct resolution *self = (struct resolution *)clerk;
    const struct resolution_message *message = body;
    struct resolution_bulk bulk;
    int count = resolution_decode(message->bytes, clerk->count, &bulk);
    if (type == RESOLUTION_RESOLVE && count == 0)
        on_resolve(self, from, message, bulk.path);
    if (type != RESOLUTION_ANSWER || count <= 0 || message->ticket == 0)
        return;
    for (struct resolution_job *job = self->jobs; job < self->jobs + RESOLUTION_JOBS_MAX; job++) {
        if (job->question == message->ticket) {
            on_answer(self, job, &bulk, count);
            return;
        }
    }
}
