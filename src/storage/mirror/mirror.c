/* The mirror's door (mirror.h): operations go to both sides, and a side that fails one is left behind. */
#include <stdio.h>
#include <string.h>

#include "base/array.h"
#include "base/error.h"
#include "base/panic.h"
#include "storage/mirror/mirror_internal.h"

static struct mirror *mirror_of(struct disk *door)
{
    return (struct mirror *)(void *)door;
}

struct disk *mirror_door(struct mirror *mirror)
{
    return &mirror->door;
}

static void name_copy(char out[DISK_NAME_SIZE_MAX], const char *name)
{
    size_t size = strnlen(name, DISK_NAME_SIZE_MAX - 1);
    memcpy(out, name, size);
    out[size] = '\0';
}

/* ---- the sides' states ---- */

const struct mirror_status *mirror_status(const struct mirror *mirror, unsigned side)
{
    return &mirror->sides[side].status;
}

const char *mirror_state_name(enum mirror_state state)
{
    return state == MIRROR_CURRENT ? "current" : state == MIRROR_FILLING ? "filling" : "away";
}

void mirror_set_state(struct mirror *mirror, unsigned side, enum mirror_state state)
{
    struct mirror_status *status = &mirror->sides[side].status;
    status->state = state;
    if (state != MIRROR_AWAY)
        status->reason[0] = '\0';
    if (state != MIRROR_FILLING)
        status->copied_bytes = status->total_bytes = 0;
    if (mirror->options.changed != NULL)
        mirror->options.changed(mirror->options.context, side);
}

int mirror_pay_note(struct mirror *mirror)
{
    if (mirror->owes_note && mirror_say(mirror, mirror_is_current(mirror, 0) ? 0 : 1, MIRROR_SAYS_ALONE, false) != OK)
        return ERROR_IO;
    mirror->owes_note = false;
    return OK;
}

bool mirror_lose(struct mirror *mirror, unsigned side, const char *reason)
{
    struct mirror_side *lost = &mirror->sides[side];
    enum mirror_state was = lost->status.state;
    if (was == MIRROR_CURRENT && !mirror_is_current(mirror, 1 - side))
        return false;
    snprintf(lost->status.reason, sizeof lost->status.reason, "%s", reason);
    if (was == MIRROR_AWAY)
        return true;
    if (was == MIRROR_FILLING)
        mirror_fill_end(mirror);
    for (uint32_t i = 0; i < mirror->file_count; i++) {
        if (mirror->files[i].open[side])
            lost->disk->close(lost->disk, mirror->files[i].handles[side]);
        mirror->files[i].open[side] = false;
    }
    lost->status.failures++;
    mirror_set_state(mirror, side, MIRROR_AWAY);
    mirror->owes_note |= was == MIRROR_CURRENT && mirror_keeps(mirror, SAFEGUARD_MIRROR_NOTE);
    (void)mirror_pay_note(mirror); /* every operation tries again before it is complete */
    return true;
}

bool mirror_fail(struct mirror *mirror, unsigned side, const char *doing, const char *name, int error)
{
    char reason[MIRROR_REASON_SIZE];
    if (mirror->sides[side].status.state == MIRROR_AWAY)
        return true; /* its first failure is the one that people are told of */
    snprintf(reason, sizeof reason, "it failed to %s %s: %s", doing, name[0] != '\0' ? name : "a file",
             error_text(error));
    return mirror_lose(mirror, side, reason);
}

bool mirror_is_rid_of(const struct mirror *mirror, unsigned side)
{
    if (mirror->sides[side].status.state != MIRROR_AWAY || mirror->sides[side].pending > 0)
        return false;
    /* What the lost disk said of an operation must not be counted for its successor. */
    for (uint32_t i = 0; i < mirror->operation_count; i++)
        if (mirror->operations[i].used && mirror->operations[i].sent[side])
            return false;
    return true;
}

bool mirror_awaits(const struct mirror *mirror, unsigned side)
{
    for (uint32_t i = 0; i < mirror->operation_count; i++)
        if (mirror->operations[i].used && mirror->operations[i].awaited[side])
            return true;
    return mirror_reads_await_side(mirror, side);
}

/* ---- what comes of two results ---- */

/* A lack of room or of descriptors passes, and the caller knows what to do about it. */
enum outcome { OUTCOME_DONE, OUTCOME_SHORT, OUTCOME_FAILED };

static enum outcome outcome_of(int result)
{
    return result == OK                                       ? OUTCOME_DONE
           : result == ERROR_NO_SPACE || result == ERROR_BUSY ? OUTCOME_SHORT
                                                              : OUTCOME_FAILED;
}

