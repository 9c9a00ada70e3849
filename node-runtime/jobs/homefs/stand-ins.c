/* A stand-in reports the signals that it can catch. Its pipe shows a SIGKILL, and only /proc shows a SIGSTOP. */
#define _GNU_SOURCE
#include "stand-ins.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "list.h"
#include "native/clock.h"
#include "process-facts.h"
#include "process.h"
#include "stand-in-maker.h"
#include "stand-in.h"
#include "wire.h"

enum { INTERVAL_MS = 200, ANSWER_TIMEOUT_MS = 10000 };

struct stand_in {
	struct list link;
	struct process_note note;
	uint32_t init;
	/* Its descriptors are -1 while another process at home has the PID. */
	struct hold hold;
	int owes_answer;
};

static struct list stand_ins;
static unsigned count;
static int events = -1;

int stand_ins_start(void)
{
	return events = epoll_create1(EPOLL_CLOEXEC);
}

const struct process_note *stand_ins_decode(const struct frame *frame, const void *payload, struct process_title *title)
{
	const struct process_note *note = payload;
	if (frame->length < sizeof *note || frame->length > sizeof *note + sizeof *title || note->pid > MAX_PID)
		die("the other member has sent an invalid note about a process");
	*title = (struct process_title){ 0 };
	memcpy(title, note + 1, frame->length - sizeof *note);
	return note;
}

static void report(const struct stand_in *stand_in, enum process_event event, uint64_t signals)
{
	struct process_note note = stand_in->note;
	note.event = event;
	note.signals = signals;
	wire_send((struct frame){ .type = FRAME_PROCESS }, &note, sizeof note, NULL, 0);
}

static void drop(struct stand_in *stand_in, uint64_t signals, int is_alive)
{
	epoll_ctl(events, EPOLL_CTL_DEL, stand_in->hold.signals, NULL);
	if (is_alive && stand_in->hold.orders >= 0) {
		maker_release(&stand_in->hold, signals);
	} else {
		close(stand_in->hold.orders);
		close(stand_in->hold.signals);
	}
	list_remove(&stand_in->link);
	count--;
	free(stand_in);
}

/* The end of a job kills its stand-ins too. Its PID 1 has lost its memory by then. */
static void note_death(struct stand_in *stand_in)
{
	struct process_facts facts;
	if (stand_in->init == 0 || process_facts(stand_in->init, &facts) == 0)
		report(stand_in, PROCESS_SIGNALLED, signal_bit(SIGKILL));
	drop(stand_in, 0, 0);
}

/* At home, pkill can pick a job's stand-in for the original. On any other PC, its user does not mean home's process. */
static int is_beside_original(const struct stand_in *stand_in)
{
	struct process_facts own, original;
	return process_facts(stand_in->hold.pid, &own) == 0 && process_facts(stand_in->note.origin, &original) == 0 &&
	       strcmp(own.name, original.name) == 0;
}

/* Returns -1 if the stand-in has died. */
static int read_signals(struct stand_in *stand_in)
{
	uint8_t byte;
	ssize_t length;
	while ((length = read(stand_in->hold.signals, &byte, 1)) == 1) {
		int number = byte & ~FROM_OUTSIDE;
		stand_in->owes_answer &= number != 0;
		if (number != 0 && number <= 64 && (number == byte || is_beside_original(stand_in)))
			report(stand_in, PROCESS_SIGNALLED, signal_bit(number));
	}
	return length == 0 ? -1 : 0;
}

/* The stand-in must go on, or it would report no further signal. Returns -1 while a tracer holds it. */
static int report_stop(const struct stand_in *stand_in)
{
	struct process_facts facts;
	if (process_facts(stand_in->hold.pid, &facts) < 0 || !facts.is_stopped)
		return 0;
	if (facts.is_traced)
		return -1;
	report(stand_in, PROCESS_SIGNALLED, signal_bit(SIGSTOP));
	maker_continue(&stand_in->hold);
	return 0;
}

