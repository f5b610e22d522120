/* The buffers that libcpg offers for sending without a copy to its daemon. There is no daemon here, so they are
 * ordinary memory. */
#include <stdlib.h>

#include "lib/cpg/cpg_inbox.h"

cs_error_t cpg_zcb_alloc(cpg_handle_t handle, size_t size, void **buffer)
{
    if (buffer == NULL)
        return CS_ERR_INVALID_PARAM;
    *buffer = NULL;
    if (cpg_inbox_owner(handle) == NULL)
        return CS_ERR_BAD_HANDLE;
    *buffer = calloc(1, size > 0 ? size : 1);
    return *buffer != NULL ? CS_OK : CS_ERR_NO_MEMORY;
}

cs_error_t cpg_zcb_free(cpg_handle_t handle, void *buffer)
{
    (void)handle;
    free(buffer);
    return CS_OK;
}

cs_error_t cpg_zcb_mcast_joined(cpg_handle_t handle, cpg_guarantee_t guarantee, void *message, size_t size)
{
    return cpg_mcast_joined(handle, guarantee, &(struct iovec){message, size}, 1);
}