/* Leaves behind the side that did worse than the other, and returns what the caller is told. A current side that is
 * merely short of room stays, and the operation fails; but not if it is `final`, which the other cannot take back. */
static int judge(struct mirror *mirror, const bool sent[MIRROR_SIDES], const int results[MIRROR_SIDES], bool final,
                 const char *doing, const char *name)
{
    enum outcome best = OUTCOME_FAILED;
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        if (sent[side] && mirror_is_current(mirror, side) && outcome_of(results[side]) < best)
            best = outcome_of(results[side]);
    enum outcome borne = best == OUTCOME_DONE && !final ? OUTCOME_SHORT : best;
    int result = ERROR_IO;
    bool told = false;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        if (!sent[side])
            continue;
        if (outcome_of(results[side]) > (mirror_is_current(mirror, side) ? borne : best))
            (void)mirror_fail(mirror, side, doing, name, results[side]);
        if (mirror_is_current(mirror, side) && (!told || result == OK)) {
            result = results[side];
            told = true;
        }
    }
    return result;
}

/* ---- operations ---- */

bool mirror_is_written(const struct mirror *mirror, const char *name, uint64_t offset, uint64_t size)
{
    for (uint32_t i = 0; i < mirror->operation_count; i++) {
        const struct mirror_operation *other = &mirror->operations[i];
        if (other->used && mirror_op_writes(other->op) && other->offset < offset + size &&
            offset < other->offset + other->size && strcmp(other->name, name) == 0)
            return true;
    }
    return false;
}

bool mirror_is_changing(const struct mirror *mirror, const char *name)
{
    for (uint32_t i = 0; i < mirror->operation_count; i++) {
        const struct mirror_operation *other = &mirror->operations[i];
        if (other->used && !disk_op_takes_handle(other->op) &&
            (strcmp(other->name, name) == 0 || strcmp(other->name_to, name) == 0))
            return true;
    }
    return false;
}

/* Open files, and the operations on them, go by another name from now on. */
static void names_follow(struct mirror *mirror, const char *name, const char *name_to)
{
    for (uint32_t i = 0; i < mirror->file_count; i++)
        if (mirror->files[i].used && strcmp(mirror->files[i].name, name) == 0)
            name_copy(mirror->files[i].name, name_to);
    for (uint32_t i = 0; i < mirror->operation_count; i++) {
        struct mirror_operation *other = &mirror->operations[i];
        if (other->used && disk_op_takes_handle(other->op) && strcmp(other->name, name) == 0)
            name_copy(other->name, name_to);
    }
}

static const char *verb_of(enum disk_op op)
{
    return mirror_op_writes(op)  ? "write"
           : disk_op_creates(op) ? "create"
           : op == DISK_RENAME   ? "rename"
           : op == DISK_REMOVE   ? "remove"
                                 : "sync";
}

/* A filling side may lack the file that is renamed; then it must lose the one that is replaced, and gets the new one by
 * copying. And it must not have done what the current side has refused. */
static void filling_settle(struct mirror *mirror, struct mirror_operation *operation, unsigned side)
{
    struct disk *disk = mirror->sides[side].disk;
    if (disk_op_takes_handle(operation->op) || disk_op_creates(operation->op))
        return;
    if (operation->results[1 - side] != OK && operation->results[side] == OK)
        (void)mirror_lose(mirror, side, "the other side has failed to rename or remove a file");
    else if (operation->results[1 - side] == OK && operation->results[side] == ERROR_NOT_FOUND)
        operation->results[side] = disk->now(disk,
                                             &(struct disk_request){.op = DISK_REMOVE, .name = operation->name_to});
}

/* The read that follows a fetch finds out what is wrong with one side, and repairs it. */
static int fetch_result(const struct mirror *mirror, const struct mirror_operation *operation)
{
    int result = ERROR_IO;
    for (unsigned side = 0; side < MIRROR_SIDES && result != OK; side++)
        if (operation->sent[side] && mirror_is_current(mirror, side))
            result = operation->results[side];
    return result;
}

/* Both sides have answered. */
static int conclude(struct mirror *mirror, struct mirror_operation *operation)
{
    operation->used = false;
    if (operation->op == DISK_FETCH)
        return fetch_result(mirror, operation);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        if (operation->sent[side] && mirror->sides[side].status.state == MIRROR_FILLING)
            filling_settle(mirror, operation, side);
    bool final = operation->op == DISK_RENAME || operation->op == DISK_REMOVE;
    int result = judge(mirror, operation->sent, operation->results, final, verb_of(operation->op), operation->name);
    if (result == OK && !disk_op_takes_handle(operation->op))
        names_follow(mirror, operation->op == DISK_RENAME ? operation->name_to : operation->name, "");
    if (result == OK && operation->op == DISK_RENAME)
        names_follow(mirror, operation->name, operation->name_to);
    mirror->written = true;
    return result == OK ? mirror_pay_note(mirror) : result;
}

