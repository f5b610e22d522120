/* The file server and its clients (file_server.h). */
#include "lessons/shape/file_server.h"

#include "contract/settings_values.h"
#include "lessons/shape/open_files.h"

enum { OPEN, READ, OPENED, BLOCK, STALE };
enum { STATELESS, SOFT, STATEFUL };
enum { ABSENT, STARTING, RUNNING }; /* the server's process, under a superserver */
enum { WORK_MS_MAX = 400, LEASE_MAX = 36000, FIRST_BLOCK_MAX = 1000000000 };

struct file_settings {
    int64_t state, workers, disk_ms, lease, start_ms;
};

struct request {
    uint64_t ticket; /* 0: the client has none here */
    uint64_t type, handle, block, extra_ms;
    uint64_t begun, slot;
};

struct file_server {
    struct clerk clerk;
    struct {
        uint64_t module;
    } kept;
    struct {
        struct open_files files;
        struct request requests[CLERK_MEMBERS_MAX]; /* by client */
        uint8_t queue[CLERK_MEMBERS_MAX];           /* the clients whose requests have not begun */
        uint64_t queued, busy;
        uint64_t process, idle_ticks;

        uint64_t handle, next; /* of this member as a client */
        uint64_t unsure;       /* a request has had no answer, so a stateful server's position is unknown */
        uint64_t misread;
    } plain;
    struct file_settings settings;
    uint64_t checked[CLERK_MEMBERS_MAX]; /* the tickets that check() saw last */
};

static const struct open_files_module *module_of(const struct file_server *self)
{
    return &open_files_modules[self->kept.module % OPEN_FILES_MODULES];
}

static bool is_replacing(const struct file_server *self)
{
    return self->clerk.serving && self->clerk.command.op == SHAPE_OP_REPLACE;
}

static bool can_begin(const struct file_server *self)
{
    return self->plain.busy < (uint64_t)self->settings.workers && !is_replacing(self) &&
           self->plain.process != STARTING;
}

/* ---- the superserver ---- */

/* Starts the server for this client, unless it runs. */
static bool starts_on_demand(struct file_server *self, uint32_t client)
{
    self->plain.idle_ticks = 0;
    if (self->settings.start_ms == 0 || self->plain.process == RUNNING)
        return false;
    self->plain.process = STARTING;
    effect_note(self->clerk.out, "starts the server", 0);
    clerk_work(&self->clerk, client, self->settings.start_ms);
    return true;
}

static void end_if_idle(struct file_server *self)
{
    if (self->plain.process != RUNNING || self->plain.busy > 0 ||
        ++self->plain.idle_ticks < (uint64_t)self->settings.lease)
        return;
    self->plain.process = ABSENT;
    effect_note(self->clerk.out, "the idle server ends", 0);
}

/* ---- the server ---- */

static void answer(struct file_server *self, uint32_t client, uint16_t type, uint64_t handle, uint64_t block)
{
    struct request *request = &self->plain.requests[client];
    clerk_send(&self->clerk, 1u << client, type,
               &(struct file_message){.ticket = request->ticket, .handle = handle, .block = block});
    *request = (struct request){0};
}

static void finish_read(struct file_server *self, uint32_t client)
{
    const struct request *request = &self->plain.requests[client];
    struct open_file *file = &self->plain.files.slots[request->slot];
    uint64_t block = self->settings.state == STATEFUL ? file->next : request->block;
    if (self->settings.state != STATELESS)
        *file = (struct open_file){self->settings.state == SOFT ? 1 : file->handle, request->ticket, block + 1, 0};
    answer(self, client, BLOCK, 0, block);
}

static void worked(struct clerk *clerk, uint32_t client)
{
    struct file_server *self = (struct file_server *)clerk;
    if (self->plain.process == STARTING) {
        self->plain.process = RUNNING;
        return;
    }
    self->plain.busy--;
    finish_read(self, client);
}

