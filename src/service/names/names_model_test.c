/* Random commands against a model that keeps a whole copy of all keys for each revision. Meanwhile checkpoints are
 * written in pieces, and the service goes on from one that it has read back.
 *
 * In most runs a step is only a few keys, so deletions stay pending while other commands go on, and results are
 * postponed. */
#include <stdio.h>

#include "base/random.h"
#include "base/test_seed.h"
#include "service/names/names_state.h"
#include "service/names/names_testing.h"

enum { KEYS = 12, LEASES = 3, COMMANDS = 1500, RUNS = 24, LIST_MAX = 3, NODES_MAX = 64, TEXT_SIZE = 1 << 18 };

/* In ascending order, and with the bytes that the rows must escape. */
#define KEY(text) {(const uint8_t *)text, sizeof text - 1}
static const struct span keys[KEYS] = {KEY("\0"), KEY("a"), KEY("a\0"), KEY("a\0\0"), KEY("a\0b"), KEY("a\1"),
                                       KEY("ab"), KEY("b"), KEY("b\0"), KEY("b\377"), KEY("c"),    KEY("\377")};

static struct {
    int64_t revision, compacted;
    struct names_kv at[COMMANDS + 3][KEYS]; /* version 0: absent */
    struct names_kv events[COMMANDS * KEYS];
    uint32_t event_count;
    bool changed, leases[LEASES + 1];
} model;

static struct rig rig;
static struct random dice;
static uint8_t letters[4096];
static uint64_t errors_seen[NAMES_ERROR_COUNT];
static struct {
    uint64_t runs, dead_leases, deferrals, postponed, inside_revisions, split_revisions;
} seen;

static uint32_t draw(uint32_t count)
{
    return (uint32_t)random_below(&dice, count);
}

static int64_t sometimes(uint32_t one_in, int64_t number)
{
    return draw(one_in) == 0 ? number : 0;
}

/* ---- both sides say their answers as a list of numbers ---- */

static struct said {
    int64_t list[TEXT_SIZE];
    size_t count;
} expected, got;

static void say(struct said *said, int64_t number)
{
    assert_true(said->count < TEXT_SIZE);
    said->list[said->count++] = number;
}

static void say_bytes(struct said *said, struct span bytes)
{
    uint32_t sum = 1;
    for (size_t i = 0; i < bytes.size && i < 64; i++)
        sum = sum * 31 + bytes.data[i];
    say(said, (int64_t)(bytes.size << 32 | sum));
}

static void say_kv(struct said *said, const struct names_kv *kv)
{
    say_bytes(said, kv->key);
    say_bytes(said, kv->value);
    say(said, kv->create_revision);
    say(said, kv->mod_revision);
    say(said, kv->version);
    say(said, kv->lease);
}

/* ---- operations ---- */

static struct node {
    enum names_kind kind;
    struct names_range range;
    struct names_put put;
    struct names_delete deletion;
    struct names_txn txn;
    struct names_compare compares[LIST_MAX];
    struct node *lists[2][LIST_MAX];
} nodes[NODES_MAX];
static uint32_t node_count;

static struct span draw_end(void)
{
    return draw(3) == 0 ? (struct span){0} : keys[draw(KEYS)];
}

static struct span draw_value(void)
{
    return span_of(letters + draw(4), draw(10) == 0 ? draw(3000) : draw(3));
}

static int64_t draw_revision(void)
{
    return model.revision + 1 - draw(draw(2) == 0 ? 4 : 40);
}

static struct names_range draw_range(void)
{
    struct names_range range = {.key = keys[draw(KEYS / 2)]};
    range.end = draw_end();
    range.limit = sometimes(2, draw(4));
    range.revision = sometimes(2, draw_revision());
    range.sort_order = (uint32_t)sometimes(2, draw(3));
    range.sort_target = (uint32_t)sometimes(2, draw(5));
    range.keys_only = draw(5) == 0;
    range.count_only = draw(8) == 0;
    range.in_steps = draw(4) > 0;
    range.min_mod_revision = sometimes(8, draw_revision());
    range.max_mod_revision = sometimes(8, draw_revision());
    range.min_create_revision = sometimes(8, draw_revision());
    range.max_create_revision = sometimes(8, draw_revision());
    return range;
}