static struct mirror_file *file_of(struct mirror *mirror, uint32_t handle)
{
    invariant(handle < mirror->file_count && mirror->files[handle].used, "a handle of the mirror is open");
    return &mirror->files[handle];
}

static struct mirror_operation *operation_new(struct mirror *mirror, const struct disk_request *request)
{
    uint32_t place = 0;
    while (place < mirror->operation_count && mirror->operations[place].used)
        place++;
    if (place == mirror->operation_count &&
        array_push(mirror->heap, &mirror->operations, &mirror->operation_count, &mirror->operation_capacity) == NULL)
        return NULL;
    struct mirror_operation *operation = &mirror->operations[place];
    *operation = (struct mirror_operation){
        .used = true, .op = request->op, .token = request->token, .offset = request->offset, .size = request->size};
    name_copy(operation->name,
              disk_op_takes_handle(request->op) ? file_of(mirror, request->handle)->name : request->name);
    if (request->op == DISK_RENAME)
        name_copy(operation->name_to, request->name_to);
    return operation;
}

static bool takes_part(struct mirror *mirror, unsigned side, const struct disk_request *request)
{
    if (disk_op_takes_handle(request->op) && !file_of(mirror, request->handle)->open[side])
        return false;
    if (mirror_is_current(mirror, side))
        return true;
    return mirror_fill_follows(mirror, side) && request->op != DISK_FETCH &&
           (!mirror_op_writes(request->op) || mirror_keeps(mirror, SAFEGUARD_MIRROR_FOLLOW));
}

/* As submit. The second side is asked first, since it is the one that a host gives to a thread. */
static int perform(struct mirror *mirror, const struct disk_request *request, bool at_once)
{
    struct mirror_operation *operation = operation_new(mirror, request);
    if (operation == NULL)
        return ERROR_NO_MEMORY;
    if (mirror_op_writes(request->op))
        mirror_fill_notice(mirror, operation);
    for (unsigned side = MIRROR_SIDES; side-- > 0;) {
        if (!takes_part(mirror, side, request))
            continue;
        struct disk *disk = mirror->sides[side].disk;
        struct disk_request own = *request;
        own.token = (uint64_t)(operation - mirror->operations);
        own.handle = disk_op_takes_handle(request->op) ? mirror->files[request->handle].handles[side] : 0;
        int result = at_once ? disk->now(disk, &own) : disk->submit(disk, &own);
        operation->sent[side] = true;
        operation->awaited[side] = !at_once && result == DISK_PENDING;
        operation->results[side] = result < 0 ? result : OK;
        mirror->sides[side].pending += operation->awaited[side];
    }
    if (operation->awaited[0] || operation->awaited[1])
        return DISK_PENDING;
    int result = conclude(mirror, operation);
    return result == OK ? DISK_DONE : result;
}

static int door_submit(struct disk *door, const struct disk_request *request)
{
    struct mirror *mirror = mirror_of(door);
    return request->op == DISK_READ ? mirror_read_begin(mirror, file_of(mirror, request->handle), request)
                                    : perform(mirror, request, false);
}

static bool door_await_read(struct disk *door, uint64_t token)
{
    return mirror_read_await(mirror_of(door), token);
}

static int door_now(struct disk *door, const struct disk_request *request)
{
    int result = perform(mirror_of(door), request, true);
    return result == DISK_DONE ? OK : result;
}

static void take_result(struct mirror *mirror, struct mirror_operation *operation, unsigned side, int status)
{
    operation->awaited[side] = false;
    operation->results[side] = status;
    if (operation->awaited[1 - side])
        return;
    uint64_t own_token = operation->token;
    int result = conclude(mirror, operation);
    mirror->options.complete(mirror->options.context, own_token, result);
}

