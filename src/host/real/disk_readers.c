/* The threads that read (disk_readers.h). */
#include "host/real/disk_readers.h"

#include "base/error.h"

bool disk_readers_give(struct disk_readers *readers, struct disk_job *job)
{
    struct disk_reader *idlest = nullptr, *end = readers->list + readers->count;
    for (struct disk_reader *reader = readers->list; reader < end; reader++)
        if (idlest == nullptr || reader->jobs < idlest->jobs)
            idlest = reader;
    if ((idlest == nullptr || idlest->jobs > 0) && readers->count < DISK_READERS_MAX &&
        disk_worker_start(&end->worker, readers->notify, readers->context) == OK)
        idlest = &readers->list[readers->count++];
    if (idlest == nullptr)
        return false;
    idlest->jobs++;
    disk_worker_give(idlest->worker, job);
    return true;
}

struct disk_job *disk_readers_take(struct disk_readers *readers)
{
    struct disk_job *first = nullptr, **end = &first;
    for (struct disk_reader *reader = readers->list; reader < readers->list + readers->count; reader++)
        for (*end = reader->jobs > 0 ? disk_worker_take(reader->worker) : nullptr; *end != nullptr; end = &(*end)->next)
            reader->jobs--;
    return first;
}

void disk_readers_pause(struct disk_readers *readers)
{
    for (uint32_t i = 0; i < readers->count; i++)
        disk_worker_pause(readers->list[i].worker);
}

bool disk_readers_resume(struct disk_readers *readers, bool forked)
{
    for (uint32_t i = 0; i < readers->count; i++)
        if (!disk_worker_resume(readers->list[i].worker, forked))
            return false;
    return true;
}

struct disk_job *disk_readers_stop(struct disk_readers *readers)
{
    for (uint32_t i = 0; i < readers->count; i++)
        disk_worker_stop(readers->list[i].worker);
    struct disk_job *jobs = disk_readers_take(readers);
    while (readers->count > 0)
        disk_worker_free(readers->list[--readers->count].worker);
    return jobs;
}