static struct names_compare draw_compare(void)
{
    struct names_compare compare = {.key = keys[draw(KEYS)]};
    compare.end = draw(3) == 0 ? draw_end() : (struct span){0};
    compare.target = draw(5);
    compare.relation = draw(4);
    compare.number = draw(2) == 0 ? draw(3) : draw_revision();
    compare.value = draw_value();
    return compare;
}

static uint32_t list_size(const struct node *node, int list)
{
    return list == 0 ? node->txn.successes : node->txn.failures;
}

static struct node *draw_node(struct names_writer *writer, uint32_t depth)
{
    struct node *node = &nodes[node_count++];
    uint32_t kind = draw(depth < 2 ? 12 : 8);
    *node = (struct node){.kind = kind < 3 ? NAMES_RANGE : kind < 7 ? NAMES_PUT : kind < 8 ? NAMES_DELETE : NAMES_TXN};
    if (node->kind == NAMES_RANGE) {
        node->range = draw_range();
        names_write_range(writer, &node->range);
    } else if (node->kind == NAMES_PUT) {
        node->put.key = keys[draw(KEYS)];
        node->put.prev_kv = draw(2) == 0;
        node->put.ignore_value = draw(12) == 0;
        node->put.ignore_lease = draw(12) == 0;
        node->put.value = node->put.ignore_value ? (struct span){0} : draw_value();
        node->put.lease = node->put.ignore_lease ? 0 : sometimes(2, 1 + draw(LEASES));
        names_write_put(writer, &node->put);
    } else if (node->kind == NAMES_DELETE) {
        node->deletion.key = keys[draw(KEYS)];
        node->deletion.end = draw_end();
        node->deletion.prev_kv = draw(2) == 0;
        node->deletion.in_steps = draw(4) > 0;
        names_write_delete(writer, &node->deletion);
    } else {
        node->txn.compares = draw(LIST_MAX);
        node->txn.successes = draw(LIST_MAX + 1);
        node->txn.failures = draw(LIST_MAX + 1);
        names_write_txn(writer, &node->txn);
        for (uint32_t i = 0; i < node->txn.compares; i++) {
            node->compares[i] = draw_compare();
            names_write_compare(writer, &node->compares[i]);
        }
        for (int list = 0; list < 2; list++)
            for (uint32_t i = 0; i < list_size(node, list); i++)
                node->lists[list][i] = draw_node(writer, depth + 1);
    }
    return node;
}

/* ---- the model ---- */

/* The keys of a range, a bit each. */
static uint32_t keys_in(struct span key, struct span end)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < KEYS; i++)
        if (end.size == 0
                ? span_equal(keys[i], key)
                : span_compare(keys[i], key) >= 0 && (span_equal(end, keys[0]) || span_compare(keys[i], end) < 0))
            bits |= 1u << i;
    return bits;
}

static uint32_t place_of(struct span key)
{
    return (uint32_t)__builtin_ctz(keys_in(key, (struct span){0}));
}

struct written {
    uint32_t puts, deletes;
};

/* By sets of keys, in the order in which etcd goes through a list. */
static bool writes_twice(const struct node *node, int list, struct written *out)
{
    struct node *const *first = node->lists[list], *const *end = first + list_size(node, list);
    *out = (struct written){0};
    for (struct node *const *at = first; at < end; at++)
        if ((*at)->kind == NAMES_DELETE && !span_equal((*at)->deletion.end, keys[0]))
            out->deletes |= keys_in((*at)->deletion.key, (*at)->deletion.end);
    for (struct node *const *at = first; at < end; at++) {
        struct written yes, no;
        if (writes_twice(*at, 0, &yes) || writes_twice(*at, 1, &no) ||
            ((yes.puts | no.puts) & (out->puts | out->deletes)) != 0)
            return true;
        out->puts |= yes.puts | no.puts;
        out->deletes |= yes.deletes | no.deletes;
    }
    for (struct node *const *at = first; at < end; at++) {
        uint32_t bit = (*at)->kind == NAMES_PUT ? 1u << place_of((*at)->put.key) : 0;
        if ((bit & (out->puts | out->deletes)) != 0)
            return true;
        out->puts |= bit;
    }
    return false;
}