void mirror_complete(struct mirror *mirror, unsigned side, uint64_t token, int status)
{
    bool was_abandoned = mirror->sides[side].abandoned;
    if (--mirror->sides[side].pending == 0)
        mirror->sides[side].abandoned = false;
    if (token == MIRROR_TOKEN_FILL) {
        mirror_fill_complete(mirror, status);
        return;
    }
    if (token == MIRROR_TOKEN_ROUND) {
        mirror_round_complete(mirror, status);
        return;
    }
    if (token >= MIRROR_TOKEN_READS) {
        mirror_read_complete(mirror, token, status);
        return;
    }
    if (was_abandoned)
        return;
    invariant(token < mirror->operation_count && mirror->operations[token].awaited[side], "what completes was begun");
    take_result(mirror, &mirror->operations[token], side, status);
}

bool mirror_abandon(struct mirror *mirror, unsigned side, const char *reason)
{
    if (mirror->sides[side].status.state != MIRROR_AWAY && !mirror_lose(mirror, side, reason))
        return false;
    mirror->sides[side].abandoned = mirror->sides[side].pending > 0;
    for (uint32_t i = 0; i < mirror->operation_count; i++)
        if (mirror->operations[i].used && mirror->operations[i].awaited[side])
            take_result(mirror, &mirror->operations[i], side, ERROR_IO);
    mirror_reads_abandon(mirror, side);
    return true;
}

/* ---- files ---- */

static void door_close(struct disk *door, uint32_t handle)
{
    struct mirror *mirror = mirror_of(door);
    struct mirror_file *file = file_of(mirror, handle);
    for (unsigned side = 0; side < MIRROR_SIDES; side++)
        if (file->open[side])
            mirror->sides[side].disk->close(mirror->sides[side].disk, file->handles[side]);
    *file = (struct mirror_file){0};
}

/* One side had no room or no descriptor for a new file, and stays current. If the other kept its file, whoever opened
 * that name next would take the first side for one that has lost it. The short side may have made the file too, and
 * then failed to sync its name. What a crash leaves here has an unfinished name, which the next start removes. */
static void creation_undo(struct mirror *mirror, struct mirror_file *file, unsigned side)
{
    struct disk *disk = mirror->sides[side].disk;
    bool was_open = file->open[side];
    if (was_open)
        disk->close(disk, file->handles[side]);
    file->open[side] = false;
    int result = disk->now(disk, &(struct disk_request){.op = DISK_REMOVE, .name = file->name});
    if (result != OK && was_open)
        (void)mirror_fail(mirror, side, "remove", file->name, result);
}

/* A filling side gets a new file by copying: if it were created there, it would be taken for a whole one. */
static int open_sides(struct mirror *mirror, struct mirror_file *file, bool create)
{
    bool sent[MIRROR_SIDES] = {false}, is_new[MIRROR_SIDES] = {false}, lacks = false;
    int results[MIRROR_SIDES] = {OK};
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        struct disk *disk = mirror->sides[side].disk;
        bool current = mirror_is_current(mirror, side);
        if (!current && !mirror_fill_follows(mirror, side))
            continue;
        results[side] = disk->open(disk, file->name, false, &file->handles[side]);
        is_new[side] = create && current && results[side] == ERROR_NOT_FOUND;
        if (is_new[side])
            results[side] = disk->open(disk, file->name, true, &file->handles[side]);
        file->open[side] = results[side] == OK;
        sent[side] = current || results[side] != ERROR_NOT_FOUND;
        lacks |= results[side] == ERROR_NOT_FOUND;
    }
    if (lacks && mirror_is_changing(mirror, file->name))
        return ERROR_NOT_FOUND; /* one side is ahead of the other */
    if (lacks && !create && (results[0] == ERROR_BUSY || results[1] == ERROR_BUSY))
        return ERROR_BUSY; /* the side without a descriptor may lack it too */
    int result = judge(mirror, sent, results, false, "open", file->name);
    for (unsigned side = 0; side < MIRROR_SIDES && result != OK; side++)
        if (is_new[side] && mirror_is_current(mirror, side) && (file->open[side] || results[side] == ERROR_NO_SPACE))
            creation_undo(mirror, file, side);
    /* One current side is enough to say that there is no such file. The other stays: it may have the only copy. */
    for (unsigned side = 0; side < MIRROR_SIDES && result != OK && !create; side++)
        if (mirror_is_current(mirror, side) && results[side] == ERROR_NOT_FOUND)
            return ERROR_NOT_FOUND;
    return result == OK && create ? mirror_pay_note(mirror) : result;
}

