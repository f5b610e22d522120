/* The disks of a real node: its data directory alone, or with --mirror two directories behind storage/mirror/mirror.h.
 *
 * The host does what the mirror cannot do through a door. It notices that a directory was removed or replaced, lets go
 * of a disk that has failed so that it can be unmounted, looks for its successor, and tells the log. It also copies the
 * few files that the host itself keeps in the directory (side_files.h). */
#ifndef LOCKSTEP_HOST_REAL_MIRROR_HOST_MIRROR_H
#define LOCKSTEP_HOST_REAL_MIRROR_HOST_MIRROR_H

#include <stddef.h>
#include <stdint.h>

#include "base/buffer.h"

struct real_host;

/* Looks at the options, and changes no file. These three return 0, or a negative error with a sentence. */
int host_disks_check(const struct real_host *host, char *why, size_t why_size);
/* Sets the host's `disk`, `door` and `home`. */
int host_disks_open(struct real_host *host, char *why, size_t why_size);
/* When the node has been made. */
int host_disks_begin(struct real_host *host, char *why, size_t why_size);
/* As real_disk_limit_log. The sides of a mirror share the descriptors. */
void host_disks_limit_logs(struct real_host *host, uint32_t unclaimed);
void host_disks_begin_reads(struct real_host *host);
/* In this order, as real_disk_stop, real_disk_close and real_disk_free. */
void host_disks_stop(struct real_host *host);
void host_disks_close(struct real_host *host);
void host_disks_free(struct real_host *host);

/* Bytes of the smaller file system; 0 if none says. */
uint64_t host_disks_total(const struct real_host *host);
/* The directory whose disk has the least room. */
const char *host_disks_fullest(const struct real_host *host);
/* Since when the oldest durable write is under way, and where; 0: none is. */
int64_t host_disks_awaited_ns(const struct real_host *host, const char **directory);
/* The host has written or removed that file of `home`: the other side follows. */
void host_mirror_share(struct real_host *host, const char *name);

/* A member of LOCKSTEP STATUS behind a comma, and lines of INFO. Without a mirror they print nothing. */
void host_mirror_print_figures(const struct real_host *host, struct buffer *out);
void host_mirror_print_info(void *context, struct buffer *out);

#endif
