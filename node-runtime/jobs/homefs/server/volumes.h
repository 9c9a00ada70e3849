/* Accepts the file systems that the server offers, and refuses those that a host must never reach. */
#ifndef HOMEFS_VOLUMES_H
#define HOMEFS_VOLUMES_H

#include "../protocol.h"

struct volume {
	/* Where it is mounted at home. */
	char *path;
	/* inotify misses the changes that are made behind a FUSE or network mount. */
	uint8_t is_local;
	/* Each change of a file or a directory changes its ctime. FAT's top directory, for example, has no times. */
	uint8_t has_reliable_times;
	/* The first write to a clean page of a mapping changes the file's times. */
	uint8_t dates_mapped_writes;
	/* The positions in most of its directories are hashes of 63 bits. */
	uint8_t is_ext4;
};

extern struct volume volumes[MAX_VOLUMES];

/*
 * `root` is the descriptor of a mount, and is closed after an error. Returns 0 or an errno, which is EMEDIUMTYPE unless
 * the file system holds ordinary files, and EXDEV if it is this machine's /dev or /run.
 */
int volume_add(unsigned volume, int root, unsigned mount_id, const char *path);

#endif
