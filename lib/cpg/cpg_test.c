/* The calls of libcpg, in a process that is alone. */
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lockstep-cpg/corosync/cpg.h"

#include <cmocka.h>

#include "base/address_space.h"
#include "base/crc32c.h"
#include "lib/cpg/cpg_inbox.h"
#include "host/real/port_testing.h"
#include "host/real/thread.h"

static struct cpg_name name = {6, "GROUP"}, shorter = {5, "GROUP"};
static struct {
    size_t messages, members, left, joined, rings;
    struct cpg_address who;
    char text[16];
    size_t size;
    uint32_t crc;
    bool finalizes;
} seen;

static void on_deliver(cpg_handle_t handle, const struct cpg_name *group, uint32_t node, uint32_t pid, void *message,
                       size_t size)
{
    (void)group;
    seen.messages++;
    seen.size = size;
    seen.crc = crc32c(0, message, size);
    seen.who = (struct cpg_address){node, pid, 0};
    memcpy(seen.text, message, size < sizeof seen.text ? size : sizeof seen.text);
    if (seen.finalizes)
        cpg_finalize(handle);
}

static void on_view(cpg_handle_t handle, const struct cpg_name *group, const struct cpg_address *members, size_t count,
                    const struct cpg_address *left, size_t left_count, const struct cpg_address *joined,
                    size_t joined_count)
{
    (void)handle, (void)group, (void)members;
    seen.members = count;
    seen.left += left_count;
    seen.joined += joined_count;
    seen.who = left_count > 0 ? left[0] : joined[0];
}

static void on_ring(cpg_handle_t handle, struct cpg_ring_id ring, uint32_t count, const uint32_t *nodes)
{
    (void)handle;
    seen.rings += count == 1 && nodes[0] == 7 && ring.nodeid == 7;
}

static cpg_handle_t joined(struct cpg_name *group)
{
    cpg_handle_t handle;
    cpg_model_v1_data_t data = {CPG_MODEL_V1, on_deliver, on_view, on_ring, CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF};
    memset(&seen, 0, sizeof seen);
    setenv("LOCKSTEP_CPG_ID", "7", 1);
    assert_int_equal(cpg_model_initialize(&handle, CPG_MODEL_V1, (cpg_model_data_t *)&data, &seen), CS_OK);
    assert_int_equal(cpg_join(handle, group), CS_OK);
    while (seen.members == 0 || seen.rings == 0)
        assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_ONE), CS_OK);
    return handle;
}

static void assert_is_this_process(struct cpg_address who, cpg_reason_t reason)
{
    assert_true(who.nodeid == 7 && who.pid == (uint32_t)getpid() && who.reason == reason);
}

/* It runs first, since a process says that once. */
static void a_process_without_peers_says_that_it_is_alone(void **state)
{
    (void)state;
    FILE *log = tmpfile();
    int before = dup(STDERR_FILENO);
    dup2(fileno(log), STDERR_FILENO);
    cpg_handle_t handle;
    for (int i = 0; i < 2; i++)
        assert_true(cpg_initialize(&handle, NULL) == CS_OK && cpg_finalize(handle) == CS_OK);
    dup2(before, STDERR_FILENO);
    close(before);
    rewind(log);
    char line[512];
    assert_non_null(fgets(line, sizeof line, log));
    assert_non_null(strstr(line, "is alone in its cpg groups, because LOCKSTEP_CPG_PEERS is not set"));
    assert_null(fgets(line, sizeof line, log));
    fclose(log);
}

