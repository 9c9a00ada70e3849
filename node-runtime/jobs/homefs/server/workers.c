/* Threads for the work that may wait for a disk. They share nothing with the event loop but the queue. */
#define _GNU_SOURCE
#include "workers.h"

#include <stdlib.h>
#include <unistd.h>

#include "../buffers.h"
#include "../process.h"
#include "../thread-queue.h"
#include "cache/lifetimes.h"

/* An honest client asks for no more than its backlog. */
enum { THREADS = 4, MAX_PENDING_BYTES = 32 << 20, BASE_BYTES = 256 };

static struct thread_queue queue = THREAD_QUEUE_INITIALIZER;
static size_t pending_bytes;

static void run_work(struct list *link)
{
	struct work *work = LIST_ITEM(link, struct work, link);
	work->result = work->run(work);
	close(work->fd);
}

static void *run_worker(void *unused)
{
	thread_queue_serve(&queue, run_work);
	return unused;
}

int workers_start(void)
{
	thread_queue_open(&queue);
	for (int i = 0; i < THREADS; i++)
		start_thread(run_worker, NULL);
	return queue.event;
}

int workers_have_room(void)
{
	return pending_bytes <= MAX_PENDING_BYTES;
}

void workers_add(struct work *work)
{
	node_hold(work->node);
	pending_bytes += BASE_BYTES + work->bytes;
	thread_queue_add(&queue, &work->link);
}

void workers_collect(void)
{
	for (struct list *link; (link = thread_queue_take(&queue)) != NULL;) {
		struct work *work = LIST_ITEM(link, struct work, link);
		work->finish(work, work->result);
		pending_bytes -= BASE_BYTES + work->bytes;
		node_release(work->node);
		buffer_free(work);
	}
}
