/* The sockets that the job's processes have open, and the files of /dev/shm that they have mapped. */
#ifndef SHIM_USED_INODES_H
#define SHIM_USED_INODES_H

enum { MAX_USED_INODES = 1024 };

/* A zeroed one is read when it is first needed. */
struct used_inodes {
	unsigned long long at[MAX_USED_INODES];
	int count, is_read;
};

/* Any inode counts as used if the job has too many. */
int used_inodes_include(struct used_inodes *used, unsigned long long inode);

#endif
