/*
 * Stands in for the parent of a job's deputy, so that getppid has the value that it would have at home. It has the parent's
 * pid inside the job, and lives as long as both the program and the real parent do.
 */
#ifndef SHIM_PARENT_H
#define SHIM_PARENT_H

#include <sys/signalfd.h>
#include <sys/types.h>

enum {
	/* Tells pid 1 that the program has stopped or continued. The value is the signal that stopped it, or 0. */
	SIGNAL_FROM_PARENT = 40,
	/* Tells it of a signal that the real parent must get. The value is that signal. */
	SIGNAL_FOR_PARENT,
	/* Pid 1 sends it after an interruption, which may have been a failed dump. */
	SIGNAL_CLEAN_UP,
};

/* Whether a process of the job has sent the signal. */
int is_from_job(const struct signalfd_siginfo *info);

/*
 * Returns when the program has exited. Pid 1 then inherits it, with its status. A stand-in with the socket of next.h as
 * its stdin reports a success itself, and waits for a next program.
 */
int parent_serve(pid_t program);

#endif
