/* Chooses the features of FUSE that a volume uses. */
#include "negotiation.h"

#include "kernel.h"

/* The version of Linux 5.15. The bits for later kernels are missing in older headers. */
enum { PROTOCOL_MINOR = 34, MAX_BACKGROUND = 65535, DIRECT_IO_ALLOW_MMAP = 1 << (36 - 32) };

/* The kernel's writeback cache stays off, because it would trust its own idea of a file's size over home's. */
uint8_t negotiate(unsigned volume, const struct fuse_in_header *head)
{
	const struct fuse_init_in *offer = (const void *)(head + 1);
	uint32_t wanted = FUSE_ASYNC_READ | FUSE_POSIX_LOCKS | FUSE_FLOCK_LOCKS | FUSE_ATOMIC_O_TRUNC |
	                  FUSE_BIG_WRITES | FUSE_DONT_MASK | FUSE_PARALLEL_DIROPS | FUSE_MAX_PAGES |
	                  FUSE_CACHE_SYMLINKS | FUSE_HANDLE_KILLPRIV_V2 | FUSE_INIT_EXT | FUSE_DO_READDIRPLUS |
	                  FUSE_READDIRPLUS_AUTO;
	struct fuse_init_out out = {
		.major = FUSE_KERNEL_VERSION,
		.minor = PROTOCOL_MINOR,
		.max_readahead = offer->max_readahead,
		.flags = offer->flags & wanted,
		.flags2 = offer->flags & FUSE_INIT_EXT ? offer->flags2 & DIRECT_IO_ALLOW_MMAP : 0,
		.max_background = MAX_BACKGROUND,
		.congestion_threshold = MAX_BACKGROUND,
		.max_write = MAX_WRITE,
		.time_gran = 1,
		.max_pages = MAX_WRITE / 4096,
	};
	kernel_reply(volume, head->unique, 0, &out, sizeof out);
	return offer->minor >= EXPIRE_ONLY_MINOR ? FLAG_CAN_EXPIRE : 0;
}
