/* Threads for the work that may wait for a disk. They share nothing with the event loop but the two lists here. */
#define _GNU_SOURCE
#include "workers.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "../process.h"
#include "cache/lifetimes.h"

/* An honest client asks for no more than its backlog. */
enum { THREADS = 4, MAX_PENDING_BYTES = 32 << 20, BASE_BYTES = 256 };

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_work = PTHREAD_COND_INITIALIZER;
static struct list waiting, finished;
static size_t pending_bytes;
static int finished_event;

static void *run(void *unused)
{
	pthread_mutex_lock(&mutex);
	for (;;) {
		while (list_is_empty(&waiting))
			pthread_cond_wait(&has_work, &mutex);
		struct work *work = LIST_ITEM(waiting.previous, struct work, link);
		list_remove(&work->link);
		pthread_mutex_unlock(&mutex);
		work->result = work->run(work);
		close(work->fd);
		pthread_mutex_lock(&mutex);
		list_add(&finished, &work->link);
		eventfd_write(finished_event, 1);
	}
	return unused;
}

int workers_start(void)
{
	if ((finished_event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) < 0)
		die("cannot create an eventfd: %s", strerror(errno));
	for (int i = 0; i < THREADS; i++)
		start_thread(run);
	return finished_event;
}

int workers_have_room(void)
{
	return pending_bytes <= MAX_PENDING_BYTES;
}

void workers_add(struct work *work)
{
	node_hold(work->node);
	pending_bytes += BASE_BYTES + work->bytes;
	pthread_mutex_lock(&mutex);
	list_add(&waiting, &work->link);
	pthread_cond_signal(&has_work);
	pthread_mutex_unlock(&mutex);
}

static struct work *take_finished(void)
{
	pthread_mutex_lock(&mutex);
	struct work *work = list_is_empty(&finished) ? NULL : LIST_ITEM(finished.previous, struct work, link);
	if (work != NULL)
		list_remove(&work->link);
	pthread_mutex_unlock(&mutex);
	return work;
}

void workers_collect(void)
{
	eventfd_t count;
	eventfd_read(finished_event, &count);
	for (struct work *work; (work = take_finished()) != NULL; free(work)) {
		work->finish(work, work->result);
		pending_bytes -= BASE_BYTES + work->bytes;
		node_release(work->node);
	}
}
