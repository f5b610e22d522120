/* A lesson on naming among a few members. */
#ifndef LOCKSTEP_PROTOCOL_NAME_NAMING_TESTING_H
#define LOCKSTEP_PROTOCOL_NAME_NAMING_TESTING_H

#include "lessons/clerk/clerk_testing.h"
#include "lessons/name/naming.h"

#define answers(node, command, arguments, answer) assert_string_equal(ask(node, NAME_OP_##command, arguments), answer)
#define fails(node, command, arguments, part) expect_in(ask(node, NAME_OP_##command, arguments), part)

#endif