/* What a stateful server does without reading. False: the request is a new READ of an open file. */
static bool settle(struct file_server *self, uint32_t client, struct open_file *file)
{
    struct request *request = &self->plain.requests[client];
    if (request->type == OPEN && request->ticket > file->ticket)
        *file = (struct open_file){clerk_ticket(&self->clerk), request->ticket, request->block, 0};
    if (file->handle == 0 && clerk_lack(&self->clerk, FILE_HANDLE_UNCHECKED))
        file->handle = request->handle;
    if (request->ticket < file->ticket)
        *request = (struct request){0};
    else if (request->type == OPEN)
        answer(self, client, OPENED, file->handle, file->next);
    else if (request->handle != file->handle)
        answer(self, client, STALE, request->handle, 0);
    else if (request->ticket == file->ticket && !clerk_lack(&self->clerk, FILE_REPEATS_EXECUTED))
        answer(self, client, BLOCK, 0, file->next - 1);
    return request->ticket == 0;
}

static void begin_request(struct file_server *self, uint32_t client)
{
    struct request *request = &self->plain.requests[client];
    if (self->settings.state != STATELESS)
        request->slot = module_of(self)->slot_of(&self->plain.files, client);
    struct open_file *file = &self->plain.files.slots[request->slot];
    if (self->settings.state == STATEFUL && settle(self, client, file))
        return;
    bool ahead = self->settings.state == STATEFUL || (file->handle != 0 && file->next == request->block);
    int64_t work_ms = (int64_t)request->extra_ms + (ahead ? 0 : self->settings.disk_ms);
    if (work_ms == 0) {
        finish_read(self, client);
        return;
    }
    request->begun = true;
    self->plain.busy++;
    effect_note(self->clerk.out, "works for # ms", (uint64_t)work_ms);
    clerk_work(&self->clerk, client, work_ms);
}

static bool advance(struct clerk *clerk, bool tick)
{
    struct file_server *self = (struct file_server *)clerk;
    uint8_t *queue = self->plain.queue;
    bool leases = false;
    while (self->plain.queued > 0 && can_begin(self) && !starts_on_demand(self, queue[0])) {
        uint32_t client = queue[0];
        memmove(queue, queue + 1, --self->plain.queued);
        queue[self->plain.queued] = 0;
        begin_request(self, client);
    }
    for (uint32_t slot = 0; slot < clerk->count && self->settings.state == SOFT; slot++) {
        struct open_file *file = &self->plain.files.slots[slot];
        if (file->handle != 0 && tick && ++file->idle_ticks >= (uint64_t)self->settings.lease) {
            *file = (struct open_file){0};
            effect_note(clerk->out, "forgets a client", 0);
        }
        leases |= file->handle != 0;
    }
    if (tick)
        end_if_idle(self);
    return leases || self->plain.process == RUNNING;
}

/* A client has one request here. A newer one takes its place in the queue, or comes again if that has begun. */
static void on_request(struct file_server *self, uint32_t client, uint16_t type, const struct file_message *message)
{
    struct request *request = &self->plain.requests[client];
    if (message->ticket <= request->ticket || request->begun || message->extra > WORK_MS_MAX)
        return;
    if (!can_begin(self))
        effect_note(self->clerk.out, "holds back", 0);
    if (request->ticket == 0)
        self->plain.queue[self->plain.queued++] = (uint8_t)client;
    *request = (struct request){.ticket = message->ticket,
                                .type = type,
                                .handle = message->handle,
                                .block = message->block,
                                .extra_ms = message->extra};
}