static int door_open(struct disk *door, const char *name, bool create, uint32_t *handle)
{
    struct mirror *mirror = mirror_of(door);
    invariant(!create || mirror_holds(name), "mirror_formats.c lists each file that is written through the door");
    if (!mirror_holds(name))
        return ERROR_NOT_FOUND;
    uint32_t place = 0;
    while (place < mirror->file_count && mirror->files[place].used)
        place++;
    if (place == mirror->file_count &&
        array_push(mirror->heap, &mirror->files, &mirror->file_count, &mirror->file_capacity) == NULL)
        return ERROR_NO_MEMORY;
    struct mirror_file *file = &mirror->files[place];
    *file = (struct mirror_file){.used = true};
    name_copy(file->name, name);
    int result = open_sides(mirror, file, create);
    if (result == OK)
        *handle = place;
    else
        door_close(door, place);
    return result;
}

/* The larger one: reading repairs a file that has lost its end. */
static int door_size(struct disk *door, uint32_t handle, uint64_t *size_bytes)
{
    struct mirror *mirror = mirror_of(door);
    const struct mirror_file *file = file_of(mirror, handle);
    int result = ERROR_IO;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        struct disk *disk = mirror->sides[side].disk;
        uint64_t size;
        if (!mirror_can_read(mirror, file, side) || disk->size(disk, file->handles[side], &size) != OK)
            continue;
        if (result != OK || size > *size_bytes)
            *size_bytes = size;
        result = OK;
    }
    return result;
}

static int door_read(struct disk *door, uint32_t handle, uint64_t offset, void *data, size_t size)
{
    struct mirror *mirror = mirror_of(door);
    const struct mirror_file *file = file_of(mirror, handle);
    if (mirror_can_read(mirror, file, 0) && mirror_can_read(mirror, file, 1) &&
        mirror_keeps(mirror, SAFEGUARD_MIRROR_COMPARE))
        return mirror_read_both(mirror, file, offset, data, size);
    unsigned side = mirror_can_read(mirror, file, 0) ? 0 : 1;
    struct disk *disk = mirror->sides[side].disk;
    return mirror_can_read(mirror, file, side) ? disk->read(disk, file->handles[side], offset, data, size) : ERROR_IO;
}

/* ---- the directory ---- */

static void name_visit(void *context, const char *name)
{
    struct mirror_names *names = context;
    names->has_note |= strcmp(name, MIRROR_NOTE_NAME) == 0;
    if (!mirror_holds(name))
        return;
    if (array_reserve(names->heap, &names->list, &names->capacity, names->count + 1))
        name_copy(names->list[names->count++], name);
    else
        names->failed = true;
}

int mirror_names_read(struct disk *disk, struct heap *heap, struct mirror_names *out)
{
    *out = (struct mirror_names){.heap = heap};
    int result = disk->list(disk, name_visit, out);
    return result == OK && out->failed ? ERROR_NO_MEMORY : result;
}

bool mirror_names_have(const struct mirror_names *names, const char *name)
{
    for (uint32_t low = 0, high = names->count; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        int order = strcmp(name, names->list[middle]);
        if (order == 0)
            return true;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return false;
}

int mirror_size_of(struct disk *disk, const char *name, uint64_t *size)
{
    uint32_t handle;
    *size = 0;
    int result = disk->open(disk, name, false, &handle);
    if (result != OK)
        return result;
    result = disk->size(disk, handle, size);
    disk->close(disk, handle);
    *size -= *size % MIRROR_BLOCK;
    return result;
}

/* A side that cannot be listed is not left behind for that, since the process may merely lack a descriptor. */
static int door_list(struct disk *door, void (*visit)(void *context, const char *name), void *context)
{
    struct mirror *mirror = mirror_of(door);
    int result = ERROR_IO;
    for (unsigned side = 0; side < MIRROR_SIDES && result != OK; side++) {
        struct mirror_names names;
        if (!mirror_is_current(mirror, side))
            continue;
        result = mirror_names_read(mirror->sides[side].disk, mirror->heap, &names);
        for (uint32_t i = 0; result == OK && i < names.count; i++)
            visit(context, names.list[i]);
        heap_free(mirror->heap, names.list);
    }
    return result;
}

static uint64_t door_room(struct disk *door)
{
    struct mirror *mirror = mirror_of(door);
    uint64_t least = UINT64_MAX;
    for (unsigned side = 0; side < MIRROR_SIDES; side++) {
        struct disk *disk = mirror->sides[side].disk;
        uint64_t room = mirror_is_current(mirror, side) ? disk->room(disk) : UINT64_MAX;
        least = room < least ? room : least;
    }
    return least;
}

const struct disk mirror_functions = {
    .submit = door_submit,
    .now = door_now,
    .open = door_open,
    .close = door_close,
    .size = door_size,
    .read = door_read,
    .list = door_list,
    .room = door_room,
    .await_read = door_await_read,
};
