/* Sets up the namespaces in which a job's pid 1 waits for its program. */
#define _GNU_SOURCE
#include "sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "../failure.h"
#include "../mounts.h"
#include "native/io.h"
#include "native/pid-counter.h"

/* The kernel reports each later change of the sandbox's mounts on this descriptor. */
static int mount_table = -1;
/* It is opened outside the sandbox, whose own /proc/sys is read-only. */
static int pid_counter = -1;

void reset_oom_score_adj(void)
{
	int score = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (score < 0 || write_all(score, "0", 1) < 0)
		fail("oom_score_adj");
	close(score);
}

int open_netns(const struct spec *spec)
{
	int net = spec->netns == NULL ? -1 : open(spec->netns, O_RDONLY | O_CLOEXEC);
	if (spec->netns != NULL && net < 0)
		fail("netns");
	return net;
}

void sandbox_enter(const struct spec *spec)
{
	const char *what;
	int net = open_netns(spec);
	if (net >= 0 && (setns(net, CLONE_NEWNET) < 0 || close(net) < 0))
		fail("netns");
	if (setsid() < 0 || (spec->host != NULL && sethostname(spec->host, strlen(spec->host)) < 0))
		fail("host name");
	pid_counter = pid_counter_open();
	if (mounts_make(spec, &what) < 0)
		fail(what);
	if (mounts_enter(spec->root) < 0)
		fail("root");
	if (copy_file("/proc/self/exe", SHIM_INSIDE, 0755) < 0 && errno != EEXIST)
		fail(SHIM_INSIDE);
	if (spec->is_early && (mount_table = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC)) < 0)
		fail("mount table");
}

void sandbox_refresh(void)
{
	struct statfs state;
	/* On homefs this call is a barrier. The kernel detaches a mount whose mount point has been replaced. */
	if (statfs("/", &state) < 0)
		fail("files of home");
	int has_changed = poll(&(struct pollfd){ .fd = mount_table, .events = POLLPRI }, 1, 0) != 0;
	errno = ESTALE;
	if (has_changed)
		fail("mounts");
	close(mount_table);
}

void sandbox_count_pids_from(pid_t first)
{
	if (pid_counter < 0 || pid_counter_set(pid_counter, first) < 0)
		pid_counter_advance(first);
}
