/* A lesson on architecture among a few members. */
#ifndef LOCKSTEP_PROTOCOL_SHAPE_SHAPE_TESTING_H
#define LOCKSTEP_PROTOCOL_SHAPE_SHAPE_TESTING_H

#include "lessons/clerk/clerk_testing.h"
#include "lessons/shape/shape.h"

#define answers(node, command, arguments, answer) assert_string_equal(ask(node, SHAPE_OP_##command, arguments), answer)
#define fails(node, command, arguments, part) expect_in(ask(node, SHAPE_OP_##command, arguments), part)

#endif
