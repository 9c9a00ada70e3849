/* The marker lies in the job's own /dev, to which only root can write. */
#define _GNU_SOURCE
#include "containers.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/syscall.h>
#include <unistd.h>

void containers_answer(int listener, const struct seccomp_notif *call)
{
	char path[32];
	struct open_how how = { .flags = O_WRONLY | O_NONBLOCK | O_CLOEXEC,
		                .resolve = RESOLVE_NO_SYMLINKS | RESOLVE_NO_XDEV };
	struct seccomp_notif_resp response = { .id = call->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE };
	snprintf(path, sizeof path, "/proc/%u/root/dev", call->pid);
	int dev = open(path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	int marker = (int)syscall(SYS_openat2, dev, CONTAINER_MARKER, &how, sizeof how);
	if (marker >= 0)
		response = (struct seccomp_notif_resp){ .id = call->id, .error = -EPERM };
	if (marker < 0 || write(marker, "!", 1) != 1)
		ioctl(listener, (int)SECCOMP_IOCTL_NOTIF_SEND, &response);
	close(marker);
	close(dev);
}