static void a_member_joins_multicasts_and_leaves(void **state)
{
    (void)state;
    cpg_handle_t handle = joined(&name);
    assert_is_this_process(seen.who, CPG_REASON_JOIN);
    struct cpg_address members[CPG_MEMBERS_MAX];
    int count;
    assert_true(cpg_membership_get(handle, &name, members, &count) == CS_OK && count == 1);
    assert_true(cpg_membership_get(handle, &shorter, members, &count) == CS_OK && count == 0);
    struct pollfd watched = {.events = POLLIN};
    assert_int_equal(cpg_fd_get(handle, &watched.fd), CS_OK);
    assert_int_equal(poll(&watched, 1, 0), 0);
    assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_ONE_NONBLOCKING), CS_ERR_TRY_AGAIN);

    char first[] = "one ", second[] = "message";
    assert_int_equal(cpg_mcast_joined(handle, CPG_TYPE_SAFE, (struct iovec[]){{first, 4}, {second, 8}}, 2), CS_OK);
    assert_int_equal(poll(&watched, 1, -1), 1);
    assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_ALL), CS_OK);
    assert_string_equal(seen.text, "one message");
    assert_is_this_process(seen.who, CPG_REASON_UNDEFINED);
    assert_int_equal(poll(&watched, 1, 0), 0);

    assert_int_equal(cpg_leave(handle, &shorter), CS_ERR_NOT_EXIST);
    assert_int_equal(cpg_leave(handle, &name), CS_OK);
    assert_int_equal(cpg_mcast_joined(handle, CPG_TYPE_AGREED, NULL, 0), CS_ERR_NOT_EXIST);
    assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_ONE), CS_OK);
    assert_true(seen.members == 0 && seen.left == 1 && seen.joined == 1 && seen.rings == 1);
    assert_is_this_process(seen.who, CPG_REASON_LEAVE);
    assert_int_equal(cpg_finalize(handle), CS_OK);
}

/* A program may wait for its own process among those who have left. */
static void who_leaves_before_its_first_view_is_named(void **state)
{
    (void)state;
    cpg_handle_t handle;
    memset(&seen, 0, sizeof seen);
    setenv("LOCKSTEP_CPG_ID", "7", 1);
    assert_int_equal(cpg_initialize(&handle, &(cpg_callbacks_t){on_deliver, on_view}), CS_OK);
    assert_true(cpg_join(handle, &name) == CS_OK && cpg_leave(handle, &name) == CS_OK);
    while (seen.left == 0)
        assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_ONE), CS_OK);
    assert_is_this_process(seen.who, CPG_REASON_LEAVE);
    assert_int_equal(cpg_finalize(handle), CS_OK);
}

static void mistakes_get_their_errors(void **state)
{
    (void)state;
    cpg_handle_t handle = joined(&name), other;
    assert_int_equal(cpg_initialize(&other, NULL), CS_OK);
    assert_int_equal(cpg_join(handle, &shorter), CS_ERR_EXIST);
    assert_int_equal(cpg_join(other, &name), CS_ERR_EXIST);
    assert_int_equal(cpg_join(other, &(struct cpg_name){.length = CPG_MAX_NAME_LENGTH + 1}), CS_ERR_NAME_TOO_LONG);
    uint32_t most;
    assert_true(cpg_max_atomic_msgsize_get(handle, &most) == CS_OK && most == 16 << 20);
    assert_int_equal(cpg_zcb_mcast_joined(handle, CPG_TYPE_AGREED, &most, (64 << 20) + 1), CS_ERR_TOO_BIG);
    assert_int_equal(cpg_zcb_mcast_joined(handle, CPG_TYPE_AGREED, NULL, 1), CS_ERR_INVALID_PARAM);
    assert_int_equal(cpg_finalize(other), CS_OK);
    cpg_handle_t successor = joined(&shorter);
    void *context;
    assert_true(cpg_context_get(successor, &context) == CS_OK && context == &seen);
    assert_int_equal(cpg_dispatch(other, CS_DISPATCH_ALL), CS_ERR_BAD_HANDLE);
    assert_string_equal(cs_strerror(cpg_finalize(other)), "CS_ERR_BAD_HANDLE");
    assert_true(cpg_finalize(successor) == CS_OK && cpg_finalize(handle) == CS_OK);
    setenv("LOCKSTEP_CPG_ID", "seven", 1);
    assert_int_equal(cpg_initialize(&other, NULL), CS_ERR_LIBRARY);
}

