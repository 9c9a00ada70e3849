/* Implements `shim criu`, which prepares CRIU's process. */
#define _GNU_SOURCE
#include "run-criu.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "native/io.h"
#include "native/lock-filter.h"
#include "../directory-locks.h"
#include "../failure.h"
#include "../mounts.h"
#include "../init/sandbox.h"
#include "seal.h"

static void join_cgroup(const struct spec *spec)
{
	char path[4096];
	if (spec->cgroup == NULL)
		return;
	snprintf(path, sizeof path, "%s/cgroup.procs", spec->cgroup);
	int procs = open(path, O_WRONLY | O_CLOEXEC);
	if (procs < 0 || write_all(procs, "0", 1) < 0)
		fail("cgroup");
	close(procs);
}

/* Preloads one of our libraries into CRIU. They are next to this program. */
static void preload(const char *library)
{
	char path[4096];
	ssize_t length = readlink("/proc/self/exe", path, sizeof path - strlen(library) - 1);
	char *name = length < 0 ? NULL : memrchr(path, '/', (size_t)length);
	if (name == NULL)
		fail(library);
	strcpy(name + 1, library);
	if (setenv("LD_PRELOAD", path, 1) < 0)
		fail(library);
}

/* Confines CRIU to home's files and to what a restore needs of this machine. */
static void enter_seal(const struct spec *spec)
{
	const char *what;
	if (unshare(CLONE_NEWNS) < 0)
		fail("mount namespace");
	if (mounts_make(spec, &what) < 0)
		fail(what);
	if (seal_files(spec) < 0)
		fail("files of this machine");
}

/*
 * Sets what the tasks lose unless CRIU's own process has it: the cgroup, the groups, no_new_privs and the root's mount
 * flags.
 */
int run_criu(struct spec *spec, char **args)
{
	report_to = STDERR_FILENO;
	/* An open FD_PAGES means a dump. Check it before opening anything, which would get that number. */
	if (fcntl(FD_PAGES, F_GETFD) >= 0) {
		preload("dump-pipes.so");
		/* The agent's cost is per read. The socket holds only references to the job's pages. */
		setsockopt(FD_PAGES, SOL_SOCKET, SO_SNDBUFFORCE, &(int){ 1 << 20 }, sizeof(int));
	}
	/* restore-tty.so installs the filter in the restored pid 1. */
	if (spec->has_lock_filter && dup2(directory_locks_start(), FD_LOCK_FILTER) < 0)
		fail("locks of directories");
	/*
	 * Mounts mean a restore. Fork before joining the cgroup, so that the processes outside the job stay out of it.
	 */
	if (spec->mounts.count > 0 && (spec->root == NULL || seal_pids() < 0))
		fail("pid namespace");
	join_cgroup(spec);
	int net = open_netns(spec), null = open("/dev/null", O_RDONLY);
	/* Restored tasks inherit this value unless the image sets another one. */
	if (net >= 0)
		reset_oom_score_adj();
	/* Images come from another host, and CRIU would create any device node that they name. */
	if (prctl(PR_CAPBSET_DROP, CAP_MKNOD, 0, 0, 0) < 0)
		fail("capabilities");
	if (setgroups(spec->group_count, spec->groups) < 0)
		fail("groups");
	/* The library gives a restored job its terminal back, and skips the archives of empty tmpfs mounts. */
	if (spec->tty != NULL || spec->mounts.count > 0)
		preload("restore-tty.so");
	if (spec->tty != NULL && setenv("PLUMPOS_TERMINAL", spec->tty, 1) < 0)
		fail("terminal");
	if (spec->mounts.count > 0)
		enter_seal(spec);
	if ((net >= 0 && dup2(net, FD_RESTORE_NET) < 0) || dup2(null, STDIN_FILENO) < 0)
		fail("descriptors");
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0)
		fail("rights");
	/*
	 * This value makes CRIU trace system calls instead of setting hardware breakpoints. A breakpoint makes the kernel
	 * patch its running scheduler, which can crash a virtual machine with emulated CPUs.
	 */
	if (setenv("CRIU_FAULT", "130", 1) < 0)
		fail("environment");
	/* If the receiver of the memory is gone, the dump must fail cleanly and release the tasks. */
	signal(SIGPIPE, SIG_IGN);
	execvp(args[0], args);
	fail(args[0]);
	return 1;
}
