/* The real disk (disk.h).
 *
 * A file that is closed while an operation on it is under way stays open until that is done: its descriptor would else
 * be given to another file, which the operation would then write to.
 *
 * A fetch usually leaves its bytes in the page cache. The log's files and temporary ones bypass that, so their bytes
 * are kept with the handle until they have been read. Other files cannot, because another handle may overwrite them
 * meanwhile. A fetch's failure is kept too, since a bad sector may take seconds to fail again. */
#include "host/real/disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/error.h"
#include "host/real/clock.h"
#include "host/real/disk_file.h"
#include "host/real/disk_home.h"
#include "host/real/disk_reads.h"
#include "host/real/disk_table.h"
#include "host/real/disk_worker.h"

enum {
    FREED_AT_ONCE_MAX = 1 << 20,
    NEARLY_FULL_BYTES = 32 << 20,
    ROOM_AGE_MS = 50,
    GATHERED_BYTES_MAX = 256 << 10,
    AVERAGE_SHIFT = 3, /* the moving average takes an eighth of each new measurement */
};

struct real_disk {
    struct disk door; /* first: the door's functions get a pointer to it */
    struct real_disk_options options;
    struct disk_home home;
    struct disk_table files;
    struct disk_worker *log_worker, *worker;
    struct disk_reads reads;
    uv_idle_t reads_wait; /* active while reads have been submitted, and not begun */
    uv_poll_t wake;
    int bell; /* an eventfd, which the threads and the kernel ring */
    struct disk_job *free_jobs;
    uint32_t pending, log_pending;
    uint64_t unawaited_bytes; /* of removed files that the thread is still freeing */
    bool spares_loop;
    struct real_disk_counters counters;
    uint64_t room;
    int64_t room_read_ns; /* 0: ask again */
};

static struct real_disk *real(struct disk *door)
{
    return (struct real_disk *)door;
}

/* ---- pauses of the process ---- */

static _Atomic int64_t continued_ns; /* when the last one ended */

static void on_continue(int number)
{
    (void)number;
    continued_ns = clock_monotone_ns();
}

/* Not through the loop, which might hear of the end of a write first. */
int real_disk_notice_pauses(void)
{
    return sigaction(SIGCONT, &(struct sigaction){.sa_handler = on_continue, .sa_flags = SA_RESTART}, NULL);
}

int64_t real_disk_awaited_ns(const struct real_disk *disk)
{
    int64_t since_ns = disk->counters.awaited_ns, pause_end_ns = continued_ns;
    return since_ns != 0 && since_ns < pause_end_ns ? pause_end_ns : since_ns;
}

/* ---- files ---- */

static struct disk_entry *file_of(struct real_disk *disk, uint32_t handle)
{
    return disk_table_entry(&disk->files, handle);
}

static struct disk_job *job_take(struct real_disk *disk)
{
    struct disk_job *job = disk->free_jobs;
    if (job == NULL)
        return malloc(sizeof *job);
    disk->free_jobs = job->next;
    return job;
}

static uint64_t door_room(struct disk *door);

/* On a disk that is nearly full, the node needs the room of a removed file before it goes on. */
static bool has_room_beside(struct real_disk *disk, uint64_t size)
{
    return door_room(&disk->door) > 2 * size + NEARLY_FULL_BYTES;
}

/* Has the thread free and close an abandoned file, and tells nobody when that is done. False: there is no memory. */
static bool free_later(struct real_disk *disk, int fd, uint64_t size)
{
    struct disk_job *job = job_take(disk);
    if (job == NULL)
        return false;
    *job = (struct disk_job){
        .op = DISK_REMOVE, .fd = -1, .size = size, .remains = true, .remains_fd = fd, .unawaited_bytes = size};
    disk->pending++;
    disk->unawaited_bytes += size;
    disk_worker_give(disk->worker, job);
    return true;
}

