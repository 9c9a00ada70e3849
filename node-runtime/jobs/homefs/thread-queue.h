/* Passes items from the event loop to threads, and back. Both directions keep their order. */
#ifndef HOMEFS_THREAD_QUEUE_H
#define HOMEFS_THREAD_QUEUE_H

#include <pthread.h>

#include "list.h"

struct thread_queue {
	pthread_mutex_t mutex;
	pthread_cond_t has_work;
	struct list waiting, finished;
	/* An eventfd that is readable when an item has finished, or -1 before thread_queue_open. */
	int event;
};

#define THREAD_QUEUE_INITIALIZER                                                                                       \
	{                                                                                                              \
		.mutex = PTHREAD_MUTEX_INITIALIZER, .has_work = PTHREAD_COND_INITIALIZER, .event = -1                  \
	}

/* Creates the queue's event, or ends the process. */
void thread_queue_open(struct thread_queue *queue);

void thread_queue_add(struct thread_queue *queue, struct list *item);

/* The body of a thread: calls `run` for one item after another. */
void thread_queue_serve(struct thread_queue *queue, void (*run)(struct list *item)) __attribute__((noreturn));

/* Returns the oldest finished item. If there is none, it resets the event and returns NULL. */
struct list *thread_queue_take(struct thread_queue *queue);

#endif
