/* Writes to the host's kernel. */
#include "kernel.h"

#include <errno.h>
#include <sys/uio.h>
#include <unistd.h>

#include "../process.h"

int devices[MAX_VOLUMES];
unsigned device_count;

void kernel_reply(unsigned volume, uint64_t unique, int error, const void *data, size_t length)
{
	struct fuse_out_header head = { (uint32_t)(sizeof head + length), -error, unique };
	struct iovec parts[] = { { &head, sizeof head }, { (void *)data, length } };
	if (writev(devices[volume], parts, 2) < 0 && errno == EINVAL)
		die("the kernel has refused a reply");
}

int kernel_write(const struct frame *frame, const void *payload)
{
	return write(devices[frame->volume], payload, frame->length) < 0 ? -1 : 0;
}

void kernel_drop_attributes(unsigned volume, uint32_t slot)
{
	struct {
		struct fuse_out_header head;
		struct fuse_notify_inval_inode_out body;
	} out = { { sizeof out, FUSE_NOTIFY_INVAL_INODE, 0 }, { .ino = slot_id(slot), .off = -1 } };
	kernel_write(&(struct frame){ .length = sizeof out, .volume = (uint8_t)volume }, &out);
}
