/* Threads for reads and fsync, which may wait for a disk while the server goes on with other requests. */
#ifndef HOMEFS_WORKERS_H
#define HOMEFS_WORKERS_H

#include "request.h"

struct work {
	enum { WORK_READ, WORK_SYNC, WORK_SYNC_DATA } kind;
	/* The work owns it. */
	int fd;
	uint32_t size;
	uint64_t offset;
};

/* Returns a descriptor that is readable when workers_collect has replies to send. */
int workers_start(void);

/* Returns NO_REPLY, or -ENOMEM if too much is waiting already. */
int workers_add(const struct ticket *ticket, struct work work);

void workers_collect(void);

#endif
