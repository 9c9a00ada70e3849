/* A pidfd reports the end of each. Nothing reports an exec, so the titles are polled. */
#define _GNU_SOURCE
#include "originals.h"

#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "list.h"
#include "native/clock.h"
#include "process.h"
#include "stand-in-maker.h"
#include "wire.h"

/* A new process often execs soon, so the pauses begin short. */
enum { MIN_INTERVAL_MS = 10, MAX_INTERVAL_MS = 2000 };

struct original {
	struct list link;
	int pidfd;
	uint32_t init;
	/* Its `signals` are those that wait for the end of a migration. */
	struct process_note note;
	struct process_title title;
};

static struct list originals;
static int events = -1;
static long interval_ms;
static long long due_at;

int originals_start(void)
{
	return events = epoll_create1(EPOLL_CLOEXEC);
}

static struct original *find(uint32_t origin)
{
	LIST_EACH (link, &originals)
		if (LIST_ITEM(link, struct original, link)->note.origin == origin)
			return LIST_ITEM(link, struct original, link);
	return NULL;
}

static void send_note(struct process_note note, const struct process_title *title)
{
	wire_send((struct frame){ .type = FRAME_PROCESS }, &note, sizeof note, title,
	          offsetof(struct process_title, command) + title->length);
}

static void check_soon(void)
{
	interval_ms = MIN_INTERVAL_MS;
	due_at = monotonic_ms() + interval_ms;
}

static struct original *add(struct process_note note, uint32_t init)
{
	int pidfd = (int)syscall(SYS_pidfd_open, note.origin, 0);
	if (pidfd < 0)
		return NULL;
	struct original *original = allocate(sizeof *original);
	*original = (struct original){ .pidfd = pidfd, .init = init, .note = note };
	list_add(&originals, &original->link);
	epoll_ctl(events, EPOLL_CTL_ADD, pidfd, &(struct epoll_event){ EPOLLIN, { .ptr = original } });
	check_soon();
	return original;
}

/* Returns whether the title has changed. An exec changes the name before the process has its arguments. */
static int update_title(struct original *original, const struct process_facts *facts)
{
	struct process_title *title = &original->title;
	if (strcmp(title->name, facts->name) == 0 && title->length > 0)
		return 0;
	memcpy(title->name, facts->name, sizeof title->name);
	process_read_command(original->note.origin, title);
	return 1;
}

void originals_announce(struct process_note note, const struct process_facts *facts, uint32_t init)
{
	originals_collect();
	struct original *original = find(note.origin);
	if (original == NULL && (original = add(note, init)) == NULL)
		return;
	if (facts != NULL)
		update_title(original, facts);
	send_note(note, &original->title);
}

/* A signal would be lost with a copy that has been dumped, and SIGCONT would let one run too early. */
static void deliver_signals(struct original *original)
{
	struct process_facts init;
	if (original->note.signals == 0)
		return;
	if (original->init != 0 && (process_facts(original->init, &init) < 0 || init.is_stopped))
		return check_soon();
	maker_signal(original->note.origin, original->note.signals);
	original->note.signals = 0;
}

void originals_signal(const struct process_note *note)
{
	struct original *original = find(note->origin);
	if (original == NULL)
		return;
	if (note->signals & signal_bit(SIGCONT))
		original->note.signals &= ~signal_bit(SIGSTOP);
	original->note.signals |= note->signals;
	deliver_signals(original);
}

int originals_survives(uint32_t origin, int timeout_ms)
{
	const struct original *original = find(origin);
	struct process_facts facts;
	/* The pidfd of a large process reports its end only after the memory has been freed. */
	return original != NULL && poll(&(struct pollfd){ original->pidfd, POLLIN, 0 }, 1, timeout_ms) != 1 &&
	       process_facts(origin, &facts) == 0;
}

/* A child of this process may share the descriptor, which would keep it in the set. */
static void forget(struct original *original)
{
	epoll_ctl(events, EPOLL_CTL_DEL, original->pidfd, NULL);
	close(original->pidfd);
	list_remove(&original->link);
	free(original);
}

void originals_collect(void)
{
	struct epoll_event event;
	while (!list_is_empty(&originals) && epoll_wait(events, &event, 1, 0) == 1) {
		struct original *original = event.data.ptr;
		original->note.event = PROCESS_GONE;
		send_note(original->note, &(struct process_title){ 0 });
		forget(original);
	}
}

void originals_forget_all(void)
{
	LIST_EACH (link, &originals)
		forget(LIST_ITEM(link, struct original, link));
}

static void check(struct original *original)
{
	struct process_facts facts;
	struct process_note note = { .origin = original->note.origin, .event = PROCESS_RENAMED };
	deliver_signals(original);
	if (*original->title.name != 0 && process_facts(note.origin, &facts) == 0 && update_title(original, &facts))
		send_note(note, &original->title);
}

long originals_check_if_due(void)
{
	if (list_is_empty(&originals))
		return -1;
	if (time_until(due_at) == 0) {
		interval_ms = earlier(2 * interval_ms, MAX_INTERVAL_MS);
		due_at = monotonic_ms() + interval_ms;
		originals_collect();
		LIST_EACH (link, &originals)
			check(LIST_ITEM(link, struct original, link));
	}
	return time_until(due_at);
}
