/* Which step a driver says next (transfer_internal.h). */
#include "base/crc32c.h"
#include "base/time.h"
#include "node/transfer/transfer_internal.h"
#include "service/commands.h"
#include "service/directory/kv_groups.h"
#include "service/kv/transfer/transfer_outflow.h"
#include "service/kv/transfer/transfer_rules.h"

enum {
    SLICE_BYTES = 8 << 20,
    SLICE_SHARE_PARTS = 64, /* a slice is at most this part of a node's memory for data */
    PIECE_BYTES = 384 << 10,
    PIECES_UNDER_WAY = 4,
    HELD_SLICES = 8, /* that a running checkpoint may hold of the dropped keys */
    CLOSED_ROUND_TRIPS = 8,
    PACE_STEPS = 3, /* while clients are served, a step that moves keys begins once in so many times its duration */
    PACE_MS_MAX = 50,
    QUIET_MS = 200,
    RENEW_MS = 250,
    REPEAT_MS = 2,
    REST_MS = 20,
    REST_DOUBLINGS = 6,
    HOPELESS_S = 30,
    OVERSIZED_HOPELESS_S = 10, /* if there is no room for an oversized slot */
    EMPTY_MS = 2000, /* an emptied shard goes on refusing keys for so long, until all nodes route them elsewhere */
};

/* The number in the steps that drop an emptied shard. */
static const uint32_t NO_TRANSFER = UINT32_MAX;

/* What one turn of a driver looks at. */
struct drive {
    struct node *node;
    struct member *member;
    struct driver *driver;
    struct kv *kv;
    const struct kv_shard *shard;
    const struct kv_transfer *state;
    const struct directory_transfer *listed;
};

static void say(const struct drive *drive, uint32_t group, uint16_t op, struct transfer_words words)
{
    driver_say(drive->node, drive->driver, group, op, words, (struct span){0});
}

static void wait_ms(const struct drive *drive, int64_t ms)
{
    drive->driver->next_ns = drive->node->now_ns + ms * NS_PER_MS;
}

static void note_progress(const struct drive *drive)
{
    drive->driver->progress_ns = drive->node->now_ns;
}

/* A step takes longer when the nodes are busy, so the transfer yields to the clients by itself. */
static bool keeps_pace(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    int64_t now_ns = drive->node->now_ns, rest_ns = PACE_STEPS * driver->step_ns;
    uint64_t commands = outflow_client_commands(drive->kv);
    if (driver->commands != commands && driver->commands != 0)
        driver->commands_ns = now_ns;
    driver->commands = commands;
    if (driver->paced_ns > now_ns) {
        driver->next_ns = driver->paced_ns;
        return false;
    }
    if (driver->commands_ns != 0 && now_ns - driver->commands_ns < QUIET_MS * NS_PER_MS)
        driver->paced_ns = now_ns + (rest_ns < PACE_MS_MAX * NS_PER_MS ? rest_ns : PACE_MS_MAX * NS_PER_MS);
    return true;
}

/* ---- which groups need a driver ---- */

/* A receiver learns from the directory that the giver has ended. */
static bool is_unlisted(const struct directory *directory, const struct kv_transfer *state)
{
    return state->role != TRANSFER_ENDED && state->number < directory->next_number &&
           directory_find_transfer(directory, state->number) == NULL;
}

static bool is_emptied(const struct directory *directory, uint32_t group)
{
    const struct directory_shard *listed = directory_shard_of(directory, group);
    return group != 0 && listed != NULL && !directory_may_own_slots(directory, group);
}

static const struct directory_transfer *transfer_given_by(const struct directory *directory, uint32_t group)
{
    const struct directory_transfer *listed = directory_transfer_of(directory, group);
    return listed != NULL && listed->giver == group ? listed : NULL;
}

bool member_needs_driver(const struct member *member)
{
    const struct directory *directory = &member->node->directory;
    const struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    uint32_t group = member->spec->group;
    return member->orderer == member->spec->self && member->role->votes && member->adopting.phase == ADOPT_NONE &&
           kv != NULL &&
           (transfer_given_by(directory, group) != NULL || is_unlisted(directory, &kv_shard_of(kv)->transfer) ||
            is_emptied(directory, group));
}