static void send_order(struct stand_in *stand_in, const struct process_title *title, int awaits_answer)
{
	struct stand_in_order order = { *title, awaits_answer };
	long long deadline = monotonic_ms() + ANSWER_TIMEOUT_MS;
	stand_in->owes_answer = write(stand_in->hold.orders, &order, sizeof order) == sizeof order && awaits_answer;
	while (stand_in->owes_answer && time_until(deadline) > 0 && report_stop(stand_in) == 0) {
		poll(&(struct pollfd){ stand_in->hold.signals, POLLIN, 0 }, 1, INTERVAL_MS);
		if (read_signals(stand_in) < 0)
			return;
	}
}

static int take_hold(struct stand_in *stand_in, const struct process_title *title)
{
	struct hold *hold = &stand_in->hold;
	int error = maker_hold(stand_in->init, stand_in->note.pid, stand_in->note.event == PROCESS_FOREIGN, hold);
	if (error != 0)
		return error;
	epoll_ctl(events, EPOLL_CTL_ADD, hold->signals, &(struct epoll_event){ EPOLLIN, { .ptr = stand_in } });
	/* Another holder might take the answer. */
	send_order(stand_in, title, hold->is_new);
	return 0;
}

int stand_ins_add(const struct process_note *note, const struct process_title *title, uint32_t init, unsigned max)
{
	stand_ins_collect();
	LIST_EACH (link, &stand_ins) {
		const struct stand_in *each = LIST_ITEM(link, struct stand_in, link);
		if (each->note.origin == note->origin && each->note.job == note->job && each->init == init) {
			list_add(&stand_ins, link);
			return 0;
		}
	}
	if (count >= max)
		return EUSERS;
	struct stand_in *stand_in = allocate(sizeof *stand_in);
	*stand_in = (struct stand_in){ .note = *note, .init = init };
	list_add(&stand_ins, &stand_in->link);
	count++;
	int error = take_hold(stand_in, title);
	if (error != 0 && (error != EEXIST || init != 0))
		drop(stand_in, 0, 0);
	return error == EEXIST ? 0 : error;
}

void stand_ins_drop_oldest(void)
{
	struct stand_in *oldest = LIST_ITEM(stand_ins.previous, struct stand_in, link);
	drop(oldest, 0, read_signals(oldest) == 0);
}

void stand_ins_update(const struct process_note *note, const struct process_title *title)
{
	stand_ins_collect();
	LIST_EACH (link, &stand_ins) {
		struct stand_in *each = LIST_ITEM(link, struct stand_in, link);
		if (each->note.origin == note->origin && note->event == PROCESS_GONE)
			drop(each, note->signals, 1);
		else if (each->note.origin == note->origin)
			send_order(each, title, 0);
	}
}

int stand_ins_include(uint32_t job, uint32_t pid)
{
	LIST_EACH (link, &stand_ins) {
		const struct process_note *note = &LIST_ITEM(link, struct stand_in, link)->note;
		if (note->job == job && note->pid == pid)
			return 1;
	}
	return 0;
}

void stand_ins_collect(void)
{
	struct epoll_event event;
	while (count > 0 && epoll_wait(events, &event, 1, 0) == 1)
		if (read_signals(event.data.ptr) < 0)
			note_death(event.data.ptr);
}

void stand_ins_flush(uint32_t job)
{
	LIST_EACH (link, &stand_ins) {
		struct stand_in *each = LIST_ITEM(link, struct stand_in, link);
		if (each->note.job == job)
			send_order(each, &(struct process_title){ 0 }, 1);
	}
	stand_ins_collect();
}

static void check(struct stand_in *stand_in)
{
	if (stand_in->hold.orders >= 0)
		report_stop(stand_in);
	else if (kill((pid_t)stand_in->note.pid, 0) < 0 && errno == ESRCH)
		take_hold(stand_in, &(struct process_title){ 0 });
}

long stand_ins_check_if_due(void)
{
	static long long due_at;
	if (count > 0 && time_until(due_at) == 0) {
		due_at = monotonic_ms() + INTERVAL_MS;
		stand_ins_collect();
		LIST_EACH (link, &stand_ins)
			check(LIST_ITEM(link, struct stand_in, link));
	}
	return count == 0 ? -1 : time_until(due_at);
}
