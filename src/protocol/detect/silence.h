/* The detector of a leader: who has not answered for an election timeout is suspected. It needs no message and no
 * timer, since a leader asks all the time, and does not tell lives apart. Its state is times alone, so none of it is
 * canonical. */
#ifndef LOCKSTEP_PROTOCOL_DETECT_SILENCE_H
#define LOCKSTEP_PROTOCOL_DETECT_SILENCE_H

#include "protocol/detect/detector.h"

extern const struct detector silence_detector;

#endif
