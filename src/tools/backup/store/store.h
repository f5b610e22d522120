/* A series of backups (tools/backup/series.h) in object storage, which the program rclone reaches. Below its PATH:
 *
 *     20270131T140509.250Z-0123456789abcdef.backup/     a file of the series, which is a chain of objects (object.h)
 *         000000/000000000-01a2b3c4d5e6f708.part        a thousand numbers to a folder; number, writer, kind
 *         000000/000000001-01a2b3c4d5e6f708.save
 *     lockstep-writer-01a2b3c4d5e6f708                  a claim
 *     lockstep-first-000001a2b3c4d5e6                   a floor: the files begun before that millisecond are dropped
 *
 * Objects with other names are never read or deleted.
 *
 * The store must show an object whole or not at all, and in every listing that begins after it was written. It needs
 * no locks and no conditional writes. A request may be lost, succeed although it fails, and take effect again or for
 * the first time at any later moment:
 *
 * - A name is only ever written with one content, because it has the writer in it. A name that is deleted is never
 *   needed again.
 * - A writer first makes a claim that is higher than all that it sees. It looks at the claims after it has listed a
 *   file and after each object, and ends if there is a higher one. So a former writer has at most one object under
 *   way, whose number is at most one above the highest that its successor sees. The successor begins with that number.
 *   The last manifest by number, and then by writer, therefore follows every save that has been reported.
 * - A file's first object is no manifest. So a successor sees every file that a late manifest could complete, and goes
 *   on in that file or a later one.
 * - Files are dropped by raising the floor, and only then deleted. What is left of them, or lands in them late, is
 *   not read, and is deleted with the next ones. */
#ifndef LOCKSTEP_CLI_BACKUP_STORE_STORE_H
#define LOCKSTEP_CLI_BACKUP_STORE_STORE_H

#include "tools/backup/series.h"

/* Does that argument begin with "rclone:"? */
bool store_is_named(const char *argument);
/* Of "rclone:REMOTE:PATH", which may also end in the name of one file. They live as long as the process. */
struct backup_paths store_paths_of(const char *argument);

#endif