static void a_buffer_of_17_mib_is_delivered_whole(void **state)
{
    (void)state;
    enum { SIZE = 17 << 20 };
    cpg_handle_t handle = joined(&name);
    void *buffer, *none;
    assert_int_equal(cpg_zcb_alloc(handle, SIZE, &buffer), CS_OK);
    uint32_t *words = buffer;
    for (uint32_t at = 0; at < SIZE / sizeof *words; at += 251) {
        assert_int_equal(words[at], 0);
        words[at] = at;
    }
    assert_int_equal(cpg_zcb_mcast_joined(handle, CPG_TYPE_AGREED, buffer, SIZE), CS_OK);
    assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_ONE), CS_OK);
    assert_true(seen.size == SIZE && seen.crc == crc32c(0, buffer, SIZE));
    assert_int_equal(cpg_finalize(handle), CS_OK);
    assert_int_equal(cpg_zcb_alloc(handle, 1, &none), CS_ERR_BAD_HANDLE);
    assert_int_equal(cpg_zcb_free(handle, buffer), CS_OK);
}

static void expect_entry(cpg_iteration_handle_t iteration, const struct cpg_name *group, bool with_member)
{
    struct cpg_iteration_description_t entry;
    assert_int_equal(cpg_iteration_next(iteration, &entry), CS_OK);
    assert_memory_equal(&entry.group, group, sizeof *group);
    assert_true(entry.nodeid == (with_member ? 7 : 0) && entry.pid == (with_member ? (uint32_t)getpid() : 0));
}

static void iterations_list_groups_and_members(void **state)
{
    (void)state;
    cpg_handle_t handle = joined(&name), other = joined(&shorter);
    cpg_iteration_handle_t names, one, all;
    struct cpg_iteration_description_t entry;
    assert_int_equal(cpg_iteration_initialize(handle, CPG_ITERATION_ONE_GROUP, NULL, &one), CS_ERR_INVALID_PARAM);
    assert_int_equal(cpg_iteration_initialize(handle, CPG_ITERATION_ONE_GROUP, &shorter, &one), CS_OK);
    assert_int_equal(cpg_iteration_initialize(handle, CPG_ITERATION_NAME_ONLY, NULL, &names), CS_OK);
    assert_int_equal(cpg_iteration_initialize(other, CPG_ITERATION_ALL, NULL, &all), CS_OK);
    expect_entry(one, &shorter, true);
    assert_int_equal(cpg_iteration_next(one, &entry), CS_ERR_NO_SECTIONS);
    expect_entry(all, &name, true);
    expect_entry(all, &shorter, true);
    assert_int_equal(cpg_finalize(other), CS_OK);
    assert_int_equal(cpg_iteration_next(all, &entry), CS_ERR_BAD_HANDLE);
    expect_entry(names, &name, false);
    expect_entry(names, &shorter, false);
    assert_int_equal(cpg_iteration_finalize(names), CS_OK);
    assert_int_equal(cpg_iteration_finalize(names), CS_ERR_BAD_HANDLE);
    assert_int_equal(cpg_finalize(handle), CS_OK);
}

static void every_code_has_a_name(void **state)
{
    (void)state;
    for (int code = 0; code <= CS_ERR_SECURITY + 1; code++) {
        bool exists = (code >= CS_OK && code <= CS_ERR_TOO_MANY_GROUPS && code != 29) || code == CS_ERR_SECURITY;
        assert_int_equal(strncmp(cs_strerror((cs_error_t)code), "CS_", 3) == 0, exists);
    }
    assert_true(qb_to_cs_error(5) == CS_OK && qb_to_cs_error(-EAGAIN) == CS_ERR_TRY_AGAIN);
    assert_true(qb_to_cs_error(-EPERM) == CS_ERR_LIBRARY && qb_to_cs_error(INT32_MIN) == CS_ERR_LIBRARY);
    assert_true(hdb_error_to_cs(5) == CS_ERR_LIBRARY && hdb_error_to_cs(-EMFILE) == CS_ERR_NO_RESOURCES);
}

static void *dispatch_for_ever(void *handle)
{
    return cpg_dispatch(*(cpg_handle_t *)handle, CS_DISPATCH_BLOCKING) == CS_OK ? handle : NULL;
}

static void finalizing_in_a_callback_ends_a_blocking_dispatch(void **state)
{
    (void)state;
    cpg_handle_t handle = joined(&name);
    seen.finalizes = true;
    pthread_t thread;
    void *result;
    assert_true(thread_start_deaf(&thread, dispatch_for_ever, &handle));
    assert_int_equal(cpg_mcast_joined(handle, CPG_TYPE_AGREED, NULL, 0), CS_OK);
    pthread_join(thread, &result);
    assert_true(result != NULL && seen.messages == 1);
}

