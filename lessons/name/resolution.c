/* The commands of a name server, and the tables of the two protocols (resolution.h). */
#include "lessons/name/resolution.h"

#include "contract/settings_values.h"

/* ---- commands ---- */

static const char *resolve(struct resolution *self, const char *name)
{
    char path[NAME_PATH_SIZE];
    bool is_domain = memchr(name, '.', strlen(name)) != NULL;
    const char *error = is_domain ? name_read_domain(path, name) : name_read(path, self->kept.context, name);
    if (error == NULL)
        resolver_begin(self, is_domain ? 0 : self->clerk.place, path);
    return error;
}

/* `server` is that of a mount point. */
static const char *change(struct resolution *self, const struct clerk_command *command, uint32_t server)
{
    struct name_graph *graph = &self->kept.graph;
    unsigned rules_off = self->clerk.spec->ablations / ABLATION_PROTOCOL_FIRST;
    struct name_node node = {.kind = NAME_DIRECTORY};
    char path[NAME_PATH_SIZE];
    const char *error = name_read(path, self->kept.context, command->words[0]);
    if (error == NULL && command->op == NAME_OP_MOUNT)
        error = name_read(node.text, "", command->words[2]);
    else if (error == NULL && (command->op == NAME_OP_LINK || command->op == NAME_OP_SYMLINK))
        error = name_read(node.text, self->kept.context, command->words[1]);
    if (error != NULL)
        return error;
    switch (command->op) {
    case NAME_OP_CD:
        memcpy(self->kept.context, path, sizeof path);
        return NULL;
    case NAME_OP_UNLINK:
        return name_unlink(graph, path);
    case NAME_OP_LINK:
        return name_link(graph, path, node.text, rules_off);
    case NAME_OP_BIND:
        node.kind = NAME_LEAF;
        name_head(node.text, command->words[1], 0);
        break;
    case NAME_OP_SYMLINK:
        node.kind = NAME_SYMLINK;
        break;
    case NAME_OP_MOUNT:
        node.kind = NAME_MOUNT;
        node.server = (uint8_t)server;
        break;
    default:
        break;
    }
    return name_add(graph, path, &node, rules_off);
}

static void serve(struct clerk *clerk, bool due)
{
    struct resolution *self = (struct resolution *)clerk;
    const struct clerk_command *command = &clerk->command;
    uint32_t server = 0;
    if (due && clerk->attempt > 0)
        resolver_repeat(self);
    if (!due || clerk->attempt > 0 ||
        (command->op == NAME_OP_MOUNT && !clerk_read_member(clerk, command->words[1], &server)))
        return;
    const char *error = command->op == NAME_OP_RESOLVE ? resolve(self, command->words[0])
                                                       : change(self, command, server);
    if (error != NULL)
        clerk_refuse(clerk, error);
    else if (command->op != NAME_OP_RESOLVE)
        clerk_answer_ok(clerk);
}

/* ---- what it tells ---- */

/* The graph changes only together with a record. */
static const char *check(void *state)
{
    struct resolution *self = state;
    const struct resolution_job *own = self->jobs;
    if (own->count > 0 && own->trail[own->count - 1].turns > NAME_TURNS_MAX)
        return "NR-3 a resolution has followed too many links and mount points";
    bool changed = self->checked != self->clerk.written;
    self->checked = self->clerk.written;
    return changed ? name_graph_check(&self->kept.graph) : NULL;
}

void resolution_print_path(const char *path, uint32_t without, struct text *out)
{
    const char *end = name_tail(path, without);
    text_add(out, "<");
    for (const char *at = path + (path < end); at < end; at++)
        text_add_bytes(out, *at == '/' ? "," : at, 1);
    text_add(out, ">");
}

/* Characters that would end the word or a part of it become question marks. */
static void print_part(const char *text, struct text *out)
{
    text_add(out, ":");
    for (; *text != '\0'; text++)
        text_add_bytes(out, *text <= ' ' || *text > '~' || *text == ':' || *text == ',' ? "?" : text, 1);
}

/* For each edge its directory, label and node, and what that is: "graph=0:home:1:directory,1:mbox:2:leaf:mail". A
 * mount point has its member and then its path. */
static void print_graph(const struct name_graph *graph, struct text *out)
{
    static const char *const kinds[] = {"directory", "leaf", "symlink", "mount"};
    const char *before = " graph=";
    for (const struct name_edge *edge = graph->edges; edge < graph->edges + NAME_EDGES_MAX; edge++) {
        if (edge->node == 0)
            continue;
        const struct name_node *node = &graph->nodes[edge->node];
        text_add(out, before);
        text_add_u64(out, edge->directory);
        print_part(edge->label, out);
        text_add(out, ":");
        text_add_u64(out, edge->node);
        print_part(kinds[node->kind], out);
        if (node->kind == NAME_MOUNT) {
            text_add(out, ":");
            text_add_u64(out, node->server + 1u);
        }
        if (node->kind != NAME_DIRECTORY && node->text[0] != '\0')
            print_part(node->text, out);
        before = ",";
    }
}

