/* The Clayton tunnel: two signalmen, a telegraph with three messages, and trains.
 *
 * The members are signalman A at the entrance, the tunnel, and signalman B at the exit. TRAIN brings a train to A. If
 * the signal shows clear it enters, and the semaphore falls to stop behind it. A telegraphs TRAIN_IN_TUNNEL, B answers
 * TUNNEL_IS_CLEAR when it comes out, and A clears the signal. While he waits he asks HAS_THE_TRAIN_LEFT.
 *
 * After JAM the semaphore does not fall, and A must raise a flag. His hands do one thing at a time, each in
 * TUNNEL_DEED_MS, and the setting `first` says whether the telegraph or the flag comes first. A train that comes before
 * the flag is up enters *unwarned*. No telegraph can prevent that, but it must not make things worse:
 *
 *   COR-1  a signal that A has cleared lets no train into a tunnel that has one.
 *
 * For that each telegram names a train. Under `telegrams-unnumbered` none does, as in 1861, and A takes the news of
 * the first train for that of the last.
 *
 * Trains are messages too, so that pictures show them. They cannot get lost or overtake each other, so they are
 * numbered, and repeated until PASSED confirms them. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_TUNNEL_H
#define LOCKSTEP_PROTOCOL_SHAPE_TUNNEL_H

#include "lessons/shape/shape.h"

extern const struct protocol tunnel_protocol;

enum tunnel_ablation { TUNNEL_TELEGRAMS_UNNUMBERED };
enum { TUNNEL_DEED_MS = 20, TUNNEL_TRAINS_MAX = 8 };

#endif
