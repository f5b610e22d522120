/* What a test above node/ may ask of a member whose service speaks, to know that a situation has occurred. */
#ifndef LOCKSTEP_TESTING_NODE_SPEECH_TESTING_H
#define LOCKSTEP_TESTING_NODE_SPEECH_TESTING_H

#include "node/node.h"

enum speech_trouble {
    TROUBLE_CALLS_BEHIND_OVERDUE = 1 << 0, /* more calls wait behind one that had to be repeated */
    TROUBLE_NO_ROOM_TO_ENTER = 1 << 1,     /* the node is not in the view, and its log is full */
    TROUBLE_SLOW_LEADER = 1 << 2,          /* it knows a leader, and a request has waited for an election timeout */
};
uint32_t node_speech_troubles(const struct node *node, uint32_t group);

#endif