/* ---- one attempt ---- */

static uint64_t slice_bytes(const struct drive *drive)
{
    uint64_t most = drive->member->memory->share / SLICE_SHARE_PARTS;
    if (drive->listed->slice_bytes != 0)
        return drive->listed->slice_bytes;
    return most != 0 && most < SLICE_BYTES ? most : SLICE_BYTES;
}

static size_t piece_bytes(const struct drive *drive)
{
    uint64_t most = drive->member->spec->tuning.command_bytes_max / 2, size = slice_bytes(drive);
    size = size < PIECE_BYTES ? size : PIECE_BYTES;
    return most != 0 && most < size ? most : size;
}

static bool lacks_room(const struct driver *driver)
{
    return driver->failures > 0 && strncmp(driver->trouble, "OOM", 3) == 0;
}

/* No transaction can hold all shards until a new one has its settings. They come with the first slice, so they must go
 * alone if there is no room for that. */
static bool must_found(const struct drive *drive)
{
    return drive->listed->receiver == drive->listed->number && drive->state->decided == 0 &&
           !drive->driver->has_founded && lacks_room(drive->driver);
}

static void open_slice(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    enum outflow_result result = outflow_prepare(drive->kv);
    if (result == OUTFLOW_FAILED) {
        driver_fail(driver, span_string("OOM the giver's leader has no memory to read the keys"));
    } else if (result == OUTFLOW_BUSY || outflow_held_bytes(drive->kv) > HELD_SLICES * slice_bytes(drive)) {
        note_progress(drive);
        wait_ms(drive, result == OUTFLOW_BUSY ? 0 : REST_MS);
    } else {
        driver->slice = (struct transfer_words){.attempt = drive->state->attempt + 1};
        outflow_choose(drive->kv, slice_bytes(drive), &driver->slice);
        driver->is_oversized = driver->slice.bytes > slice_bytes(drive);
        driver->founds = must_found(drive);
        if (driver->founds)
            driver->slice.bytes = 0;
        struct transfer_words words = driver->slice;
        words.count = driver->adopted;
        say(drive, driver->group, OP_TRANSFER_OPEN, words);
        driver->stage = DRIVER_SAID_OPEN;
    }
}

/* Between distant nodes, and after attempts that have failed, the slice may stay closed for longer. */
static void say_close(const struct drive *drive, bool renews)
{
    struct driver *driver = drive->driver;
    uint64_t longer_ns = CLOSED_ROUND_TRIPS * (uint64_t)node_travel_ns(drive->node) +
                         (driver->failures < 4 ? driver->failures : 4) * (NS_PER_S / 4);
    say(drive, driver->group, OP_TRANSFER_CLOSE,
        (struct transfer_words){.attempt = driver->slice.attempt, .bytes = renews, .time_ns = longer_ns});
    driver->renewed_ns = drive->node->now_ns;
}

/* Sends one piece a turn, so that clients' commands get between them. */
static void copy(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    bool is_closed = driver->stage == DRIVER_COPIES_CHANGES;
    struct span piece = {0};
    if (driver->awaited >= PIECES_UNDER_WAY || (!is_closed && !keeps_pace(drive)))
        return;
    enum outflow_result result = outflow_read(drive->kv, piece_bytes(drive), !is_closed, &piece);
    if (result == OUTFLOW_FAILED) {
        driver_fail(driver, span_string("OOM the giver's leader has no memory to read the keys"));
    } else if (result == OUTFLOW_DONE && is_closed) {
        say(drive, drive->listed->receiver, OP_TRANSFER_SEAL, driver->slice);
        driver->stage = DRIVER_SAID_SEAL;
    } else if (result == OUTFLOW_DONE && driver->awaited == 0 && driver->founds) {
        driver->has_founded = true;
        driver_reset(drive->node, driver);
    } else if (result == OUTFLOW_DONE && driver->awaited == 0) {
        say_close(drive, false);
        driver->stage = DRIVER_SAID_CLOSE;
    } else if (result != OUTFLOW_DONE) {
        wait_ms(drive, 0);
    }
    if (result != OUTFLOW_PIECE && result != OUTFLOW_FRAGMENT)
        return;
    driver->slice.verb = result == OUTFLOW_FRAGMENT;
    driver_say(drive->node, driver, drive->listed->receiver, OP_TRANSFER_PIECE, driver->slice, piece);
    driver->slice.count++;
    driver->slice.digest = crc32c((uint32_t)driver->slice.digest, piece.data, piece.size);
    if (driver->failures == 0)
        note_progress(drive);
    if (is_closed && drive->node->now_ns - driver->renewed_ns > RENEW_MS * NS_PER_MS)
        say_close(drive, true);
}

