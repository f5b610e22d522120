/* The rules of the node's part `speech` that the laboratory can switch off (contract/rules.h).
 * Each comment says what happens without the rule. */
#ifndef LOCKSTEP_NODE_SPEECH_SPEECH_RULES_H
#define LOCKSTEP_NODE_SPEECH_SPEECH_RULES_H

#include "contract/rules.h"

/* A later reply leaves no trace for a node that goes past it. */
#define ABLATION_REPLY_NOT_KEPT "speech:reply-not-kept"
/* A service does not hear that a connection has ended. */
#define ABLATION_END_UNTOLD "speech:end-untold"
/* A service does not hear that the connections of a node's former start have ended. */
#define ABLATION_FORMER_START_STAYS "speech:former-start-stays"
/* A dead node stays in the view. */
#define ABLATION_NOBODY_GIVEN_UP "speech:nobody-given-up"
/* A node that was given up by mistake goes on waiting. */
#define ABLATION_NOT_ASKED_AGAIN "speech:not-asked-again"
/* A call executes as often as it comes. */
#define ABLATION_CALL_NOT_NUMBERED "speech:call-not-numbered"
/* A call is made once, by who orders then. */
#define ABLATION_CALL_NOT_REPEATED "speech:call-not-repeated"
/* Where lies are masked, one member's word makes a call or an answer. */
#define ABLATION_ONE_WORD_BELIEVED "speech:one-word-believed"
/* A transaction outlives a node that has no vote. */
#define SAFEGUARD_LEARNERS_WATCHED "tx:learner-unwatched"

#define SPEECH_RULES                                                                                                   \
    ABLATION_REPLY_NOT_KEPT, ABLATION_END_UNTOLD, ABLATION_FORMER_START_STAYS, ABLATION_NOBODY_GIVEN_UP,               \
        ABLATION_NOT_ASKED_AGAIN, ABLATION_CALL_NOT_NUMBERED, ABLATION_CALL_NOT_REPEATED, ABLATION_ONE_WORD_BELIEVED,  \
        SAFEGUARD_LEARNERS_WATCHED

#endif
