/* The state of a world, private to world_*.c of this folder. Everything lies in the run's region. */
#ifndef LOCKSTEP_HOST_WORLD_STATE_H
#define LOCKSTEP_HOST_WORLD_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"
#include "base/heap.h"
#include "base/random.h"
#include "contract/spec.h"
#include "front/resp/core/front.h"
#include "host/fronts/fronts.h"
#include "lab/world/world.h"
#include "lab/world/world_act.h"
#include "lab/world/world_disk.h"
#include "lab/world/world_faults.h"
#include "lab/world/world_member_faults.h"
#include "lab/world/world_keys.h"
#include "lab/world/world_moments.h"
#include "lab/world/world_network.h"
#include "lib/stations/world_schedule.h"
#include "lab/world/world_scrub.h"
#include "lab/world/world_slip.h"
#include "node/node.h"

enum {
    WORLD_GROUP = 0,      /* the group that clients ask, and that is watched and traced */
    WORLD_GROUPS_MAX = 2, /* the other is one that it calls (world_desk.h) */
    COMPARED_COPIES = 16,
    WORLD_FRONTS_MAX = 2, /* that speak RESP */
    WORLD_CLIENTS_MAX = 64,
};

/* What a schedule entry means. */
enum world_kind {
    WORLD_WAKE,         /* target: place; inputs are waiting */
    WORLD_TIMER,        /* target: place; a timer may be due */
    WORLD_BOOT,         /* target: place */
    WORLD_PACKET,       /* object: packet */
    WORLD_DISK_DONE,    /* target: place; object: operation */
    WORLD_CONNECT,      /* target: pair of places; both are to hear of one another */
    WORLD_PEER_GONE,    /* target: pair of places; the first is to hear that the second is lost */
    WORLD_CLIENT_ACT,   /* target: client; object: its epoch */
    WORLD_CLIENT_LATE,  /* target: client; object: its epoch */
    WORLD_CLIENT_FLUSH, /* target: client; what it has asked leaves */
    WORLD_TO_SERVER,    /* object: letter */
    WORLD_TO_CLIENT,    /* object: letter */
    WORLD_FAULT,        /* target: number of the fault process */
    WORLD_ITEM,         /* target: 1 if it is to be freed; object: plan item, to be done now */
    WORLD_HEAL,         /* the phase of faults is over */
    WORLD_END,          /* object: number of the timed item that ends */
    WORLD_ALARM,        /* object: number, for world_options.alarm */
    WORLD_ADVERSARY,    /* target: place; object: number of the deed */
    WORLD_ATTACK,       /* target: place; what its attack could not do inside a turn */
    WORLD_OUTSIDE,      /* target: place; object: number of the call that a connector answers */
};

/* What gets out of a turn in which its process dies. */
struct cut {
    struct random random;
    bool nothing;
};

/* In the target of an entry: it is for the twin of that place. */
enum { WORLD_TWIN = 1 << 16 };
/* How many twins there may ever be in a run: its region has room for so many. */
static inline uint32_t world_twins_max(uint32_t node_count) { return (node_count + 1) / 2; }

static inline uint32_t world_pair(uint32_t first, uint32_t second) { return first << 8 | second; }

/* The one request of a wire that leads to another front than RESP (world_fronts.h). */
struct exchange {
    uint32_t front; /* among those that the run has beside RESP */
    bool datagram;
    uint64_t number;  /* of the client's request */
    struct span text; /* of the request; empty: the wire speaks RESP */
};

/* A client's connection. Both ends hold it, and so does each letter on its way. */
struct wire {
    uint32_t references;
    uint32_t client, place;
    uint64_t life;                 /* of the process */
    void *connection;              /* NULL before it is accepted and after it is gone */
    struct exchange exchange;
    bool refused, server_gone, client_gone;
    int64_t last_to_server_ns, last_to_client_ns; /* letters stay in order */
    bool listens;                                 /* at a desk, as its client knows, */
    uint64_t rung;                                /* who has heard of so many rings */
};

enum letter_kind { LETTER_OPEN, LETTER_BYTES, LETTER_CLOSE };