/* The last close of a removed file frees its blocks, which for a large one takes too long for the loop. */
static void close_descriptor(struct real_disk *disk, int fd)
{
    uint64_t size;
    bool is_large = disk->worker != NULL && disk_file_is_abandoned(fd, &size) && size > FREED_AT_ONCE_MAX;
    if (!is_large || !has_room_beside(disk, size) || !free_later(disk, fd, size))
        close(fd);
}

static void file_close_if_idle(struct real_disk *disk, struct disk_entry *file)
{
    if (!file->closing || file->pending > 0)
        return;
    int fd = disk_table_release(&disk->files, file);
    if (fd >= 0)
        close_descriptor(disk, fd);
}

static int door_open(struct disk *door, const char *name, bool create, uint32_t *handle)
{
    return disk_name_is_valid(name) ? disk_table_open(&real(door)->files, name, create, handle) : ERROR_INVALID;
}

static void door_close(struct disk *door, uint32_t handle)
{
    struct disk_entry *file = file_of(real(door), handle);
    file->closing = true;
    file_close_if_idle(real(door), file);
}

static int door_size(struct disk *door, uint32_t handle, uint64_t *size_bytes)
{
    struct stat stat;
    int fd = disk_table_descriptor(&real(door)->files, file_of(real(door), handle));
    if (fd < 0)
        return fd;
    if (fstat(fd, &stat) != 0)
        return disk_error_from_errno(errno);
    *size_bytes = (uint64_t)stat.st_size;
    return OK;
}

static int read_file(struct real_disk *disk, struct disk_entry *file, uint64_t offset, void *data, size_t size)
{
    int fd = disk_table_descriptor(&disk->files, file);
    return fd < 0 ? fd : disk_file_read(fd, offset, data, size);
}

static int door_read(struct disk *door, uint32_t handle, uint64_t offset, void *data, size_t size)
{
    struct disk_entry *file = file_of(real(door), handle);
    const struct disk_fetched *fetched = &file->fetched;
    uint64_t end = fetched->offset + fetched->size;
    bool is_within = size > 0 && offset >= fetched->offset && offset + size <= end;
    /* A part of what failed may be readable, and a part of a log may have been written since. */
    bool is_kept = is_within && (size == fetched->size || (fetched->status == OK && file->temporary));
    int status = is_kept ? fetched->status : read_file(real(door), file, offset, data, size);
    if (is_kept && status == OK)
        memcpy(data, (const uint8_t *)fetched->bytes + (offset - fetched->offset), size);
    if (!is_kept || offset + size == end)
        disk_entry_forget_fetched(file);
    return status;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(*(char *const *)a, *(char *const *)b);
}

struct names {
    char **list;
    size_t count, capacity;
};

static bool names_add(struct names *names, const char *name)
{
    if (names->count == names->capacity) {
        char **larger = realloc(names->list, (names->capacity * 2 + 64) * sizeof *larger);
        if (larger == NULL)
            return false;
        names->list = larger;
        names->capacity = names->capacity * 2 + 64;
    }
    names->list[names->count] = strdup(name);
    return names->list[names->count++] != NULL;
}

/* A list that ended early would look like a directory that has lost files, so every failure is reported. */
static int names_read(DIR *directory, struct names *names)
{
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(directory);
        if (entry == NULL)
            return errno == 0 ? OK : disk_error_from_errno(errno);
        bool listed = disk_name_is_valid(entry->d_name) && strcmp(entry->d_name, DISK_LOCK_NAME) != 0;
        if (listed && !names_add(names, entry->d_name))
            return ERROR_NO_MEMORY;
    }
}

