/* TX.DO, which keeps a command from being executed outside the transaction that it was meant for.
 *
 * A transaction ends with its connection. Many client libraries then reconnect unnoticed and go on sending, and no
 * node can tell those commands from any others. TX.DO marks a command as part of a transaction, so a connection
 * without one refuses it. Otherwise the mark is dropped before any other part sees the command.
 *
 * A transaction of a client that has named its library refuses commands without the mark, so the programmer hears of
 * the danger in the first run and not after the first failure. TX.BEGIN PINNED says that the client never reconnects.
 * That begins with LEVEL_TX_DO, since a program can use neither word until all nodes know them. */
#ifndef LOCKSTEP_FRONT_RESP_TX_TX_DO_H
#define LOCKSTEP_FRONT_RESP_TX_TX_DO_H

#include "front/resp/core/front_internal.h"

bool tx_do_may_reconnect(const struct connection *connection);
/* Refuses a marked command outside a transaction, and one that lacks a mark that it needs. */
enum front_outcome tx_do_admit(struct front_call *call);

#endif
