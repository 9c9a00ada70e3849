/* What the server knows about the jobs on its host. Most jobs need no record. */
#ifndef HOMEFS_JOB_RECORDS_H
#define HOMEFS_JOB_RECORDS_H

#include "cache/nodes.h"
#include "native/homefs-calls.h"

struct job_record {
	struct list link;
	/* `known.job` has its id and its first failure. */
	struct homefs_introduction known;
	/* When a restored job came to this host, in milliseconds on the wall clock. */
	uint64_t arrived_ms;
	/* The errno with which its changes are refused since a write has failed, or 0. */
	int refusal;
	/* Home has given it up. Only home ends that. */
	uint8_t is_given_up;
	/* When a refused change shows that it does not end by itself, in monotonic milliseconds. 0 before the first. */
	long long stuck_at;
};

extern struct list job_records;

/* A program gets EIO for the errors that only homefs knows. */
int error_for_program(int error);

/* Returns NULL unless the job has failed or was given up. */
struct job_record *job_record_if_fenced(uint32_t job);

/* Records that a write to the node has failed after the job took it for done, or with ETXTBSY that it was overwritten.
 */
void job_records_note_unsaved(uint32_t job, const struct node *node, int error);
void job_records_introduce(const struct homefs_introduction *introduction);
void job_records_give_up(uint32_t job);
/* Fills in the job's first failure. */
void job_records_describe(uint32_t job, struct homefs_job *description);
/* Call it when the job's tasks are gone. A job that was given up stays so. */
void job_records_forget(uint32_t job);
void job_record_free(struct job_record *record);
/* Call it when the host has no jobs. */
void job_records_forget_all(void);

/* Gives the path that a descriptor's file has at home. Each of its two parts is cut after 500 bytes. */
void job_records_path(unsigned volume, int fd, char *path, size_t capacity);

#endif