/* Records of ONCE may have gone from the closed slice since it was sealed. The receiver keeps those until they expire.
 */
static void decide(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    say(drive, driver->group, OP_TRANSFER_DECIDE,
        (struct transfer_words){.attempt = driver->slice.attempt, .generation = driver->generation});
    driver->stage = DRIVER_LOOKS;
}

/* ---- between attempts ---- */

static void say_begin(const struct drive *drive, uint16_t op)
{
    const struct directory_transfer *listed = drive->listed;
    bool gives = op == OP_TRANSFER_GIVE;
    driver_say(drive->node, drive->driver, gives ? listed->giver : listed->receiver, op,
               (struct transfer_words){.partner = gives ? listed->receiver : listed->giver,
                                       .first_slot = listed->first_slot,
                                       .end_slot = listed->end_slot,
                                       .downward = listed->downward},
               key_prefix_span(&listed->prefix));
}

/* A new shard must refuse the keys of the groups that have a prefix. */
static void say_prefixes(const struct drive *drive)
{
    struct node *node = drive->node;
    struct directory prefixes;
    struct buffer bytes = {.heap = node->heap};
    directory_init(&prefixes, node->heap);
    bool is_copied = directory_copy(&prefixes, &node->directory);
    directory_keep_prefixes(&prefixes);
    if (is_copied && buffer_reserve(&bytes, directory_size(&prefixes)))
        driver_say(node, drive->driver, drive->listed->receiver, OP_TRANSFER_PREFIXES, (struct transfer_words){0},
                   span_of(bytes.data, directory_encode(&prefixes, bytes.data)));
    else
        driver_fail(drive->driver, span_string("OOM the giver's leader has no memory for the list of prefixes"));
    buffer_free(&bytes);
    directory_free(&prefixes);
    drive->driver->stage = DRIVER_SAID_PREFIXES;
}

static void say_take(const struct drive *drive)
{
    say_begin(drive, OP_TRANSFER_TAKE);
    drive->driver->stage = DRIVER_SAID_TAKE;
}

static void say_adopt(const struct drive *drive)
{
    const struct kv_transfer *state = drive->state;
    drive->driver->slice.attempt = state->decided;
    say(drive, drive->listed->receiver, OP_TRANSFER_ADOPT,
        (struct transfer_words){.attempt = state->decided,
                                .generation = drive->shard->generation,
                                .time_ns = (uint64_t)state->time_ns,
                                .token = state->token});
    drive->driver->stage = DRIVER_SAID_ADOPT;
}

static int patience_s(const struct driver *driver)
{
    return driver->is_oversized && lacks_room(driver) ? OVERSIZED_HOPELESS_S : HOPELESS_S;
}

static bool is_hopeless(const struct drive *drive)
{
    return drive->node->now_ns - drive->driver->progress_ns > patience_s(drive->driver) * NS_PER_S;
}

