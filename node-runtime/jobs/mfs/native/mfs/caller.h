/*
 * Who makes a request. A job's /mfs is a bind mount of the hidden directory `.job,UID,ID-GENERATION,HOME`
 * (common/model/mfs.ts), so whatever is below that directory is done for the job, even by CRIU.
 */
#ifndef MFS_CALLER_H
#define MFS_CALLER_H

#include <stddef.h>

#include "kernel.h"

enum { MAX_HELLO = 4096, MAX_JOB_KEY = 16, MAX_ADDRESS = 46 };

struct job {
	unsigned uid;
	char key[MAX_JOB_KEY]; /* ID-GENERATION */
	char home[MAX_ADDRESS];
};

/* Returns 1 if the name is that of a job's directory. */
int parse_job(const char *name, struct job *job);

/* Returns 1 if the node is in a job's directory. */
int job_of(struct node *node, struct job *job);

/* Only root and the job's user may use a job's directory. */
int may_use(const struct kernel_request *request);

/* Writes the line that introduces the caller to a member. Only this member is told her groups. */
void caller_hello(const struct kernel_request *request, int is_local, char hello[MAX_HELLO]);

/* What the caller's system call does. FUSE drops O_CREAT for an existing file, and follows a link by reading it. */
enum intent { INTENT_UNKNOWN, INTENT_CREATE, INTENT_OPEN, INTENT_READLINK };

enum intent intent_of(const struct kernel_request *request);

/* Reads /proc/PID/NAME of the caller. The text is empty if that fails. */
void read_caller(const struct kernel_request *request, const char *name, char *text, size_t capacity);

#endif
