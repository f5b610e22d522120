/* The first process in a check's sandbox (grade.h). It gives up its rights, and then runs the check itself. */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lab/cli/cli.h"
#include "lab/cli/grade/grade.h"

#if defined __x86_64__
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined __aarch64__
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

/* Namespaces leave a few doors open: memory that belongs to no process and so is not measured, the user's keys in the
 * kernel, and sockets to the host of a virtual machine, which io_uring can make too. */
static bool close_doors(void)
{
#ifdef ARCHITECTURE
#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define REFUSE BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS)
#define REFUSE_IF(test, value) BPF_JUMP(BPF_JMP | (test) | BPF_K, value, 0, 1), REFUSE
    enum { OTHER_ABI = 0x40000000 };
    struct sock_filter rules[] = {
        LOAD(arch),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0),
        REFUSE,
        LOAD(nr),
        REFUSE_IF(BPF_JGE, OTHER_ABI),
        REFUSE_IF(BPF_JEQ, SYS_memfd_create),
        REFUSE_IF(BPF_JEQ, SYS_shmget),
        REFUSE_IF(BPF_JEQ, SYS_msgget),
        REFUSE_IF(BPF_JEQ, SYS_mount),
        REFUSE_IF(BPF_JEQ, SYS_fsopen),
        REFUSE_IF(BPF_JEQ, SYS_keyctl),
        REFUSE_IF(BPF_JEQ, SYS_add_key),
        REFUSE_IF(BPF_JEQ, SYS_request_key),
        REFUSE_IF(BPF_JEQ, SYS_io_uring_setup),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 3),
        LOAD(args[0]),
        REFUSE_IF(BPF_JEQ, AF_VSOCK),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog filter = {sizeof rules / sizeof rules[0], rules};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) == 0;
#else
    return true;
#endif
}

/* The root of a container may have no other id, but then the kernel limits it like any user. */
static bool become(uid_t user)
{
    if (geteuid() != 0)
        return true;
    if (setgid(user) != 0)
        return errno == EINVAL;
    return setgroups(0, nullptr) == 0 && setuid(user) == 0;
}

static void lower_limit(int resource, rlim_t most)
{
    struct rlimit limit;
    if (getrlimit(resource, &limit) == 0 && limit.rlim_max > most)
        (void)setrlimit(resource, &(struct rlimit){most, most});
}

/* If the machine runs out of memory between two measurements, the kernel shall take a check's. */
static void offer_to_be_killed(void)
{
    FILE *score = fopen("/proc/self/oom_score_adj", "w");
    if (score == nullptr)
        return;
    fputs("1000", score);
    fclose(score);
}

int grade_inside(const struct subcommand *command, int argc, char **argv)
{
    struct grade_orders orders;
    if (recv(GRADE_SOCKET, &orders, sizeof orders, MSG_DONTWAIT) != sizeof orders) {
        fputs("lockstep-lab: only `lockstep grade` starts this\n", stderr);
        return CLI_USAGE;
    }
    offer_to_be_killed();
    bool confined = become(orders.user);
    lower_limit(RLIMIT_NPROC, GRADE_THREADS_MAX);
    lower_limit(RLIMIT_CORE, 0);
    bool inspectable = orders.inspectable && command != &cli_sim_program;
    if (!confined || !close_doors() || prctl(PR_SET_DUMPABLE, inspectable) != 0 ||
        fcntl(GRADE_SOCKET, F_SETFD, FD_CLOEXEC) != 0 || write(GRADE_SOCKET, "", 1) != 1) {
        fprintf(stderr, "lockstep grade: cannot give up the rights of a check: %s\n", strerror(errno));
        return CLI_FAILED;
    }
    setvbuf(stdout, nullptr, _IOLBF, 0); /* what a check has printed before it is stopped must not be lost */
    int status = subcommand_run(command, argc, argv);
    return status != CLI_OK || write(GRADE_SOCKET, orders.secret, sizeof orders.secret) > 0 ? status : CLI_FAILED;
}