static void look_at_giver(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    const struct kv_transfer *state = drive->state;
    const struct directory_transfer *listed = drive->listed;
    bool has_begun = state->number == listed->number;
    if (has_begun && state->role == TRANSFER_ENDED) {
        uint64_t edge = transfer_edge(state);
        say(drive, 0, OP_TRANSFER_LIST,
            (struct transfer_words){.verb = TRANSFER_VERB_END, .first_slot = edge, .end_slot = edge});
        driver->is_to_repeat = true; /* the node's directory may follow later than the answer comes */
    } else if (has_begun && state->phase == SLICE_DECIDED && driver->adopted != state->decided) {
        say_adopt(drive);
    } else if (has_begun && state->has_leftovers) {
        note_progress(drive);
        if (keeps_pace(drive))
            say(drive, driver->group, OP_TRANSFER_SHED, (struct transfer_words){0});
    } else if (listed->stops || (has_begun && state->first_slot == state->end_slot)) {
        uint64_t first_edge = listed->downward ? listed->end_slot : listed->first_slot;
        say(drive, driver->group, OP_TRANSFER_END,
            (struct transfer_words){.count = driver->adopted, .first_slot = first_edge, .end_slot = first_edge});
    } else if (is_hopeless(drive)) {
        node_find(drive->node, "the transfer of keys from group %s ends early, after %d s without progress: %s",
                  drive->member->spec->name, patience_s(driver), driver->trouble);
        note_progress(drive);
        say(drive, 0, OP_TRANSFER_LIST, (struct transfer_words){.verb = TRANSFER_VERB_STOP});
    } else if (!has_begun) {
        say_begin(drive, OP_TRANSFER_GIVE);
    } else if (driver->is_taken) {
        open_slice(drive);
    } else if (listed->receiver == listed->number && drive->node->directory.prefix_count > 0) {
        say_prefixes(drive);
    } else {
        say_take(drive);
    }
}

static void look_at_emptied(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    if (driver->empty_since_ns == 0)
        driver->empty_since_ns = drive->node->now_ns;
    int64_t due_ns = driver->empty_since_ns + EMPTY_MS * NS_PER_MS + node_travel_ns(drive->node);
    if (due_ns > drive->node->now_ns) {
        driver->next_ns = due_ns;
        return;
    }
    say(drive, driver->group, OP_TRANSFER_RETIRE, (struct transfer_words){0});
    driver->stage = DRIVER_SAID_RETIRE;
}

static void take_up(const struct drive *drive, uint32_t number)
{
    struct driver *driver = drive->driver;
    if (driver->number == number)
        return;
    driver_reset(drive->node, driver);
    *driver = (struct driver){.group = driver->group,
                              .round = driver->round,
                              .number = number,
                              .next_ns = driver->next_ns,
                              .progress_ns = drive->node->now_ns};
}

/* ---- a turn ---- */

/* The directory lists no transfer from this shard. */
static void wind_up(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    bool has_retired = driver->stage == DRIVER_SAID_RETIRE;
    driver->stage = DRIVER_LOOKS;
    if (has_retired) {
        driver_say_drop(drive->member, driver, drive->state->retired);
        driver->empty_since_ns = drive->node->now_ns;
    } else if (is_unlisted(&drive->node->directory, drive->state)) {
        say(drive, driver->group, OP_TRANSFER_END, (struct transfer_words){.count = drive->state->decided});
    } else {
        look_at_emptied(drive);
    }
}

