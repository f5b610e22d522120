/* Descriptors for the next process (parcel.h). A socket's name is the number of its inode. */
#define _GNU_SOURCE /* memfd_create, F_GET_SEALS */
#include "host/real/parcel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "host/real/activation.h"

/* They tell the state from any other file that a process may be started with, which must not be emptied. */
enum { STATE_SEALS = F_SEAL_GROW | F_SEAL_SEAL };

static bool listens(int fd)
{
    int yes = 0;
    return getsockopt(fd, SOL_SOCKET, SO_ACCEPTCONN, &yes, &(socklen_t){sizeof yes}) == 0 && yes != 0;
}

static bool is_state(int fd)
{
    int seals = fcntl(fd, F_GET_SEALS);
    return seals >= 0 && (seals & STATE_SEALS) == STATE_SEALS;
}

static bool make_room(struct parcel *parcel)
{
    if (parcel->count < parcel->capacity)
        return true;
    size_t capacity = 2 * parcel->capacity + 64;
    struct parcel_item *items = realloc(parcel->items, capacity * sizeof *items);
    if (items != NULL)
        *parcel = (struct parcel){items, parcel->count, capacity};
    return items != NULL;
}

uint64_t parcel_add(struct parcel *parcel, int fd)
{
    struct stat status;
    if (fstat(fd, &status) != 0 || !(S_ISSOCK(status.st_mode) || is_state(fd)) || !make_room(parcel)) {
        close(fd);
        return 0;
    }
    struct parcel_item *item = &parcel->items[parcel->count++];
    *item = (struct parcel_item){PARCEL_STATE, status.st_ino, fd};
    if (S_ISSOCK(status.st_mode))
        item->kind = listens(fd) ? PARCEL_LISTENER : PARCEL_CONNECTION;
    return item->name;
}