static int64_t difference(const struct names_compare *compare, const struct names_kv *kv)
{
    const int64_t numbers[] = {kv->version, kv->create_revision, kv->mod_revision, 0, kv->lease};
    return compare->target == NAMES_VALUE ? span_compare(kv->value, compare->value)
                                          : numbers[compare->target] - compare->number;
}

static bool relates(uint32_t relation, int64_t order)
{
    return (bool[]){order == 0, order > 0, order < 0, order != 0}[relation];
}

static int branch_of(const struct node *node)
{
    for (const struct names_compare *at = node->compares; at < node->compares + node->txn.compares; at++) {
        uint32_t found = 0, bits = keys_in(at->key, at->end);
        for (uint32_t i = 0; i < KEYS; i++) {
            const struct names_kv *kv = &model.at[model.revision][i];
            if ((bits >> i & 1) == 0 || kv->version == 0)
                continue;
            found++;
            if (!relates(at->relation, difference(at, kv)))
                return 1;
        }
        if (found == 0 && (at->target == NAMES_VALUE || !relates(at->relation, -at->number)))
            return 1;
    }
    return 0;
}

static enum names_error refusal(const struct node *node, enum names_kind kind)
{
    enum names_error error = NAMES_OK;
    const struct names_put *put = &node->put;
    for (uint32_t i = 0; error == NAMES_OK && i < list_size(node, branch_of(node)); i++)
        error = refusal(node->lists[branch_of(node)][i], kind);
    if (node->kind != kind)
        return error;
    if (kind == NAMES_RANGE) {
        int64_t revision = node->range.revision, least = model.compacted > 0 ? model.compacted : -1;
        bool is_named = revision > 0 || (revision < 0 && node != nodes);
        return revision > model.revision      ? NAMES_FUTURE_REVISION
               : is_named && revision < least ? NAMES_COMPACTED
                                              : NAMES_OK;
    }
    bool no_key = (put->ignore_value || put->ignore_lease) && model.at[model.revision][place_of(put->key)].version == 0;
    bool no_lease = put->lease != 0 && !model.leases[put->lease];
    return no_lease && (node == nodes || !no_key) ? NAMES_LEASE_NOT_FOUND : no_key ? NAMES_KEY_NOT_FOUND : NAMES_OK;
}

static void change(uint32_t key, struct names_kv kv)
{
    kv.key = keys[key];
    kv.mod_revision = model.revision + 1;
    model.events[model.event_count++] = model.at[model.revision + 1][key] = kv;
    model.changed = true;
}

static bool sorts_before(const struct names_range *range, const struct names_kv *a, const struct names_kv *b)
{
    const int64_t orders[] = {span_compare(a->key, b->key), a->version - b->version,
                              a->create_revision - b->create_revision, a->mod_revision - b->mod_revision,
                              span_compare(a->value, b->value)};
    return range->sort_order == NAMES_SORT_DESCEND ? orders[range->sort_target] > 0 : orders[range->sort_target] < 0;
}

static bool is_outside(int64_t number, int64_t least, int64_t most)
{
    return (least != 0 && number < least) || (most != 0 && number > most);
}

/* Says the keys of the result, and whether there are more. Returns the count. */
static int64_t say_range(struct said *said, const struct names_range *range, const struct names_kv all[KEYS])
{
    struct names_kv found[KEYS];
    uint32_t bits = keys_in(range->key, range->end);
    int64_t count = 0, kept = 0;
    bool reads_all = range->limit <= 0 || range->sort_order != NAMES_SORT_NONE ||
                     (range->min_mod_revision | range->max_mod_revision | range->min_create_revision |
                      range->max_create_revision) != 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        const struct names_kv *kv = &all[i];
        if ((bits >> i & 1) == 0 || kv->version == 0)
            continue;
        count++;
        if (range->count_only || (!reads_all && count > range->limit + 1) ||
            is_outside(kv->mod_revision, range->min_mod_revision, range->max_mod_revision) ||
            is_outside(kv->create_revision, range->min_create_revision, range->max_create_revision))
            continue;
        int64_t at = kept++;
        for (; at > 0 && sorts_before(range, kv, &found[at - 1]); at--)
            found[at] = found[at - 1];
        found[at] = *kv;
    }
    bool more = range->limit > 0 && kept > range->limit;
    for (int64_t i = 0; i < (more ? range->limit : kept); i++) {
        found[i].value.size *= !range->keys_only;
        say_kv(said, &found[i]);
    }
    say(said, more);
    return count;
}

