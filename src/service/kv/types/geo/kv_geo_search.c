/* GEOSEARCH, GEORADIUS and their variants: the members in the squares that cover an area are looked at one by one. */
#include "service/kv/types/geo/kv_geo.h"
#include "service/kv/limits/kv_meter.h"

enum { STEPS_A_POINT = 40 };

enum sorting { AS_FOUND, NEAREST_FIRST, FARTHEST_FIRST };
enum origin { NOWHERE, FROM_POINT, FROM_MEMBER, FROM_POLYGON };

struct search {
    struct kv_value zset;
    struct globe_area area;
    struct globe_point *vertices; /* of a polygon; owned */
    bool area_by_options;
    enum origin origin;
    double unit_m; /* 0 until the size is known */
    enum sorting order;
    int64_t count; /* 0: all */
    bool any, with_distance, with_hash, with_point;
    bool stores, stores_distance;
    struct span target;
};

/* --- arguments. What returns false has answered with an error. --- */

static bool read_middle(struct kv_call *call, struct search *search, enum origin origin)
{
    search->origin = origin;
    if (origin == FROM_POINT)
        return kv_geo_read_point(call, &search->area.middle);
    return kv_geo_find(&search->zset, kv_call_next(call), &search->area.middle) || search->zset.spot.entry == NULL ||
           !kv_call_failed(call, "ERR could not decode requested zset member");
}

static bool read_size(struct kv_call *call, struct search *search, bool box)
{
    double width = 0, height = 0;
    if (!number_parse_double(kv_call_next(call), &width))
        return !kv_call_failed(call, box ? "ERR need numeric width" : "ERR need numeric radius");
    if (box && !number_parse_double(kv_call_next(call), &height))
        return !kv_call_failed(call, "ERR need numeric height");
    if (width < 0 || height < 0)
        return !kv_call_failed(call, box ? "ERR height or width cannot be negative" : "ERR radius cannot be negative");
    if (!kv_geo_read_unit(call, &search->unit_m))
        return false;
    search->area.box = box;
    search->area.east_m = (box ? width / 2 : width) * search->unit_m;
    search->area.north_m = (box ? height / 2 : width) * search->unit_m;
    return true;
}

/* Of GEORADIUS and GEORADIUSBYMEMBER. Around a member of an absent key Redis takes any radius and unit. */
static bool read_circle(struct kv_call *call, struct search *search)
{
    if (!read_middle(call, search, search->origin))
        return false;
    if (search->origin == FROM_POINT || search->zset.spot.entry != NULL)
        return read_size(call, search, false);
    (void)kv_call_next(call);
    (void)kv_call_next(call);
    search->unit_m = 1;
    return true;
}

static bool has_arguments(const struct kv_call *call, uint64_t count)
{
    struct span rest = call->rest, argument;
    while (count > 0 && argument_next(&rest, &argument))
        count--;
    return count == 0;
}

/* A polygon has its own middle, and its distances are in meters. */
static bool read_polygon(struct kv_call *call, struct search *search)
{
    int64_t count;
    if (!kv_call_between(call, kv_call_next(call), INT32_MIN, INT32_MAX, "ERR invalid number of vertices", &count))
        return false;
    if (count < 3 || !has_arguments(call, 2 * (uint64_t)count))
        return !kv_call_failed(call, "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices");
    size_t size = (size_t)count * sizeof *search->vertices;
    if (!kv_call_scratch(call, size))
        return false;
    heap_free(call->kv->heap, search->vertices);
    search->vertices = heap_alloc(call->kv->heap, size);
    if (search->vertices == NULL)
        return !kv_call_failed(call, KV_ERROR_MEMORY);
    for (int64_t i = 0; i < count; i++)
        if (!kv_geo_read_point(call, &search->vertices[i]))
            return false;
    kv_work(call->kv, STEPS_A_POINT * (uint64_t)count);
    search->area = globe_polygon(search->vertices, (size_t)count);
    search->origin = FROM_POLYGON;
    search->unit_m = 1;
    return true;
}

/* Whether a word is that option, and its arguments follow. */
static bool is_option(const struct kv_call *call, struct span word, const char *name, unsigned arguments)
{
    return has_arguments(call, arguments) && kv_argument_is(word, name);
}

