/* The page /metrics of the etcd port, with the families that etcd's standard alerts and dashboard read. */
#ifndef LOCKSTEP_ETCD_OPERATING_METRICS_H
#define LOCKSTEP_ETCD_OPERATING_METRICS_H

#include "base/durations.h"
#include "front/etcd/etcd_call.h"

enum { METRICS_METHODS_MAX = 64 };

struct method_counts {
    const struct etcd_method *method;
    uint64_t started, handled[GRPC_UNAUTHENTICATED + 1];
    struct durations durations;
};

/* It begins as zeros. */
struct etcd_metrics {
    struct method_counts methods[METRICS_METHODS_MAX]; /* in the order of their first calls */
    uint64_t received_bytes, sent_bytes, failed_updates, leader_changes;
    uint32_t leader; /* the last that was known */
};

struct method_counts *metrics_call_begun(struct etcd_metrics *metrics, const struct etcd_method *method);
void metrics_call_ended(struct method_counts *counts, enum grpc_code code, int64_t begun_ns, int64_t now_ns);

static inline void metrics_note_leader(struct etcd_metrics *metrics, uint32_t leader)
{
    metrics->leader_changes += leader != 0 && leader != metrics->leader;
    metrics->leader = leader != 0 ? leader : metrics->leader;
}

/* In Prometheus' text format. False: the heap is full. */
bool metrics_print(struct etcd_front *front, struct buffer *out);

#endif
