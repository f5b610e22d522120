/* A group on the driver, whose members suspect what the test says. Test-only. */
#ifndef LOCKSTEP_PROTOCOL_GROUP_GROUP_TESTING_H
#define LOCKSTEP_PROTOCOL_GROUP_GROUP_TESTING_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/time.h"
#include "contract/text.h"
#include "lessons/group/footing.h"
#include "testing/protocol_driver.h"

enum { TIMEOUT_MS = 200, NO_RULE = -1, OP_ANY = 100, TYPES_MAX = 4 };

static struct driver group;
static bool suspects[DRIVER_MEMBERS_MAX + 1][DRIVER_MEMBERS_MAX + 1]; /* by nodes: the first the second */
static uint32_t sent[TYPES_MAX];                                      /* of the protocol's own messages */
static uint64_t asked[DRIVER_MEMBERS_MAX + 1];
/* By node: the arguments of the commands that it delivered, and its views, as "<2,3>". */
static char seen[DRIVER_MEMBERS_MAX + 1][1024];

static inline struct suspicion group_suspicion(const void *detector, uint32_t place, int64_t now_ns)
{
    uint32_t node = 1;
    (void)now_ns;
    while (!driver_member(&group, node)->up ||
           ((struct footing *)driver_member(&group, node)->self)->detector != detector)
        node++;
    return (struct suspicion){.level = suspects[node][place + 1]};
}

static inline void group_watch(struct driver *driver, struct driver_member *member, const struct effect *effect)
{
    char *line = seen[member->spec.self];
    struct text text = {line, strlen(line), sizeof seen[0]};
    struct bundle bundle;
    struct command command;
    struct span argument;
    (void)driver;
    if (effect->kind == EFFECT_SEND && effect->send.slot == 0)
        sent[effect->send.type] += effect->send.to_count;
    if (effect->kind == EFFECT_DELIVER && bundle_open(effect->deliver.bundle, &bundle) &&
        command_next(&bundle.commands, &command) && argument_next(&command.arguments, &argument))
        text_add_bytes(&text, (const char *)argument.data, argument.size);
    for (uint32_t i = 0; effect->kind == EFFECT_VIEW && i < effect->view.member_count; i++) {
        text_add(&text, i == 0 ? "<" : ",");
        text_add_u64(&text, effect->view.members[i].node);
        text_add(&text, effect->view.members[i].past == 0 ? "+" : "");
        text_add(&text, i + 1 == effect->view.member_count ? ">" : "");
    }
}

static inline void group_run(int64_t duration_ms)
{
    assert_true(driver_settle(&group));
    driver_advance(&group, duration_ms * NS_PER_MS);
}

/* Nothing is broken so far; what was sent and seen is forgotten. */
static inline void group_mark(void)
{
    assert_null(group.failed);
    memset(sent, 0, sizeof sent);
    memset(seen, 0, sizeof seen);
}

/* Of so many nodes, at rest, without that rule. A call ends the group of the one before. */
static inline void group_begin(const struct protocol *protocol, uint32_t count, int rule)
{
    static _Alignas(HEAP_ALIGNMENT) uint8_t region[128 << 20];
    static struct protocol copy;
    static struct detector detector;
    detector = *detector_of(protocol);
    detector.suspicion = group_suspicion;
    copy = *protocol;
    copy.parts[DETECTOR_SLOT] = &detector.part;
    memset(suspects, 0, sizeof suspects);
    memset(asked, 0, sizeof asked);
    driver_init(&group, heap_init(region, sizeof region), &copy, &(struct driver_service){0}, count,
                rule == NO_RULE ? 0 : (uint32_t)ABLATION_PROTOCOL_FIRST << rule, 1);
    group.watch = group_watch;
    group_run(TIMEOUT_MS + TIMEOUT_MS / 4);
    group_mark();
}

static inline void group_ask(uint32_t node, uint16_t op, const char *text)
{
    driver_request(&group, node, ++asked[node], op, span_string(text));
    assert_true(driver_settle(&group));
}

static inline void group_suspect(uint32_t node, bool by_all)
{
    for (uint32_t other = 1; other <= group.member_count; other++)
        suspects[other][node] = by_all;
}

static inline void group_crash(uint32_t node)
{
    driver_crash(&group, node);
    group_suspect(node, true);
}

static inline void group_restart(uint32_t node)
{
    asked[node] = 0;
    group_suspect(node, false);
    driver_restart(&group, node, START_RESTARTED);
}

/* The links between that node and all others. Nobody suspects anything by that. */
static inline void group_cut(uint32_t node, bool cut)
{
    for (uint32_t place = 0; place < group.member_count; place++)
        group.cut[place][node - 1] = group.cut[node - 1][place] = cut;
}

#endif
