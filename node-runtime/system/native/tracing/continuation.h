/*
 * Makes a thread finish a system call with other arguments than its program passed. The thread runs a stub, which makes
 * the call, restores the program's registers from a frame on the stack, and returns to the program. Both are ordinary
 * memory of the process, so they survive a dump, and need no tracer.
 */
#ifndef TRACING_CONTINUATION_H
#define TRACING_CONTINUATION_H

#include "tracee.h"

#pragma GCC visibility push(hidden)

/* Programs do not use this address by themselves, so a later freeze finds the stub's page again. */
#define STUB_ADDRESS 0x3f0000000000ULL

/* The stub in continuation.c depends on this layout. */
struct frame {
	uint64_t done; /* the bytes that were transferred so far, which the stub adds to the result */
	struct {
		uint64_t number, second, third;
	} next;           /* a call that follows if the first transfers all its bytes, unless its number is 0 */
	uint64_t data[7]; /* a struct timespec or struct msghdr */
	uint64_t arguments[6], flags, return_address;
};

/* A thread in an interrupt stop. */
struct stopped_thread {
	pid_t tid;
	struct user_regs_struct regs;
	/* Makes the thread call mmap with these arguments, and returns the result. */
	long (*map)(void *context, const uint64_t arguments[6]);
	void *context;
};

/* A call in preparation. The caller changes `regs` and `frame`. */
struct continuation {
	struct user_regs_struct regs;
	struct frame frame;
	uint64_t data_address; /* of `frame.data` in the thread */
	uint64_t stub;         /* 0 until it is known */
};

/* Starts from the interrupted call. If that was made by the stub, its frame is used again, so frames never pile up. */
struct continuation continuation_begin(const struct stopped_thread *thread);

/* Writes the stub and the frame, and changes `thread->regs`. Returns -1 with the registers unchanged on failure. */
int continuation_install(struct stopped_thread *thread, struct continuation *continuation);

#pragma GCC visibility pop

#endif