static void serve_replace(struct file_server *self)
{
    struct clerk *clerk = &self->clerk;
    int module = shape_choose(clerk->command.words[0], open_files_names);
    if (module < 0) {
        clerk_refuse(clerk, "ERR there is no such module; the modules are list and array");
    } else if (clerk->place != shape_server(clerk)) {
        clerk_refuse(clerk, "ERR this member is not the server; send REPLACE to the second member");
    } else if (self->plain.busy == 0 || clerk_lack(clerk, FILE_REPLACES_AT_ONCE)) {
        if (clerk_lack(clerk, FILE_STATE_DROPPED))
            self->plain.files = (struct open_files){0};
        clerk_answer_number(clerk,
                            open_files_convert(&self->plain.files, module_of(self), &open_files_modules[module]));
        self->kept.module = (uint64_t)module;
    }
}

/* ---- the client ---- */

/* An argument that is left out is 0. */
static bool read_number(const struct clerk *clerk, int64_t most, int64_t *out)
{
    struct span word = span_string(clerk->command.words[0]);
    *out = 0;
    return word.size == 0 || (number_parse_i64(word, out) && *out >= 0 && *out <= most);
}

static void ask(struct file_server *self, uint16_t type, struct file_message message)
{
    message.ticket = self->clerk.ticket;
    self->plain.unsure = true;
    clerk_send(&self->clerk, 1u << shape_server(&self->clerk), type, &message);
}

static void serve_open(struct file_server *self)
{
    int64_t block;
    if (!read_number(&self->clerk, FIRST_BLOCK_MAX, &block)) {
        clerk_refuse(&self->clerk, "ERR OPEN takes the number of a block, from 0 to 1000000000");
        return;
    }
    self->plain.next = (uint64_t)block;
    if (self->settings.state == STATEFUL)
        ask(self, OPEN, (struct file_message){.block = self->plain.next});
    else
        clerk_answer_ok(&self->clerk);
}

static void serve_read(struct file_server *self)
{
    int64_t extra_ms;
    if (!read_number(&self->clerk, WORK_MS_MAX, &extra_ms))
        clerk_refuse(&self->clerk, "ERR READ takes its extra time in ms, from 0 to 400");
    else if (self->settings.state != STATEFUL)
        ask(self, READ, (struct file_message){.extra = (uint32_t)extra_ms, .block = self->plain.next});
    else if (self->plain.handle == 0 || (self->plain.unsure && self->clerk.attempt == 0))
        clerk_refuse(&self->clerk, "STALE the file is not open, or its position is unknown; OPEN it");
    else
        ask(self, READ, (struct file_message){.extra = (uint32_t)extra_ms, .handle = self->plain.handle});
}

static void serve(struct clerk *clerk, bool due)
{
    struct file_server *self = (struct file_server *)clerk;
    if (clerk->command.op == SHAPE_OP_REPLACE)
        serve_replace(self);
    else if (due && clerk->command.op == SHAPE_OP_OPEN)
        serve_open(self);
    else if (due)
        serve_read(self);
}

static void hear(struct clerk *clerk, uint32_t from, uint16_t type, const void *body)
{
    struct file_server *self = (struct file_server *)clerk;
    const struct file_message *message = body;
    if (type <= READ)
        on_request(self, from, type, message);
    if (type <= READ || !shape_awaits(clerk, message->ticket))
        return;
    self->plain.unsure = type == STALE;
    if (type == STALE) {
        clerk_refuse(clerk, "STALE the server has restarted, and forgotten the open file; OPEN it again");
    } else if (type == OPENED) {
        self->plain.handle = message->handle;
        clerk_answer_ok(clerk);
    } else {
        self->plain.misread |= message->block != self->plain.next++;
        clerk_answer_number(clerk, (int64_t)message->block);
    }
}

/* ---- the table ---- */

