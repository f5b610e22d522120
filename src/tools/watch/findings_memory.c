/* Findings about memory (findings.h): whether the keys, the name service or the broker is full, and of what.
 *
 * Where a node has a disk for its data, keys have two limits (node/node_cache.h). All of them must fit the disk's
 * budget, and their resident part the memory. The node tells at how much data the first of these is met. */
#include <math.h>
#include <string.h>

#include "tools/watch/quorums.h"
#include "tools/watch/remedies.h"
#include "tools/watch/survey.h"
#include "tools/watch/tally.h"
#include "host/real/host.h"
#include "node/memory_margin.h"
#include "node/node_cache.h"
#include "service/broker/broker.h"
#include "service/names/names.h"

static const double FULL = 0.97;
static const double BACKLOG = 0.1;        /* of the broker's room, in queues */
static const double TINY_BYTES = 1 << 20; /* a lower limit leaves hardly any room even in an empty group */
static const double ALIKE = 1 + 1.0 / 64; /* what nodes with the same memory allow a group can differ a little */
/* Parts of a node's memory limit: what its data may take, and a maxmemory that lets eviction begin before that. */
static const double DATA_SHARE = 1.0 / 2, SAFE_SHARE = 3.0 / 8;

static struct phrase as_megabytes(double bytes)
{
    return phrase_of("%.0fmb", ceil(bytes / 0x1p20));
}

/* That of its machine or container, or of --memory-limit. */
static double memory_of(const json_t *node)
{
    return figure(node, .settings.memory_limit_bytes);
}

/* Applies a function of node/memory_margin.h to a figure, which may be missing or absurd. */
static double apply(uint64_t (*function)(uint64_t), double bytes)
{
    return bytes >= 0 && bytes < 0x1p62 ? (double)function((uint64_t)bytes) : bytes;
}

/* For a figure whose 0 means that there is none. */
#define figure_or(object, path, otherwise) (figure_holds(object, path) ? figure(object, path) : (double)(otherwise))

static double keys_of(const json_t *node)
{
    return figure(node, .info.used_memory_dataset) - figure_or(node, .service_bytes, 0);
}

static bool has_disk(const json_t *node)
{
    return figure_at(node, .data) != NULL;
}

static double resident_keys_of(const json_t *node)
{
    return has_disk(node) ? figure(node, .data.resident_bytes) - figure_or(node, .service_bytes, 0) : keys_of(node);
}

static bool runs_service(const json_t *group)
{
    const char *service = figure_text(group, .service);
    return strcmp(service, NAMES_SERVICE) == 0 || strcmp(service, BROKER_SERVICE) == 0;
}

/* What the memory for data and the disk leave to keys like the present ones. */
static double room_for_keys(const json_t *node)
{
    return figure_or(node, .key_bytes_max, DATA_SHARE * memory_of(node));
}

static double memory_for_keys(const json_t *node)
{
    return has_disk(node) ? figure(node, .data.resident_bytes_max) - figure_or(node, .service_bytes, 0)
                          : fmin(apply(memory_for_data, memory_of(node)), room_for_keys(node));
}

static double disk_for_keys(const json_t *node)
{
    return figure(node, .data.disk_bytes_max) - figure_or(node, .service_bytes, 0);
}

static enum finding finding_of_limit(bool by_disk, bool full)
{
    if (by_disk)
        return full ? FINDING_DISK_BUDGET_FULL : FINDING_DISK_BUDGET_NEARLY_FULL;
    return full ? FINDING_MEMORY_FULL : FINDING_MEMORY_NEARLY_FULL;
}

/* ---- keys ---- */

/* The highest maxmemory that fits every node, or even its memory alone. */
static double safe_maxmemory(const json_t *nodes, bool in_memory)
{
    double room = INFINITY;
    FOR_EACH (node, nodes)
        if (holds_data(node))
            room = fmin(room, has_disk(node) && !in_memory ? room_for_keys(node) : memory_for_keys(node));
    return SAFE_SHARE * (room / DATA_SHARE);
}

/* With shards, or with groups on some of the nodes, they hold different amounts. */
static double most_of(const json_t *nodes, double (*bytes_of)(const json_t *node))
{
    double bytes = 0;
    FOR_EACH (node, nodes)
        if (holds_data(node))
            bytes = fmax(bytes, bytes_of(node));
    return bytes;
}

