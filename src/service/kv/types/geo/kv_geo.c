/* Commands that name places. */
#include "service/kv/types/geo/kv_geo.h"

#include "contract/text.h"

bool kv_geo_read_point(struct kv_call *call, struct globe_point *out)
{
    if (!kv_call_double(call, kv_call_next(call), &out->longitude) ||
        !kv_call_double(call, kv_call_next(call), &out->latitude))
        return false;
    if (globe_has(*out))
        return true;
    char error[3 * NUMBER_DOUBLE_SIZE_MAX], digits[NUMBER_DOUBLE_SIZE_MAX];
    struct text line = text_begin(error, sizeof error);
    text_add(&line, "ERR invalid longitude,latitude pair ");
    text_add_bytes(&line, digits, number_print_fixed(digits, out->longitude, 6));
    text_add(&line, ",");
    text_add_bytes(&line, digits, number_print_fixed(digits, out->latitude, 6));
    return !kv_call_failed(call, error);
}

bool kv_geo_read_unit(struct kv_call *call, double *unit_m)
{
    struct span word = kv_call_next(call);
    *unit_m = kv_argument_is(word, "M")    ? 1
              : kv_argument_is(word, "KM") ? 1000
              : kv_argument_is(word, "FT") ? 0.3048
              : kv_argument_is(word, "MI") ? 1609.34
                                           : 0;
    return *unit_m > 0 || !kv_call_failed(call, "ERR unsupported unit provided. please use M, KM, FT, MI");
}

bool kv_geo_find(const struct kv_value *zset, struct span member, struct globe_point *out)
{
    double score;
    if (!kv_zset_score(zset, member, &score))
        return false;
    *out = globe_point_of(score);
    return true;
}

/* A double of RESP3 with 17 decimals, less the zeros at their end. */
static void answer_degrees(struct kv_call *call, double degrees)
{
    char text[NUMBER_DOUBLE_SIZE_MAX + 3] = ",";
    size_t size = 1 + number_print_fixed(text + 1, degrees, 17);
    while (text[size - 1] == '0')
        size--;
    size -= text[size - 1] == '.';
    text[size++] = '\r';
    text[size++] = '\n';
    (void)reply_append(call->reply, span_of(text, size));
}

void kv_geo_answer_point(struct kv_call *call, struct globe_point point)
{
    kv_call_array(call, 2);
    answer_degrees(call, point.longitude);
    answer_degrees(call, point.latitude);
}

void kv_geo_answer_distance(struct kv_call *call, double distance)
{
    char text[NUMBER_DOUBLE_SIZE_MAX];
    kv_call_bulk(call, span_of(text, number_print_fixed(text, distance, 4)));
}

static bool read_score(struct kv_call *call, double *score)
{
    struct globe_point point = {0};
    if (!kv_geo_read_point(call, &point))
        return false;
    *score = globe_score(point);
    return true;
}

void kv_geoadd(struct kv_call *call)
{
    struct span key = kv_call_next(call);
    struct kv_zadd add = {.read_score = read_score};
    uint32_t left = call->argc - 1 - kv_zadd_options(call, &add);
    if (left == 0 || left % 3 != 0 || (add.nx && add.xx) || add.gt || add.lt || add.incr)
        kv_call_error(call, KV_ERROR_SYNTAX);
    else
        kv_zadd_all(call, key, &add);
}

static void answer_places(struct kv_call *call, void (*present)(struct kv_call *, struct globe_point),
                          void (*absent)(struct kv_call *))
{
    struct kv_value zset;
    if (!kv_value_look(call, kv_call_next(call), TYPE_ZSET, &zset))
        return;
    kv_call_array(call, call->argc - 1);
    while (kv_call_more(call)) {
        struct globe_point point;
        if (kv_geo_find(&zset, kv_call_next(call), &point))
            present(call, point);
        else
            absent(call);
    }
}

void kv_geopos(struct kv_call *call)
{
    answer_places(call, kv_geo_answer_point, kv_call_null_array);
}

static void answer_hash(struct kv_call *call, struct globe_point point)
{
    char hash[GLOBE_HASH_SIZE];
    globe_hash(point, hash);
    kv_call_bulk(call, span_of(hash, sizeof hash));
}

void kv_geohash(struct kv_call *call)
{
    answer_places(call, answer_hash, kv_call_null);
}

void kv_geodist(struct kv_call *call)
{
    struct span key = kv_call_next(call), one = kv_call_next(call), other = kv_call_next(call);
    double unit_m = 1;
    struct kv_value zset;
    if (kv_call_failed(call, call->argc > 4 ? KV_ERROR_SYNTAX : NULL) ||
        (kv_call_more(call) && !kv_geo_read_unit(call, &unit_m)) || !kv_value_look(call, key, TYPE_ZSET, &zset))
        return;
    struct globe_point from, to;
    if (kv_geo_find(&zset, one, &from) && kv_geo_find(&zset, other, &to))
        kv_geo_answer_distance(call, globe_distance_m(from, to) / unit_m);
    else
        kv_call_null(call);
}
