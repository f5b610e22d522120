/* Now and then a client builds a value from pieces that are each a large part of what a command may be, and takes it
 * back with GETDEL, all in one pipeline. So bundles outgrow their bound, and the reply is too large for the session
 * table.
 *
 *     LARGE  each piece is appended once, and the value comes back byte for byte */
#include "base/panic.h"
#include "lab/mix/feature.h"

enum { PIECES = 3, PIECE_BYTES_MIN = 16 << 10, PIECE_BYTES_MAX = 48 << 10, TEXT_BYTES = PIECES * (64 << 10) };
/* It also limits the reply to a write at a node that does not vote in the group. */
enum { COMMAND_BYTES_MAX = 96 << 10, RESP_HEAD_BYTES = 16 };
enum { THINK_MS = 700, ROUNDS_IN_FAULTS_MAX = 4 }; /* each round that fails may leave its value behind */

struct text_bytes {
    uint8_t data[TEXT_BYTES];
    size_t size;
};

static struct {
    struct line *line; /* that has a round under way, or NULL */
    uint32_t rounds;
    size_t ends[PIECES]; /* of the pieces in the value */
    size_t sent;         /* of the requests */
    bool came_back, came_back_healed;
} run;

static struct text_bytes value, requests, replies;

static void configure(struct mix *mix)
{
    (void)mix;
    memset(&run, 0, sizeof run);
}

static void start(struct mix *mix)
{
    for (uint32_t place = 0; place < mix->world->node_count; place++)
        mix->world->processes[place].spec.tuning.command_bytes_max = COMMAND_BYTES_MAX;
}

static void add(struct text_bytes *bytes, struct span more)
{
    invariant(more.size <= sizeof bytes->data - bytes->size, "a round of large values fits into its buffers");
    memcpy(bytes->data + bytes->size, more.data, more.size);
    bytes->size += more.size;
}

static void begin_round(struct line *line)
{
    char key[32], head[128];
    snprintf(key, sizeof key, "%slarge%u", prefixes[draw(GROUPS)], ++run.rounds);
    run.line = line;
    run.sent = value.size = requests.size = replies.size = 0;
    for (uint32_t piece = 0; piece < PIECES; piece++) {
        size_t size = PIECE_BYTES_MIN + draw(PIECE_BYTES_MAX - PIECE_BYTES_MIN), first = value.size;
        for (uint32_t salt = draw(256); value.size < first + size; value.size++)
            value.data[value.size] = (uint8_t)(salt + value.size % 251);
        run.ends[piece] = value.size;
        snprintf(head, sizeof head, "*3\r\n$6\r\nAPPEND\r\n$%zu\r\n%s\r\n$%zu\r\n", strlen(key), key, size);
        add(&requests, span_string(head));
        add(&requests, span_of(value.data + first, size));
        add(&requests, span_string("\r\n"));
    }
    snprintf(head, sizeof head, "GETDEL %s\nDEL %s\n", key, key);
    add(&requests, span_string(head));
}

/* Moves as many bytes as the line takes, so that several pieces can come in one turn of the node. */
static void carry(struct line *line)
{
    for (bool moves = true; moves;) {
        size_t room = sizeof line->sent.data - line->sent.size, left = requests.size - run.sent;
        size_t size = left < room ? left : room;
        site_bytes_add(&line->sent, span_of(requests.data + run.sent, size));
        run.sent += size;
        line_carry(line);
        moves = size > 0 || line->received.size > 0;
        add(&replies, span_of(line->received.data, line->received.size));
        line->received.size = 0;
    }
}

/* False: some replies have not come yet. After an error the value is not known. */
static bool hear_round(struct world *world)
{
    struct span rest = span_of(replies.data, replies.size), heard[PIECES + 2];
    for (uint32_t i = 0; i < PIECES + 2; i++) {
        if (resp_value_size(rest) == 0)
            return false;
        heard[i] = resp_next(&rest);
    }
    for (uint32_t i = 0; i <= PIECES; i++) {
        if (heard[i].data[0] == '-') {
            bool is_over_limit = i == PIECES && value.size + RESP_HEAD_BYTES > COMMAND_BYTES_MAX &&
                                 says(heard[i], "limit of one answer");
            if (!is_over_limit && !has_had_no_effect(heard[i]) && !says(heard[i], "-INDETERMINATE "))
                world_fail(world, "ANSWER", "a large value is answered with %.*s", (int)heard[i].size - 2,
                           (const char *)heard[i].data);
            return true;
        }
        bool is_right = i < PIECES
                            ? number_in(heard[i]) == run.ends[i]
                            : !is_null(heard[i]) && span_equal(resp_content(heard[i]), span_of(value.data, value.size));
        if (!is_right)
            world_fail(world, "LARGE", "reply %u of node %u does not fit the pieces that were appended", i + 1,
                       run.line->site->process->id);
    }
    run.came_back = true;
    run.came_back_healed |= world->healed;
    return true;
}

static void talk(struct mix *mix, struct line *line, uint32_t which)
{
    struct world *world = mix->world;
    bool is_wanted = world->healed ? !run.came_back_healed : run.rounds < ROUNDS_IN_FAULTS_MAX;
    (void)which;
    if (run.line == NULL && is_wanted && mix_is_due(THINK_MS * world->node_count)) {
        (void)line_connects(line);
        if (line_is_open(line))
            begin_round(line);
    }
    if (run.line == NULL || run.line != line)
        return;
    carry(line);
    if (hear_round(world))
        run.line = NULL;
}

static void act(struct mix *mix)
{
    (void)mix;
    if (run.line != NULL && (!line_is_open(run.line) || run.line->site->process->removed))
        run.line = NULL;
}

static bool has_occurred(const struct mix *mix)
{
    return !mix->world->healed && run.came_back;
}

static bool has_settled(struct mix *mix)
{
    (void)mix;
    return run.came_back_healed || UNSETTLED("PROGRESS no large value comes back");
}

const struct feature large_feature = {.name = "large",
                                      .evidence = "a large value came back before the faults ended",
                                      .percent = 8,
                                      .configure = configure,
                                      .start = start,
                                      .line_count = 1,
                                      .talk = talk,
                                      .act = act,
                                      .has_occurred = has_occurred,
                                      .has_settled = has_settled};