struct letter {
    struct letter *next;
    enum letter_kind kind;
    struct wire *wire;
    struct parcel *parcel; /* LETTER_BYTES */
};

struct disk_done {
    struct disk_done *next;
    uint64_t token;
    int status;
    unsigned side; /* of a mirror */
};

enum peer_news_kind { PEER_NEWS_PACKET, PEER_NEWS_CONNECTED, PEER_NEWS_LOST };

/* Packets and news of connections, in the order in which they came. */
struct peer_news {
    enum peer_news_kind kind;
    uint32_t place; /* of the other */
    union {
        struct packet *packet;     /* PEER_NEWS_PACKET */
        struct greeting *greeting; /* PEER_NEWS_CONNECTED: its */
    };
};

/* local = base + time * (1 + drift); wall = monotone, from another base. */
struct clock {
    int64_t mono_base_ns, wall_base_ns;
    int64_t drift_ppb;
    int64_t since_ns; /* world time at which the bases were taken */
    int64_t steady_ns; /* world time from which on all turns have read this clock, and not the one before a change */
    bool frozen;      /* local = base */
};

/* An earlier state of a disk: see world_past.c. */
struct past {
    struct world_disk copy;
    uint64_t start;                  /* of the node, in which it was copied; 0: there is none */
    uint64_t noted[WORLD_NODES_MAX]; /* the last start of each other node that is noted on this one's disk */
    uint64_t last_before;            /* the last start that others had noted when the disk was put back */
    bool unnoticed;                  /* the disk was put back, and the node goes on as if it were not */
};

struct process {
    struct world *world;
    uint32_t place, id;
    union {
        struct group_spec spec; /* of WORLD_GROUP */
        struct group_spec specs[WORLD_GROUPS_MAX];
    };
    struct node_options options;
    uint32_t peers[WORLD_NODES_MAX]; /* other members, then of a member the gateways */
    uint32_t peer_count;
    uint32_t introduced[WORLD_NODES_MAX];
    bool joining_refused; /* at its last start */
    struct slip slip;
    char address[32];
    void *region;
    size_t region_size;
    struct heap *heap;
    struct node *node; /* NULL while it is down */
    struct open_front fronts[WORLD_FRONTS_MAX + FRONT_KINDS_MAX]; /* those that speak RESP come first */
    uint32_t front_count, resp_count;
    struct world_disk disk;
    struct world_mirror *mirror; /* NULL, or what stands in for that disk */
    struct clock clock;
    /* A turn begins when the disk lets it, which can be ahead of the world's time. */
    int64_t turned_at_ns, turned_mono_ns; /* of the last turn, by the world's clock and by its own */
    void *halt_landing;                   /* world_cache.c */
    uint64_t life; /* counts starts */
    uint64_t boots, connects, runs; /* ordinals of draws: starts that were tried, connections, runs */
    uint64_t turn_key;              /* of the draws of its runs */
    int64_t comes_at_ns;            /* it does not start before */
    bool up;
    struct scrub_watch scrub;
    bool amnesiac;     /* its disk was replaced: it must not call itself new */
    bool forgot;       /* and it has not started since */
    bool begun;        /* its member has been stepped with START in this life */
    bool whole;        /* what it has on disk is that of a member that counts: see world_whole.c */
    bool newborn;      /* it is the disk with which its cluster began: see world_birth.c */
    bool whole_in[WORLD_GROUPS_MAX];         /* the same of each of its members, */
    uint64_t counts_since[WORLD_GROUPS_MAX]; /* … as it was once all up to this position is there; 0: it does not
                                                count */
    uint32_t doom_turns; /* dies in that turn from now on; 0: it does not */
    uint64_t doom_draw;
    uint32_t turn;     /* of the run under way, from 1 */
    bool boot_pending; /* a WORLD_BOOT is scheduled */
    uint64_t damaged_life; /* at whose end its last write was damaged */
    struct past past;
    bool removed;         /* from its cluster: it stays down, which is no fault */
    uint32_t promised_in; /* the last instance in which a record of its core was durable */
    uint64_t began_at;
    struct compared_copy {
        uint64_t life, index;
        uint32_t group;
    } compared[COMPARED_COPIES]; /* by group, the last state that was found equal to a member's: see sites/copies.c */
    uint32_t reads_refused;      /* in a distant cluster, long after everything healed */
    bool turned;       /* what it claims counts no more: see world_member_faults.h */
    struct member_faults member_faults;
    struct adversary *adversary; /* NULL: it is under none */
    struct attack_scene *attack; /* NULL: it follows none; see world_attack.c */
    struct process *twin, *twin_of; /* see world_twin.c */
    bool twin_lives;                /* of a twin: it may start */
    uint64_t twin_draw;
    uint32_t slow_factor;
    int64_t restart_delay_ns; /* after the death it is doomed to */
    int64_t died_at_ns;       /* last */
    int64_t paused_until_ns, busy_until_ns;
    uint64_t steps_seen; /* of its node, that have taken their time (world_greed.h) */
    /* Not 0: a fault has put the node's memory limit below this size of its machine, so it may suspend members. */
    uint64_t machine_bytes;
    int64_t wake_at_ns;  /* of the scheduled WORLD_WAKE that counts, INT64_MAX: none */
    int64_t timer_at_ns; /* of the scheduled WORLD_TIMER, INT64_MAX: none */
    place_set dialling;  /* with followers: a WORLD_CONNECT is scheduled for those, */
    uint64_t links_seen; /* as its node wanted them at this sum of changes; 0: that is to be seen again */
    place_set connected; /* it was told that it is connected, */
    uint64_t peer_life[WORLD_NODES_MAX]; /* to that life of the other */
    struct disk_done *disk_first, **disk_last;
    struct letter *letters_first, **letters_last;
    struct peer_news *news;
    uint32_t news_count, news_capacity;
    uint32_t news_fed;     /* the first of them, which are in the node's hands for this turn */
    uint64_t orderer_seen; /* number of the view in which it was seen to order */
    uint64_t digest_index; /* of the last digest taken */
};