static void a_handle_that_is_never_dispatched_is_given_up(void **state)
{
    (void)state;
    enum { SIZE = 4 << 20 };
    cpg_handle_t handle = joined(&name);
    struct iovec message = {calloc(1, SIZE), SIZE};
    cs_error_t result;
    while ((result = cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1)) != CS_ERR_LIBRARY)
        assert_true(result == CS_OK || (result == CS_ERR_TRY_AGAIN && usleep(1000) == 0));
    assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_BLOCKING), CS_ERR_LIBRARY);
    assert_in_range(seen.messages, CPG_INBOX_BYTES_MAX / SIZE, CPG_INBOX_BYTES_MAX / SIZE + 2);
    assert_int_equal(cpg_finalize(handle), CS_OK);
    free(message.iov_base);
}

/* The station listens on a port, which parent and child cannot both have. The other station never runs. */
static cpg_handle_t joined_with_port(void)
{
    char peers[64];
    snprintf(peers, sizeof peers, "7=127.0.0.1:%d,8=127.0.0.1:%d", free_port(), free_port());
    setenv("LOCKSTEP_CPG_PEERS", peers, 1);
    return joined(&name);
}

static void expect_success_of(pid_t child)
{
    int status = -1;
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    unsetenv("LOCKSTEP_CPG_PEERS");
}

/* As a daemon's loop does, it calls nothing before its descriptor is readable. */
static bool dispatch_until(cpg_handle_t handle, int fd, const size_t *count, size_t wanted)
{
    while (*count < wanted)
        if (poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 60000) != 1 ||
            cpg_dispatch(handle, CS_DISPATCH_ALL) != CS_OK)
            return false;
    return true;
}

static void a_child_goes_on_with_the_handle_when_its_parent_lets_go(void **state)
{
    (void)state;
    int fd;
    cpg_handle_t handle = joined_with_port();
    assert_int_equal(cpg_fd_get(handle, &fd), CS_OK);
    pid_t child = fork();
    if (child == 0) {
        bool good = dispatch_until(handle, fd, &seen.joined, 2) && seen.left == 1 &&
                    cpg_mcast_joined(handle, CPG_TYPE_AGREED, &(struct iovec){&fd, sizeof fd}, 1) == CS_OK &&
                    dispatch_until(handle, fd, &seen.messages, 1) && seen.who.pid == (uint32_t)getpid();
        _exit(!good || cpg_finalize(handle) != CS_OK);
    }
    assert_int_equal(cpg_finalize(handle), CS_OK);
    expect_success_of(child);
}

static void a_child_is_refused_while_its_parent_goes_on(void **state)
{
    (void)state;
    int fd;
    cpg_handle_t handle = joined_with_port();
    struct iovec message = {&fd, sizeof fd};
    assert_int_equal(cpg_fd_get(handle, &fd), CS_OK);
    pid_t child = fork();
    if (child == 0)
        _exit(cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1) != CS_ERR_LIBRARY ||
              cpg_dispatch(handle, CS_DISPATCH_BLOCKING) != CS_ERR_LIBRARY || cpg_finalize(handle) != CS_OK);
    expect_success_of(child);
    assert_int_equal(cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1), CS_OK);
    assert_true(dispatch_until(handle, fd, &seen.messages, 1));
    assert_int_equal(seen.left, 0);
    assert_int_equal(cpg_finalize(handle), CS_OK);
}

static bool has_succeeded(pid_t child)
{
    int status = -1;
    return waitpid(child, &status, 0) == child && status == 0;
}

