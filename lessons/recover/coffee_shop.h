/* Forward recovery: Hohpe, "Your coffee shop doesn't use two-phase commit" (IEEE Software, March/April 2005).
 *
 * A cashier has the bank charge the customer's card, and at the same time has the barista make the drink. Neither
 * prepares, locks or waits for the other, so one may succeed while the other fails. The cashier cannot roll that back.
 * It goes forward to another correct state, in one of three ways:
 *
 *   write-off      The card is declined. The drink is thrown away, which costs less than preventing that would.
 *   retry          The drink is spilled. The barista makes it again.
 *   compensation   The machine is broken. The bank refunds the money.
 *
 * `ORDER good|declined works|spills|broken` says what card and machine will do; a machine that spills does so once. The
 * member that is asked is the cashier, the next one its bank, and the one after that its barista. The reply is
 * `served`, `written-off`, `refunded` or `nothing`.
 *
 * The cashier stores an order before it asks for anything, and repeats its requests until they are answered, also after
 * a crash. The order's number is the key by which bank and barista recognise a repeated request.
 *
 * Invariants. SAGA-1: an order that has ended was either paid for and served, or has cost the customer nothing. SAGA-2:
 * no order is charged, refunded or made twice.
 *
 * Limits. A cashier has one order at a time. A member that has lost its disk takes no further part. */
#ifndef LOCKSTEP_PROTOCOL_RECOVER_COFFEE_SHOP_H
#define LOCKSTEP_PROTOCOL_RECOVER_COFFEE_SHOP_H

#include "contract/lesson_ops.h"
#include "contract/protocol.h"

enum coffee_ablation { COFFEE_NO_KEYS, COFFEE_NO_JOURNAL, COFFEE_NO_COMPENSATION };
enum coffee_machine { COFFEE_WORKS, COFFEE_SPILLS, COFFEE_BROKEN };
enum coffee_end { COFFEE_NOTHING, COFFEE_SERVED, COFFEE_WRITTEN_OFF, COFFEE_REFUNDED, COFFEE_OPEN };

/* What a member stores in its three roles, each about the newest order that it has seen in that role. */
#define COFFEE_BOOKS_FIELDS(FIELD, S)                                                                                  \
    FIELD(S, U64, order) FIELD(S, U8, declined) FIELD(S, U8, machine) FIELD(S, U8, end)                                \
    FIELD(S, U64, bank_order) FIELD(S, U8, charges) FIELD(S, U8, refunds)                                              \
    FIELD(S, U64, bar_order) FIELD(S, U8, attempts) FIELD(S, U8, drinks)
MESSAGE_STRUCT(coffee_books, COFFEE_BOOKS_FIELDS)

extern const struct protocol coffee_shop_protocol;

const struct coffee_books *coffee_books_of(const void *self);

#endif
