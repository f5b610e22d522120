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
    struct meter_step *step; /* of the step of a transaction that runs, or NULL */
    /* Of the innermost command: */
    uint64_t bytes_max, data_bytes, made_before;
    char error[192];
};

#endif