static void model_run(const struct node *node)
{
    struct names_kv *next = model.at[model.revision + 1];
    say(&expected, node->kind);
    if (node->kind == NAMES_RANGE) {
        int64_t revision = node->range.revision > 0 ? node->range.revision : model.revision + 1;
        say(&expected, say_range(&expected, &node->range, model.at[revision]));
    } else if (node->kind == NAMES_PUT) {
        const struct names_put *put = &node->put;
        struct names_kv old = next[place_of(put->key)];
        if (put->prev_kv && old.version > 0)
            say_kv(&expected, &old);
        change(place_of(put->key), (struct names_kv){
                                       .value = put->ignore_value ? old.value : put->value,
                                       .create_revision = old.version > 0 ? old.create_revision : model.revision + 1,
                                       .version = old.version + 1,
                                       .lease = put->ignore_lease ? old.lease : put->lease,
                                   });
        say(&expected, 0);
        say(&expected, 0);
    } else if (node->kind == NAMES_DELETE) {
        uint32_t bits = keys_in(node->deletion.key, node->deletion.end), count = 0;
        for (uint32_t i = 0; i < KEYS; i++) {
            if ((bits >> i & 1) == 0 || next[i].version == 0)
                continue;
            if (node->deletion.prev_kv)
                say_kv(&expected, &next[i]);
            change(i, (struct names_kv){.version = 0});
            count++;
        }
        say(&expected, 0);
        say(&expected, count);
    } else {
        say(&expected, branch_of(node) == 0);
        say(&expected, list_size(node, branch_of(node)));
        for (uint32_t i = 0; i < list_size(node, branch_of(node)); i++)
            model_run(node->lists[branch_of(node)][i]);
        return;
    }
    say(&expected, model.revision + model.changed);
}

/* ---- one command on both sides ---- */

static struct names_answer deliver(bool read, enum names_error error)
{
    model.revision += model.changed;
    model.changed = false;
    struct names_answer answer;
    for (size_t size = rig.command.size; !names_answer_open(rig_deliver_raw(&rig, read), &answer); seen.deferrals++) {
        static uint8_t command[TEXT_SIZE];
        assert_true(span_equal(buffer_span(&rig.reply), span_string(SERVICE_DEFERRED)) && names_has_pending(rig.self));
        memcpy(command, rig.command.data, size);
        rig_tick(&rig);
        assert_true(buffer_append(&rig.command, command, size));
    }
    assert_int_equal(answer.error, error);
    assert_int_equal(answer.revision, model.revision);
    assert_int_equal(answer.compacted, model.compacted);
    errors_seen[error]++;
    return answer;
}

/* Reads all keys of the range in pieces, with ticks in between, and leaves the rest to the model. */
static void say_postponed(const struct names_result *result)
{
    static uint8_t values[KEYS][sizeof letters];
    struct names_kv all[KEYS] = {{.version = 0}};
    struct names_range range;
    struct names_moment moment;
    struct names_result piece;
    int64_t count = 0;
    assert_true(names_take_postponed(result->kvs, &range, &moment));
    seen.postponed++;
    seen.inside_revisions += moment.number > 0;
    for (struct span next = range.key; next.size > 0; count += piece.count) {
        next = keys[place_of(next)];
        if (draw(4) == 0)
            rig_tick(&rig);
        assert_true(names_compose_piece(&rig.command, &(struct names_range){.key = next, .end = range.end}, moment));
        struct names_answer answer = deliver(true, NAMES_OK);
        assert_true(names_take_piece(&answer.rest, &next, &piece));
        for (struct names_kv kv; names_take_kv(&piece.kvs, &kv);) {
            uint32_t place = place_of(kv.key);
            kv.key = keys[place];
            kv.value.data = memcpy(values[place], kv.value.data, kv.value.size);
            all[place] = kv;
        }
    }
    assert_int_equal(say_range(&got, &range, all), count);
    say(&got, range.uncounted ? result->count : count);
}

