/* The ways out of an import that has not finished (import.h). */
#include "tools/moving/import.h"

/* Without the mark, the keys may be an application's. */
void import_abandon(struct remote *remote)
{
    struct batch batch;
    batch_open(&batch, remote);
    if (batch.number == 0 && remote_count_all(remote) > 0)
        moving_fail("the cluster lacks the key " BATCH_MARK ", so its keys may not be those of an import, and nothing "
                    "was deleted; if `lockstep status` reports an import, end it with --accept");
    if (batch.number != 0)
        batch_flush(&batch);
    batch_close(&batch);
    moving_say("done: the cluster is ready; keys: %" PRId64, remote_count_all(remote));
}

void import_accept(struct remote *remote)
{
    struct batch batch;
    batch_open(&batch, remote);
    bool had_mark = batch.number != 0;
    batch_close(&batch);
    if (had_mark)
        moving_say("warning: keys may be missing or stale; if release 1.0 imported them, they expire 500 years late");
    moving_say("done: the cluster is ready; keys, with those that expire now: %" PRId64, remote_count_all(remote));
}
