/* Decides whether a signal during the start acts on the deputy or waits for the program. */
#define _GNU_SOURCE
#include "start-signals.h"

#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "../command/caller.h"
#include "native/clock.h"
#include "witness.h"

#define BIT(number) (1ULL << ((number)-1))

/* A start that hangs, as on a silent host, can still be interrupted by these signals. They then wait for this long. */
#define INTERRUPTS (BIT(SIGHUP) | BIT(SIGINT) | BIT(SIGQUIT) | BIT(SIGTERM))
enum { MAX_INTERRUPT_DELAY_MS = 10000 };

/* The sets have the kernel's form, because the C libraries leave out the signals that they reserve. */
static uint64_t original, blocked;
static int signals = -1, is_holding;
static long long interrupt_at;

static void change_mask(int how, uint64_t set, uint64_t *old)
{
	syscall(SYS_rt_sigprocmask, how, &set, old, sizeof set);
}

static void watch(uint64_t set)
{
	signals = (int)syscall(SYS_signalfd4, signals, &set, sizeof set, SFD_CLOEXEC);
}

void start_signals_open(void)
{
	blocked = ~caller_ignored_signals();
	change_mask(SIG_BLOCK, blocked, &original);
	blocked &= ~original;
	watch(blocked);
	witness_start();
}

void start_signals_queue(void)
{
	if (!is_holding)
		witness_stop();
}

void start_signals_hold(void)
{
	is_holding = 1;
	witness_start();
	watch(interrupt_at == 0 ? blocked & INTERRUPTS : 0);
}

static uint64_t pending_signals(void)
{
	uint64_t set = 0;
	syscall(SYS_rt_sigpending, &set, sizeof set);
	return set & blocked;
}

static void let_act(uint64_t set)
{
	change_mask(SIG_UNBLOCK, set, NULL);
	change_mask(SIG_BLOCK, set, NULL);
}

/*
 * The agent announces the start before the program runs. The pending signals are therefore read before the socket is
 * polled: if it has nothing to read then, they were sent while there was no program.
 */
void start_signals_wait(int fd, long timeout_ms)
{
	long long end = monotonic_ms() + timeout_ms;
	do {
		struct pollfd fds[] = { { .fd = fd, .events = POLLIN }, { .fd = signals, .events = POLLIN } };
		uint64_t pending = pending_signals();
		long timeout = earlier(timeout_ms < 0 ? -1 : time_until(end),
		                       interrupt_at == 0 ? -1 : time_until(interrupt_at));
		poll(fds, 2, (int)timeout);
		if (fds[0].revents != 0)
			return;
		if (!is_holding) {
			let_act(pending);
		} else if (interrupt_at == 0 && pending & INTERRUPTS) {
			interrupt_at = monotonic_ms() + MAX_INTERRUPT_DELAY_MS;
			watch(0);
		} else if (interrupt_at != 0 && time_until(interrupt_at) == 0) {
			let_act(pending & INTERRUPTS);
		}
	} while (timeout_ms < 0 || time_until(end) > 0);
}

void start_signals_close(int has_job)
{
	close(signals);
	signals = -1;
	if (has_job)
		return;
	witness_stop();
	change_mask(SIG_SETMASK, original, NULL);
}
