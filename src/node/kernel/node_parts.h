/* The kernel's calls to all parts (node/part.h).
 *
 * The list is constant and each loop is unrolled. So with link-time optimisation only direct calls of the functions
 * that exist remain, and the path of a command has no indirection. */
#ifndef LOCKSTEP_NODE_KERNEL_NODE_PARTS_H
#define LOCKSTEP_NODE_KERNEL_NODE_PARTS_H

#include "node/part.h"

#define PART_ADDRESS(name) &name##_part,
static const struct node_part *const node_parts[PART_COUNT] = {NODE_PARTS(PART_ADDRESS)};
#undef PART_ADDRESS

/* Runs the statement for each `part` that has that function. */
#define FOR_PARTS_WITH(function, statement)                                                                            \
    do {                                                                                                               \
        _Pragma("GCC unroll 32") for (int part_place = 0; part_place < PART_COUNT; part_place++)                       \
        {                                                                                                              \
            const struct node_part *part = node_parts[part_place];                                                     \
            if (part->function != NULL) {                                                                              \
                statement;                                                                                             \
            }                                                                                                          \
        }                                                                                                              \
    } while (0)

#define ALL_PARTS ((UINT32_C(1) << PART_COUNT) - 1)
_Static_assert(PART_COUNT < 32, "a set of parts is one word");

/* The same without the idle parts (node_idle.c). The statement may wake them, and those behind it then take part. */
#define FOR_WORKING_PARTS_WITH(idle, function, statement)                                                              \
    FOR_PARTS_WITH(                                                                                                    \
        function, if (((idle).set >> part_place & 1) == 0) { statement; })

/* Calls that function of each part. */
#define PARTS_CALL(function, ...) FOR_PARTS_WITH(function, part->function(__VA_ARGS__))

/* Inlined even where it does not pay, so that an argument which selects the function is a constant. */
#define PARTS_INLINE static inline __attribute__((always_inline))

PARTS_INLINE void parts_on_node(struct node *node, enum node_moment moment)
{
    if (moment < TURN_BEGINS)
        node_wake_parts(node);
    FOR_WORKING_PARTS_WITH(node->idle, on_node[moment], part->on_node[moment](node));
}

PARTS_INLINE void parts_on_member(struct member *member, enum member_moment moment)
{
    if (moment >= MEMBER_UNSTARTED && moment <= MEMBER_TURN_ENDS) {
        FOR_WORKING_PARTS_WITH(member->idle, on_member[moment], part->on_member[moment](member));
        return;
    }
    if (moment != MEMBER_BATCH_CLOSED && moment != MEMBER_PREFACE)
        node_wake_parts(member->node);
    PARTS_CALL(on_member[moment], member);
}

PARTS_INLINE void parts_on_peer(struct node *node, struct peer *peer, enum peer_moment moment)
{
    node_wake_parts(node);
    PARTS_CALL(on_peer[moment], node, peer);
}

/* ---- scheduling ---- */

static inline int64_t earlier_ns(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t parts_next_ns(const struct node *node)
{
    int64_t next = node->idle.set != 0 ? node->idle.next_ns : INT64_MAX;
    FOR_WORKING_PARTS_WITH(node->idle, next_ns, next = earlier_ns(next, part->next_ns(node)));
    return next;
}

static inline int64_t parts_member_next_ns(const struct member *member)
{
    int64_t next = member->idle.set != 0 ? member->idle.next_ns : INT64_MAX;
    FOR_WORKING_PARTS_WITH(member->idle, member_next_ns, next = earlier_ns(next, part->member_next_ns(member)));
    return next;
}

static inline int64_t parts_member_poll_ns(const struct member *member)
{
    int64_t next = member->idle.set != 0 ? member->idle.poll_ns : INT64_MAX;
    FOR_WORKING_PARTS_WITH(member->idle, member_poll_ns, next = earlier_ns(next, part->member_poll_ns(member)));
    return next;
}

static inline bool parts_want_turn(const struct node *node)
{
    FOR_WORKING_PARTS_WITH(node->idle, wants_turn, if (part->wants_turn(node)) return true);
    return false;
}

PARTS_INLINE bool parts_busy(const struct member *member, enum member_need need)
{
    if (need <= NEEDS_EVERY_TURN)
        FOR_WORKING_PARTS_WITH(member->idle, busy[need], if (part->busy[need](member)) return true);
    else
        FOR_PARTS_WITH(busy[need], if (part->busy[need](member)) return true);
    return false;
}

/* ---- messages ---- */

/* The part that receives that type of HEADER_NODE, or NULL. */
static inline const struct node_part *parts_receiver(uint16_t type)
{
    FOR_PARTS_WITH(receive, if (type < 64 && (part->messages & MESSAGE_BIT(type)) != 0) return part);
    return NULL;
}

static inline bool parts_admit(struct member *member, struct peer *from, const struct header *header,
                               const uint8_t *bytes)
{
    bool admitted = true;
    FOR_PARTS_WITH(admits, admitted = admitted && part->admits(member, from, header, bytes));
    if (!admitted)
        node_wake_parts(member->node);
    return admitted;
}

/* ---- ordered commands; each returns true if a part has done it ---- */

static inline bool parts_execute(struct member *member, const struct delivery *delivery)
{
    uint16_t op = delivery->command.op;
    const struct node_part *owner = NULL;
    FOR_PARTS_WITH(execute, if (op >= part->op_first && op <= part->op_last) owner = part);
    if (owner == NULL)
        return false;
    node_wake_parts(member->node);
    return owner->execute(member, delivery);
}

static inline bool parts_take_delivery(struct member *member, const struct effect_deliver *deliver, struct span bundle)
{
    FOR_PARTS_WITH(before_deliver, if (part->before_deliver(member, deliver, bundle)) return true);
    return false;
}

static inline bool parts_take_command(struct member *member, const struct delivery *delivery, uint64_t incarnation)
{
    FOR_PARTS_WITH(around_command, if (part->around_command(member, delivery, incarnation)) return true);
    return false;
}

static inline bool parts_block_ahead(const struct member *member, const struct bundle *bundle)
{
    FOR_PARTS_WITH(blocks_ahead, if (part->blocks_ahead(member, bundle)) return true);
    return false;
}

static inline const struct voice *parts_voice(const struct member *member)
{
    FOR_PARTS_WITH(voice_of, return part->voice_of(member));
    return NULL;
}

static inline bool parts_forbid_checkpoint(struct member *member)
{
    FOR_PARTS_WITH(forbids_checkpoint, if (part->forbids_checkpoint(member)) return true);
    return false;
}

enum { STREAM_KEPT_MS = 20 }; /* after so long this is asked again */
static inline bool parts_keep_stream(struct member *member, enum stream_loss loss)
{
    FOR_PARTS_WITH(keeps_stream, if (part->keeps_stream(member, loss)) return true);
    return false;
}

static inline bool parts_forbid_stop(const struct member *member)
{
    FOR_PARTS_WITH(forbids_stop, if (part->forbids_stop(member)) return true);
    return false;
}

/* ---- node_parts.c ---- */

/* Makes the parts' state for a member, which is one block of member_parts_size() bytes. */
bool member_parts_make(struct member *member);
size_t member_parts_size(void);
void member_parts_free(struct member *member);
/* The peer's slot is about to stand for another node. */
void peer_parts_clear(struct node *node, const struct peer *peer);

#endif
