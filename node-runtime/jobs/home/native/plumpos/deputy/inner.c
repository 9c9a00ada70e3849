/* Finds the agent's sockets, from a job or from an ordinary process. */
#define _GNU_SOURCE
#include "inner.h"

#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "native/clues.h"
#include "native/unix.h"

int inner_is_active(void)
{
	static int is_active = -1;
	if (is_active < 0)
		is_active = access(SHIM_INSIDE, F_OK) == 0;
	return is_active;
}

const char *inner_run_socket(void)
{
	return inner_is_active() ? INNER_RUN_SOCKET : RUN_SOCKET;
}

const char *inner_relay_socket(void)
{
	return inner_is_active() ? INNER_RELAY_SOCKET : RELAY_SOCKET;
}

int inner_has_sockets(void)
{
	struct statfs files;
	return statfs(INNER_RUN_SOCKET, &files) == 0 && files.f_type != FUSE_SUPER_MAGIC;
}

void inner_pass_barrier(void)
{
	if (inner_is_active())
		statfs("/", &(struct statfs){ 0 });
}

int inner_names_private_files(char **program)
{
	clues_read(program);
	return clues_mention(PRIVATE_FILES_MARK);
}
