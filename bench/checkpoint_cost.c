/* For how long does a checkpoint of the library block a program, compared with a memcpy of the same bytes?
 *
 *     checkpoint_cost DIRECTORY [MEGABYTES [ROUNDS]]
 *
 * The directory must hold no earlier checkpoints of this program. The first round writes everything, and before each
 * later one a hundredth of the blocks changes. Both buffers of the memcpy have been touched before. */
#include <lockstep_checkpoint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static char why[LOCKSTEP_WHY_SIZE];

static double now_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static void require(int holds, const char *sentence)
{
    if (holds)
        return;
    fprintf(stderr, "checkpoint_cost: %s\n", sentence);
    exit(1);
}

int main(int argc, char **argv)
{
    static void *(*volatile copy)(void *, const void *, size_t) = memcpy; /* so that the compiler keeps the copying */
    static unsigned char *data, *other;
    require(argc > 1, "usage: checkpoint_cost DIRECTORY [MEGABYTES [ROUNDS]]");
    size_t size = (argc > 2 ? strtoul(argv[2], NULL, 10) : 1024) << 20;
    int rounds = argc > 3 ? atoi(argv[3]) : 5;
    data = malloc(size);
    other = malloc(size);
    require(data != NULL && other != NULL, "there is not enough memory");
    memset(data, 0xFF, size);
    copy(other, data, size);

    struct lockstep_checkpoints *checkpoints;
    struct lockstep_checkpoints_options options = {sizeof options, .directory = argv[1]};
    require(lockstep_checkpoints_open("cost", &options, &checkpoints, why, sizeof why) == 0, why);
    lockstep_checkpoints_protect(checkpoints, 0, data, size);
    int restored = lockstep_checkpoints_restore(checkpoints, why, sizeof why);
    require(restored == 0, restored < 0 ? why : "the directory has checkpoints already");
    printf("ROUND  MEMCPY ms  BLOCKED ms  RATIO  WRITTEN MiB  IN BACKGROUND ms\n");
    for (int round = 1; round <= rounds; round++) {
        struct lockstep_checkpoints_figures figures = {.size = sizeof figures};
        for (size_t at = 0; at < size; at += 100 * (size_t)LOCKSTEP_CHECKPOINT_BLOCK_BYTES)
            data[at]++;
        double began_ms = now_ms();
        copy(other, data, size);
        double copied_ms = now_ms();
        require(lockstep_checkpoints_take(checkpoints, why, sizeof why) == 0, why);
        double blocked_ms = now_ms() - copied_ms;
        require(lockstep_checkpoints_wait(checkpoints, why, sizeof why) == 0, why);
        lockstep_checkpoints_figures(checkpoints, &figures);
        printf("%5d  %9.1f  %10.1f  %5.2f  %11.1f  %16.0f\n", round, copied_ms - began_ms, blocked_ms,
               blocked_ms / (copied_ms - began_ms), (double)figures.written_bytes / (1 << 20), figures.writing_s * 1e3);
    }
    lockstep_checkpoints_close(checkpoints);
    return 0;
}
