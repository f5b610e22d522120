/* What the files of settings/ share (cluster_settings.h). */
#ifndef LOCKSTEP_FRONT_SETTINGS_SETTINGS_INTERNAL_H
#define LOCKSTEP_FRONT_SETTINGS_SETTINGS_INTERNAL_H

#include "front/resp/settings/parameters.h"
#include "front/resp/settings/cluster_settings.h"

/* The places of the options. Those of enum kv_setting come first. */
enum { OWN_MAXMEMORY = KV_SETTING_COUNT, OWN_ETCD_HISTORY, OWN_USERS, OWN_OPTION_COUNT };

/* These numbers stand in the note. */
enum option_state {
    OWN_SETTLED, /* the cluster has had this value, or the option is not given */
    OWN_IGNORED,
    OWN_DUE,     /* the cluster is to get it */
    OWN_OFFERED, /* the record is to get it, unless that has a higher value. For a maxmemory that is not given:
                    the record is to have no limit, if this node has more data than that limit allows */
};

struct own_option {
    bool given;
    int64_t value; /* of users, a checksum. If it is due and not given, the value that was taken out of the options */
    enum option_state state;
};

/* In each of its values 0 means no limit, and so is the highest. */
enum { RECORD_MAXMEMORY, RECORD_ETCD_HISTORY, RECORD_RAISED, RECORD_VALUE_COUNT };
enum { RECORD_ABSENT = -1 };

struct settings_record {
    int64_t version;
    int64_t node; /* that made this version */
    /* RECORD_RAISED is what CONFIG SET last gave a node, if that was more than RECORD_MAXMEMORY. All nodes follow it,
     * or one that joins or restarts would evict what the others have let in. */
    int64_t values[RECORD_VALUE_COUNT];
};

struct cluster_settings {
    struct settings_host host;
    /* The note has these. */
    struct own_option options[OWN_OPTION_COUNT];
    bool arrives;    /* it is not known yet whether the node is a founder */
    bool has_record; /* it has been read, in this start or an earlier one */
    bool is_older;   /* the note is from a time at which the cluster had no record, so that is yet to be filled */
    struct settings_record record;
    uint32_t kept_crc; /* of the note that the host has */

    bool confirmed; /* a linearizable read of the record was answered in this start */
    bool reads, wants_read, replaces;
    bool has_news;            /* the next turn looks at once */
    int64_t look_ns, read_ns; /* the next look, and a gateway's next read */
    uint32_t compares_from;   /* the first option of which the log has yet to be told whether it differs */
    int64_t offers_end_ns;    /* after an upgrade, the nodes have until then to fill the record */
    bool is_unclaimed;        /* so far none of them has */

    bool has_own_maxmemory, raise_is_due; /* both from CONFIG SET */
    int64_t etcd_history, usual_etcd_history;

    /* settings_groups.c */
    struct shared_settings known; /* of `default`, as the log was last told */
    bool is_cache;                /* its policy evicts, also without maxmemory */
    bool evicts_any_key;
    struct shared_settings expected; /* that this node has sent */
    bool expected_of_options[KV_SETTING_COUNT];
    struct shared_settings told; /* the options that are on their way */
    bool tells;
    int64_t tell_ns;
    enum { SWEEP_IDLE, SWEEP_WAITS, SWEEP_READS } sweep;
    int64_t sweep_ns;
};

static inline bool own_is_pending(const struct own_option *option)
{
    return option->state == OWN_DUE || option->state == OWN_OFFERED;
}

/* ---- settings_note.c ---- */

const char *own_option_name(uint32_t place);
/* Gives the options their states if the node has found out how it came to the cluster. */
void settings_note_arrival(struct front *front);
/* Has the host store the note if that has changed. */
void settings_note_keep(struct front *front);

/* ---- settings_record.c ---- */

void settings_record_read(struct front *front);
/* Follows this node's copy, and stores what its options or CONFIG SET have to change. */
void settings_record_look(struct front *front);
/* Sets maxmemory, the services' limit and etcd-history at this node. */
void settings_record_apply(struct front *front);
/* The cluster's value of OWN_MAXMEMORY or OWN_ETCD_HISTORY. */
int64_t settings_record_value(const struct cluster_settings *settings, uint32_t place);

/* ---- settings_groups.c ---- */

/* Hands the options that are due to `default`. */
void settings_groups_tell(struct front *front);
/* Logs the changes that this node's copy of `default` shows. */
void settings_groups_look(struct front *front);
/* Makes the groups that this node leads equal to `default`. */
void settings_groups_sweep(struct front *front);

/* ---- settings_turn.c ---- */

struct setting_text {
    char text[40];
};
/* As an option would have it. */
struct setting_text setting_text(struct front *front, uint32_t place, int64_t value);
__attribute__((format(printf, 3, 4))) void settings_log(struct front *front, bool warns, const char *format, ...);
/* `origin` continues the sentence after "by". */
void settings_log_change(struct front *front, uint32_t place, int64_t before, int64_t after, const char *origin);

#endif