static bool read_search_option(struct kv_call *call, struct search *search, struct span word)
{
    bool polygon = search->origin == FROM_POLYGON;
    if (is_option(call, word, "BYPOLYGON", 2) && kv_has_redis_8(call->kv) &&
        (polygon || (search->origin == NOWHERE && search->unit_m == 0)))
        return read_polygon(call, search);
    if (is_option(call, word, "FROMMEMBER", 1) && search->origin != FROM_POINT && !polygon)
        return read_middle(call, search, FROM_MEMBER);
    if (is_option(call, word, "FROMLONLAT", 2) && search->origin != FROM_MEMBER && !polygon)
        return read_middle(call, search, FROM_POINT);
    if (is_option(call, word, "BYRADIUS", 2) && !search->area.box && !polygon)
        return read_size(call, search, false);
    if (is_option(call, word, "BYBOX", 3) && (search->area.box || search->unit_m == 0))
        return read_size(call, search, true);
    search->stores_distance = search->stores && kv_argument_is(word, "STOREDIST");
    return search->stores_distance || !kv_call_failed(call, KV_ERROR_SYNTAX);
}

static bool read_radius_option(struct kv_call *call, struct search *search, struct span word)
{
    search->stores_distance = is_option(call, word, "STOREDIST", 1);
    search->stores = search->stores_distance || is_option(call, word, "STORE", 1);
    search->target = kv_call_next(call);
    return (search->stores && call->spec->kind == COMMAND_UPDATE) || !kv_call_failed(call, KV_ERROR_SYNTAX);
}

static bool read_option(struct kv_call *call, struct search *search)
{
    struct span word = kv_call_next(call);
    if (is_option(call, word, "COUNT", 1))
        return kv_call_integer(call, kv_call_next(call), &search->count) &&
               (search->count > 0 || !kv_call_failed(call, "ERR COUNT must be > 0"));
    if (kv_argument_is(word, "WITHDIST"))
        search->with_distance = true;
    else if (kv_argument_is(word, "WITHHASH"))
        search->with_hash = true;
    else if (kv_argument_is(word, "WITHCOORD"))
        search->with_point = true;
    else if (kv_argument_is(word, "ANY"))
        search->any = true;
    else if (kv_argument_is(word, "ASC"))
        search->order = NEAREST_FIRST;
    else if (kv_argument_is(word, "DESC"))
        search->order = FARTHEST_FIRST;
    else
        return (search->area_by_options ? read_search_option : read_radius_option)(call, search, word);
    return true;
}

static unsigned detail_count(const struct search *search)
{
    return (unsigned)(search->with_distance + search->with_hash + search->with_point);
}

