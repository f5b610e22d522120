/* The points of a backup that follows a simulated cluster while its shards split. It asks for a round of markers
 * whenever a shard has been divided, and the directory does not say so yet. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <sys/mman.h>

#include "base/heap_system.h"
#include "lab/world/world_moments.h"
#include "protocol/registry.h"
#include "service/directory/kv_groups.h"
#include "testing/copy_split_testing.h"

#include "tools/backup/points.c"

enum { SHARDS = 3 };
static const uint64_t UNHEARD_COOKIE = (uint64_t)(NODE_DOORS_MAX - 1) << NODE_DOOR_SHIFT;

static struct heap *heap;
static struct buffer records[SHARDS + 1]; /* of each group */
static uint64_t saved_index[SHARDS + 1];
static int64_t saved_ns, next_split_ns = NS_PER_S;

struct heap *moving_heap(void)
{
    return heap;
}

void moving_fail(const char *format, ...)
{
    fail_msg("%s", format);
    abort();
}

void moving_require_memory(bool enough)
{
    assert_true(enough);
}

/* ---- saving ---- */

static void write_record(uint32_t group, enum archive_kind kind, struct span body)
{
    uint8_t head[ARCHIVE_HEAD_SIZE];
    archive_head(&(struct archive_record){kind, group, body}, head);
    records[group].heap = heap;
    assert_true(buffer_append(&records[group], head, sizeof head) &&
                buffer_append(&records[group], body.data, body.size));
}

/* So little is written that no log is cut, and each stream begins with the empty state. */
static void save_group(struct node *node, uint32_t group)
{
    struct backup_offer offer;
    struct stream_delivery delivery;
    struct buffer bytes = {.heap = heap};
    uint8_t base[ARCHIVE_GROUP_SIZE];
    if (node_backup_offer(node, group, &offer) != OK || offer.index <= saved_index[group])
        return;
    if (records[group].size == 0)
        write_record(group, ARCHIVE_GROUP, archive_base_encode(&(struct archive_base){.origin = offer.origin}, base));
    assert_int_equal(node_backup_deliveries(node, group, saved_index[group], offer.index, BACKUP_PIECE_BYTES, &bytes),
                     OK);
    write_record(group, ARCHIVE_DELIVERIES, buffer_span(&bytes));
    for (struct span rest = buffer_span(&bytes); stream_next(&rest, &delivery);)
        saved_index[group] = delivery.last;
    saved_ns = offer.now_ns > saved_ns ? offer.now_ns : saved_ns;
    buffer_free(&bytes);
}

static void rings(void *context, struct world *world, uint64_t number)
{
    struct node *node = world_node(world, 0);
    struct backup_offer first;
    (void)context, (void)number;
    world_alarm(world, world_now_ns(world) + NS_PER_MS, 1);
    if (node == NULL || node_backup_offer(node, 0, &first) != OK)
        return;
    const struct directory *directory = node_directory(node);
    for (uint32_t group = 0; group <= directory->count; group++)
        save_group(node, group);
    if (world_now_ns(world) >= next_split_ns && directory->count < SHARDS) {
        assert_true(copy_split(node, directory->count, directory->count * 4096, UNHEARD_COOKIE));
        next_split_ns += 3 * NS_PER_S;
    }
    if (directory->count > 1 && node_shard(node, directory->count - 1)->split.phase == SPLIT_DIVIDED)
        node_marker_ask(node, first.marker.round + 1, MARKER_HOLD_MS);
    /* A request wakes the node. The write has the nodes' own round come well before the split, and not during it. */
    const char *text = world_now_ns(world) == next_split_ns - NS_PER_S / 2 ? "SET a 1" : "PING";
    world_do(world, &(struct plan_item){.kind = PLAN_REQUEST, .node = 1, .text = span_string(text)});
}

static struct archive_record record_at(struct record_source *source, struct record_cursor cursor)
{
    struct span rest = span_of(records[0].data + cursor.at, records[0].size - cursor.at);
    struct archive_record record;
    (void)source;
    assert_true(archive_next(&rest, &record));
    return record;
}

static struct span body_at(struct record_source *source, struct record_cursor cursor)
{
    return record_at(source, cursor).body;
}

static struct chapter save(void)
{
    static const struct plan nothing_drawn;
    static struct record_source source = {record_at, body_at};
    const struct world_options options = {.seed = 1,
                                          .protocol = protocol_find("raft"),
                                          .service = &kv_groups_service,
                                          .node_count = 3,
                                          .client_count = 1,
                                          .groups_max = SHARDS,
                                          .time_ns = 3 * SHARDS * NS_PER_S,
                                          .heal_at_ns = PLAN_FOREVER,
                                          .calm = true,
                                          .plan = &nothing_drawn,
                                          .alarm = {.rings = rings}};
    struct world_result result;
    struct world *world;
    size_t size = world_region_size(&options);
    void *region = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    assert_true(region != MAP_FAILED);
    world_run(region, size, &options, &result, &world);
    munmap(region, size);
    assert_false(result.violated);
    for (uint32_t group = 1; group <= SHARDS; group++)
        assert_true(records[group].size > 0 && buffer_append(&records[0], records[group].data, records[group].size));
    return (struct chapter){.source = &source, .end = records[0].size, .saved_ns = saved_ns};
}

/* ---- restoring ---- */

/* By the groups' own states. Each shard here is the heir of the one before it. */
static bool covers_each_slot_once(const struct chapter *chapter, struct survey *survey)
{
    uint32_t covered = 0;
    bool once = true;
    for (uint32_t place = 0; place < survey->last.count; place++) {
        struct revival *revival = survey_revive(chapter, survey, place);
        struct revival_status status = revival_status(revival);
        once &= status.origin->first_slot == covered;
        covered = status.slots_end;
        revival_free(revival);
    }
    return once && covered == SLOT_COUNT;
}

/* Looks at all points with several groups, and returns how many of them are wrong. */
static uint32_t count_wrong_points(const struct chapter *chapter)
{
    struct survey survey;
    uint32_t wrong = 0;
    survey_chapter(chapter, INT64_MAX, &survey);
    assert_int_equal(survey.last.count, SHARDS + 1);
    for (; survey.last.count > 1; survey_chapter(chapter, survey.last.time_ns - 1, &survey))
        wrong += !covers_each_slot_once(chapter, &survey);
    revival_free(survey.first);
    return wrong;
}

static void a_round_is_a_point_only_if_it_covers_each_slot_once(void **state)
{
    (void)state;
    heap = heap_create_system(64 << 20);
    struct chapter chapter = save();
    assert_int_equal(count_wrong_points(&chapter), 0);
    chapter.rules_off = RULE_LIST(MARKER_SLOTS_UNCHECKED);
    assert_true(count_wrong_points(&chapter) > 0);
    heap_destroy_system(heap);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_is_a_point_only_if_it_covers_each_slot_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
