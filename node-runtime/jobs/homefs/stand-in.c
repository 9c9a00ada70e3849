/* It blocks all signals, and reports them to its holders. See docs/internals/pids.md. */
#define _GNU_SOURCE
#include "stand-in.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/io.h"
#include "native/title.h"
#include "process.h"

/* The stand-in holds itself until its first order, or for FIRST_ORDER_MS. */
enum { FD_OWN_HOLD = FD_SIGNALS + 1, FD_UNREAD, FIRST_ORDER_MS = 60000 };

static void open_pipe(int reader, int writer)
{
	int ends[2];
	if (pipe2(ends, O_NONBLOCK) < 0 || dup2(ends[0], reader) < 0 || dup2(ends[1], writer) < 0)
		_exit(1);
	/* Pipes count against a limit of their user. */
	fcntl(reader, F_SETPIPE_SZ, PAGE_BYTES);
}

void stand_in_open_pipes(void)
{
	open_pipe(FD_UNREAD, FD_SIGNALS);
	open_pipe(FD_ORDERS, FD_OWN_HOLD);
	syscall(CLOSE_RANGE, FD_UNREAD + 1, ~0U, 0);
	syscall(CLOSE_RANGE, 0, FD_ORDERS - 1, 0);
}

static void take_title(const struct process_title *title)
{
	static char command[MAX_COMMAND_BYTES + 1];
	memset(command, 0, sizeof command);
	memcpy(command, title->name, sizeof title->name - 1);
	prctl(PR_SET_NAME, command);
	size_t length = title->length == 0 || title->length > MAX_COMMAND_BYTES ? strlen(command) + 1 : title->length;
	if (length == title->length) {
		memcpy(command, title->command, length - 1);
		command[length - 1] = 0;
	}
	title_set_arguments(command, length);
}

/* The kernel, PID 1 and root outside the namespace do not mean the original. A SIGCONT by tgkill is the maker's. */
static void report_signals(int signals)
{
	struct signalfd_siginfo info;
	while (read(signals, &info, sizeof info) == sizeof info) {
		uint8_t byte = (uint8_t)(info.ssi_signo | (info.ssi_pid == 0 ? FROM_OUTSIDE : 0));
		int is_meant = info.ssi_code <= 0 && (info.ssi_pid == 0 ? info.ssi_uid != 0 : info.ssi_pid > 1);
		if (is_meant && !(info.ssi_signo == SIGCONT && info.ssi_code == SI_TKILL))
			write_all(FD_SIGNALS, &byte, 1);
	}
}

_Noreturn void stand_in_run(void)
{
	struct stand_in_order order;
	sigset_t all;
	memset(&all, 0xff, sizeof all); /* musl's sigfillset omits three signals */
	syscall(SYS_rt_sigprocmask, SIG_SETMASK, &all, NULL, (NSIG - 1) / 8);
	/* One that a capture has made has children and a working directory. */
	signal(SIGCHLD, SIG_IGN);
	prctl(PR_SET_PDEATHSIG, 0);
	int has_left = chdir("/") == 0;
	struct pollfd fds[] = { { FD_ORDERS, POLLIN, 0 }, { signalfd(-1, &all, SFD_NONBLOCK), POLLIN, 0 } };
	for (int timeout_ms = FIRST_ORDER_MS; has_left && poll(fds, 2, timeout_ms) != 0;) {
		ssize_t length = read(FD_ORDERS, &order, sizeof order);
		report_signals(fds[1].fd);
		if (length == 0)
			break;
		if (length != sizeof order)
			continue;
		timeout_ms = -1;
		close(FD_OWN_HOLD);
		if (*order.title.name != 0)
			take_title(&order.title);
		if (order.wants_answer)
			write_all(FD_SIGNALS, "", 1);
	}
	_exit(0);
}
