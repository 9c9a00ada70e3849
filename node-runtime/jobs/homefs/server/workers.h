/* Threads for the work that may wait for a disk while the server goes on with other requests. */
#ifndef HOMEFS_WORKERS_H
#define HOMEFS_WORKERS_H

#include "request.h"

/* The first member of an allocated struct, which is freed after `finish`. */
struct work {
	/* Runs in a thread, and may use nothing but the struct. */
	int (*run)(struct work *work);
	/* Runs in the event loop, and sends the reply. */
	void (*finish)(struct work *work, int result);
	struct ticket ticket;
	/* The node is held, and the descriptor is closed after `run`. */
	struct node *node;
	int fd, result;
	/* The memory that it takes. */
	size_t bytes;
	struct list link;
};

/* Returns a descriptor that is readable when workers_collect has replies to send. */
int workers_start(void);

/* False while too much is waiting already. */
int workers_have_room(void);

void workers_add(struct work *work);
void workers_collect(void);

#endif
