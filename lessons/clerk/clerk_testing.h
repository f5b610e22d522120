/* A few clerks, on the bench of the lessons on replication. */
#ifndef LOCKSTEP_PROTOCOL_CLERK_CLERK_TESTING_H
#define LOCKSTEP_PROTOCOL_CLERK_CLERK_TESTING_H

#include "lessons/clerk/clerk.h"
#include "lessons/replica/copies/copies_testing.h"

static inline const char *printed(uint32_t node)
{
    static char line[512];
    struct text text = text_begin(line, sizeof line);
    group.driver.protocol->print(member_of(node), &text);
    return line;
}

/* A message arrives that was sent long ago, or never. */
static inline void arrives(uint32_t node, uint32_t from, const char *name, const void *body)
{
    struct declared_message declared;
    assert_true(protocol_message_named(group.driver.protocol, span_string(name), &declared));
    driver_step(&group.driver, node,
                (struct event){.kind = EVENT_MESSAGE,
                               .message = {.from = {.node = from}, .type = declared.type, .body = body}});
    driver_pump(&group.driver);
}

#endif
