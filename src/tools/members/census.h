/* A look at all nodes of a cluster whose members change, and commands to them.
 *
 * Each question has a connection of its own, since one that stayed would keep a removed node from going. */
#ifndef LOCKSTEP_CLI_MEMBERS_CENSUS_H
#define LOCKSTEP_CLI_MEMBERS_CENSUS_H

#include "tools/members/member_view.h"
#include "host/real/socket.h"

enum { CENSUS_PATIENCE_S = 10 }; /* with a cluster that takes no command: longer than its elections */

/* Begins as zeros and a contact. */
struct census {
    const char *contact;                      /* a list of addresses (admin/addresses.h) */
    char local[SOCKET_ADDRESS_TEXT_SIZE_MAX]; /* from which this machine reaches it */
    char why[600];                            /* of the last thing that failed */
    bool skips_followers;
    bool is_slow; /* the contact answered only when it was given more time, which all nodes then get */
    uint32_t count;
    struct member_view views[ROSTER_NODES_MAX + 1];
};

enum asked {
    ASKED_DONE,
    ASKED_AGAIN, /* it may succeed later */
    ASKED_REFUSED,
};

/* Asks the contact, or when that is gone one that answered last time, and then all that they are connected with. */
enum asked census_take(struct census *census);
/* Between two of them. */
void census_pause(void);

/* NULL: it has not answered. */
const struct member_view *census_view_of(const struct census *census, uint32_t node);
/* Who knows that group best: its newest version, where lies are masked one that k+1 tell. NULL: nobody knows it. */
const struct member_view *census_witness(const struct census *census, uint32_t group);
/* What that one says of it. */
const struct listed_group *census_group(const struct census *census, uint32_t group);
/* Who names the groups that there are. */
const struct member_view *census_directory(const struct census *census);
bool census_has_shards(const struct census *census);
bool census_is_up(const struct census *census, uint32_t node);
bool census_is_follower(const struct census *census, uint32_t node);

/* Hands the words, which end with NULL, to one member of the group after the other, until it is done or refused. */
enum asked census_command(struct census *census, const struct listed_group *group, const char *const *words);
/* Sends the words to every node that has answered, and ignores the replies. */
void census_tell_all(struct census *census, const char *const *words);

#endif
