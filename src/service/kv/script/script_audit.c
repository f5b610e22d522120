/* Members compare what their scripts wrote (script_audit.h). */
#include "service/kv/limits/kv_evict.h"
#include "service/kv/call/kv_value.h"

static const char ROW[] = "script writes";
enum { NOTE_SIZE = 16, WITNESSES_MAX = 64 };

void script_audit_load(struct kv *kv)
{
    struct kv_value row = kv_value_own(kv, ROW);
    struct span digest = items_count(&row.items) > 0 ? items_at(&row.items, 0).value : (struct span){0};
    kv->audit = (struct script_audit){.digest = digest.size == 8 ? load_u64(digest.data) : 0};
}

void script_audit_add(struct kv *kv, uint64_t writes)
{
    if (kv->spec->member_count < 3) /* nobody can be outvoted */
        return;
    uint8_t digest[8];
    kv->audit.digest = hash_mix(kv->audit.digest, writes);
    store_u64(digest, kv->audit.digest);
    struct kv_value row = kv_value_own(kv, ROW);
    if (items_count(&row.items) == 0)
        items_insert(kv_value_edit(&row), 0, NULL, span_of(digest, sizeof digest));
    else
        items_assign(kv_value_edit(&row), 0, span_of(digest, sizeof digest));
    kv_value_done(&row, NULL);
}

bool script_audit_upkeep(void *self, uint64_t bytes_max, struct buffer *out)
{
    struct kv *kv = self;
    struct script_audit *audit = &kv->audit;
    bool eviction_waits = bytes_max != UINT64_MAX || kv->read_count > 0;
    if (spec_member_place(kv->spec, kv->spec->self) < 0) /* its notes would make no mark, so it would never be done */
        return eviction_waits && kv_upkeep_propose(kv, bytes_max, out);
    audit->proposed_last = script_audit_is_due(audit) && !(eviction_waits && audit->proposed_last);
    if (!audit->proposed_last)
        return kv_upkeep_propose(kv, bytes_max, out);
    uint8_t notes[AUDIT_MARKS * NOTE_SIZE];
    for (size_t i = 0; i < AUDIT_MARKS; i++) {
        store_u64(notes + i * NOTE_SIZE, audit->marks[i].index);
        store_u64(notes + i * NOTE_SIZE + 8, audit->marks[i].digest);
    }
    size_t at = command_begin(out, OP_AUDIT, 0, 1);
    if (at == SIZE_MAX || !command_argument(out, span_of(notes, sizeof notes)))
        return false;
    command_end(out, at);
    audit->contradicted = false;
    audit->stated = audit->marks[audit->mark_count % AUDIT_MARKS].digest;
    return true;
}

/* True when the own note differs. */
static bool compare(struct kv *kv, uint64_t witness, uint64_t index, uint64_t digest)
{
    for (struct audit_mark *mark = kv->audit.marks; mark < kv->audit.marks + AUDIT_MARKS; mark++) {
        if (mark->index != index || mark->digest == digest)
            continue;
        if (mark->witnesses == 0 || mark->other == digest) {
            mark->other = digest;
            mark->witnesses |= witness;
        }
        kv->audit.departed |= (uint32_t)__builtin_popcountll(mark->witnesses) > kv->spec->member_count / 2;
        return true;
    }
    return false;
}

static void hear(struct kv *kv, uint64_t witness, struct span notes)
{
    struct script_audit *audit = &kv->audit;
    bool differs = false;
    for (size_t at = 0; at < notes.size; at += NOTE_SIZE)
        differs |= compare(kv, witness, load_u64(notes.data + at), load_u64(notes.data + at + 8));
    audit->contradicted |= differs && (audit->dissenters & witness) == 0;
    audit->dissenters = differs ? audit->dissenters | witness : audit->dissenters & ~witness;
}

void kv_audit(struct kv_call *call)
{
    struct kv *kv = call->kv;
    struct script_audit *audit = &kv->audit;
    struct span notes = kv_call_next(call);
    int witness = spec_member_place(kv->spec, audit->origin);
    if (witness >= 0 && witness < WITNESSES_MAX && notes.size == AUDIT_MARKS * NOTE_SIZE) {
        hear(kv, UINT64_C(1) << witness, notes);
        audit->marks[++audit->mark_count % AUDIT_MARKS] = (struct audit_mark){.index = kv->index,
                                                                              .digest = audit->digest};
    }
    kv_call_ok(call);
}
