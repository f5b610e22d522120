/* Places are members of a sorted set whose scores say where they are (globe.h). What their commands share. */
#ifndef LOCKSTEP_SERVICE_KV_GEO_KV_GEO_H
#define LOCKSTEP_SERVICE_KV_GEO_KV_GEO_H

#include "service/kv/types/geo/globe.h"
#include "service/kv/types/zset/kv_zset.h"

/* These take the next arguments; false after an answered error. */
bool kv_geo_read_point(struct kv_call *call, struct globe_point *out);
bool kv_geo_read_unit(struct kv_call *call, double *unit_m);

/* False when it is no member. */
bool kv_geo_find(const struct kv_value *zset, struct span member, struct globe_point *out);

void kv_geo_answer_point(struct kv_call *call, struct globe_point point);
void kv_geo_answer_distance(struct kv_call *call, double distance);

#endif
