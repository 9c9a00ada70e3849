/*
 * Shares a job's CPUs among its steps. A CPU is held by binding its abstract socket: that ends with the holder however
 * it dies, and migrates with the job.
 */
#include "cpus.h"

#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "native/clock.h"
#include "report.h"

enum { GATE = -1, GATE_RETRY_MS = 5 };

/* Returns -1 if another process has the name. Jobs with `--net host` share these names, so they include the job's id.
 */
static int try_bind(int number)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };
	int length = snprintf(address.sun_path + 1, sizeof address.sun_path - 1, "plumpos-srun-%.20s-%d",
	                      getenv("SLURM_JOB_ID"), number);
	socklen_t size = (socklen_t)offsetof(struct sockaddr_un, sun_path) + 1 + (socklen_t)length;
	int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0)
		return fd;
	if (fd < 0 || errno != EADDRINUSE)
		refuse("Unable to create step: %s", strerror(errno));
	close(fd);
	return -1;
}

int gate_enter(void)
{
	int fd;
	while ((fd = try_bind(GATE)) < 0)
		pause_ms(GATE_RETRY_MS);
	return fd;
}

int cpus_try_take(int wanted, int total)
{
	int *held = allocate(total, sizeof *held), count = 0;
	for (int cpu = 0; count < wanted && total - cpu >= wanted - count; cpu++) {
		held[count] = try_bind(cpu);
		count += held[count] >= 0;
	}
	int has_all = count == wanted;
	while (!has_all && count > 0)
		close(held[--count]);
	free(held);
	return has_all;
}