static void set_maxmemory_everywhere(struct advice advice, double bytes)
{
    FOR_EACH (node, advice.exam->nodes)
        if (holds_data(node))
            step_set(advice, node, "maxmemory", as_megabytes(bytes).text);
}

static bool maxmemory_is_out_of_reach(const json_t *node)
{
    double limit = figure(node, .info.maxmemory);
    return limit > memory_of(node) && !(has_disk(node) && limit <= room_for_keys(node));
}

static json_t *add_maxmemory_above_limit(const struct exam *exam, const json_t *node, uint32_t id)
{
    double limit = figure(node, .info.maxmemory), memory = memory_of(node);
    bool by_disk = figure_holds(node, .data.disk_is_first);
    if (limit > 0 && has_disk(node))
        return finding_add(exam, FINDING_MAXMEMORY_ABOVE_LIMIT, id,
                           "maxmemory of node %u is %s, but its %s has room for only about %s of such data\n"
                           "Lower maxmemory to less than that, or give the node more %s.",
                           id, amount_of_bytes(limit).text, by_disk ? "disk" : "memory",
                           amount_of_bytes(room_for_keys(node)).text, by_disk ? "disk space" : "memory");
    return finding_add(exam, FINDING_MAXMEMORY_ABOVE_LIMIT, id,
                       "maxmemory of node %u is %s, but its machine, container or --memory-limit allows the whole "
                       "process only %s\nLower maxmemory to less than %s, or give the node more memory.",
                       id, limit > 0 ? amount_of_bytes(limit).text : "not set", amount_of_bytes(memory).text,
                       amount_of_bytes(apply(memory_for_data, memory)).text);
}

/* A node whose data exceeds its memory is meant to fill that with values. */
static void look_at_memory_limit(const struct exam *exam, const json_t *node, uint32_t id)
{
    bool is_unchecked = figure(node, .info.maxmemory) == 0 && !data_exceeds_memory(node) &&
                        figure(node, .info.used_memory_rss) > FINDING_NEARLY * memory_of(node);
    if (!is_unchecked && !maxmemory_is_out_of_reach(node))
        return;
    struct advice advice = {exam, add_maxmemory_above_limit(exam, node, id)};
    double safe = safe_maxmemory(exam->nodes, is_unchecked), held = most_of(exam->nodes, keys_of);
    if (held > safe)
        remedy_begin(advice, "If keys may be evicted, or writes refused, until %s of data have shrunk to %s",
                     amount_of_bytes(held).text, amount_of_bytes(safe).text);
    else
        remedy_begin(advice, "To lower it on all nodes");
    set_maxmemory_everywhere(advice, safe);
}

/* Restarts the nodes with memory for so many resident bytes of keys and of the services. `maxmemory` may be NULL. */
static void remedy_more_memory(struct advice advice, double keys, double services, const char *maxmemory)
{
    double memory = fmax(apply(memory_that_holds, ceil(keys / SAFE_SHARE * DATA_SHARE + services)), HOST_MEMORY_ENOUGH);
    remedy_begin(advice, "If all data must stay, first give each machine or container %s of memory for its node",
                 amount_of_bytes(memory).text);
    FOR_EACH (node, advice.exam->nodes) {
        if (!holds_data(node))
            continue;
        step_restart(
            advice, node,
            SETTINGS("memory-limit", as_megabytes(memory).text, maxmemory != NULL ? "maxmemory" : NULL, maxmemory));
        step_lockstep(advice, "status --wait 10m");
    }
}

/* The space that the node's disk lacks for so many bytes of keys; 0 if it has none for them at all. */
static double disk_lacking(const json_t *node, double keys)
{
    return fmax(NODE_DISK_BUDGET_PARTS * (keys / SAFE_SHARE * DATA_SHARE - disk_for_keys(node)), 0);
}

/* A node notices by itself that its file system has grown, so only --disk-limit needs a restart. Adds nothing, and
 * returns false, if all disks have room for so many bytes of keys. */
