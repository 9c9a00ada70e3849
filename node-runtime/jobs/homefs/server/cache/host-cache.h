/*
 * What the host has cached of one node, as far as the server can know. See "The rule" in docs/internals/files.md.
 *
 * Any module may read `node->cache`, which is const. To change it, a module reports what has happened by calling one of
 * the cache_on_ functions. They only keep the record: none sends a frame, touches a file or changes another node.
 * names.h does the same for the names that the host has cached.
 *
 * The record has four parts. The arrows below are the functions, without their prefix.
 *
 * Attributes (`stamp`, `is_outdated`). An invalidation can be lost, so only an open or a lock ends "outdated".
 *   none       -- described --------------------------------------------------> current
 *   current    -- home_change, or described with another stamp ---------------> outdated
 *   current    -- watch_lost, within TIMESTAMP_STEP_S of a change ------------> outdated
 *   current    -- other_rule with contents, or a change of a system file -----> outdated
 *   outdated   -- refreshed --------------------------------------------------> current
 *
 * Size (`host_size`). An open or a lock sends a FRAME_RESIZE unless the size is known and equals that at home.
 *   unknown    -- first described, resized, or emptied by the only handle ----> known
 *   known      -- write beyond the end ---------------------------------------> known, and larger
 *   known      -- described with another size, resize_sent, short_read,
 *                 write_failed, allocated, or emptied beside other handles ---> unknown
 *
 * An unknown size is at most `largest_size`. That grows with each size that the host gets or writes, and falls at
 * read_repeated, or when the only handle has emptied the file.
 *
 * Contents (`contents`). An open or a lock keeps quiet contents, compares hashed ones and drops unprovable ones.
 *   none       -- read_ended -------------------------------------------------> hashed
 *   hashed     -- proved -----------------------------------------------------> quiet
 *   quiet      -- home_change, own_event or watch_lost -----------------------> hashed
 *   any        -- write, allocated, truncate or emptied ----------------------> unprovable
 *   any        -- invalidated WITH_CONTENTS ----------------------------------> none
 * Installed contents need a proof from watch_lost until they are proved or gone, and get no RIGHT_SYSTEM meanwhile.
 * A listing, or a file with too many reads, has no hashes. It is unprovable unless it is quiet.
 *
 * Rights (`rights`). With them the client answers access(2), and opens system files, without asking the server.
 *   none       -- described while it is watched ------------------------------> granted
 *   granted    -- recalled, write, allocated, truncate or emptied ------------> granted, without RIGHT_SYSTEM
 *   granted    -- home_change, invalidated, other_rule or xattr_change -------> none
 *
 * A new transition may always lead to outdated, unknown, unprovable or no rights, which only costs requests. The other
 * direction needs a reason why the host's kernel cannot have older data, because a job would read those.
 */
#ifndef HOMEFS_HOST_CACHE_H
#define HOMEFS_HOST_CACHE_H

#include "../../extents.h"
#include "nodes.h"

enum { UNKNOWN_SIZE = -1 };
enum extent_of_change { ATTRIBUTES_ONLY, WITH_CONTENTS };

/* What the host's kernel may have of a node's contents. proofs.c compares it with the file. */
struct cached_contents {
	const struct extent *extents;
	unsigned count, capacity;
	uint64_t bytes;
	/* While the node has this stamp, its contents cannot have changed. It is 0 if that is not known. */
	uint64_t quiet_stamp;
	/* The host has contents that the extents do not describe. */
	uint8_t is_unprovable;
	/* An installed file may have changed unnoticed, so its opens go home until the hashes have been compared. */
	uint8_t needs_proof;
	unsigned comparisons, pending_reads;
	/* The time that the contents have probably saved since their first comparison, less that of all comparisons. */
	long long saved_ms;
	/* When the last comparison ended, on the monotonic clock, or 0. */
	long long compared_at;
	/* The job that has last opened the file for reading. */
	uint32_t reader;
};

struct host_cache {
	/* See enum right. It is 0 after a change. */
	uint8_t rights;
	/* When it was last described, it was installed software, or root's and read-only like all above it. */
	uint8_t is_system;
	/* The host may have cached something of it since its last invalidation. */
	uint8_t is_cached;
	/* The host may have other attributes than those of `stamp`, whether or not it was sent an invalidation. */
	uint8_t is_outdated;
	/* The host has got RIGHT_SYSTEM for it since the last FRAME_RECALL. */
	uint8_t host_may_open;
	/* The host keeps names in it until they are invalidated, although it has no watch. */
	uint8_t has_unwatched_names;
	/* The stamp of the attributes that the host last got, or 0. */
	uint64_t stamp;
	/* The version_of those attributes. */
	uint64_t version;
	/* The stamp of the directory when its unwatched names were last checked, or 0. */
	uint64_t names_stamp;
	/* The ctime that belongs to `stamp`, in seconds. */
	int64_t changed_at;
	/* The size that the host's kernel is certain to have, or UNKNOWN_SIZE. */
	int64_t host_size;
	/* The size that the host last got, extended by its own writes. Its kernel may have ignored it. */
	uint64_t reported_size;
	/* The host's kernel has no larger size. `checked_size` is the largest since the last resize for a FRAME_CUT. */
	uint64_t largest_size, checked_size;
	/* Where the first short read has ended since the contents were dropped, or UINT64_MAX. Zeros follow there. */
	uint64_t padding_start;
	struct cached_contents contents;
};