static void go_on(const struct drive *drive)
{
    struct driver *driver = drive->driver;
    bool repeats = driver->is_to_repeat;
    driver->is_to_repeat = false;
    if (repeats && driver->stage != DRIVER_SAID_RESERVE && driver->stage != DRIVER_SAID_CLOSE)
        driver->stage = DRIVER_LOOKS;
    if (drive->listed == NULL) {
        wind_up(drive);
        return;
    }
    switch (driver->stage) {
    case DRIVER_SAID_PREFIXES:
        say_take(drive);
        return;
    case DRIVER_SAID_OPEN:
        say(drive, drive->listed->receiver, OP_TRANSFER_RESERVE, driver->slice);
        driver->stage = DRIVER_SAID_RESERVE;
        return;
    case DRIVER_SAID_RESERVE:
        if (repeats && (is_hopeless(drive) || drive->listed->stops)) {
            driver_fail(driver, span_string(lacks_room(driver) ? "OOM the receiving shard still waits for memory"
                                                               : "TRYAGAIN the receiving shard is not ready"));
        } else if (repeats) {
            say(drive, drive->listed->receiver, OP_TRANSFER_RESERVE, driver->slice);
        } else {
            outflow_begin_slice(drive->kv);
            if (driver->founds)
                outflow_skip_keys(drive->kv);
            driver->stage = DRIVER_COPIES;
            copy(drive);
        }
        return;
    case DRIVER_SAID_CLOSE:
        if (repeats) {
            say_close(drive, false);
            return;
        }
        driver->stage = DRIVER_COPIES_CHANGES;
        copy(drive);
        return;
    case DRIVER_COPIES:
    case DRIVER_COPIES_CHANGES:
        copy(drive);
        return;
    case DRIVER_SAID_SEAL:
        decide(drive);
        return;
    case DRIVER_SAID_TAKE:
        driver->is_taken = true;
        break;
    case DRIVER_SAID_ADOPT:
        driver->adopted = driver->slice.attempt;
        driver->failures = 0;
        note_progress(drive);
        break;
    case DRIVER_SAID_RETIRE:
    case DRIVER_LOOKS:
        break;
    }
    driver->stage = DRIVER_LOOKS;
    look_at_giver(drive);
}

/* The state must be that of the attempt, or what the driver has read is worthless. */
static bool has_lost_attempt(const struct drive *drive)
{
    const struct driver *driver = drive->driver;
    if (driver->stage < DRIVER_SAID_RESERVE || driver->stage > DRIVER_SAID_SEAL ||
        rule_is_off(drive->member->spec, TRANSFER_ATTEMPT_UNCHECKED))
        return false;
    bool has_closed = driver->stage > DRIVER_SAID_CLOSE || (driver->stage == DRIVER_SAID_CLOSE && driver->awaited == 0);
    return drive->state->attempt != driver->slice.attempt ||
           (drive->state->phase != SLICE_CLOSED && (has_closed || drive->state->phase != SLICE_COPYING));
}

void driver_go_on(struct member *member, struct driver *driver)
{
    struct node *node = member->node;
    struct kv *kv = kv_groups_keyspace(member->service, member->service_self);
    const struct kv_shard *shard = kv_shard_of(kv);
    bool ends_own = is_unlisted(&node->directory, &shard->transfer);
    const struct drive drive = {node,
                                member,
                                driver,
                                kv,
                                shard,
                                &shard->transfer,
                                ends_own ? NULL : transfer_given_by(&node->directory, driver->group)};
    take_up(&drive, ends_own ? shard->transfer.number : drive.listed != NULL ? drive.listed->number : NO_TRANSFER);
    if (ends_own && driver->stage != DRIVER_LOOKS) /* a later leader has ended the transfer */
        driver_reset(node, driver);
    if (driver->next_ns > node->now_ns)
        return;
    driver->next_ns = INT64_MAX;
    if (has_lost_attempt(&drive))
        driver_fail(driver, span_string("TRYAGAIN a transaction has held the slice or the whole shard"));
    bool copies = driver->stage == DRIVER_COPIES || driver->stage == DRIVER_COPIES_CHANGES;
    if (!driver->has_failed && driver->is_to_repeat && driver->awaited == 0 && !driver->has_waited) {
        driver->has_waited = true;
        int64_t stalled_ms = (node->now_ns - driver->progress_ns) / NS_PER_MS;
        wait_ms(&drive, REPEAT_MS + (stalled_ms < 1000 ? stalled_ms : 1000) / 16);
        return;
    }
    driver->has_waited = false;
    if (!driver->has_failed && (driver->awaited == 0 || copies))
        go_on(&drive);
    if (driver->has_failed) {
        driver_reset(node, driver);
        wait_ms(&drive, REST_MS << (driver->failures < REST_DOUBLINGS ? driver->failures : REST_DOUBLINGS));
        driver->failures++;
    }
}
