/* A set of stations that changes while they run. Its *census* says who is listed, at which address, and who of them
 * votes, which means that it counts for majorities. The place of a station is its id less one, so places never move.
 *
 *   census.c       stations tell each other their censuses, take over later ones, and say what they wish
 *   census_vote.c  the voters of each version choose the next
 *   census_file.c  the encoding, and the file
 *
 * Why there are never two primary partitions:
 *
 *   - The versions form one chain, since each is chosen by Paxos among the voters of the one before, on their disks.
 *   - A version differs from the next in one station, so their majorities overlap (Ongaro, "Consensus: bridging theory
 *     and practice", 2014, chapter 4).
 *   - A station votes for version n + 1 only in a view that was decided under version n. So before n + 2 exists, a
 *     majority of n + 1 has stored that version and has left all older views. It overlaps every majority of n.
 *   - Stations hear each other's heavy group only if they have the same version. So no majority of n is left.
 *
 * A joiner is listed first, and votes only once it has been in a view. So one that dies at once blocks nobody.
 *
 * All this rests on the directories, so each has a random identity. A joiner's is listed with its admission. The
 * founders learn each other's, and the set is *founded* when each of them has stored them all. Until then nobody hears
 * the heavy group or votes. So any founder that has kept its directory can tell the others from ones that have lost
 * theirs, and with that their votes, and a second founding takes new directories at all founders. A removed founder
 * leaves a mark of its directory in all later versions, so every station of one founding refuses those of another.
 *
 * The file also has a ceiling above all ballots of the heavy group, from which the next life begins. So the numbers of
 * views never repeat. */
#ifndef LOCKSTEP_GROUP_CENSUS_H
#define LOCKSTEP_GROUP_CENSUS_H

#include "lib/group/station_internal.h"

enum { CENSUS_SLOT = UINT8_MAX }; /* of datagrams */

struct census_entry {
    uint64_t identity; /* of its directory. A joiner's is odd; a founder's is even, and 0 until it is learned */
    struct station_address address;
};

struct census_list {
    uint64_t origin;  /* a digest of the founders' ids */
    uint64_t version; /* 0: a joiner has heard of none */
    uint32_t listed, voters;
    uint32_t awaited; /* the founders that are not known to have stored all identities; 0: the set is founded */
    struct census_entry entries[LOCKSTEP_STATIONS_MAX]; /* by place */
    uint32_t retired[LOCKSTEP_STATIONS_MAX];            /* the marks of removed founders; 0: none is known */
};

enum census_step { CENSUS_STAY, CENSUS_ADMIT, CENSUS_PROMOTE, CENSUS_REMOVE };

struct census_change {
    enum census_step step;
    uint32_t place;
    struct census_entry entry; /* of one that is admitted */
};

/* An acceptor's state, for the version after its own. */
struct census_vote {
    uint64_t promised, accepted; /* ballots; 0: none */
    struct census_change change; /* that it has accepted */
};

/* Every message has its sender's whole census. They differ in what `vote` means. */
enum census_kind {
    CENSUS_NEWS,    /* its change is a wish */
    CENSUS_PREPARE, /* `promised` is the ballot */
    CENSUS_ACCEPT,  /* the same, with the change */
    CENSUS_ANSWER,  /* to any of those: the sender's own vote */
    CENSUS_KINDS,
};

struct census_message {
    uint64_t identity; /* of its sender */
    struct census_list list;
    struct census_vote vote;
};

enum {
    CENSUS_MESSAGE_SIZE_MAX = 64 + (1 + LOCKSTEP_STATIONS_MAX) * (8 + sizeof(struct station_address)) +
                              LOCKSTEP_STATIONS_MAX * sizeof(uint32_t)
};
_Static_assert(HEADER_SIZE + CENSUS_MESSAGE_SIZE_MAX <= STATION_DATAGRAM_BYTES_MIN, "a census fits any datagram");

struct census {
    /* What the file has. */
    struct census_entry own;
    struct census_list list;
    struct census_vote vote;
    bool admitted; /* it has seen itself listed */
    uint64_t ceiling;

    struct census_list given; /* by the options: a joiner asks these too, since what it has heard may be outdated */
    void *file;
    void (*changed)(void *context, const struct lockstep_station_set *set);
    void *changed_context;
    uint32_t stamp;    /* see census_stamp */
    uint32_t unwanted; /* whose removal the program has asked for */
    bool leaves;       /* its own too */
    uint32_t informed; /* members that are known to have this version */
    bool stops;        /* it is out, and its last callback is on its way */
    bool due;          /* the next turn is not to wait for the tick */
    int64_t tick_ns;
    uint64_t seen_view; /* the last in which it has had a tick */