static bool remedy_more_disk(struct advice advice, double keys, bool sets_maxmemory)
{
    double most = 0;
    FOR_EACH (node, advice.exam->nodes)
        most = fmax(most, disk_lacking(node, keys));
    if (most == 0)
        return false;
    remedy_begin(advice, "If all data must stay, first give each node up to %s more disk space",
                 amount_of_bytes(most).text);
    FOR_EACH (node, advice.exam->nodes) {
        double limit = figure(node, .settings.disk_limit_bytes), lacking = disk_lacking(node, keys);
        if (!(limit > 0 && lacking > 0))
            continue;
        step_restart(advice, node, SETTINGS("disk-limit", as_megabytes(limit + lacking).text));
        step_lockstep(advice, "status --wait 10m");
    }
    if (sets_maxmemory)
        set_maxmemory_everywhere(advice, keys);
    step_lockstep(advice, "doctor --wait 1m");
    return true;
}

static void advise_on_room(struct advice advice, const json_t *node)
{
    const json_t *nodes = advice.exam->nodes;
    double wanted = fmax(2 * most_of(nodes, keys_of), 0x1p24), safe = safe_maxmemory(nodes, false);
    bool is_set = figure_holds(node, .info.maxmemory);
    if (wanted <= safe) {
        remedy_begin(advice, "If all data must stay");
        set_maxmemory_everywhere(advice, wanted);
    } else if (!figure_holds(node, .data.disk_is_first) || !remedy_more_disk(advice, wanted, is_set)) {
        remedy_more_memory(advice, 2 * most_of(nodes, resident_keys_of), figure_or(node, .service_bytes, 0),
                           is_set || !has_disk(node) ? as_megabytes(wanted).text : NULL);
    }
    remedy_begin(advice, "If the data is a cache, from which any key may be evicted");
    bool limit_first = data_exceeds_memory(node); /* or the node refuses the policy */
    if (!is_set && limit_first)
        set_maxmemory_everywhere(advice, safe);
    step_set(advice, node, "maxmemory-policy", "allkeys-lru");
    if (!is_set && !limit_first)
        set_maxmemory_everywhere(advice, safe);
}

static bool is_at_limit(const json_t *group, double part)
{
    double bytes = figure(group, .bytes), most = figure(group, .bytes_max);
    return bytes > part * most || (figure_holds(group, .refuses_writes) && bytes > most / 2);
}

static bool is_bound_by_disk(const json_t *group)
{
    return figure(group, .bytes_max) >= figure(group, .disk_bytes_max);
}

/* Is the group full at a limit or cap of this node, although another member allows more? */
static bool holds_back(const json_t *nodes, const json_t *own)
{
    double most = figure(own, .bytes_max);
    if (!(is_at_limit(own, FULL) && figure(own, .own_bytes_max) <= ALIKE * most))
        return false;
    FOR_EACH (id, figure_list(own, .member_ids))
        if (figure(group_at(figure_find(nodes, .node, id_in(id)), own), .own_bytes_max) > ALIKE * most)
            return true;
    return false;
}

static struct phrase groups_held_back(const json_t *nodes, const json_t *node)
{
    json_t *groups = json_array();
    FOR_EACH (own, figure_list(node, .groups))
        if (figure_holds(own, .member) && !runs_service(own) && holds_back(nodes, own))
            json_array_append(groups, (json_t *)own);
    struct phrase clause = {""};
    if (json_array_size(groups) > 0)
        phrase_add(&clause, "; it also limits %s, whose writes get OOM at all nodes", tally_groups(groups).text);
    json_decref(groups);
    return clause;
}

/* Names the services that have taken more than their reserves. */
static struct phrase services_beside_keys(const json_t *node)
{
    struct phrase clause = {""};
    FOR_EACH (own, figure_list(node, .groups))
        if (figure(own, .bytes) - figure(own, .history_bytes) > figure(own, .reserve_bytes))
            phrase_add(&clause, ", less %s in group %s", amount_of_bytes(figure(own, .bytes)).text,
                       figure_text(own, .name));
    return clause;
}

static bool has_refusing_keys(const json_t *node)
{
    FOR_EACH (own, figure_list(node, .groups))
        if (figure_holds(own, .refuses_writes) && !runs_service(own))
            return true;
    return false;
}

static bool has_maxmemory(const json_t *node)
{
    return figure(node, .info.maxmemory) > 0 && !maxmemory_is_out_of_reach(node);
}

