/* How the threads of HTTP look at their own node, which only its loop may touch: they ask, and wait for a bounded
 * time. So a loop that stands still is seen as such, and no client of HTTP holds it up. Many questions at once get one
 * answer. */
#ifndef LOCKSTEP_CLI_WATCH_LOOKOUT_H
#define LOCKSTEP_CLI_WATCH_LOOKOUT_H

#include "admin/reach.h"
#include "admin/figures.h"
#include "front/resp/rights/front_password.h"
#include "host/real/host.h"

struct lookout;

enum { LOOKOUT_WAIT_S = 2, LOOKOUT_TEXT_SIZE = 280 };

/* How clients get in at present. */
struct entrance {
    char address[LOOKOUT_TEXT_SIZE]; /* from this machine */
    bool wants_password, wants_certificate;
    char password[FRONT_PASSWORD_TEXT_SIZE];
    struct reach reach;            /* with TLS where there is no plain port */
    char node_name[TLS_TEXT_SIZE]; /* that the certificates of all nodes have; "": none is known */
};

struct look {
    enum { LOOK_SEEN, LOOK_ABSENT /* it starts or stops */, LOOK_STALLED } outcome;
    json_t *figures;
    struct entrance entrance;
};

/* ---- on the loop's thread ---- */

/* `listen` is borrowed. NULL: there is no memory. */
struct lookout *lookout_create(const char *listen);
bool lookout_attach(struct lookout *lookout, struct real_host *host);
/* Before the host ends; the lookout is freed after it. */
void lookout_detach(struct lookout *lookout);
void lookout_free(struct lookout *lookout);

/* ---- on other threads ---- */

struct look lookout_look(struct lookout *lookout);
void look_free(struct look *look);
/* Does a linearizable read of the first group succeed that begins after this call? */
bool lookout_read(struct lookout *lookout, char why[LOOKOUT_TEXT_SIZE]);

#endif
