/* A new process takes a node over from the running one, through a socket in the data directory.
 *
 *     successor                         predecessor
 *     ASK (id, level, format)    ->
 *                                <-     REFUSED (why), and serves on; or it stops, frees the directory, and sends
 *                                <-     DESCRIPTORS ... ALL
 *     makes the node; TAKEN      ->     closes its own copy of the parcel
 *     catches up; SERVING        ->     ends
 *
 * A predecessor that does not hear SERVING makes its node again. The directory's lock decides who serves, and the
 * parcel (host/real/parcel.h) who has the connections, so no lost word leaves two. */
#ifndef LOCKSTEP_CLI_TAKEOVER_H
#define LOCKSTEP_CLI_TAKEOVER_H

#include "host/real/host.h"

/* ---- the predecessor ---- */

struct takeover_door {
    struct real_host *host;
    struct acceptor *acceptor; /* NULL: it is not open */
    int directory;
    int successor; /* the connection of the one that was admitted, which is the caller's; -1: none */
};

/* While the host has the directory. It stops the host for a successor that fits. Where there can be no socket, the log
 * is told. */
void takeover_open(struct takeover_door *door, struct real_host *host);
/* Before the host is destroyed. */
void takeover_close(struct takeover_door *door);
void takeover_send(int successor, const struct parcel *parcel);
/* 0: the successor serves; ERROR_CLOSED: it has gone; ERROR_TIMEOUT: neither for some seconds. */
int takeover_wait(int successor, struct parcel *parcel);

/* ---- the successor ---- */

/* Fills options->parcel. Returns the connection; ERROR_NOT_FOUND: nobody offers the node; or another error with a
 * sentence. */
int takeover_ask(const struct host_options *options, char *why, size_t why_size);
void takeover_taken(int predecessor);
/* Closes the connection. */
void takeover_serving(int predecessor);

#endif