static bool evicts_keys(const json_t *node)
{
    return figure_or(node, .effective_maxmemory, figure(node, .info.maxmemory)) > 0 &&
           strcmp(figure_text(node, .info.maxmemory_policy), "noeviction") != 0;
}

static double limit_of_keys(const json_t *node)
{
    return has_maxmemory(node) ? figure_or(node, .effective_maxmemory, figure(node, .info.maxmemory))
                               : room_for_keys(node);
}

/* Without maxmemory it is the groups that refuse writes, and they refuse large ones well below the limit. */
static bool is_full_of_keys(const json_t *node)
{
    double part = has_refusing_keys(node) ? 0.5 : has_maxmemory(node) ? INFINITY : FULL;
    return figure_holds(node, .memory_full) || (!evicts_keys(node) && keys_of(node) > part * limit_of_keys(node));
}

/* A group uses the disk only if all of its members can. */
static bool keys_use_disk(const json_t *node)
{
    FOR_EACH (own, figure_list(node, .groups))
        if (figure_holds(own, .disk_bytes_max) && figure_holds(own, .items))
            return has_disk(node);
    return false;
}

/* What sets the node's room for keys, and how far away the other limit is. */
static struct phrase cause_of_room(const json_t *node)
{
    double resident = resident_keys_of(node), memory = memory_for_keys(node);
    if (figure_holds(node, .data.disk_is_first))
        return phrase_of("the budget of its disk, which is met first: keys and small values take only %s of its %s of "
                         "memory for data",
                         amount_of_bytes(resident).text, amount_of_bytes(memory).text);
    if (!keys_use_disk(node))
        return phrase_of("its memory for data%s", services_beside_keys(node).text);
    return phrase_of("its memory for data%s, which is met first: keys and small values must stay there and take %s of "
                     "%s, while its disk would allow %s",
                     services_beside_keys(node).text, amount_of_bytes(resident).text, amount_of_bytes(memory).text,
                     amount_of_bytes(disk_for_keys(node)).text);
}

static const char *how_to_get_room(const json_t *node)
{
    if (figure_holds(node, .data.disk_is_first))
        return figure_holds(node, .settings.disk_limit_bytes) ? "Raise --disk-limit" : "Give the node more disk space";
    bool lacks_disk = !has_disk(node) && figure_at(node, .settings.disk_limit_bytes) != NULL;
    return lacks_disk && !figure_holds(node, .disk.in_memory)
               ? "Give the node more memory, or enough disk space to keep large values there (see --disk-limit)"
               : "Give the node more memory";
}

/* True if the node is full far below its limits, because its values do not leave the memory fast enough. */
static bool look_at_cooling(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (!figure_holds(node, .memory_full) || !(keys_of(node) < FINDING_NEARLY * limit_of_keys(node)) ||
        !(figure(node, .data.in_memory_bytes) > figure(node, .data.resident_bytes_max)) || !data_exceeds_memory(node))
        return false;
    json_t *finding = finding_add(exam, FINDING_MEMORY_FULL, id,
                                  "node %u cannot move values from its memory to its disk fast enough: its writes get "
                                  "OOM\nSee whether that disk is full or slow. The node goes on by itself once it has "
                                  "caught up.",
                                  id);
    remedy_move((struct advice){exam, finding}, node, "If the disk stays too slow");
    return true;
}

static void look_at_memory_used(const struct exam *exam, const json_t *node, uint32_t id)
{
    if (look_at_cooling(exam, node, id))
        return;
    double limit = limit_of_keys(node);
    bool full = is_full_of_keys(node), by_maxmemory = has_maxmemory(node) && limit >= figure(node, .info.maxmemory);
    if (!full && (evicts_keys(node) || !(keys_of(node) > FINDING_NEARLY * limit)))
        return;
    json_t *finding =
        finding_add(exam, finding_of_limit(!by_maxmemory && figure_holds(node, .data.disk_is_first), full), id,
                    "node %u has room for %s of Redis keys (%s), holds %s, and evicts nothing: %s writes get OOM%s\n"
                    "%s, delete keys, or choose a maxmemory-policy.",
                    id, amount_of_bytes(limit).text, by_maxmemory ? "maxmemory" : cause_of_room(node).text,
                    amount_of_bytes(keys_of(node)).text, full ? "its" : "at the limit",
                    groups_held_back(exam->nodes, node).text, by_maxmemory ? "Raise maxmemory" : how_to_get_room(node));
    advise_on_room((struct advice){exam, finding}, node);
}