/* Gives a new node the record of a host that has nothing. */
void cache_create(struct node *node);
void cache_free(struct node *node);

/* Whether the host may have any contents, or is about to get some. */
int cache_has_contents(const struct node *node);

/* The node's rights as a frame carries them. */
uint8_t cache_rights(const struct node *node);

/* --- The server tells the host something. --- */

/* The server has read these attributes for the host. `permissions` has R_OK, W_OK, X_OK and RIGHT_NO_XATTRS. */
void cache_on_described(struct node *node, const struct fuse_attr *attributes, uint8_t permissions, int is_watched);

/* A reply carries these attributes. Some descriptions only update the rights, and are not sent. */
void cache_on_attributes_sent(struct node *node, const struct fuse_attr *attributes);

/* The host gets a reply about the node, so the next change needs an invalidation. */
void cache_on_reply(struct node *node);

/* The host gets a FRAME_INVALIDATE. */
void cache_on_invalidated(struct node *node, enum extent_of_change extent);

/* The host gets a FRAME_RESIZE. */
void cache_on_resize_sent(struct node *node);

/* The client carries out a FRAME_RESIZE, and its kernel stores this size. */
void cache_on_resized(struct node *node, uint64_t size);

/* The client asks for the size after a FRAME_CUT, and gets `reported_size`. */
void cache_on_size_checked(struct node *node);

/* The client repeats a read that was cut at `end`. Its kernel has stored the checked size, or has at most `end`. */
void cache_on_read_repeated(struct node *node, uint64_t end);

/* The host gets a FRAME_RECALL. */
void cache_on_recalled(struct node *node);

/* --- The host reads. --- */

/* Each read that begins also ends. `extent` is NULL if it has failed. */
void cache_on_read_begun(struct node *node);
void cache_on_read_ended(struct node *node, const struct extent *extent);

/* A read has stopped early at this offset, which the kernel takes for the end of the file. */
void cache_on_short_read(struct node *node, uint64_t end);

/* The host caches a part of a listing. `stamp` is the directory's, or 0 if that is too recent to rely on. */
void cache_on_listed(struct node *node, uint64_t stamp);

/* --- The host changes the file. --- */

/* The host has written up to this offset, whether or not that has succeeded at home. */
void cache_on_write(struct node *node, uint64_t end);

/* Follows cache_on_write if home has not stored all of the data. */
void cache_on_write_failed(struct node *node);

/* The host has called fallocate(2). `end` is 0 if that cannot have extended the file. */
void cache_on_allocated(struct node *node, uint64_t end);

/* The host calls truncate(2). The description in the reply has the new size. */
void cache_on_truncate(struct node *node);

/* The host has opened the file with O_TRUNC, and the node counts that handle already. */
void cache_on_emptied(struct node *node);

/* The host has set or removed an extended attribute, which may be an ACL. */
void cache_on_xattr_change(struct node *node);

/* --- Home changes the file, or could do so unnoticed. --- */

/* An event or a barrier shows that the file may have changed at home. */
void cache_on_home_change(struct node *node);

/* The node has become installed software, or is that no longer. The caller invalidates its attributes. */
void cache_on_other_rule(struct node *node);

/* inotify has reported the host's own change, which can hide one at home in the same moment. */
void cache_on_own_event(struct node *node);

/* The node has got a watch. The caller checks the names in it. */
void cache_on_watch_gained(struct node *node);

/* The node has lost its watch. A listing stays quiet, because no mapping can change a directory. */
void cache_on_watch_lost(struct node *node);

/* The host keeps a name with LEASE_LONG in this directory, which has no watch. */
void cache_on_name_unwatched(struct node *node);

/* --- The server compares the record with the file. --- */

/* An open or a lock has found these attributes, and its reply waits for the invalidations that they need. */
void cache_on_refreshed(struct node *node, const struct fuse_attr *attributes);

/* An open or a lock needs a proof of contents that take long to compare. */
void cache_on_costly_proof(struct node *node);

/* A thread has compared the contents during this time. */
void cache_on_compared(struct node *node, long long begun_at, long long ended_at);
/* The host has opened the file for reading, and has closed it after a use that may have saved this much time. */
void cache_on_read_open(struct node *node, uint32_t job);
void cache_on_read_close(struct node *node, long long saved_ms);
/* The hashes match the file. `stamp` is from before the comparison, or 0 if the file's pages may have been dirty. */
void cache_on_proved(struct node *node, uint64_t stamp);

/* A barrier has checked the unwatched names. `stamp` is the directory's, or 0 if that is too recent to rely on. */
void cache_on_names_checked(struct node *node, uint64_t stamp);

#endif