static const char *check(void *state)
{
    struct file_server *self = state;
    struct open_file files[CLERK_MEMBERS_MAX];
    uint64_t workers = (uint64_t)self->settings.workers;
    if (self->plain.misread)
        return "FS-1 a client has got another block than its next";
    if (self->plain.busy > workers || (self->plain.queued > 0 && can_begin(self)))
        return "FS-2 too many requests are in progress, or one waits although a worker is free";
    if (self->settings.state != STATEFUL || self->clerk.place != shape_server(&self->clerk))
        return NULL;
    module_of(self)->hand_over(&self->plain.files, files);
    for (uint32_t client = 0; client < self->clerk.count; client++) {
        if (files[client].ticket < self->checked[client])
            return "MOD-1 an open file was lost, or has gone back to an earlier request";
        self->checked[client] = files[client].ticket;
    }
    return NULL;
}

static void print(const void *state, struct text *out)
{
    const struct file_server *self = state;
    uint64_t open = 0;
    for (uint32_t slot = 0; slot < CLERK_MEMBERS_MAX; slot++)
        open += self->plain.files.slots[slot].handle != 0;
    text_add(out, "module=");
    text_add(out, open_files_names[module_of(self) - open_files_modules]);
    shape_print_number(" open=", open, out);
    shape_print_number(" busy=", self->plain.busy, out);
    shape_print_number(" queued=", self->plain.queued, out);
    shape_print_number(" next=", self->plain.next, out);
}

static bool read_settings(const struct group_spec *spec, struct file_settings *out, struct text *why)
{
    *out = (struct file_settings){.state = STATEFUL, .workers = 4, .disk_ms = 5, .lease = 3};
    return setting_among(spec->settings, "state", (const char *const[]){"stateless", "soft", "stateful", NULL},
                         &out->state, why) &&
           setting_within(spec->settings, "workers", 1, CLERK_MEMBERS_MAX, &out->workers, why) &&
           setting_within(spec->settings, "disk", 0, WORK_MS_MAX, &out->disk_ms, why) &&
           setting_within(spec->settings, "lease", 1, LEASE_MAX, &out->lease, why) &&
           setting_within(spec->settings, "start", 0, WORK_MS_MAX, &out->start_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    struct file_settings settings;
    if (!read_settings(spec, &settings, why))
        return false;
    if (settings.start_ms == 0 || settings.state == STATELESS)
        return true;
    text_add(why, "a server that is started on demand ends when it is idle, so start needs state=stateless");
    return false;
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {
        .size = sizeof(struct file_server),
        .kept_at = offsetof(struct file_server, kept),
        .kept_size = sizeof((struct file_server *)NULL)->kept,
        .plain_at = offsetof(struct file_server, plain),
        .plain_size = sizeof((struct file_server *)NULL)->plain,
        .op_first = SHAPE_OP_LISTEN,
        .ops = SHAPE_OP(OPEN) | SHAPE_OP(READ) | SHAPE_OP(REPLACE),
        .usage = "ERR this lesson takes only OPEN [block], READ [ms], REPLACE module",
        .serve = serve,
        .hear = hear,
        .advance = advance,
        .worked = worked};
    struct file_server *self = (struct file_server *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    return self != NULL && read_settings(spec, &self->settings, &(struct text){0}) ? self : NULL;
}

static const struct field fields[] = {MESSAGE_FIELDS(file_message, FILE_FIELDS)};
#define TYPE(name) [name] = MESSAGE_TYPE(#name, file_message, fields)
static const struct message_type message_types[] = {TYPE(OPEN), TYPE(READ), TYPE(OPENED), TYPE(BLOCK), TYPE(STALE)};

const struct protocol file_server_protocol = {
    SHAPE_PROTOCOL(message_types),
    .name = "file-server",
    .summary = "A server is iterative or concurrent, has no, soft or hard state, and replaces a module while it runs.",
    .timers = clerk_working_timers,
    .ablations = (const char *const[]){"handle-unchecked", "repeats-executed", "replaces-at-once", "state-dropped",
                                       NULL},
    .settings = (const char *const[]){"state", "workers", "disk", "lease", "start", NULL},
    .check_settings = check_settings,
    .create = create,
    .check = check,
    .print = print,
};