static void look_at_memory_of_others(const struct exam *exam, const json_t *node, uint32_t id)
{
    double limit = figure(node, .info.maxmemory);
    if (figure_at(node, .shards) != NULL) /* the nodes hold different data */
        return;
    FOR_EACH (other, limit > 0 ? exam->nodes : NULL) {
        double others = figure(other, .info.maxmemory);
        if (!holds_data(other) || !(others == 0 || others > limit))
            continue;
        struct advice advice = {
            exam, finding_add(exam, FINDING_MAXMEMORY_DIFFERS, id,
                              "maxmemory of node %u is %s, but node %u lets in more, and all hold the same data\n"
                              "Give all nodes the same maxmemory.",
                              id, amount_of_bytes(limit).text, figure_id(other, .node))};
        remedy_begin(advice, "To use the value of node %u", figure_id(other, .node));
        step_set(advice, node, "maxmemory", amount_of_count(others).text);
        return;
    }
}

/* ---- groups that one member limits ---- */

/* A group's limit is the least that a member allows. If all that are up allow more, it comes from one that is down.
 * Returns the members that are down in that case, and otherwise an empty array. */
static json_t *down_and_limiting(const json_t *nodes, const json_t *group)
{
    json_t *down = json_array();
    FOR_EACH (id, figure_list(group, .member_ids)) {
        const json_t *own = group_at(figure_find(nodes, .node, id_in(id)), group);
        if (node_is_down(nodes, id_in(id))) {
            json_array_append(down, id);
        } else if (!(figure(own, .own_bytes_max) > ALIKE * figure(group, .bytes_max))) {
            json_array_clear(down);
            return down;
        }
    }
    return down;
}

static void add_limit_of_down(const struct exam *exam, const json_t *groups)
{
    const json_t *first = json_array_get(groups, 0);
    bool full = false;
    FOR_EACH (group, groups)
        if (!full && is_at_limit(group, FULL))
            full = true, first = group;
    json_t *down = down_and_limiting(exam->nodes, first);
    uint32_t id = id_in(json_array_get(down, 0));
    const char *lacking = is_bound_by_disk(first) ? "disk space" : "memory";
    struct advice advice = {
        exam, finding_add(exam, finding_of_limit(is_bound_by_disk(first), full), id,
                          "the %s of node %s still limits %s although that node is down: %s holds %s of at most "
                          "%s, and writes beyond that get OOM\n"
                          "Start the node with more %s, replace or remove it, or delete keys.",
                          lacking, tally_ids(down, " or ").text, tally_groups(groups).text, figure_text(first, .name),
                          amount_of_bytes(figure(first, .bytes)).text, amount_of_bytes(figure(first, .bytes_max)).text,
                          lacking)};
    remedy_begin(advice, "When you have given %s more %s", tally_nodes(down).text, lacking);
    FOR_EACH (each, down)
        step_start(advice, id_in(each), NULL);
    if (json_array_size(down) == 1 && others_can_refill_all(exam, id))
        remedy_replace(advice, id, "If it is lost");
    json_decref(down);
}

static void look_at_limits_of_down(const struct exam *exam)
{
    json_t *tally = json_object();
    FOR_EACH (group, exam->groups) {
        if (!is_at_limit(group, FINDING_NEARLY))
            continue;
        json_t *down = down_and_limiting(exam->nodes, group);
        if (json_array_size(down) > 0)
            tally_add(tally, tally_ids(down, " ").text, group);
        json_decref(down);
    }
    TALLY_EACH (ids, groups, tally)
        add_limit_of_down(exam, groups);
    json_decref(tally);
}

static bool is_limited_by_down(const json_t *nodes, const json_t *group)
{
    json_t *down = down_and_limiting(nodes, group);
    bool is = json_array_size(down) > 0 && is_at_limit(group, FINDING_NEARLY);
    json_decref(down);
    return is;
}

