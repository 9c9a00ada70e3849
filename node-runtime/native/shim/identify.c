/* Implements `shim identify`. */
#define _GNU_SOURCE
#include "identify.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "program.h"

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
	struct statx state;
	if (statx(AT_FDCWD, path, 0, STATX_BASIC_STATS | STATX_BTIME, &state) < 0) {
		puts("missing");
	} else if (!S_ISREG(state.stx_mode)) {
		puts("other");
	} else {
		unsigned long long inode = state.stx_ino;
		int has_birth = (state.stx_mask & STATX_BTIME) != 0;
		printf("file %llu %llu:%lld.%09u %llu %lld.%09u\n", inode, keeps_inodes(path) ? inode : 0,
		       has_birth ? (long long)state.stx_btime.tv_sec : 0, has_birth ? state.stx_btime.tv_nsec : 0,
		       (unsigned long long)state.stx_size, (long long)state.stx_mtime.tv_sec, state.stx_mtime.tv_nsec);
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
