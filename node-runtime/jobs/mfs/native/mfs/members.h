/* The members of the cluster, from the file that the agent keeps current (jobs/mfs/core/member-list.ts). */
#ifndef MFS_MEMBERS_H
#define MFS_MEMBERS_H

#include <stddef.h>

#include "native/unix.h"

#define MFS_DIR RUN_DIR "/mfs"

struct member {
	unsigned number;
	int is_alive;
	const char *address, *name;
};

/* Reads the file again if it has changed. That invalidates all earlier results. */
void members_refresh(void);

/* These return NULL if there is no such member. Index 0 is this member. */
const struct member *member_at(size_t index);
const struct member *member_named(const char *name);
const struct member *member_with_number(long long number);
const struct member *member_with_address(const char *address);

/* Accepts a name, or a number in decimal or as 0x0adc. */
const struct member *member_called(const char *text);

#endif