/* The member that allows a full group least, unless another finding explains the group. */
static const json_t *unexplained_limiter(const json_t *nodes, const json_t *group)
{
    const json_t *limiter = NULL;
    bool full = false;
    FOR_EACH (id, figure_list(group, .member_ids)) {
        const json_t *node = figure_find(nodes, .node, id_in(id)), *own = group_at(node, group);
        if (own == NULL)
            continue;
        if (is_full_of_keys(node))
            return NULL;
        bool limits = figure(own, .own_bytes_max) <= ALIKE * figure(own, .bytes_max);
        full |= figure_holds(own, .refuses_writes) || (limits && is_at_limit(own, FULL));
        if (limiter == NULL || figure(own, .own_bytes_max) < figure(group_at(limiter, group), .own_bytes_max))
            limiter = node;
    }
    return full && !is_limited_by_down(nodes, group) ? limiter : NULL;
}

/* A cap, a small region of address space, or a cache whose writes are larger than its room to spare. */
static void look_at_full_groups(const struct exam *exam)
{
    json_t *tally = json_object();
    FOR_EACH (group, exam->groups) {
        const json_t *limiter = runs_service(group) ? NULL : unexplained_limiter(exam->nodes, group);
        if (limiter != NULL)
            tally_add(tally, phrase_of("%u", figure_id(limiter, .node)).text, group);
    }
    TALLY_EACH (id, groups, tally) {
        const json_t *first = json_array_get(groups, 0), *node = unexplained_limiter(exam->nodes, first);
        bool by_disk = is_bound_by_disk(first) && has_disk(node);
        struct advice advice = {
            exam, finding_add(exam, finding_of_limit(by_disk, true), figure_id(node, .node),
                              "writes to %s get OOM: %s holds %s, and node %s allows it at most %s\n"
                              "Give that node more %s; or delete keys.",
                              tally_groups(groups).text, figure_text(first, .name),
                              amount_of_bytes(figure(first, .bytes)).text, id,
                              amount_of_bytes(figure(group_at(node, first), .own_bytes_max)).text,
                              by_disk ? "disk space" : "memory, or more address space if it runs under ulimit -v")};
        if (by_disk)
            (void)remedy_more_disk(advice, disk_for_keys(node), false);
        else
            remedy_more_memory(advice, 2 * most_of(exam->nodes, resident_keys_of), figure_or(node, .service_bytes, 0),
                               NULL);
    }
    json_decref(tally);
}

/* ---- the name service and the broker ---- */

/* What one member tells of such a group. */
struct service_room {
    const json_t *node, *group;
    double bytes; /* without the history, which gives way */
    double limit;
    bool by_maxmemory, full;
};

static struct service_room room_at(const json_t *node, const json_t *own)
{
    double maxmemory = figure_or(own, .maxmemory, INFINITY);
    struct service_room room = {.node = node,
                                .group = own,
                                .bytes = figure(own, .bytes) - figure_or(own, .history_bytes, 0),
                                .limit = fmin(maxmemory, figure(own, .limit_bytes))};
    room.by_maxmemory = maxmemory <= room.limit && isfinite(maxmemory);
    room.full = figure_holds(own, .refuses_writes) || room.bytes > FULL * room.limit;
    return room;
}

static bool is_tight(const struct service_room *room)
{
    return room->full || room->bytes > FINDING_NEARLY * room->limit || (room->by_maxmemory && room->limit < TINY_BYTES);
}

static const json_t *largest_content(const json_t *group)
{
    const json_t *largest = NULL;
    FOR_EACH (kind, figure_list(group, .contents))
        if (largest == NULL || figure(kind, .bytes) > figure(largest, .bytes))
            largest = kind;
    return largest;
}

static struct phrase contents_of(const json_t *group)
{
    struct phrase list = {""};
    FOR_EACH (kind, figure_list(group, .contents))
        if (figure_holds(kind, .count))
            phrase_add(&list, "%s%s: %.0f with %s", list.text[0] == '\0' ? " (" : "; ", figure_text(kind, .name),
                       figure(kind, .count), amount_of_bytes(figure(kind, .bytes)).text);
    phrase_add(&list, "%s", list.text[0] != '\0' ? ")" : "");
    return list;
}

static double queued_bytes(const json_t *group)
{
    FOR_EACH (kind, figure_list(group, .contents))
        if (strcmp(figure_text(kind, .name), "queued messages") == 0)
            return figure(kind, .bytes);
    return 0;
}