static void try_operation(void)
{
    struct names_writer writer = names_begin_kv(&rig.command);
    struct written written;
    node_count = 0;
    const struct node *node = draw_node(&writer, 0);
    assert_true(names_end(&writer));
    enum names_error error = writes_twice(node, 0, &written) || writes_twice(node, 1, &written)
                                 ? NAMES_DUPLICATE_KEY
                                 : refusal(node, NAMES_PUT);
    if (error == NAMES_OK && (error = refusal(node, NAMES_RANGE)) == NAMES_OK)
        model_run(node);
    struct names_answer answer = deliver(!writer.writes, error);
    struct buffer kept = rig.reply;
    rig.reply = (struct buffer){.heap = kept.heap};
    for (struct names_result result; names_take_result(&answer.rest, &result);) {
        say(&got, result.kind);
        if (result.postponed) {
            say_postponed(&result);
        } else {
            for (struct names_kv kv; names_take_kv(&result.kvs, &kv); result.kv_count--)
                say_kv(&got, &kv);
            assert_int_equal(result.kv_count, 0);
            say(&got, result.more || result.succeeded);
            say(&got, result.count);
        }
        if (result.kind != NAMES_TXN)
            say(&got, result.revision);
    }
    assert_int_equal(answer.rest.size, 0);
    buffer_free(&kept);
}

static void try_watch(void)
{
    struct names_watch watch = {.key = keys[draw(KEYS / 2)]};
    watch.end = draw_end();
    watch.from = draw_revision();
    watch.bytes = draw(600);
    watch.prev_kv = draw(2) == 0;
    watch.no_put = draw(6) == 0;
    watch.in_steps = draw(4) > 0;
    watch.no_delete = draw(6) == 0;
    bool compacted = model.compacted > 0 && watch.from < model.compacted;
    uint32_t bits = compacted ? 0 : keys_in(watch.key, watch.end);
    for (const struct names_kv *kv = model.events; kv < model.events + model.event_count; kv++) {
        if (kv->mod_revision < watch.from || (bits >> place_of(kv->key) & 1) == 0 ||
            (kv->version == 0 ? watch.no_delete : watch.no_put))
            continue;
        const struct names_kv *before = &model.at[kv->mod_revision - 1][place_of(kv->key)];
        say_kv(&expected, kv);
        if (watch.prev_kv && kv->version != 1 && before->version > 0 && kv->mod_revision > model.compacted)
            say_kv(&expected, before);
    }
    do {
        struct names_events events;
        struct names_event event;
        assert_true(names_compose_events(&rig.command, &watch));
        struct names_answer answer = deliver(true, compacted ? NAMES_COMPACTED : NAMES_OK);
        if (compacted)
            return;
        assert_true(names_take_events(&answer.rest, &events));
        for (uint32_t i = 0; i < events.count; i++) {
            assert_true(names_take_event(&answer.rest, &event));
            assert_true(event.kv.mod_revision >= watch.from && event.kv.mod_revision < events.next + (events.skip > 0));
            say_kv(&got, &event.kv);
            if (event.has_previous)
                say_kv(&got, &event.previous);
        }
        assert_int_equal(answer.rest.size, 0);
        if (events.next <= watch.from && events.next <= model.revision && events.skip <= watch.skip) {
            assert_true(names_has_pending(rig.self));
            rig_tick(&rig);
        }
        seen.split_revisions += events.skip > 0;
        watch.from = events.next;
        watch.skip = events.skip;
    } while (watch.from <= model.revision);
}

static void try_compact(void)
{
    int64_t revision = draw_revision();
    if (revision <= 0)
        return;
    enum names_error error = revision <= model.compacted ? NAMES_COMPACTED
                             : revision > model.revision ? NAMES_FUTURE_REVISION
                                                         : NAMES_OK;
    model.compacted = error == NAMES_OK ? revision : model.compacted;
    assert_true(names_compose_compact(&rig.command, revision));
    deliver(false, error);
}

static void try_lease(void)
{
    int64_t id = 1 + draw(LEASES);
    bool existed = model.leases[id];
    struct names_lease lease;
    assert_true(names_compose_lease_time(&rig.command, id, true));
    struct names_answer answer = deliver(true, NAMES_OK);
    assert_true(names_take_lease(&answer.rest, &lease) && (lease.ttl >= 0) == existed);
    for (struct span key; names_take_key(&lease.keys, &key);)
        say_bytes(&got, key);
    model.leases[id] = draw(3) > 0;
    for (uint32_t i = 0; i < KEYS; i++) {
        if (model.at[model.revision][i].lease != id)
            continue;
        say_bytes(&expected, keys[i]);
        if (!model.leases[id])
            change(i, (struct names_kv){.version = 0});
    }
    assert_true(model.leases[id] ? names_compose_lease_grant(&rig.command, id, 60)
                                 : names_compose_lease_revoke(&rig.command, id));
    deliver(false, existed != model.leases[id] ? NAMES_OK : existed ? NAMES_LEASE_EXISTS : NAMES_LEASE_NOT_FOUND);
}

