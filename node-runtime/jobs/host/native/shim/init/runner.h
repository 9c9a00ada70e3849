/*
 * `shim runner` starts the jobs of a lane. For each job it gets two messages on stdin, each a 32-bit little-endian
 * length and the records of a specification. The first describes the sandbox, which the runner creates at once. The
 * second describes the program, and the sandbox's pid 1 reads it.
 *
 * The answer on stdout is `started PID`, `exec ERRNO TEXT` or `failed STAGE ERRNO TEXT`. The runner exits after any
 * answer but the first, and at the end of its input. Whatever the answer is, the program may have run if and only if
 * the socket of the job's stream exists.
 */
#ifndef SHIM_RUNNER_H
#define SHIM_RUNNER_H

int runner_serve(void);

#endif
