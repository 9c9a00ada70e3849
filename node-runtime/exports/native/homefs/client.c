/* Mounts the volumes and runs the client's event loop. While home is silent, calls wait and nothing fails. */
#define _GNU_SOURCE
#include "client.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "forward.h"
#include "kernel.h"
#include "native/clock.h"
#include "process.h"
#include "wire.h"

enum { NOBODY = 65534, RETRY_MS = 200, CONNECT_TIMEOUT_MS = 5000, SET_IO_FLUSHER = 57 };
enum { POLL_WIRE, POLL_NEWCOMER, POLL_DEVICES };

static struct newcomer newcomer = { .fd = -1 };
static int has_greeted;
static long long attempted_at = -CONNECT_TIMEOUT_MS;

static int mount_at(const char *path)
{
	char options[128];
	struct stat point;
	int device = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (device < 0 || stat(path, &point) < 0)
		die("cannot open %s: %s", device < 0 ? "/dev/fuse" : path, strerror(errno));
	snprintf(options, sizeof options, "fd=%d,rootmode=%o,user_id=0,group_id=0,allow_other,max_read=%d", device,
	         point.st_mode & S_IFMT, MAX_DATA);
	if (mount("plumpos-home", path, "fuse.homefs", MS_NOSUID | MS_NODEV, options) < 0)
		die("cannot mount %s: %s", path, strerror(errno));
	return device;
}

/* Begins a connection if one is due, and returns the milliseconds until the next attempt. */
static int reconnect(const struct sockaddr_in6 *server)
{
	if (time_until(attempted_at + (newcomer.fd < 0 ? RETRY_MS : CONNECT_TIMEOUT_MS)) > 0)
		return RETRY_MS;
	attempted_at = monotonic_ms();
	has_greeted = 0;
	newcomer_open(&newcomer, socket(AF_INET6, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
	if (connect(newcomer.fd, (const struct sockaddr *)server, sizeof *server) < 0 && errno != EINPROGRESS)
		newcomer_open(&newcomer, -1);
	return RETRY_MS;
}

static void advance_newcomer(void)
{
	if (has_greeted && wire_adopt(&newcomer, 0) < 0)
		die("the server is not the one that this client has used");
	if (!has_greeted++ && wire_greet(newcomer.fd) < 0)
		newcomer_open(&newcomer, -1);
}

/* Returns -1 if the volume was unmounted. */
static int read_request(unsigned volume, uid_t uid)
{
	static uint64_t buffer[MAX_PAYLOAD / sizeof(uint64_t)];
	const struct fuse_in_header *head = (const void *)buffer;
	if (read(devices[volume], buffer, sizeof buffer) < 0)
		return errno == ENODEV ? -1 : 0;
	/* Root sets up and dumps the jobs, and the kernel's own requests also have its id. */
	if (head->uid == uid || head->uid == 0)
		forward_request(volume, head);
	else
		kernel_reply(volume, head->unique, EACCES, NULL, 0);
	return 0;
}

void client_run(const struct sockaddr_in6 *server, uid_t uid, char **mount_points)
{
	static struct pollfd fds[POLL_DEVICES + MAX_VOLUMES];
	for (; mount_points[device_count] != NULL; device_count++)
		fds[POLL_DEVICES + device_count] =
			(struct pollfd){ devices[device_count] = mount_at(mount_points[device_count]), POLLIN, 0 };
	/* Under memory pressure the kernel must not make this process wait for the writes that only it can complete. */
	prctl(SET_IO_FLUSHER, 1, 0, 0, 0);
	become(NOBODY, NOBODY, NULL, 0);
	kernel_start_notifier();
	dprintf(STDOUT_FILENO, "mounted\n");
	for (unsigned mounted = device_count; mounted > 0;) {
		fds[POLL_WIRE] = wire_flush();
		int timeout_ms = fds[POLL_WIRE].fd < 0 ? reconnect(server) : -1;
		fds[POLL_NEWCOMER] = (struct pollfd){ newcomer.fd, has_greeted ? POLLIN : POLLOUT, 0 };
		unsigned count = forward_has_room() ? device_count : 0;
		if (poll(fds, POLL_DEVICES + count, timeout_ms) < 0)
			continue;
		if (fds[POLL_WIRE].revents & ~POLLOUT)
			wire_receive(forward_receive);
		if (fds[POLL_NEWCOMER].revents != 0)
			advance_newcomer();
		for (unsigned volume = 0; volume < count; volume++)
			if (fds[POLL_DEVICES + volume].revents != 0 && read_request(volume, uid) < 0) {
				fds[POLL_DEVICES + volume].fd = -1;
				mounted--;
			}
	}
	_exit(0);
}
