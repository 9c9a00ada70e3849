/*
 * Writes the client's replies and invalidations to the host's kernel. An invalidation can wait for a request that holds
 * a directory or a page, so a thread of its own delivers them while the event loop goes on answering.
 */
#include "kernel.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "native/clock.h"
#include "process.h"

enum { MAX_QUEUED_BYTES = 128 << 20, MAX_RACE_DELAY_MS = 128 };

struct delivery {
	struct delivery *next;
	struct frame frame;
	unsigned char payload[];
};

int devices[MAX_VOLUMES];
unsigned device_count;

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t has_work = PTHREAD_COND_INITIALIZER;
/* A delivery stays in the queue until it is complete. */
static struct delivery *first, *last;
static size_t queued_bytes;

void kernel_reply(unsigned volume, uint64_t unique, int error, const void *data, size_t length)
{
	struct fuse_out_header head = { (uint32_t)(sizeof head + length), -error, unique };
	struct iovec parts[] = { { &head, sizeof head }, { (void *)data, length } };
	if (writev(devices[volume], parts, 2) < 0 && errno == EINVAL)
		die("the kernel has refused a reply");
}

/* The kernel ignores an invalidation that overtakes the task to which it has just given the name or the node. */
static void write_message(const struct frame *frame, const void *payload)
{
	for (long delay_ms = 1; write(devices[frame->volume], payload, frame->length) < 0; delay_ms *= 2) {
		if (errno != ENOENT || !(frame->flags & FLAG_MAY_RACE) || delay_ms > MAX_RACE_DELAY_MS)
			return;
		pause_ms(delay_ms);
	}
}

void kernel_deliver(const struct frame *frame, const void *payload)
{
	pthread_mutex_lock(&mutex);
	int must_wait = frame->type == FRAME_INVALIDATE || ((frame->flags & FLAG_ORDERED) && first != NULL);
	if (must_wait) {
		struct delivery *delivery = allocate(sizeof *delivery + frame->length);
		delivery->frame = *frame;
		memcpy(delivery->payload, payload, frame->length);
		*(first == NULL ? &first : &last->next) = delivery;
		last = delivery;
		if ((queued_bytes += sizeof *delivery + frame->length) > MAX_QUEUED_BYTES)
			die("home has sent more than %d MB of invalidations at once", MAX_QUEUED_BYTES >> 20);
		pthread_cond_signal(&has_work);
	}
	pthread_mutex_unlock(&mutex);
	if (!must_wait)
		write_message(&(struct frame){ .length = frame->length, .volume = frame->volume }, payload);
}

static void *notify(void *unused)
{
	pthread_mutex_lock(&mutex);
	for (;;) {
		while (first == NULL)
			pthread_cond_wait(&has_work, &mutex);
		struct delivery *delivery = first;
		pthread_mutex_unlock(&mutex);
		write_message(&delivery->frame, delivery->payload);
		pthread_mutex_lock(&mutex);
		first = delivery->next;
		queued_bytes -= sizeof *delivery + delivery->frame.length;
		free(delivery);
	}
	return unused;
}

void kernel_start_notifier(void)
{
	start_thread(notify);
}