bool parcel_add_state(struct parcel *parcel, struct span state)
{
    int fd = memfd_create("lockstep-clients", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (fd < 0)
        return false;
    for (ssize_t size; state.size > 0 && (size = write(fd, state.data, state.size)) > 0;)
        state = span_of(state.data + size, state.size - (size_t)size);
    if (state.size == 0)
        (void)fcntl(fd, F_ADD_SEALS, STATE_SEALS);
    return parcel_add(parcel, fd) != 0;
}

static int compare(const void *one, const void *other)
{
    const struct parcel_item *a = one, *b = other;
    return a->kind != b->kind ? (int)a->kind - (int)b->kind : (a->name > b->name) - (a->name < b->name);
}

void parcel_sort(struct parcel *parcel)
{
    if (parcel->count > 0)
        qsort(parcel->items, parcel->count, sizeof *parcel->items, compare);
}

size_t parcel_connection_count(const struct parcel *parcel)
{
    size_t count = 0;
    for (size_t i = 0; i < parcel->count; i++)
        count += parcel->items[i].kind == PARCEL_CONNECTION && parcel->items[i].fd >= 0;
    return count;
}

union control {
    size_t alignment;
    char bytes[CMSG_SPACE(PARCEL_BATCH * sizeof(int))];
};

bool parcel_send(const struct parcel *parcel, size_t first, int fd, char byte)
{
    size_t count = parcel->count - first < PARCEL_BATCH ? parcel->count - first : PARCEL_BATCH;
    union control control = {.bytes = {0}};
    struct cmsghdr head = {.cmsg_len = CMSG_LEN(count * sizeof fd), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(control.bytes, &head, sizeof head);
    for (size_t i = 0; i < count; i++)
        memcpy(control.bytes + CMSG_LEN(i * sizeof fd), &parcel->items[first + i].fd, sizeof fd);
    struct msghdr message = {.msg_iov = &(struct iovec){&byte, 1},
                             .msg_iovlen = 1,
                             .msg_control = control.bytes,
                             .msg_controllen = CMSG_SPACE(count * sizeof fd)};
    return sendmsg(fd, &message, MSG_NOSIGNAL) == 1;
}

ssize_t parcel_receive(struct parcel *parcel, int fd, void *out, size_t size, int flags)
{
    union control control = {.bytes = {0}};
    struct msghdr message = {.msg_iov = &(struct iovec){out, size},
                             .msg_iovlen = 1,
                             .msg_control = control.bytes,
                             .msg_controllen = parcel != NULL ? sizeof control.bytes : 0};
    ssize_t got = recvmsg(fd, &message, flags | MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    struct cmsghdr head;
    memcpy(&head, control.bytes, sizeof head);
    for (size_t at = CMSG_LEN(0); head.cmsg_type == SCM_RIGHTS && at < head.cmsg_len; at += sizeof fd) {
        int received;
        memcpy(&received, control.bytes + at, sizeof received);
        (void)parcel_add(parcel, received);
    }
    if ((message.msg_flags & MSG_CTRUNC) == 0)
        return got;
    errno = EMFILE;
    return -1;
}

int parcel_port(const struct parcel *parcel, const struct socket_address *address,
                int (*open_port)(const struct socket_address *address))
{
    int activated, rival = -1; /* which has the port at another address, such as 0.0.0.0 */
    if (activation_take(address, SOCK_STREAM, &activated))
        return activated;
    for (size_t i = 0; parcel != NULL && i < parcel->count; i++) {
        int fd = parcel->items[i].fd;
        struct socket_address there = {.size = sizeof there.storage};
        if (parcel->items[i].kind != PARCEL_LISTENER || !listens(fd) ||
            getsockname(fd, (struct sockaddr *)&there.storage, &there.size) != 0)
            continue;
        if (there.size == address->size && memcmp(&there.storage, &address->storage, there.size) == 0)
            return fcntl(fd, F_DUPFD_CLOEXEC, 0);
        if (socket_address_port(&there) == socket_address_port(address))
            rival = fd;
    }
    int fd = open_port(address);
    /* Closing would not free the port: others hold that socket too. A superserver's is not ours to end. */
    if (fd < 0 && errno == EADDRINUSE && rival >= 0 && !activation_blocks(address, SOCK_STREAM) &&
        shutdown(rival, SHUT_RDWR) == 0)
        fd = open_port(address);
    return fd;
}

static uint8_t *read_whole(int fd, size_t *size)
{
    struct stat status;
    uint8_t *bytes = fstat(fd, &status) == 0 && status.st_size > 0 ? malloc((size_t)status.st_size) : NULL;
    *size = 0;
    for (ssize_t got;
         bytes != NULL && (got = pread(fd, bytes + *size, (size_t)status.st_size - *size, (off_t)*size)) > 0;)
        *size += (size_t)got;
    return bytes;
}

uint8_t *parcel_spend(struct parcel *parcel, size_t *size)
{
    uint8_t *state = NULL;
    bool spent = true;
    parcel_sort(parcel);
    for (size_t i = 0; i < parcel->count && parcel->items[i].kind == PARCEL_STATE; i++) {
        if (state == NULL)
            state = read_whole(parcel->items[i].fd, size);
        spent &= ftruncate(parcel->items[i].fd, 0) == 0;
    }
    if (spent)
        return state;
    free(state);
    return NULL;
}

int parcel_take(struct parcel *parcel, uint64_t name)
{
    const struct parcel_item wanted = {PARCEL_CONNECTION, name, -1};
    struct parcel_item *item = bsearch(&wanted, parcel->items, parcel->count, sizeof wanted, compare);
    if (item == NULL)
        return -1;
    int fd = item->fd;
    item->fd = -1;
    return fd;
}

void parcel_close(struct parcel *parcel)
{
    for (size_t i = 0; i < parcel->count; i++)
        if (parcel->items[i].fd >= 0)
            close(parcel->items[i].fd);
    free(parcel->items);
    *parcel = (struct parcel){0};
}
