/* The meter's part of struct kv (kv_meter.h). */
#ifndef LOCKSTEP_SERVICE_KV_METER_STATE_H
#define LOCKSTEP_SERVICE_KV_METER_STATE_H

#include <stdint.h>

/* Why a command was stopped (kv_meter.h). */
enum meter_end {
    METER_GOES_ON,
    METER_FAILED,       /* for good; `error` says why */
    METER_LACKS_MEMORY, /* the bound would have to be `needed_bytes` */
    METER_LACKS_TIME,   /* the group has done too much work just now */
};

enum { HELD_VALUES = 16 };

/* What the delivered command of a large group is taken to hold in memory (kv_hold.h). */
struct kv_hold {
    uint64_t bytes_max; /* 0: the group is not large, and nothing is counted */
    uint64_t read_bytes, written_bytes;
    uint64_t spared_bytes; /* of the largest single string or item among the first */
    struct held_value {    /* some values that it has read, so that none counts for more than its size */
        uint64_t name, unread_bytes;
    } values[HELD_VALUES];
};

struct kv_meter {
    int64_t busy_until_ns;      /* replicated: the agreed time at which the work done so far is paid for */
    int64_t read_busy_until_ns; /* the same for this member's reads */
    /* While a delivered command runs: */
    bool running;
    bool on_trial;    /* the group is busy, so the command is only tried with a small budget */
    bool in_script;   /* the innermost command was called by one */
    bool may_cut;     /* a command may be stopped half-way for its work */
    bool over_budget; /* it has used a whole budget in vain */
    enum meter_end end;
    uint64_t work_max, needed_bytes;
    uint64_t bytes_before;   /* of the data */
    uint64_t on_disk_before; /* of those */
    struct kv_hold hold;
    struct meter_step *step; /* of the step of a transaction that runs, or NULL */
    /* Of the innermost command: */
    uint64_t bytes_max, disk_max, data_bytes, on_disk, made_before;
    char error[192];
};

#endif