/* "names=3 cache=<cs><cs,ftp> graph=…" */
static void print(const void *state, struct text *out)
{
    const struct resolution *self = state;
    uint32_t cached = 0, names = 0;
    for (uint32_t at = 0; at < NAME_EDGES_MAX; at++)
        names += self->kept.graph.edges[at].node != 0;
    text_add(out, self->clerk.lost ? "lost=yes names=" : "names=");
    text_add_u64(out, names);
    text_add(out, " cache=");
    for (const struct resolution_entry *entry = self->cache; entry < self->cache + RESOLUTION_CACHE_MAX; entry++) {
        if (resolver_is_fresh(self, entry)) {
            resolution_print_path(entry->prefix, 0, out);
            cached++;
        }
    }
    text_add(out, cached == 0 ? "empty" : "");
    print_graph(&self->kept.graph, out);
}

static void canonical(const struct clerk *clerk, struct canon *out)
{
    const struct resolution *self = (const struct resolution *)clerk;
    for (const struct resolution_job *job = self->jobs; job < self->jobs + RESOLUTION_JOBS_MAX; job++) {
        canon_u8(out, job->question != 0);
        if (job->question != 0)
            canon_bytes(out, job, offsetof(struct resolution_job, trail) + job->count * sizeof *job->trail);
    }
    for (const struct resolution_entry *entry = self->cache; entry < self->cache + RESOLUTION_CACHE_MAX; entry++)
        if (resolver_is_fresh(self, entry))
            canon_bytes(out, entry, offsetof(struct resolution_entry, step) + sizeof entry->step);
}

/* ---- the tables ---- */

static bool read_ttl(const struct group_spec *spec, int64_t *ttl_ms, struct text *why)
{
    *ttl_ms = 1000;
    return setting_within(spec->settings, "ttl", 0, NAMING_TTL_MS_MAX, ttl_ms, why);
}

static bool check_settings(const struct group_spec *spec, struct text *why)
{
    return read_ttl(spec, &(int64_t){0}, why);
}

static void *create(struct heap *heap, const struct group_spec *spec, uint64_t seed)
{
    static const struct clerk_lesson lesson = {
        .size = sizeof(struct resolution),
        .kept_at = offsetof(struct resolution, kept),
        .kept_size = sizeof((struct resolution *)NULL)->kept,
        .op_first = NAME_OP_LOCATE,
        .ops = NAMING_OP(RESOLVE) | NAMING_OP(CD) | NAMING_OP(MKDIR) | NAMING_OP(BIND) | NAMING_OP(LINK) |
               NAMING_OP(SYMLINK) | NAMING_OP(MOUNT) | NAMING_OP(UNLINK),
        .usage = "ERR this lesson takes only RESOLVE, CD, MKDIR, BIND, LINK, SYMLINK, MOUNT and UNLINK",
        .serve = serve,
        .hear = resolver_hear,
        .canonical = canonical};
    struct resolution *self = (struct resolution *)clerk_create(heap, spec, &lesson);
    (void)seed; /* nothing is drawn */
    if (self == NULL || !read_ttl(spec, &self->ttl_ms, &(struct text){0}))
        return NULL;
    self->recursive = spec->protocol == &recursive_resolution_protocol;
    return self;
}

static const struct field fields[] = {MESSAGE_FIELDS(resolution_message, RESOLUTION_FIELDS)};
static const struct message_type message_types[] = {
    [RESOLUTION_RESOLVE] = MESSAGE_TYPE("RESOLVE", resolution_message, fields),
    [RESOLUTION_ANSWER] = MESSAGE_TYPE("ANSWER", resolution_message, fields)};

#define ABLATIONS "labels-unchecked", "directories-linked", "never-expires"
#define RESOLUTION_PROTOCOL                                                                                            \
    NAMING_PROTOCOL(message_types), .settings = (const char *const[]){"ttl", NULL}, .check_settings = check_settings,  \
                                    .create = create, .check = check, .print = print

const struct protocol iterative_resolution_protocol = {
    RESOLUTION_PROTOCOL,
    .name = "iterative-resolution",
    .summary = "A resolver asks one name server after another, and each refers it to the next.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){ABLATIONS, NULL},
};

const struct protocol recursive_resolution_protocol = {
    RESOLUTION_PROTOCOL,
    .name = "recursive-resolution",
    .summary = "Each name server asks the next one itself, and caches all that it passes back.",
    .timers = clerk_timers,
    .ablations = (const char *const[]){ABLATIONS, "lifetime-renewed", NULL},
};