static bool read_options(struct kv_call *call, struct search *search)
{
    while (kv_call_more(call))
        if (!read_option(call, search))
            return false;
    if (search->count > 0 && search->order == AS_FOUND && !search->any)
        search->order = NEAREST_FIRST;
    if (search->stores && detail_count(search) > 0)
        kv_call_error_with(call, "ERR ",
                           span_string(search->area_by_options ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS"),
                           " is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    else if (search->origin == NOWHERE)
        kv_call_error_named(call, "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ", "");
    else if (search->unit_m == 0)
        kv_call_error_named(call, "ERR exactly one of BYRADIUS and BYBOX can be specified for ", "");
    else if (search->any && search->count == 0)
        kv_call_error(call, "ERR the ANY argument requires COUNT argument");
    else
        return true;
    return false;
}

/* --- hits: the values of a row, in the order that was asked for --- */

struct hit {
    struct kv_scored scored;
    double distance; /* in the search's unit */
};

static void hit_add(const struct search *search, struct items *hits, const struct hit *hit, uint64_t ordinal)
{
    uint64_t bits, rank;
    memcpy(&bits, &hit->distance, sizeof bits); /* which ascend with it, but for the sign of a zero */
    struct item_key key = {0};
    item_key_add(&key, search->order == AS_FOUND ? 0 : search->order == NEAREST_FIRST ? bits << 1 : ~bits << 1, 8);
    item_key_add(&key, ordinal, 8);
    (void)items_search(hits, &key, &rank, NULL);
    uint64_t count_max = search->count > 0 ? (uint64_t)search->count : UINT64_MAX;
    if (rank < count_max)
        items_insert(hits, rank, &key, span_of(hit, sizeof *hit));
    if (items_count(hits) > count_max)
        items_erase(hits, count_max, 1);
}

static bool hit_next(struct items_cursor *cursor, struct hit *out)
{
    struct item item;
    if (!items_next(cursor, &item))
        return false;
    memcpy(out, item.value.data, sizeof *out);
    return true;
}

static bool find_hits(struct kv_call *call, const struct search *search, struct items *hits)
{
    const struct kv_value *zset = &search->zset;
    struct globe_range ranges[GLOBE_RANGES_MAX];
    struct globe_point reach = globe_reach(&search->area);
    uint64_t found = 0;
    for (size_t i = 0, count = globe_cover(&search->area, ranges); i < count; i++) {
        struct items_cursor cursor = items_from(&zset->items, kv_zset_below(zset, ranges[i].begin, false));
        for (struct hit hit; kv_zset_next(zset, &cursor, &hit.scored) && hit.scored.score < ranges[i].end;) {
            if (!kv_meter_allows_work(call, STEPS_A_POINT + search->area.vertex_count / 2) ||
                !kv_may_hold_bytes(call, zset, SORTED_HEAD_SIZE + hit.scored.member.size))
                return false;
            struct globe_point point = globe_point_of(hit.scored.score);
            if (!globe_is_within(search->area.middle, reach, point) ||
                !globe_contains(&search->area, point, &hit.distance))
                continue;
            if (!kv_call_room(call, call->bounded ? sizeof hit : items_bytes(hits)))
                return false;
            hit.distance /= search->unit_m;
            hit_add(search, hits, &hit, found++);
            if (search->any && found == (uint64_t)search->count)
                return true;
        }
    }
    return true;
}

static void answer_hits(struct kv_call *call, const struct search *search, const struct items *hits)
{
    kv_call_array(call, items_count(hits));
    struct items_cursor cursor = items_from(hits, 0);
    for (struct hit hit; hit_next(&cursor, &hit);) {
        if (detail_count(search) > 0)
            kv_call_array(call, 1 + detail_count(search));
        kv_call_bulk(call, hit.scored.member);
        if (search->with_distance)
            kv_geo_answer_distance(call, hit.distance);
        if (search->with_hash)
            kv_call_count(call, (int64_t)hit.scored.score);
        if (search->with_point)
            kv_geo_answer_point(call, globe_point_of(hit.scored.score));
    }
}

static void store_hits(struct kv_call *call, const struct search *search, const struct items *hits)
{
    struct kv_draft result = kv_draft_begin(call->kv, TYPE_ZSET);
    struct items_cursor cursor = items_from(hits, 0);
    for (struct hit hit; hit_next(&cursor, &hit);) {
        if (search->stores_distance)
            hit.scored.score = hit.distance;
        if (!kv_zset_gather(call, &result, hit.scored)) {
            kv_draft_free(&result);
            return;
        }
    }
    kv_zset_store(call, search->target, &result, search->area_by_options ? "geosearchstore" : "georadiusstore");
}

static void run(struct kv_call *call, struct search *search)
{
    if (!kv_value_look(call, kv_call_next(call), TYPE_ZSET, &search->zset))
        return;
    if (!search->area_by_options && !read_circle(call, search))
        return;
    struct items hits = {.pool = &call->kv->pool};
    if (read_options(call, search) && find_hits(call, search, &hits))
        (search->stores ? store_hits : answer_hits)(call, search, &hits);
    items_clear(&hits);
    heap_free(call->kv->heap, search->vertices);
}

void kv_geosearch(struct kv_call *call)
{
    run(call, &(struct search){.area_by_options = true});
}

void kv_geosearchstore(struct kv_call *call)
{
    run(call, &(struct search){.area_by_options = true, .stores = true, .target = kv_call_next(call)});
}

void kv_georadius(struct kv_call *call)
{
    run(call, &(struct search){.origin = FROM_POINT});
}

void kv_georadius_ro(struct kv_call *call)
{
    kv_georadius(call);
}

void kv_georadiusbymember(struct kv_call *call)
{
    run(call, &(struct search){.origin = FROM_MEMBER});
}

void kv_georadiusbymember_ro(struct kv_call *call)
{
    kv_georadiusbymember(call);
}
