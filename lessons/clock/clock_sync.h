/* Three ways to synchronise physical clocks.
 *
 *   cristian   Each member asks the first for the time, and adds half the round trip (Cristian, "Probabilistic clock
 *              synchronization", 1989).
 *   ntp        Each client asks several servers, takes the best of its last eight readings of each, leaves out the
 *              falsetickers, and follows the median of the others (RFC 5905; protocol/clock/ntp_filter.h).
 *   berkeley   A master reads all clocks, averages those near the median, and tells each member by how much to adjust
 *              (Gusella and Zatti, "The accuracy of the clock synchronization achieved by TEMPO", 1989).
 *
 * A member's clock is its machine's plus a correction; the machine's is never set. Clocks that each drift by at most
 * rho diverge by 2 rho, so to stay within delta a member that has read the time with the error epsilon asks again after
 * (delta - epsilon) / (2 rho). A clock that is behind jumps. One that is ahead runs at half speed until it is right.
 *
 * Invariants. They hold while no machine's clock is set or drifts by more than rho.
 *   NTP-1          a corrected clock is within half a round trip of the server's, or of the truechimers' median.
 *   CLK-S          afterwards it stays within that plus 2 rho times the time since.
 *   NTP-3          a client is near a majority of the servers, so one falseticker of three does not move it.
 *   BRK-1          the same as NTP-1 and CLK-S, against the master's adjusted clock.
 *   BRK-3          the average is within `outlier` of the median.
 *   CLK-M, BRK-2   no correction sets a clock back.
 *
 * Deviations. A server answers in the step in which it is asked, so NTP's T2 and T3 are one time. There are no strata,
 * and rates are not corrected. Berkeley's master is not elected: a member that no earlier one polls takes over.
 *
 * Limits. Nothing is stored, so a member that restarts begins with its machine's time. */
#ifndef LOCKSTEP_PROTOCOL_CLOCK_SYNC_CLOCK_SYNC_H
#define LOCKSTEP_PROTOCOL_CLOCK_SYNC_CLOCK_SYNC_H

#include "contract/protocol.h"
#include "protocol/clock/ntp_filter.h"

extern const struct protocol cristian_protocol, ntp_protocol, berkeley_protocol;

enum { SYNC_MEMBERS_MAX = 16 };

/* Berkeley has the first of the others' ablations, and then two of its own. */
enum sync_ablation { SYNC_SET_BACK, SYNC_ONE_RHO, SYNC_DELAY_IGNORED, SYNC_FALSETICKERS_KEPT };
enum { SYNC_OUTLIERS_KEPT = SYNC_SET_BACK + 1, SYNC_ADJUSTS_TWICE };

/* `round` and `read` are monotonic times, of who asks and of who answers. They come back to who knows them. */
#define SYNC_ASK_FIELDS(FIELD, S) FIELD(S, TIME, round)
#define SYNC_TIME_FIELDS(FIELD, S) FIELD(S, TIME, round) FIELD(S, TIME, time)
#define SYNC_DELTA_FIELDS(FIELD, S) FIELD(S, TIME, round) FIELD(S, TIME, read) FIELD(S, TIME, delta)
#define SYNC_ADJUST_FIELDS(FIELD, S) SYNC_DELTA_FIELDS(FIELD, S) FIELD(S, TIME, error)
MESSAGE_STRUCT(sync_ask, SYNC_ASK_FIELDS)
MESSAGE_STRUCT(sync_time, SYNC_TIME_FIELDS) /* TIME and POLL */
MESSAGE_STRUCT(sync_delta, SYNC_DELTA_FIELDS)
MESSAGE_STRUCT(sync_adjust, SYNC_ADJUST_FIELDS)
enum { SYNC_ASK, SYNC_TIME };
enum { SYNC_POLL, SYNC_DELTA, SYNC_ADJUST };

struct sync_settings {
    int64_t rho_ppm, delta_ms, servers, accuracy_ms, outlier_ms;
};

/* What a member believes since its last correction. Times are monotonic. */
struct sync_claim {
    uint32_t references;     /* a bit for each place: the clock follows their median. 0: there was no correction */
    int64_t error_ns, at_ns; /* how near it was, and when */
    int64_t widest_ns;       /* the largest error of one reference */
    int64_t oldest_ns;       /* when the oldest reading was asked for */
    int64_t round;           /* Berkeley: the master's */
};

struct sync_member {
    const struct group_spec *spec;
    struct sync_settings settings;
    uint32_t place;
    int64_t now_ns, wall_ns, patience_ns; /* of this step */

    int64_t correction_ns, last_ns;  /* the sum of all corrections, and the last one */
    int64_t excess_ns, excess_at_ns; /* by so much the clock was still ahead of its corrected time, at that time */
    int64_t shown_ns;                /* the lead of the clock over the machine's before this step, for check() */
    struct sync_claim claim;
    uint64_t corrections, highest_request;

    uint32_t awaited, answered; /* a bit for each place, in the round that is open */
    int64_t round, round_time_ns;
    bool contradicted; /* NTP: no majority of the servers agreed in the last round */
    struct ntp_filter filters[SYNC_MEMBERS_MAX];
    int64_t read_ns[SYNC_MEMBERS_MAX]; /* Berkeley, at the master: `read` of each DELTA */
    int64_t adjusted_ns;               /* Berkeley: when this clock was corrected last */
    int64_t pulled_ns;                 /* Berkeley: the last average less its median */
};

/* How near the corrected time is to the claim's references at that monotonic time. */
int64_t sync_bound_ns(const struct sync_member *self, int64_t now_ns);

/* For people: "+25min" or "-1.5ms"; and the time of day in UTC, "3:05:00". */
void sync_print_duration(int64_t duration_ns, bool with_sign, struct text *out);
void sync_print_time(int64_t time_ns, bool with_ms, struct text *out);

/* ---- between the files of this folder ---- */

static inline bool sync_lacks(const struct sync_member *self, unsigned rule)
{
    return (self->spec->ablations / ABLATION_PROTOCOL_FIRST >> rule & 1) != 0;
}

int64_t sync_divergence_ppb(const struct sync_member *self);
/* For how long a clock with that error stays within delta; at least one heartbeat interval. */
int64_t sync_interval_ns(const struct sync_member *self, int64_t error_ns);
/* False, and nothing changes, if the clock would not be readable afterwards. */
bool sync_correct(struct sync_member *self, int64_t by_ns, struct sync_claim claim);

void sync_servers_on_timeout(struct sync_member *self, struct effects *out);
void sync_servers_on_message(struct sync_member *self, uint32_t from, const struct event_message *message,
                             struct effects *out);
void sync_berkeley_on_timeout(struct sync_member *self, struct effects *out);
void sync_berkeley_on_message(struct sync_member *self, uint32_t from, const struct event_message *message,
                              struct effects *out);

#endif