/* Those with less than a sixteenth of the longest and of the largest queue are left out. */
static struct phrase largest_queues(const json_t *group)
{
    const json_t *queues = figure_at(group, .large_queues), *first = json_array_get(queues, 0);
    struct phrase list = {""};
    FOR_EACH (queue, queues)
        if (16 * figure(queue, .bytes) >= figure(first, .bytes) ||
            16 * figure(queue, .messages) >= figure(first, .messages))
            phrase_add(&list, "%s%s (%s, %.0f messages with %s)", queue == first ? "; most waits for " : ", ",
                       shell_word(figure_text(queue, .client)).text, figure_holds(queue, .away) ? "away" : "connected",
                       figure(queue, .messages), amount_of_bytes(figure(queue, .bytes)).text);
    return list;
}

static const char *how_to_free(const json_t *group)
{
    const char *kind = figure_text(largest_content(group), .name);
    if (strcmp(figure_text(group, .service), NAMES_SERVICE) == 0)
        return strcmp(kind, "leases") == 0 ? "Revoke leases that are not needed (etcdctl lease list)"
                                           : "Delete keys through etcd's API (etcdctl del)";
    if (strcmp(kind, "retained messages") == 0)
        return "Remove retained messages, by publishing an empty retained one to their topics";
    return "Let the clients read their messages, end the sessions that are no longer used (lockstep mqtt list, "
           "lockstep mqtt end)";
}

static void remedy_higher_maxmemory(struct advice advice, double limit)
{
    struct phrase higher = as_megabytes(fmax(2 * limit, 0x1p24));
    bool is_an_option = false;
    FOR_EACH (node, advice.exam->nodes)
        is_an_option |= figure(node, .settings.maxmemory) == limit;
    remedy_begin(advice, "If all data must stay, and Redis keys may take as much");
    FOR_EACH (node, advice.exam->nodes) {
        if (!holds_data(node) || (is_an_option && figure(node, .settings.maxmemory) != limit))
            continue;
        step_restart(advice, node, SETTINGS("maxmemory", higher.text));
        step_lockstep(advice, "status --wait 10m");
    }
}

static void add_full_service(const struct exam *exam, const struct service_room *room)
{
    bool is_names = strcmp(figure_text(room->group, .service), NAMES_SERVICE) == 0;
    uint32_t id = figure_id(room->node, .node);
    struct phrase cause = room->by_maxmemory ? phrase_of("the --maxmemory of the start")
                                             : phrase_of("what the memory of node %u leaves beside its other data", id);
    struct advice advice = {
        exam,
        finding_add(exam, room->full ? FINDING_MEMORY_FULL : FINDING_MEMORY_NEARLY_FULL, id,
                    "the %s (group %s) has room for %s, which is %s, and holds %s%s: %s%s%s\n%s, or %s.",
                    is_names ? "name service" : "MQTT broker", figure_text(room->group, .name),
                    amount_of_bytes(room->limit).text, cause.text, amount_of_bytes(figure(room->group, .bytes)).text,
                    contents_of(room->group).text, room->full ? "" : "at the limit ",
                    is_names ? "etcd's puts get \"database space exceeded\""
                             : "new messages and sessions get \"Quota exceeded\"",
                    largest_queues(room->group).text, how_to_free(room->group),
                    room->by_maxmemory ? "restart with a higher --maxmemory; CONFIG SET does not change this limit"
                                       : "give the nodes more memory")};
    if (room->by_maxmemory)
        remedy_higher_maxmemory(advice, room->limit);
    else
        remedy_more_memory(advice, 2 * most_of(exam->nodes, resident_keys_of),
                           2 * figure_or(room->node, .service_bytes, room->bytes), NULL);
}

static void add_backlog(const struct exam *exam, const struct service_room *room)
{
    struct advice advice = {
        exam, finding_add(
                  exam, FINDING_MQTT_BACKLOG, figure_id(room->node, .node),
                  "queued messages take %s of the %s that the MQTT broker has room for, and publishers are refused "
                  "when that is full%s\nLet these clients read their messages, or end the sessions that are no longer "
                  "used with lockstep mqtt end. If messages may be dropped instead, set --mqtt-queue-max or "
                  "--mqtt-session-expiry-max.",
                  amount_of_bytes(queued_bytes(room->group)).text, amount_of_bytes(room->limit).text,
                  largest_queues(room->group).text)};
    FOR_EACH (queue, figure_list(room->group, .large_queues)) {
        const char *client = figure_text(queue, .client);
        if (!figure_holds(queue, .away) || figure(queue, .bytes) < BACKLOG * queued_bytes(room->group) ||
            strncmp(client, "route ", strlen("route ")) == 0)
            continue;
        remedy_begin(advice, "If %s will not return, and its messages may be deleted", shell_word(client).text);
        step_lockstep_on(advice, "mqtt end", client);
    }
}