    struct census_proposal {
        uint64_t ballot; /* 0: none */
        bool accepting;  /* the second phase */
        uint32_t agreed;
        uint64_t best; /* the ballot under which another has accepted `change`; 0: it is the own choice */
        struct census_change change;
    } proposal;
    uint64_t outbid_by;
    char why[LOCKSTEP_WHY_SIZE]; /* of a failure to open */
};

#define CENSUS_EMPTIED_ADVICE                                                                                          \
    "have a member remove this station, and let it join with an empty directory and options.joins"

static inline bool census_is_founder(uint64_t identity)
{
    return identity % 2 == 0;
}

/* The short form of a founder's identity, of which a datagram has room for one more at each place; else 0. */
static inline uint32_t census_mark(uint64_t identity)
{
    return identity != 0 && census_is_founder(identity) ? (uint32_t)(identity >> 32) | 1 : 0;
}

/* The mark of the founder that has or had that place; 0: none is known. */
static inline uint32_t census_founder_at(const struct census_list *list, uint32_t place)
{
    if (list->retired[place] != 0 || (list->listed & set_of(place)) == 0)
        return list->retired[place];
    return census_mark(list->entries[place].identity);
}

static inline bool census_lists(const struct census_list *list, uint32_t place, uint64_t identity)
{
    return (list->listed & set_of(place)) != 0 && list->entries[place].identity == identity;
}

static inline bool census_has_self(const struct lockstep_station *station)
{
    return census_lists(&station->census->list, set_first(station->self), station->census->own.identity);
}

/* Is the set founded, and this station in it? */
static inline bool census_takes_part(const struct lockstep_station *station)
{
    return station->census->list.awaited == 0 && census_has_self(station);
}

/* Do this station and that node both take part? The node is among the specification's. */
static inline bool census_connects(const struct lockstep_station *station, uint32_t node)
{
    return station->census == NULL || (census_takes_part(station) && (station->census->list.listed & set_of(node - 1)));
}

/* What tells datagrams of this founding and version from all others; 0 if the set is fixed, or the station takes no
 * part. */
static inline uint32_t census_stamp(const struct lockstep_station *station)
{
    return station->census != NULL ? station->census->stamp : 0;
}

/* ---- census.c ---- */

/* The member of the heavy group has just started. */
void census_begin(struct lockstep_station *station);
/* NULL; or the count of the datagrams that are refused for the same reason as this one. */
uint64_t *census_receive(struct lockstep_station *station, const struct header *header, struct span body);
/* Returns when the next is due. */
int64_t census_turn(struct lockstep_station *station);
/* Sends a message to those of a set that are not this station. */
void census_send(struct lockstep_station *station, uint32_t to, enum census_kind kind, const struct census_vote *vote);
/* Goes on with a later version. */
void census_adopt(struct lockstep_station *station, const struct census_list *list);

/* ---- census_vote.c ---- */

/* The place of a listed station that has that place or address; or -1. */
int census_clash(const struct census_list *list, uint32_t place, const struct station_address *address);
/* Can the change be made to this list? */
bool census_change_fits(const struct census_list *list, const struct census_change *change);
/* Is the station in a whole view that was decided under its present version? */
bool census_is_settled(const struct lockstep_station *station);
/* Does the change fit, and would the present view still be a majority after it? */
bool census_change_is_wise(const struct lockstep_station *station, const struct census_change *change);
/* Proposes a wise change, if it is for this station to propose, and it is not at another. */
void census_consider(struct lockstep_station *station, const struct census_change *change);
/* PREPARE or ACCEPT, of a voter with the same version. */
void census_on_ballot(struct lockstep_station *station, enum census_kind kind, const struct census_vote *asked);
/* The vote of a voter with the same version. */
void census_on_vote(struct lockstep_station *station, uint32_t place, const struct census_vote *vote);
/* Asks again those that have not agreed. */
void census_repeat_proposal(struct lockstep_station *station);

/* ---- census_file.c ---- */

struct span census_encode(const struct census_message *message, uint8_t out[CENSUS_MESSAGE_SIZE_MAX]);
/* False: it is damaged, or makes no sense. */
bool census_decode(struct span bytes, struct census_message *out);
/* Gives the station its census: that of its directory, or else the first. Errors as of station_create. */
int census_open(struct lockstep_station *station, const struct station_options *options, const char **why);
/* Waits for the disk. False: the station has failed. */
bool census_store(struct lockstep_station *station);
/* After a step of the member, before anything of it is sent: raises the ceiling if need be. */
void census_cover_ballot(struct lockstep_station *station);

#endif
