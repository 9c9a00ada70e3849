/* What /proc says about a process. Nothing here waits for a task that waits for homefs. */
#ifndef HOMEFS_PROCESS_FACTS_H
#define HOMEFS_PROCESS_FACTS_H

#include "protocol.h"

struct process_facts {
	/* `inside` is its PID in its own namespace, which lies `depth` levels below ours. */
	uint32_t parent, inside, depth, uid;
	/* `is_stopped` includes a SIGSTOP that is pending, and a stop by a tracer. */
	int is_stopped, is_traced;
	char name[NAME_BYTES_OF_PROCESS];
};

/* Returns -1 unless it is a process, and neither the kernel's nor at its exit. */
int process_facts(uint32_t pid, struct process_facts *facts);

/* Fills in the command line. It stays empty if that takes too long. */
void process_read_command(uint32_t pid, struct process_title *title);

#endif
