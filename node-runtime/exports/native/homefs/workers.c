/* Threads for reads and fsync. They share nothing with the event loop but the two lists here. */
#define _GNU_SOURCE
#include "workers.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "process.h"

/* An honest client asks for no more than its backlog. */
enum { THREADS = 4, MAX_PENDING_BYTES = 32 << 20 };

struct task {
	struct list link;
	struct ticket ticket;
	struct work work;
	int result;
	char data[];
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_work = PTHREAD_COND_INITIALIZER;
static struct list waiting, finished;
static size_t pending_bytes;
static int finished_event;

/* The kernel takes a short read for the end of the file. */
static int read_fully(const struct work *work, char *data)
{
	size_t done = 0;
	for (ssize_t count = 1; done < work->size && count > 0; done += (size_t)count)
		if ((count = pread(work->fd, data + done, work->size - done, (off_t)(work->offset + done))) < 0)
			return -errno;
	return (int)done;
}

static void perform(struct task *task)
{
	const struct work *work = &task->work;
	if (work->kind == WORK_READ)
		task->result = read_fully(work, task->data);
	else
		task->result = checked(work->kind == WORK_SYNC ? fsync(work->fd) : fdatasync(work->fd));
	close(work->fd);
}

static void *run(void *unused)
{
	pthread_mutex_lock(&mutex);
	for (;;) {
		while (list_is_empty(&waiting))
			pthread_cond_wait(&has_work, &mutex);
		struct task *task = LIST_ITEM(waiting.previous, struct task, link);
		list_remove(&task->link);
		pthread_mutex_unlock(&mutex);
		perform(task);
		pthread_mutex_lock(&mutex);
		list_add(&finished, &task->link);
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

int workers_add(const struct ticket *ticket, struct work work)
{
	if (pending_bytes > MAX_PENDING_BYTES) {
		close(work.fd);
		return -ENOMEM;
	}
	struct task *task = allocate(sizeof *task + work.size);
	task->ticket = *ticket;
	task->work = work;
	pending_bytes += sizeof *task + work.size;
	pthread_mutex_lock(&mutex);
	list_add(&waiting, &task->link);
	pthread_cond_signal(&has_work);
	pthread_mutex_unlock(&mutex);
	return NO_REPLY;
}

void workers_collect(void)
{
	eventfd_t count;
	eventfd_read(finished_event, &count);
	pthread_mutex_lock(&mutex);
	LIST_EACH (link, &finished) {
		struct task *task = LIST_ITEM(link, struct task, link);
		list_remove(link);
		reply(&task->ticket, NULL, task->result, task->data);
		pending_bytes -= sizeof *task + task->work.size;
		free(task);
	}
	pthread_mutex_unlock(&mutex);
}
