/* The nodes that a backup is taken from (front/resp/backup/front_backup.c), and what of their answers is believed: any
 * one's where crashes are masked, and what k+1 say alike where lies are. */
#ifndef LOCKSTEP_CLI_BACKUP_DONORS_H
#define LOCKSTEP_CLI_BACKUP_DONORS_H

#include "admin/cluster.h"
#include "tools/backup/backup_file.h"

enum { DONORS_MAX = 192 }; /* all nodes of a cluster, and some of them under a second address */

/* A bit for each place in the list of donors. */
struct donor_set {
    uint64_t words[DONORS_MAX / 64];
};

struct donor {
    struct cluster_link link;
    uint64_t rest_until_ns; /* one that was slow to fail is left alone for a while */
    uint64_t roster_changes;
    bool may_leave; /* they have risen during this connection */
};

struct donors {
    struct donor list[DONORS_MAX];
    uint32_t count, named; /* the first ones by the user; the others by those */
    uint32_t witnesses;    /* that the first group needs */
    uint64_t cluster;      /* of a node that only told where the others are; 0: none did */
    uint64_t connections;  /* made so far */
    bool hopeful;          /* some node has offered a backup, or may soon */
    char why[512];         /* of the last failure */
};

/* What is believed of a group. */
struct offer {
    struct group_origin origin;
    struct donor_set hosts; /* that have it; only a shard may have none, and is then known only by name and number */
    uint32_t witnesses;
    uint64_t checkpoint, index, round;
    uint64_t whole_end;    /* of that round; 0: it is not whole */
    uint64_t whole_rounds; /* bit i: round `round` - i is whole, and has ended by `index` */
    uint32_t slots_end;    /* the lowest that a host has (directory_slots_end) */
    int64_t now_ns;
    bool is_absent; /* it is a shard that the first group's last round goes without */
};

struct offers {
    struct directory directory;
    struct offer list[1 + DIRECTORY_GROUPS_MAX]; /* of the groups that are in points, the first one first */
    uint32_t count;
    uint8_t absent[4 * DIRECTORY_GROUPS_MAX]; /* as in backup_offer */
    size_t absent_size;
    uint64_t absent_since;
};

bool offer_has_hosts(const struct offer *offer);

/* From "HOST:PORT,...". */
void donors_name(struct donors *donors, const char *addresses);
/* The first group's offer covers all that was acknowledged before the call. False: see `why`. */
bool donors_look(struct donors *donors, struct offers *out);
/* Is the directory still that of the look? If not, a round in the offers may include a group that they lack. */
bool donors_confirm_directory(struct donors *donors, const struct offers *offers);

/* Asks for BACKUP.LOG, which the caller frees. 0; ERROR_NOT_FOUND: it is gone; ERROR_BUSY. */
int donors_fetch_log(struct donors *donors, const struct offer *offer, uint64_t after, uint64_t last, uint32_t pieces,
                     struct resp_value *out);
/* Asks for `count` pieces of the offered checkpoint at once, which lie `step` bytes apart. Returns how many of the
 * first ones are believed. The caller frees those. */
uint32_t donors_fetch_pieces(struct donors *donors, const struct offer *offer, uint64_t offset, uint64_t step,
                             uint32_t count, struct resp_value out[BACKUP_PIECES_MAX]);
/* All hosts of these groups are to keep what follows the archive's end, since any may be needed next. */
void donors_keep(struct donors *donors, const struct offer *offers, uint32_t count, struct archive_place *place);
void donors_mark(struct donors *donors, const struct offer *first, uint32_t hold_ms);
/* Tells the nodes that a backup has been saved. */
void donors_tell_saved(struct donors *donors, const struct offer *first);
/* A node that was removed stays for the connections that it had, so those are ended. */
void donors_let_go(struct donors *donors);

#endif