/* One finding for the group, as the member with the least room sees it. */
static void look_at_room_of_service(const struct exam *exam, const json_t *group)
{
    struct service_room worst = {.node = NULL}, least = {.node = NULL};
    FOR_EACH (node, exam->nodes) {
        const json_t *own = group_at(node, group);
        if (!figure_holds(own, .member) || !runs_service(own))
            continue;
        const struct service_room room = room_at(node, own);
        if (is_tight(&room) && (worst.node == NULL || room.limit < worst.limit))
            worst = room;
        if (least.node == NULL || room.limit < least.limit)
            least = room;
    }
    if (worst.node != NULL)
        add_full_service(exam, &worst);
    else if (least.node != NULL && queued_bytes(least.group) > BACKLOG * least.limit)
        add_backlog(exam, &least);
}

/* ---- suspended members ---- */

static void look_at_suspended(const struct exam *exam, const json_t *node, uint32_t id)
{
    const json_t *groups = figure_at(node, .suspended_groups);
    if (json_array_size(groups) == 0)
        return;
    double bytes = figure_or(node, .data.resident_bytes, figure_or(node, .info.used_memory_dataset, 0));
    FOR_EACH (group, groups)
        bytes += figure(group, .bytes);
    struct advice advice = {
        exam, finding_add(exam, FINDING_MEMORY_FULL, id,
                          "node %u has too little memory for its data of at least %s, and has suspended its member "
                          "of %s\nNothing is lost, and the node goes on with it once it has room. Delete data of its "
                          "other groups, or move groups to other nodes.",
                          id, amount_of_bytes(bytes).text, tally_groups(groups).text)};
    double memory = fmax(bytes / SAFE_SHARE, HOST_MEMORY_ENOUGH);
    remedy_begin(advice, "If all data must stay, first give its machine or container %s of memory",
                 amount_of_bytes(memory).text);
    step_restart(advice, node, SETTINGS("memory-limit", as_megabytes(memory).text));
}

/* ---- clients ---- */

static uint64_t memory_with_twice_the_margin(uint64_t bytes)
{
    uint64_t margin = 2 * memory_margin(bytes);
    return memory_margin(2 * margin) >= margin ? 2 * margin : 4 * margin;
}

static void look_at_memory_for_clients(const struct exam *exam, const json_t *node, uint32_t id)
{
    double bytes = figure(node, .full_client_memory_bytes);
    if (!(bytes > 0))
        return;
    struct advice advice = {
        exam, finding_add(exam, FINDING_MEMORY_FULL, id,
                          "requests and unread replies have filled the %s that node %u keeps for its clients: in the "
                          "last 30 seconds some requests got OOM\n"
                          "Find the clients that send much or do not read (tot-mem in CLIENT LIST), or give the node "
                          "more memory.",
                          amount_of_bytes(bytes).text, id)};
    double memory = apply(memory_with_twice_the_margin, memory_of(node));
    remedy_begin(advice, "If the clients need that much, first give its machine or container %s of memory",
                 amount_of_bytes(memory).text);
    step_restart(advice, node, SETTINGS("memory-limit", as_megabytes(memory).text));
}

void findings_of_memory(const struct exam *exam)
{
    look_at_limits_of_down(exam);
    FOR_EACH (node, exam->nodes) {
        look_at_memory_for_clients(exam, node, figure_id(node, .node));
        if (!holds_data(node))
            continue;
        look_at_suspended(exam, node, figure_id(node, .node));
        look_at_memory_limit(exam, node, figure_id(node, .node));
        look_at_memory_used(exam, node, figure_id(node, .node));
        look_at_memory_of_others(exam, node, figure_id(node, .node));
    }
    look_at_full_groups(exam);
    FOR_EACH (group, exam->groups)
        look_at_room_of_service(exam, group);
}
