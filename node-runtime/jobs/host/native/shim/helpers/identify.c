/* Implements `shim identify`. */
#define _GNU_SOURCE
#include "identify.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "file-state.h"
#include "../init/program.h"

enum { FAT_MAGIC = 0x4d44, EXFAT_MAGIC = 0x2011bab0 };

/* FAT numbers its files anew at each mount. */
static int keeps_inodes(const char *path)
{
	struct statfs fs;
	return statfs(path, &fs) < 0 || (fs.f_type != FAT_MAGIC && fs.f_type != EXFAT_MAGIC);
}

/* The identity includes the birth time, because a new file often gets the inode of one that was just deleted. */
static void identify(const char *path)
{
	struct file_state state;
	if (read_file_state(AT_FDCWD, path, 0, TYPE_MODE_INODE_SIZE | MODIFICATION_TIME | BIRTH_TIME, &state) < 0) {
		puts("missing");
	} else if (!S_ISREG(state.mode)) {
		puts("other");
	} else {
		unsigned long long inode = state.inode;
		struct file_time born = (state.mask & BIRTH_TIME) != 0 ? state.born : (struct file_time){ 0 };
		printf("file %llu %llu:%lld.%09u %llu %lld.%09u\n", inode, keeps_inodes(path) ? inode : 0,
		       (long long)born.seconds, born.nanoseconds, (unsigned long long)state.size,
		       (long long)state.modified.seconds, state.modified.nanoseconds);
	}
}

int identify_files(struct spec *spec, char **args)
{
	(void)args;
	if (drop_privileges(spec) < 0)
		return 1;
	for (size_t i = 0; i < spec->args.count; i++)
		identify(spec->args.at[i]);
	return fflush(stdout) != 0;
}
