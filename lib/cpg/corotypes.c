/* The functions of include/lockstep-cpg/corosync/corotypes.h. */
#include "lockstep-cpg/corosync/corotypes.h"

#include "host/real/clock.h"

const char *cs_strerror(cs_error_t error)
{
#define NAME(code) [code] = #code
    static const char *const names[] = {
        NAME(CS_OK), NAME(CS_ERR_LIBRARY), NAME(CS_ERR_VERSION), NAME(CS_ERR_INIT), NAME(CS_ERR_TIMEOUT),
        NAME(CS_ERR_TRY_AGAIN), NAME(CS_ERR_INVALID_PARAM), NAME(CS_ERR_NO_MEMORY), NAME(CS_ERR_BAD_HANDLE),
        NAME(CS_ERR_BUSY), NAME(CS_ERR_ACCESS), NAME(CS_ERR_NOT_EXIST), NAME(CS_ERR_NAME_TOO_LONG), NAME(CS_ERR_EXIST),
        NAME(CS_ERR_NO_SPACE), NAME(CS_ERR_INTERRUPT), NAME(CS_ERR_NAME_NOT_FOUND), NAME(CS_ERR_NO_RESOURCES),
        NAME(CS_ERR_NOT_SUPPORTED), NAME(CS_ERR_BAD_OPERATION), NAME(CS_ERR_FAILED_OPERATION),
        NAME(CS_ERR_MESSAGE_ERROR), NAME(CS_ERR_QUEUE_FULL), NAME(CS_ERR_QUEUE_NOT_AVAILABLE), NAME(CS_ERR_BAD_FLAGS),
        NAME(CS_ERR_TOO_BIG), NAME(CS_ERR_NO_SECTIONS), NAME(CS_ERR_CONTEXT_NOT_FOUND), NAME(CS_ERR_TOO_MANY_GROUPS),
        NAME(CS_ERR_SECURITY),
    };
#undef NAME
    return (size_t)error < sizeof names / sizeof *names && names[error] != NULL ? names[error] : "another error";
}

/* `codes` is indexed by errno, and has 0 where no code fits. */
static cs_error_t code_of(int result, const cs_error_t *codes, int count)
{
    return result < 0 && result > -count && codes[-result] != 0 ? codes[-result] : CS_ERR_LIBRARY;
}

cs_error_t qb_to_cs_error(int result)
{
    static const cs_error_t codes[] = {
        [E2BIG] = CS_ERR_TOO_BIG,          [EACCES] = CS_ERR_ACCESS,         [EAGAIN] = CS_ERR_TRY_AGAIN,
        [EBADE] = CS_ERR_FAILED_OPERATION, [EBADF] = CS_ERR_BAD_HANDLE,      [EBADMSG] = CS_ERR_MESSAGE_ERROR,
        [EBUSY] = CS_ERR_BUSY,             [EEXIST] = CS_ERR_EXIST,          [EINTR] = CS_ERR_INTERRUPT,
        [EINVAL] = CS_ERR_INVALID_PARAM,   [EMSGSIZE] = CS_ERR_TOO_BIG,      [ENOBUFS] = CS_ERR_TRY_AGAIN,
        [ENODEV] = CS_ERR_NOT_EXIST,       [ENOENT] = CS_ERR_NOT_EXIST,      [ENOMEM] = CS_ERR_NO_MEMORY,
        [ENOMSG] = CS_ERR_TRY_AGAIN,       [ENOSPC] = CS_ERR_NO_SPACE,       [ENOSYS] = CS_ERR_NOT_SUPPORTED,
        [ENOTSUP] = CS_ERR_NOT_SUPPORTED,  [EOVERFLOW] = CS_ERR_NAME_TOO_LONG, [ETIME] = CS_ERR_TIMEOUT,
        [ETIMEDOUT] = CS_ERR_TRY_AGAIN,
    };
    return result >= 0 ? CS_OK : code_of(result, codes, sizeof codes / sizeof *codes);
}

cs_error_t hdb_error_to_cs(int result)
{
    static const cs_error_t codes[] = {[EACCES] = CS_ERR_ACCESS,
                                       [EBADF] = CS_ERR_BAD_HANDLE,
                                       [EMFILE] = CS_ERR_NO_RESOURCES,
                                       [ENOMEM] = CS_ERR_NO_MEMORY};
    return result == 0 ? CS_OK : code_of(result, codes, sizeof codes / sizeof *codes);
}

uint64_t cs_timestamp_get(void)
{
    return (uint64_t)clock_monotone_ns();
}