/* What a client waits for, in the order asked. */
enum expected_kind {
    EXPECTED_GREETING, /* HELLO, READONLY: nobody asked for it */
    EXPECTED_ANSWER,
    EXPECTED_MULTI,
    EXPECTED_QUEUED, /* a command inside a transaction: its answer comes with EXEC's */
    EXPECTED_EXEC,
};

struct expected {
    enum expected_kind kind;
    size_t operation; /* its place in the history; SIZE_MAX: it is none */
    uint64_t number;  /* of the client's request */
    int64_t asked_ns;
    struct span request; /* kept */
    uint64_t note;       /* see desk_note, and struct dialogue */
};

struct expectations {
    struct expected *list;
    uint32_t first, count, capacity; /* list[first] to list[count - 1] */
};

struct client {
    uint32_t number;
    struct random random; /* of the act under way */
    uint64_t acts, letters[2]; /* ordinals of draws; letters to the server and to the client */
    struct wire *wire;
    uint64_t epoch; /* rises when what was scheduled for it no longer applies */
    bool readonly;  /* its reads may be stale, so they are not recorded */
    bool resp3;
    bool subscribed, listens; /* for a script, on this connection: at some time; now */
    struct buffer in, out;
    bool flushes;                       /* a WORLD_CLIENT_FLUSH is scheduled */
    bool transaction;                   /* between MULTI and EXEC */
    struct expectations waiting, queued; /* `queued`: whose answers EXEC's will hold */
    uint64_t value_number;
    uint64_t requests; /* so far */
    uint32_t failures; /* requests in a row that were left open or refused */
    bool wrote_after_heal;
    uint32_t database, selected; /* WORKLOAD_ALL: of its connection; what that is once the SELECT is answered, */
    uint64_t select_number;      /* which is this request */
};

struct history {
    struct world_operation *list;
    size_t count;
    uint32_t capacity;
};

struct digest_entry {
    uint64_t index, digest;
    uint32_t place;
};

