/*
 * Mounts /mfs and runs its event loop. The process never waits for a member, so one that is dead delays only the
 * callers who use it. The kernel caches neither data nor attributes: every caller sees the current state, and a job
 * has nothing to flush when it migrates.
 */
#define _GNU_SOURCE
#include "kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "native/homefs-calls.h"
#include "connection.h"
#include "forward.h"
#include "top.h"
#include "traffic.h"

/* The version of Linux 5.4, and the size for which stdio is to make its buffers. */
enum { PROTOCOL_MINOR = 31, BLOCK_SIZE_HINT = 128 * 1024 };
/* A cached name grants nothing, because the server checks the whole path of each request. */
enum { DIRECTORY_CACHE_S = 1, JOB_CACHE_S = 1 << 30 };

static int device;

static int send_reply(uint64_t unique, int error, const void *data, size_t length)
{
	struct fuse_out_header head = { (uint32_t)(sizeof head + length), -error, unique };
	struct iovec parts[] = { { &head, sizeof head }, { (void *)data, length } };
	return writev(device, parts, 2) < 0 ? -1 : 0;
}

int reply(uint64_t unique, const void *data, size_t length)
{
	return send_reply(unique, 0, data, length);
}

int reply_error(uint64_t unique, int error)
{
	return send_reply(unique, error, NULL, 0);
}

int reply_entry(uint64_t unique, struct node *node, const struct fuse_open_out *opened)
{
	if (node == NULL) {
		reply_error(unique, ENOMEM);
		return -1;
	}
	struct {
		struct fuse_entry_out entry;
		struct fuse_open_out open;
	} out = { .entry = { .nodeid = node_id(node), .generation = node->generation, .attr = node->attributes } };
	out.entry.attr.blksize = BLOCK_SIZE_HINT;
	if (S_ISDIR(node->attributes.mode))
		out.entry.entry_valid = node->kind == NODE_TOP ? JOB_CACHE_S : DIRECTORY_CACHE_S;
	if (opened != NULL)
		out.open = *opened;
	node->references++;
	int result = reply(unique, &out, opened == NULL ? sizeof out.entry : sizeof out);
	if (result < 0)
		node_release(node, 1);
	return result;
}

void reply_attributes(uint64_t unique, const struct fuse_attr *attributes)
{
	struct fuse_attr_out out = { .attr = *attributes };
	out.attr.blksize = BLOCK_SIZE_HINT;
	reply(unique, &out, sizeof out);
}

static void negotiate(uint64_t unique, const struct fuse_init_in *offer)
{
	uint32_t wanted = FUSE_POSIX_LOCKS | FUSE_FLOCK_LOCKS | FUSE_ATOMIC_O_TRUNC | FUSE_BIG_WRITES |
	                  FUSE_PARALLEL_DIROPS | FUSE_MAX_PAGES;
	struct fuse_init_out out = {
		.major = FUSE_KERNEL_VERSION,
		.minor = PROTOCOL_MINOR,
		.max_readahead = offer->max_readahead,
		.flags = offer->flags & wanted,
		.max_write = MAX_DATA,
		.time_gran = 1,
		.max_pages = MAX_DATA / 4096,
	};
	reply(unique, &out, sizeof out);
}

static void forget_all(const struct fuse_batch_forget_in *batch)
{
	const struct fuse_forget_one *items = (const void *)(batch + 1);
	for (uint32_t i = 0; i < batch->count; i++)
		node_release(node_at(items[i].nodeid), items[i].nlookup);
}

/* A signal interrupts only a wait for a lock. Other calls complete, so a migration never leaves half a write. */
static void dispatch(const struct fuse_in_header *head)
{
	struct kernel_request request = { head, head + 1, node_at(head->nodeid) };
	int error = 0;
	switch (head->opcode) {
	case FUSE_INIT:
		return negotiate(head->unique, request.body);
	case FUSE_FORGET:
		return node_release(request.node, ((const struct fuse_forget_in *)request.body)->nlookup);
	case FUSE_BATCH_FORGET:
		return forget_all(request.body);
	case FUSE_INTERRUPT:
		return connections_interrupt(((const struct fuse_interrupt_in *)request.body)->unique);
	case FUSE_IOCTL:
		/* A job's lock of a directory would otherwise hold only on this member. */
		error = ((const struct fuse_ioctl_in *)request.body)->cmd == (uint32_t)HOMEFS_LOCK_DIRECTORY ? ENOLCK : ENOTTY;
		break;
	case FUSE_MKNOD:
		error = EPERM;
		break;
	default:
		if (request.node == NULL)
			error = ENOSYS;
		else
			error = request.node->kind >= NODE_MEMBER ? forward(&request) : top_answer(&request);
	}
	if (error != 0)
		reply_error(head->unique, error);
}

static int mount_at(const char *directory)
{
	char options[128];
	struct statfs state;
	/* A predecessor that was killed has left its mount behind. */
	if (statfs(directory, &state) < 0 && errno == ENOTCONN)
		umount2(directory, MNT_DETACH);
	device = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
	snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0,allow_other,max_read=%d", device,
	         MAX_DATA);
	return device < 0 ? -1 : mount(MFS_SOURCE, directory, MFS_TYPE, MS_NOSUID | MS_NODEV, options);
}

int kernel_serve(const char *directory)
{
	static uint64_t buffer[(MAX_DATA + 8192) / sizeof(uint64_t)];
	static struct pollfd fds[1 + MAX_CONNECTIONS];
	if (mount_at(directory) < 0) {
		fprintf(stderr, "mfs: cannot mount %s: %s\n", directory, strerror(errno));
		return 1;
	}
	for (;;) {
		int timeout_ms = traffic_report();
		size_t count = connections_prepare(fds + 1, &timeout_ms);
		fds[0] = (struct pollfd){ device, POLLIN, 0 };
		if (poll(fds, 1 + count, timeout_ms) < 0)
			continue;
		connections_advance(fds + 1, count);
		if (fds[0].revents == 0)
			continue;
		if (read(device, buffer, sizeof buffer) > 0)
			dispatch((const void *)buffer);
		else if (errno == ENODEV)
			return 0;
	}
}