static void check_count(void)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < KEYS; i++)
        count += model.at[model.revision][i].version > 0;
    assert_int_equal(names_service.item_count(rig.self), count);
    seen.dead_leases += names_dead_lease(rig.self, NULL) != 0;
    seen.runs += names_dead_lease(rig.self, NULL) == 0 && names_has_pending(rig.self);
}

static void try_command(void)
{
    uint32_t kind = draw(40);
    expected.count = got.count = 0;
    memcpy(model.at[model.revision + 1], model.at[model.revision], sizeof model.at[0]);
    (kind < 1 ? try_compact : kind < 4 ? try_lease : kind < 9 ? try_watch : try_operation)();
    assert_int_equal(got.count, expected.count);
    assert_memory_equal(got.list, expected.list, got.count * sizeof got.list[0]);
    check_count();
}

/* ---- checkpoints ---- */

static struct {
    bool is_open;
    uint64_t digest;
    struct buffer bytes;
} saved;

static void begin_checkpoint(void)
{
    saved.is_open = true;
    saved.digest = names_service.digest(rig.self);
    buffer_clear(&saved.bytes);
    names_service.checkpoint_begin(rig.self);
}

static void write_piece(struct rig *reader)
{
    saved.is_open = names_service.checkpoint_next(rig.self, &saved.bytes, 1 + draw(500));
    if (saved.is_open)
        return;
    names_service.checkpoint_end(rig.self);
    assert_true(rig_restore(reader, buffer_span(&saved.bytes), 1 + draw(300)));
    assert_int_equal(names_service.digest(reader->self), saved.digest);
}

static void answers_are_those_of_the_model(void **state)
{
    (void)state;
    struct rig other;
    random_seed(&dice, test_seed("names_model_test"));
    for (size_t i = 0; i < sizeof letters; i++)
        letters[i] = (uint8_t)draw(256);
    for (int run = 0; run < RUNS; run++) {
        memset(&model, 0, sizeof model);
        model.revision = 1;
        rig_open(&rig, NULL);
        rig_open(&other, NULL);
        if (run % 4 > 0)
            ((struct names *)rig.self)->step_bytes = (uint64_t[]){0, 200, 600, 5000}[run % 4];
        saved.bytes = (struct buffer){.heap = rig.outer_heap};
        saved.is_open = false;
        for (int i = 1; i <= COMMANDS; i++) {
            try_command();
            if (!saved.is_open && draw(30) == 0)
                begin_checkpoint();
            if (saved.is_open)
                write_piece(&other);
            if (i % 500 != 0)
                continue;
            for (begin_checkpoint(); saved.is_open;)
                write_piece(&rig);
        }
        for (size_t row = 0; row < ROW_COUNT; row++)
            items_check(names_row(rig.self, (enum names_row)row));
        assert_true(names_compose_compact(&rig.command, model.revision));
        (void)rig_deliver(&rig, false);
        (void)rig_wait(&rig, 0);
        assert_int_equal(items_count(names_row(rig.self, ROW_PAST)), 0);
        rig_close(&rig);
        rig_close(&other);
    }
    const enum names_error met[] = {NAMES_KEY_NOT_FOUND,   NAMES_DUPLICATE_KEY,   NAMES_COMPACTED,
                                    NAMES_FUTURE_REVISION, NAMES_LEASE_NOT_FOUND, NAMES_LEASE_EXISTS};
    for (size_t i = 0; i < sizeof met / sizeof *met; i++)
        assert_true(errors_seen[met[i]] > 20);
    assert_true(seen.runs > 500 && seen.dead_leases > 100 && seen.deferrals > 5);
    assert_true(seen.postponed > 500 && seen.inside_revisions > 20 && seen.split_revisions > 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(answers_are_those_of_the_model)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