/* Digests by index: a ring, as old ones no longer matter to anybody. */
enum { DIGEST_EVERY = 32, DIGESTS_KEPT = 4096 };

/* Names of keys, by number. */
struct key_names {
    struct span *list;
    uint32_t count, capacity;
};

/* See world_time.c. */
struct world_time {
    uint64_t index;                  /* of the newest command */
    int64_t most_ns, at_ns;          /* no group's time may be later, at this world time */
    int64_t healed_ns, healed_at_ns; /* the first after everything healed */
    int64_t before_ns[WORLD_NODES_MAX], stepped_at_ns[WORLD_NODES_MAX]; /* what a clock said before it was set, and
                                                                           when */
};

struct world {
    struct heap *heap;
    struct world_options options;
    struct world_moments moments;
    struct world_result *result;
    int64_t now_ns;
    int64_t heal_at_ns, quiet_at_ns, end_ns;
    bool healed, stopped;
    bool polls;       /* world_polls_idle_parts */
    bool unborn;      /* its cluster is to begin by itself, and no member has started; see world_birth.c */
    uint64_t cluster; /* the number of one that began so */
    struct schedule schedule;
    struct network network;
    struct faults faults;
    struct acts acts;
    struct world_scrubbing scrubbing;
    struct process *processes;
    uint32_t node_count;   /* processes: the members, then the gateways */
    uint32_t member_count;
    struct adversary_script *scripts; /* that adversaries share */
    uint32_t twin_count;              /* ever made */
    uint32_t members[WORLD_NODES_MAX];
    struct tuning tuning;
    struct client *clients;
    uint32_t client_count;
    uint32_t key_count;
    int64_t think_ns, client_timeout_ns;
    const struct workload *workload;
    bool raw; /* clients hand commands to the node, without RESP */
    struct world_desk *desk;             /* NULL: the service is another */
    struct world_fronts *fronts;         /* world_fronts.h; NULL: RESP is the only one */
    struct world_names *names;           /* world_names.h; NULL: the service is another */
    struct conversations *conversations; /* workload/workload.h; NULL: its clients have none */
    void *clients_own;                   /* the state of its dialogue (workload/workload.h), or NULL */
    bool client_hears;                   /* a client is taking answers out of its input */
    struct history history;
    struct key_names keys;
    bool history_torn; /* something was asked that the history cannot tell */
    struct digest_entry *digests;
    uint64_t index_due[2]; /* what members, and learners, must have executed at the end; 0: whatever one has */
    uint64_t hash, steps;
    struct process *stepping; /* whose turn it is */
    const struct event *event;
    struct world_time time;
    uint8_t *scratch; /* for decoding in traces */
};

