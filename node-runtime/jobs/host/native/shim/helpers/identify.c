/* Implements `shim identify`. */
#define _GNU_SOURCE
#include "identify.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/vfs.h>

#include "../init/program.h"

enum { FAT_MAGIC = 0x4d44, EXFAT_MAGIC = 0x2011bab0 };

/* FAT numbers its files anew at each mount. */
static int keeps_inodes(const char *path)
{
	struct statfs fs;
	return statfs(path, &fs) < 0 || (fs.f_type != FAT_MAGIC && fs.f_type != EXFAT_MAGIC);
}

/* The identity includes the birth time, because a new file often gets the inode of one that was just deleted. */
void identity_of(const char *path, const struct file_state *state, char identity[IDENTITY_BYTES])
{
	unsigned long long inode = keeps_inodes(path) ? state->inode : 0;
	struct file_time born = (state->mask & BIRTH_TIME) != 0 ? state->born : (struct file_time){ 0 };
	snprintf(identity, IDENTITY_BYTES, "%llu:%lld.%09u", inode, (long long)born.seconds, born.nanoseconds);
}

static void identify(const char *path)
{
	struct file_state state;
	if (read_file_state(AT_FDCWD, path, 0, IDENTIFY_MASK, &state) < 0) {
		puts("missing");
	} else if (!S_ISREG(state.mode)) {
		puts("other");
	} else {
		char identity[IDENTITY_BYTES];
		identity_of(path, &state, identity);
		printf("file %llu %s %llu %lld.%09u %d\n", (unsigned long long)state.inode, identity,
		       (unsigned long long)state.size, (long long)state.modified.seconds, state.modified.nanoseconds,
		       state.mode & ~S_IFMT);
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