/* Collects the names first: `visit` may remove files. */
static int door_list(struct disk *door, void (*visit)(void *context, const char *name), void *context)
{
    int fd = openat(real(door)->home.directory, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return disk_error_from_errno(errno);
    DIR *directory = fdopendir(fd);
    if (directory == NULL) {
        close(fd);
        return ERROR_NO_MEMORY;
    }
    struct names names = {0};
    int status = names_read(directory, &names);
    closedir(directory);
    if (status == OK && names.count > 0)
        qsort(names.list, names.count, sizeof *names.list, compare_names);
    for (size_t i = 0; i < names.count; i++) {
        if (status == OK)
            visit(context, names.list[i]);
        free(names.list[i]);
    }
    free(names.list);
    return status;
}

/* Asked for every turn, while it changes slowly: the answer may be a little old. */
static uint64_t door_room(struct disk *door)
{
    struct real_disk *disk = real(door);
    int64_t now_ns = clock_monotone_ns();
    if (disk->room_read_ns != 0 && now_ns - disk->room_read_ns < ROOM_AGE_MS * NS_PER_MS)
        return disk->room;
    struct statvfs stat;
    disk->room = UINT64_MAX;
    if (fstatvfs(disk->home.directory, &stat) == 0 && stat.f_blocks > 0) /* some file systems do not say */
        disk->room = (uint64_t)stat.f_bavail * stat.f_frsize;
    disk->room_read_ns = now_ns;
    return disk->room;
}

static void note_room_change(struct real_disk *disk, const struct disk_job *job)
{
    if (disk_op_creates(job->op) || job->op == DISK_REMOVE)
        disk->room_read_ns = 0;
}

/* ---- operations ---- */

static int job_fill(struct real_disk *disk, struct disk_job *job, const struct disk_request *request)
{
    *job = (struct disk_job){
        .op = request->op,
        .directory = disk->home.directory,
        .fd = -1,
        .offset = request->offset,
        .data = request->data,
        .size = request->size,
        .token = request->token,
    };
    if (disk_op_takes_handle(request->op)) {
        struct disk_entry *file = file_of(disk, request->handle);
        job->handle = request->handle;
        job->fd = disk_table_descriptor(&disk->files, file);
        job->synced = file->synced;
        job->holds_values = file->holds_values;
        if (file->temporary && request->op != DISK_READ)
            disk_entry_forget_fetched(file); /* this may overwrite it */
        return job->fd < 0 ? job->fd : OK;
    }
    if (!disk_name_is_valid(request->name) || (request->op == DISK_RENAME && !disk_name_is_valid(request->name_to)))
        return ERROR_INVALID;
    snprintf(job->name, sizeof job->name, "%s", request->name);
    if (request->op == DISK_RENAME)
        snprintf(job->name_to, sizeof job->name_to, "%s", request->name_to);
    return OK;
}

/* The batches of value files are large, and no commit waits for them. */
static bool is_urgent(const struct disk_job *job)
{
    return job->op == DISK_WRITE_DURABLE && !job->holds_values;
}

static void measure(struct real_disk *disk, const struct disk_job *job)
{
    if (!is_urgent(job) || job->status != OK || job->begun_ns < continued_ns)
        return;
    struct real_disk_counters *counters = &disk->counters;
    counters->average_ns += (job->elapsed_ns - counters->average_ns) >> AVERAGE_SHIFT;
    durations_note(&counters->writes, job->elapsed_ns, clock_monotone_ns());
    if (job->elapsed_ns > counters->max_ns)
        counters->max_ns = job->elapsed_ns;
}

static int door_now(struct disk *door, const struct disk_request *request)
{
    struct real_disk *disk = real(door);
    struct disk_job job;
    int status = job_fill(disk, &job, request);
    if (status != OK)
        return status;
    disk_table_job_begins(&disk->files, &job);
    int removed = job.op == DISK_REMOVE ? disk_file_hold(job.directory, job.name) : -1;
    disk_job_run(&job);
    disk_table_job_ends(&disk->files, &job);
    if (removed >= 0)
        close_descriptor(disk, removed);
    note_room_change(disk, &job);
    measure(disk, &job);
    return job.status;
}

/* Overtaking a write that the thread has would let a later part of the log be durable before an earlier one. */
bool real_disk_blocks(const struct real_disk *disk, size_t size)
{
    return !disk->spares_loop && size < disk->options.inline_bytes_max && disk->log_pending == 0 &&
           disk->counters.average_ns < disk->options.slow_ns;
}

/* The thread does one write after the other. A small one that was queued now would not begin any sooner, and all that
 * came after it would wait for one more write. A large one is queued, so that the disk has no pause. So is one behind a
 * write that is overdue, since the loop may only not have heard of its end yet. */
bool real_disk_gathers(const struct real_disk *disk, size_t size, int64_t now_ns)
{
    return disk->log_pending > 0 && size < GATHERED_BYTES_MAX &&
           now_ns - disk->counters.awaited_ns < disk->counters.average_ns;
}

void real_disk_limit_log(struct real_disk *disk, uint32_t unclaimed)
{
    disk_table_limit_log(&disk->files, unclaimed);
}

void real_disk_spare_loop(struct real_disk *disk, bool on)
{
    disk->spares_loop = on;
}

void real_disk_leave_loop(struct real_disk *disk)
{
    disk->options.inline_bytes_max = 0;
}

void real_disk_begin_reads(struct real_disk *disk)
{
    if (disk->reads.waiting.first == NULL)
        return;
    disk_reads_begin(&disk->reads);
    (void)uv_idle_stop(&disk->reads_wait);
}

static void on_reads_wait(uv_idle_t *idle)
{
    (void)uv_idle_stop(idle);
    real_disk_begin_reads(idle->data);
}

static bool door_await_read(struct disk *door, uint64_t token)
{
    return disk_reads_await(&real(door)->reads, token);
}

static int submit_for_later(struct real_disk *disk, const struct disk_request *request)
{
    struct disk_job *job = job_take(disk);
    if (job == NULL)
        return ERROR_NO_MEMORY;
    int status = job_fill(disk, job, request);
    if (status == OK && job->op == DISK_FETCH && (job->synced || file_of(disk, job->handle)->temporary) &&
        posix_memalign(&job->fetched, DISK_ALIGNMENT, request->size) != 0)
        status = ERROR_NO_MEMORY;
    if (status != OK) {
        free(job);
        return status;
    }
    disk_table_job_begins(&disk->files, job);
    if (job->fd >= 0)
        file_of(disk, job->handle)->pending++;
    disk->pending++;
    if (is_urgent(job)) {
        if (disk->log_pending++ == 0)
            disk->counters.awaited_ns = clock_monotone_ns();
        disk->counters.writes_threaded++;
        disk_worker_give(disk->log_worker, job);
    } else if (job->op == DISK_READ) {
        disk_reads_give(&disk->reads, job);
        (void)uv_idle_start(&disk->reads_wait, on_reads_wait);
    } else {
        disk_worker_give(disk->worker, job);
    }
    return DISK_PENDING;
}

static int door_submit(struct disk *door, const struct disk_request *request)
{
    struct real_disk *disk = real(door);
    if (request->op != DISK_WRITE_DURABLE || !real_disk_blocks(disk, request->size) ||
        file_of(disk, request->handle)->holds_values)
        return submit_for_later(disk, request);
    disk->counters.writes_inline++;
    int status = door_now(door, request);
    return status == OK ? DISK_DONE : status;
}

static void keep_fetched(struct disk_entry *file, const struct disk_job *job)
{
    disk_entry_forget_fetched(file);
    if (job->fetched != NULL || job->status == ERROR_IO)
        file->fetched = (struct disk_fetched){job->offset, job->size, job->status, job->fetched};
}

/* The file's name is gone. Freeing a large one takes seconds, and a checkpoint that waited for it would keep the log
 * from being cut for so long. So the removal counts as complete, unless room is short or such files would pile up. */
static bool removal_is_complete(struct real_disk *disk, struct disk_job *job)
{
    if (disk->worker == NULL) {
        disk_job_give_up(job);
        return true;
    }
    if (disk->unawaited_bytes <= job->size / 2 && has_room_beside(disk, job->size) &&
        free_later(disk, job->remains_fd, job->size))
        return true;
    disk_worker_give(disk->worker, job);
    return false;
}

static void finish(struct real_disk *disk, struct disk_job *job, bool tell)
{
    if (job->remains && !removal_is_complete(disk, job))
        return;
    disk_table_job_ends(&disk->files, job);
    disk->unawaited_bytes -= job->unawaited_bytes;
    measure(disk, job);
    disk->pending--;
    note_room_change(disk, job);
    if (is_urgent(job))
        disk->counters.awaited_ns = --disk->log_pending > 0 ? clock_monotone_ns() : 0;
    if (job->fd >= 0) {
        struct disk_entry *file = file_of(disk, job->handle);
        file->pending--;
        if (job->op == DISK_FETCH)
            keep_fetched(file, job);
        file_close_if_idle(disk, file);
    }
    uint64_t token = job->token;
    int status = job->status;
    job->next = disk->free_jobs;
    disk->free_jobs = job;
    if (tell && job->unawaited_bytes == 0)
        disk->options.complete(disk->options.context, token, status);
}

static void finish_all(struct real_disk *disk, struct disk_job *job, bool tell)
{
    while (job != NULL) {
        struct disk_job *next = job->next;
        finish(disk, job, tell);
        job = next;
    }
}

static void on_wake(uv_poll_t *wake, int status, int events)
{
    struct real_disk *disk = wake->data;
    eventfd_t rings;
    (void)status;
    (void)events;
    (void)eventfd_read(disk->bell, &rings);
    finish_all(disk, disk_worker_take(disk->log_worker), true);
    finish_all(disk, disk_worker_take(disk->worker), true);
    finish_all(disk, disk_reads_take(&disk->reads), true);
}

/* Not uv_async_send: a loop that it wakes on the sender's own processor spins until the sender has run again. */
static void notify(void *context)
{
    const struct real_disk *disk = context;
    (void)eventfd_write(disk->bell, 1);
}

/* ---- opening and closing ---- */

static int start_workers(struct real_disk *disk, uv_loop_t *loop)
{
    disk->bell = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
    if (disk->bell < 0)
        return ERROR_NO_MEMORY;
    disk_reads_init(&disk->reads, disk->bell);
    int status = disk_worker_start(&disk->log_worker, notify, disk);
    if (status == OK)
        status = disk_worker_start(&disk->worker, notify, disk);
    /* The threads wake the loop only once they have been given something. */
    if (status == OK && uv_poll_init(loop, &disk->wake, disk->bell) != 0)
        status = ERROR_NO_MEMORY;
    if (status != OK) {
        real_disk_stop(disk);
        close(disk->bell);
        return status;
    }
    (void)uv_idle_init(loop, &disk->reads_wait);
    disk->wake.data = disk->reads_wait.data = disk;
    (void)uv_poll_start(&disk->wake, UV_READABLE, on_wake);
    return OK;
}

static const struct disk door = {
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

int real_disk_open(struct real_disk **out, uv_loop_t *loop, const struct real_disk_options *options, char *why,
                   size_t why_size)
{
    struct real_disk *disk = calloc(1, sizeof *disk);
    if (disk == NULL) {
        snprintf(why, why_size, "there is no memory to open data directory %s", options->path);
        return ERROR_NO_MEMORY;
    }
    *disk = (struct real_disk){.door = door, .options = *options};
    int status = disk_home_open(&disk->home, options->path, why, why_size);
    if (status == OK) {
        status = start_workers(disk, loop);
        if (status != OK)
            snprintf(why, why_size, "cannot start the threads for data directory %s", options->path);
    }
    if (status != OK) {
        disk_home_close(&disk->home);
        free(disk);
        return status;
    }
    disk_table_init(&disk->files, disk->home.directory);
    *out = disk;
    return OK;
}

struct disk *real_disk_door(struct real_disk *disk)
{
    return &disk->door;
}

const struct real_disk_counters *real_disk_counters(const struct real_disk *disk)
{
    return &disk->counters;
}

const char *real_disk_caution(const struct real_disk *disk)
{
    return disk->home.caution[0] != '\0' ? disk->home.caution : NULL;
}

uint64_t real_disk_total(const struct real_disk *disk)
{
    struct statvfs stat;
    return fstatvfs(disk->home.directory, &stat) == 0 ? (uint64_t)stat.f_blocks * stat.f_frsize : 0;
}

struct held {
    int directory;
    uint64_t bytes;
};

static void add_file(void *context, const char *name)
{
    struct held *held = context;
    struct stat stat;
    if (fstatat(held->directory, name, &stat, AT_SYMLINK_NOFOLLOW) == 0)
        held->bytes += (uint64_t)stat.st_blocks * S_BLKSIZE;
}

uint64_t real_disk_held(struct real_disk *disk)
{
    struct held held = {.directory = disk->home.directory};
    (void)door_list(&disk->door, add_file, &held); /* too low a figure is safe */
    return held.bytes;
}

struct real_disk_space real_disk_space(const struct real_disk *disk)
{
    struct statfs stat;
    if (fstatfs(disk->home.directory, &stat) != 0)
        return (struct real_disk_space){0};
    return (struct real_disk_space){.free_bytes = (uint64_t)stat.f_bavail * (uint64_t)stat.f_frsize,
                                    .in_memory = stat.f_type == TMPFS_MAGIC};
}

uint32_t real_disk_pending(const struct real_disk *disk)
{
    return disk->pending;
}

void real_disk_await_writes(struct real_disk *disk)
{
    if (disk->log_worker != NULL)
        disk_worker_await(disk->log_worker);
}

void real_disk_drop_waiting(struct real_disk *disk)
{
    if (disk->worker == NULL)
        return;
    disk_worker_drop(disk->log_worker);
    disk_worker_drop(disk->worker);
}

void real_disk_pause(struct real_disk *disk)
{
    if (disk->worker == NULL)
        return;
    disk_worker_pause(disk->log_worker);
    disk_worker_pause(disk->worker);
    disk_reads_pause(&disk->reads);
}

bool real_disk_resume(struct real_disk *disk, bool forked)
{
    return disk->worker == NULL ||
           (disk_worker_resume(disk->log_worker, forked) && disk_worker_resume(disk->worker, forked) &&
            disk_reads_resume(&disk->reads, forked));
}

static void end_worker(struct real_disk *disk, struct disk_worker **worker)
{
    struct disk_worker *ended = *worker;
    if (ended == NULL)
        return;
    *worker = NULL; /* so that finishing a job gives it no new one */
    disk_worker_stop(ended);
    finish_all(disk, disk_worker_take(ended), false);
    disk_worker_free(ended);
}

void real_disk_stop(struct real_disk *disk)
{
    end_worker(disk, &disk->log_worker);
    end_worker(disk, &disk->worker);
    finish_all(disk, disk_reads_stop(&disk->reads), false);
}

void real_disk_close(struct real_disk *disk)
{
    real_disk_stop(disk);
    uv_close((uv_handle_t *)&disk->wake, NULL);
    uv_close((uv_handle_t *)&disk->reads_wait, NULL);
    close(disk->bell);
    disk_table_free(&disk->files);
    disk_home_close(&disk->home);
}

void real_disk_free(struct real_disk *disk)
{
    while (disk->free_jobs != NULL) {
        struct disk_job *job = disk->free_jobs;
        disk->free_jobs = job->next;
        free(job);
    }
    free(disk);
}