/* ---- world.c ---- */
/* The tuning that needs the most memory of those that can be drawn. */
void world_tuning_largest(struct tuning *out);
int64_t world_election_timeout_ns(const struct world *world, uint32_t place);
void world_fail(struct world *world, const char *property, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* A text that begins with its tag ("RAFT-1 two leaders …"). */
void world_fail_tagged(struct world *world, const struct process *process, const char *text);

/* ---- world_process.c ---- */
void process_init(struct process *process, struct world *world, uint32_t place);
/* A second one under the same name, which is down. */
void process_init_twin(struct process *twin, struct process *process);
size_t process_region_size(const struct world_options *options, uint32_t place);
/* It asks the members and is none. */
bool process_is_gateway(const struct process *process);
/* Does the watcher hear of it? It does of members whose word counts. */
bool process_is_watched(const struct process *process);
/* And of what it does? Not while it has forgotten and does not know: what it said before binds it no more. */
bool process_is_believed(const struct process *process);
/* When all has healed, people have taken it out of their lists: it is dead, has no room or no seat, or its word does
 * not count. */
bool process_is_shunned(const struct process *process);
/* Of WORLD_GROUP, with the members of the instance that it is in. */
const struct group_spec *process_spec(const struct process *process);
void process_boot(struct process *process);
/* `draw`: what its disk keeps, see world_disk_crash_by. A delay of PLAN_FOREVER: until the world heals. */
void process_crash(struct process *process, int64_t restart_delay_ns, uint64_t draw);
void process_wake(struct process *process, int64_t at_ns);
void process_run(struct process *process);
void process_timer(struct process *process);
int64_t process_mono_ns(const struct process *process, int64_t at_ns);
int64_t process_wall_ns(const struct process *process, int64_t at_ns);
void process_clock_change(struct process *process, int64_t drift_ppb, int64_t wall_step_ns);
/* Both of its clocks stand still, or go on from where they stood. */
void process_clock_freeze(struct process *process, bool frozen);
/* It is down; its disk is replaced by an empty one, and it starts again. */
void process_replace_disk(struct process *process);
/* Of WORLD_GROUP; but it is a voter only if it is one in all its groups. */
bool process_status(const struct process *process, struct member_status *out);

/* ---- world_link.c: connections between nodes, and what waits for a process ---- */
void link_boot(struct process *process);
void link_crash(struct process *process);
void link_connect(struct world *world, uint32_t first, uint32_t second);
/* The first hears that it has lost that life of the second. */
void link_gone(struct world *world, uint32_t first, uint32_t second, uint64_t life);
void link_reset(struct world *world, uint32_t first, uint32_t second);
/* After a run: connections are closed that its node no longer has; with followers, those that it wants are made. */
void link_follow(struct process *process);
void link_packet(struct world *world, struct packet *packet);
/* Sends messages to a peer (its place), of which the first `count_max` leave; or one that comes when it comes. */
void link_put(struct process *process, uint32_t to, struct span bytes, uint32_t count_max, int64_t at_ns);
void link_put_late(struct process *process, uint32_t to, struct span message, int64_t arrival_ns);
/* What leaves for a peer, by way of who stands between the process and its links: a twin, an adversary, or nobody. */
void link_pass(struct process *process, uint32_t to, struct span bytes, uint32_t count_max, int64_t at_ns);
/* A packet waits for that process from now on, which owns it. */
void link_give(struct process *process, struct packet *packet);
/* `cut`: NULL, or what draws how many messages leave for each peer; a seed of 0 lets none. */
void link_send(struct process *process, int64_t at_ns, struct cut *cut);
void link_feed(struct process *process);
void link_fed(struct process *process);
void link_disk_done(struct process *process, struct world_disk_operation *operation);
void link_drop_inputs(struct process *process);

/* ---- world_wire.c: connections of clients ---- */
/* `exchange` is copied, with its text; NULL: RESP. */
struct wire *wire_open(struct world *world, struct client *client, uint32_t place, const struct exchange *exchange);
void wire_send(struct world *world, struct wire *wire, bool to_server, enum letter_kind kind, struct span bytes);
void wire_release(struct world *world, struct wire *wire);
void wire_arrive(struct world *world, struct letter *letter);
bool wire_feed(struct process *process);
void wire_collect(struct process *process, struct cut *cut);
void wire_crash(struct process *process);
void letter_free(struct world *world, struct letter *letter);

/* ---- world_client.c ---- */
void client_init(struct client *client, struct world *world, uint32_t number);
void client_act(struct world *world, struct client *client, uint64_t epoch);
void client_late(struct world *world, struct client *client, uint64_t epoch);
void client_letter(struct world *world, struct letter *letter);
/* Items: a request, and the closing of the connection. False: not done. */
bool client_request(struct world *world, const struct plan_item *item);
bool client_leave(struct world *world, const struct plan_item *item);
void client_flush(struct world *world, struct client *client);
/* From now on clients ask by themselves, whoever asked before. */
void client_heal(struct world *world, struct client *client);

/* ---- world_request.c: commands in words, as RESP and in the history ---- */
enum { WORDS_MAX = 16 };
struct words {
    struct span list[WORDS_MAX];
    uint32_t count;
};
/* False: too many words, or none. */
bool words_split(struct span text, struct words *out);
bool word_is(struct span word, const char *text);
/* Appends the command to what the client sends next, and notes what it then waits for. */
void request_write(struct world *world, struct client *client, struct span text, const struct words *words);
void request_expect(struct world *world, struct client *client, enum expected_kind kind, size_t operation,
                    struct span text);
void expectations_add(struct world *world, struct expectations *expectations, const struct expected *expected);

/* ---- world_reply.c: how clients understand the answers ---- */
/* True: everything asked for was answered. `*broken`: the bytes make no sense, or an answer was not to be expected. */
bool reply_take(struct world *world, struct client *client, bool *broken);
/* What has no answer stays open. */
void reply_abandon(struct world *world, struct client *client);
void reply_tell(struct world *world, const struct client *client, const struct expected *expected,
                enum world_answer_kind kind, struct span bytes);

/* ---- world_raw.c: clients of protocols that do not serve RESP ---- */
bool raw_request(struct world *world, struct client *client, uint32_t place, struct span text,
                 const struct words *words);
void raw_door(struct process *process);

/* ---- world_whole.c: whose data is whole ---- */
/* After each step of a member: one that lost nothing counts when it starts again. */
void whole_stepped(struct process *process, uint32_t group);
/* The disk is another one from now on. */
void whole_lost(struct process *process);
/* Members whose disks hold all that they need, but for this one. */
uint32_t whole_others(const struct world *world, const struct process *process);

/* Could the group do without this one's disk? */
bool whole_without(const struct process *process);
/* After each run of a process: a learner that is filled lacks nothing. */
void whole_learnt(struct process *process);

/* ---- world_operator.c: members that change ---- */
/* Before a start, as by --join: its options name the present members. */
void operator_introduce(struct process *process);
void operator_draw(struct world *world);
bool operator_do(struct world *world, const struct plan_item *item);
void operator_succeeded(struct process *process, const struct group_spec *spec);
void operator_stepped(struct process *process, const struct event *event);
/* Has that node a seat; is it a member, or to be one? All are, where nothing changes. */
bool operator_seats(const struct world *world, uint32_t place);
bool operator_needs(const struct world *world, uint32_t place);
/* Is it to leave, so that it takes no new clients? */
bool operator_dismisses(const struct world *world, uint32_t place);
void operator_end(struct world *world);

/* ---- world_time.c: what time it is for the group ---- */
/* Before a clock is set, and after. */
void time_set(struct process *process);
void time_note(struct world *world);
void time_applied(const struct process *process, const struct delivery *delivery);

/* ---- world_birth.c: clusters that begin by themselves ---- */
/* In some runs. */
void birth_draw(struct world *world);
/* False: nodes have started already. */
bool birth_begin(struct world *world, const struct plan_item *item);
/* A member is being stepped with START. */
void birth_started(struct process *process);

/* ---- world_past.c: disks that are put back to an earlier state ---- */
void past_copy(struct process *process);
/* Do all others know of a start later than the copy? Else nobody could tell it from the latest state. */
bool past_is_known(const struct process *process);
void past_watch_learner(struct process *process);
/* After the death of the process. */
void past_put_back(struct process *process);
/* The first has noted that start of the second. */
void past_note(struct process *process, uint32_t place, uint64_t start);

/* ---- world_observe.c ---- */
void observe_install(struct process *process);
void observe_end(struct world *world);

/* ---- world_trace.c: all do nothing where the tracer wants nothing ---- */
/* Something that is neither an event nor an effect, with a sentence for people; `process` may be NULL. */
void trace_mark(struct world *world, const struct process *process, enum world_mark mark, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* The same as a WORLD_MARK_NOTE. */
void trace_line(struct world *world, const struct process *process, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* What a client says or hears: RESP with its line ends as blanks. */
void trace_client(struct world *world, const struct client *client, const char *does, struct span bytes);
void trace_event(struct world *world, const struct process *process, const struct event *event);
void trace_effect(struct world *world, const struct process *process, const struct effect *effect);
/* After the effects of a step. */
void trace_stepped(struct world *world, const struct process *process);

/* world_moments.c */
void moments_rest(const struct process *process, bool stored);
void moments_leave(const struct process *process, uint32_t to, struct span bytes, uint32_t count_max);

#endif
