/* Opening and closing a station on real sockets (station_host_internal.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/address_space.h"
#include "base/error.h"
#include "base/heap_system.h"
#include "base/panic.h"
#include "host/real/clock.h"
#include "lib/host/journal_file.h"
#include "lib/host/station_host_internal.h"

enum { HUNG_TIMEOUTS = 600 };
static const uint64_t MEMORY_BYTES = UINT64_C(16) << 30;

static int open_wire(struct station_host *host, char *why, size_t why_size)
{
    const struct wire_options *options = &host->setup.wire;
    if (options->addresses[options->self].size == 0)
        return OK;
    host->door = station_host_wire_door(host);
    bool tcp = host->setup.given.transport == LOCKSTEP_TCP;
    host->wire = (tcp ? wire_open_tcp : wire_open_udp)(&host->loop, options, &host->door);
    if (host->wire != NULL)
        return OK;
    int error = errno;
    char text[SOCKET_ADDRESS_TEXT_SIZE_MAX];
    socket_address_print(&options->addresses[options->self], text, sizeof text);
    snprintf(why, why_size, "station %u cannot listen on %s%s: %s. %s%s", host->self.node, text,
             options->multicast.size != 0 ? " and options.multicast" : "", strerror(error),
             error == EADDRINUSE ? "Does a process with this options.id run already?"
                                 : "Its entry in options.peers must be an address of this machine that it may use",
             socket_port_hint(&options->addresses[options->self], error));
    return error == EADDRINUSE ? ERROR_BUSY : ERROR_IO;
}

static int open_parts(struct station_host *host, const struct lockstep_station_options *options, char *why,
                      size_t why_size)
{
    struct station_setup *setup = &host->setup;
    int status = station_setup_read(setup, options, why, why_size);
    if (status != OK)
        return status;
    host->report = (struct report){.write = setup->given.log != NULL ? station_host_log : NULL, .context = host};
    if (!sealer_init(&host->sealer, span_of(setup->given.key, setup->given.key_size)) ||
        descriptor_open(&host->descriptor, &host->loop) != OK) {
        snprintf(why, why_size, "there is no file descriptor or no source of randomness for a station");
        return ERROR_IO;
    }
    uint64_t memory = setup->given.memory_bytes_max != 0 ? setup->given.memory_bytes_max
                                                         : address_space_share(MEMORY_BYTES, 25);
    if ((host->heap = heap_create_system(memory)) == NULL) {
        snprintf(why, why_size, "%llu bytes of address space cannot be reserved: give another options.memory_bytes_max",
                 (unsigned long long)memory);
        return ERROR_NO_MEMORY;
    }
    int64_t wall_ns = clock_wall_ns();
    host->self = (struct life){setup->given.id, wall_ns > 0 ? (uint64_t)wall_ns : 1};
    setup->station.incarnation = host->self.incarnation;
    setup->station.seed = host->sealer.number;
    host->stand_in.context = host;
    host->stand_in.work = station_host_stand_in;
    host->stand_in.due = host->descriptor.file;
    host->stand_in.patience_ns = HUNG_TIMEOUTS * setup->wire.timeout_ns;
    const struct station_door door = {.context = host,
                                      .send = station_host_send,
                                      .wake = station_host_wake,
                                      .lock = station_host_lock,
                                      .unlock = station_host_unlock,
                                      .delivered = station_host_delivered,
                                      .journals = &journal_files,
                                      .slow_call = station_host_slow_call,
                                      .hold = station_host_hold,
                                      .release = station_host_release,
                                      .locate = station_host_locate,
                                      .answer = station_host_answer};
    const char *cause = "";
    if ((status = open_wire(host, why, why_size)) == OK &&
        (status = station_create(host->heap, &setup->station, &door, clock_monotone_ns(), &host->station, &cause)) !=
            OK)
        snprintf(why, why_size, "%s", cause);
    return status;
}

static void destroy(struct station_host *host)
{
    if (host->station != NULL)
        station_close_journals(host->station);
    descriptor_close(&host->descriptor);
    if (host->wire != NULL)
        host->wire->close(host->wire);
    uv_close((uv_handle_t *)&host->timer, NULL);
    uv_close((uv_handle_t *)&host->roused, NULL);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    uv_loop_close(&host->loop);
    free(host->wire);
    heap_destroy_system(host->heap);
    sealer_wipe(&host->sealer);
    pthread_mutex_destroy(&host->lock);
    stand_in_destroy(&host->stand_in);
    free(host);
}

/* Closing the loop would take the sockets out of the epoll instance that the parent still uses. */
void station_abandon(struct lockstep_station *station)
{
    struct station_host *host = station_host(station);
    journal_files_abandon(host);
    descriptor_close(&host->descriptor);
    if (host->wire != NULL)
        host->wire->abandon(host->wire);
    close(uv_backend_fd(&host->loop));
    free(host->wire);
    heap_destroy_system(host->heap);
    sealer_wipe(&host->sealer);
    free(host);
}

int lockstep_station_open(const struct lockstep_station_options *options, struct lockstep_station **station, char *why,
                          size_t why_size)
{
    if (why == NULL)
        why_size = 0;
    if (options == NULL || station == NULL) {
        snprintf(why, why_size, "lockstep_station_open needs options, and a place for the station");
        return ERROR_INVALID;
    }
    *station = NULL;
    struct station_host *host = calloc(1, sizeof *host);
    if (host == NULL || descriptor_init_loop(&host->loop) != 0) {
        free(host);
        snprintf(why, why_size, "there is no memory or no file descriptor for a station");
        return ERROR_NO_MEMORY;
    }
    host->descriptor.file = host->descriptor.timer = -1;
    uv_timer_init(&host->loop, &host->timer);
    uv_async_init(&host->loop, &host->roused, NULL); /* cannot fail: the loop has made the descriptor for itself */
    pthread_mutexattr_t recursive;
    pthread_mutexattr_init(&recursive);
    pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE);
    pthread_mutex_init(&host->lock, &recursive);
    pthread_mutexattr_destroy(&recursive);
    stand_in_init(&host->stand_in);
    char cause[LOCKSTEP_WHY_SIZE];
    int status = open_parts(host, options, cause, sizeof cause);
    if (status == OK) {
        *station = host->station;
        return OK;
    }
    snprintf(why, why_size, "%s", cause);
    destroy(host);
    return status;
}

void lockstep_station_close(struct lockstep_station *station)
{
    if (station == NULL)
        return;
    struct station_host *host = station_host(station);
    if (station_host_is_orphaned(host)) {
        station_abandon(station);
        return;
    }
    station_host_lock(host);
    invariant(!host->working, "lockstep_station_close is not called from a callback");
    host->closing = true;
    descriptor_ring(&host->descriptor);
    station_host_unlock(host);
    if (host->threaded)
        pthread_join(host->thread, NULL);
    station_host_say_goodbye(host);
    destroy(host);
}