/* The wrong id makes the child fail at once, as it does after a wait when its parent keeps the port. */
static void a_child_that_was_refused_may_fork_again(void **state)
{
    (void)state;
    cpg_handle_t handle = joined(&name);
    pid_t child = fork();
    if (child == 0) {
        signal(SIGSEGV, SIG_DFL); /* or cmocka would go on with its tests in this process */
        setenv("LOCKSTEP_CPG_ID", "seven", 1);
        if (cpg_dispatch(handle, CS_DISPATCH_ALL) != CS_ERR_LIBRARY)
            _exit(1);
        pid_t grandchild = fork();
        _exit(grandchild == 0 ? cpg_dispatch(handle, CS_DISPATCH_ALL) != CS_ERR_LIBRARY : !has_succeeded(grandchild));
    }
    assert_int_equal(cpg_finalize(handle), CS_OK);
    expect_success_of(child);
}

static bool a_new_handle_is_quiet(void)
{
    cpg_handle_t handle;
    struct pollfd watched = {.events = POLLIN};
    return cpg_initialize(&handle, NULL) == CS_OK && cpg_fd_get(handle, &watched.fd) == CS_OK &&
           poll(&watched, 1, 0) == 0;
}

/* CS_DISPATCH_ONE would block behind a descriptor that is readable without an event. */
static void a_child_that_begins_anew_has_a_quiet_descriptor(void **state)
{
    (void)state;
    cpg_handle_t handle = joined(&name);
    pid_t child = fork();
    if (child == 0)
        _exit(cpg_finalize(handle) != CS_OK || !a_new_handle_is_quiet());
    assert_int_equal(cpg_finalize(handle), CS_OK);
    expect_success_of(child);
    if ((child = fork()) == 0)
        _exit(!a_new_handle_is_quiet());
    expect_success_of(child);
}

/* Under a limit of the address space its station gets 48 MiB, and then runs out of them. */
static cpg_handle_t joined_and_failed(void)
{
    enum { LEFT = 192 << 20, SIZE = 64 << 20 };
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_AS, &before), 0);
    struct rlimit limit = {before.rlim_max - 1, before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_AS, &limit), 0);
    limit.rlim_cur -= address_space_left() - LEFT;
    assert_int_equal(setrlimit(RLIMIT_AS, &limit), 0);
    cpg_handle_t handle = joined(&name);
    assert_int_equal(setrlimit(RLIMIT_AS, &before), 0);
    struct iovec message = {calloc(1, SIZE), SIZE};
    assert_int_equal(cpg_mcast_joined(handle, CPG_TYPE_AGREED, &message, 1), CS_ERR_LIBRARY);
    free(message.iov_base);
    assert_int_equal(cpg_dispatch(handle, CS_DISPATCH_BLOCKING), CS_ERR_LIBRARY);
    return handle;
}

static void a_station_that_has_failed_gives_no_handle(void **state)
{
    (void)state;
    cpg_handle_t handle = joined_and_failed(), other;
    assert_int_equal(cpg_initialize(&other, NULL), CS_ERR_LIBRARY);
    pid_t child = fork();
    if (child == 0) /* it gets a new station, but nobody would dispatch the old handle if that joined again */
        _exit(cpg_mcast_joined(handle, CPG_TYPE_AGREED, NULL, 0) != CS_ERR_LIBRARY);
    expect_success_of(child);
    assert_int_equal(cpg_finalize(handle), CS_OK);
    assert_int_equal(cpg_finalize(joined(&name)), CS_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_process_without_peers_says_that_it_is_alone),
        cmocka_unit_test(a_member_joins_multicasts_and_leaves),
        cmocka_unit_test(who_leaves_before_its_first_view_is_named),
        cmocka_unit_test(mistakes_get_their_errors),
        cmocka_unit_test(a_buffer_of_17_mib_is_delivered_whole),
        cmocka_unit_test(iterations_list_groups_and_members),
        cmocka_unit_test(every_code_has_a_name),
        cmocka_unit_test(finalizing_in_a_callback_ends_a_blocking_dispatch),
        cmocka_unit_test(a_handle_that_is_never_dispatched_is_given_up),
        cmocka_unit_test(a_child_goes_on_with_the_handle_when_its_parent_lets_go),
        cmocka_unit_test(a_child_is_refused_while_its_parent_goes_on),
        cmocka_unit_test(a_child_that_was_refused_may_fork_again),
        cmocka_unit_test(a_child_that_begins_anew_has_a_quiet_descriptor),
        cmocka_unit_test(a_station_that_has_failed_gives_no_handle),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
