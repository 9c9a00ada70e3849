/* Passes items from the event loop to threads, and back. */
#define _GNU_SOURCE
#include "thread-queue.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>

#include "process.h"

void thread_queue_open(struct thread_queue *queue)
{
	queue->event = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	if (queue->event < 0)
		die("cannot create an eventfd: %s", strerror(errno));
}

void thread_queue_add(struct thread_queue *queue, struct list *item)
{
	pthread_mutex_lock(&queue->mutex);
	list_add(&queue->waiting, item);
	pthread_cond_signal(&queue->has_work);
	pthread_mutex_unlock(&queue->mutex);
}

static struct list *take_oldest(struct list *list)
{
	if (list_is_empty(list))
		return NULL;
	struct list *item = list->previous;
	list_remove(item);
	return item;
}

void thread_queue_serve(struct thread_queue *queue, void (*run)(struct list *item))
{
	pthread_mutex_lock(&queue->mutex);
	for (;;) {
		while (list_is_empty(&queue->waiting))
			pthread_cond_wait(&queue->has_work, &queue->mutex);
		struct list *item = take_oldest(&queue->waiting);
		pthread_mutex_unlock(&queue->mutex);
		run(item);
		pthread_mutex_lock(&queue->mutex);
		list_add(&queue->finished, item);
		eventfd_write(queue->event, 1);
	}
}

struct list *thread_queue_take(struct thread_queue *queue)
{
	eventfd_t count;
	pthread_mutex_lock(&queue->mutex);
	struct list *item = take_oldest(&queue->finished);
	if (item == NULL)
		eventfd_read(queue->event, &count);
	pthread_mutex_unlock(&queue->mutex);
	return item;
}
