/* Implements `shim next-pid`, which reads and sets the PID counter of a stopped job. CRIU does not carry it. */
#ifndef SHIM_NEXT_PID_H
#define SHIM_NEXT_PID_H

/* Prints the next pid of the job that has the process `host_pid`, and sets it to `next` unless that is "0". */
int next_pid_exchange(const char *host_pid, const char *next);

#endif
