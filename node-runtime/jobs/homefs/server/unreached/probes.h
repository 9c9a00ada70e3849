/* Finds out what a path is at home, without waiting for a mount that hangs. */
#ifndef HOMEFS_PROBES_H
#define HOMEFS_PROBES_H

#include <limits.h>

#include "../../list.h"
#include "../../protocol.h"

enum finding_kind {
	FOUND_ERROR,
	FOUND_DIRECTORY,
	FOUND_LINK,
	/* A file, or a directory whose names do not fit. */
	FOUND_CONTENTS,
	FOUND_NO_ANSWER,
};

struct finding {
	uint32_t id;
	enum finding_kind kind;
	int error;
	struct fuse_attr attributes;
	/* For a listing: the names other than the dots, each with a NUL. For a link: its target. */
	size_t length;
	char names[2048];
};

/* The first member of an allocated struct, which is freed some time after `finish`. */
struct probe {
	struct question {
		uint32_t id;
		int lists;
		char path[PATH_MAX];
	} question;
	/* While one probe of a mount is overdue, the others get no answer at once. */
	char mount[PATH_MAX];
	long long deadline;
	/* It is called once, and is NULL afterwards. */
	void (*finish)(struct probe *probe, const struct finding *finding);
	struct list link;
};

/* It is readable when probes_collect has work, and -1 before the first probe. */
extern int probes_fd;

void probes_add(struct probe *probe);

/* Finishes the answered and the overdue probes. Returns the milliseconds until the next call, or -1. */
long probes_collect(void);

#endif
