/* What the server knows about the jobs on its host. See "Jobs" in docs/internals/files.md. */
#define _GNU_SOURCE
#include "job-records.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "../process.h"
#include "volumes.h"

enum { MAX_RECORDS = 4096 };

struct list job_records;
static unsigned record_count;
/* No record has a fence while this is 0, which spares each request the search. */
static unsigned fenced_count;
/* The errno of a failure that did not fit in the table. Every job then reports it, so that no loss goes unnoticed. */
static uint32_t unrecorded_error;

static int is_fenced(const struct job_record *record)
{
	return record->refusal != 0 || record->is_given_up;
}

int error_for_program(int error)
{
	return error == HOMEFS_PAGE_CONFLICT || error == HOMEFS_GIVEN_UP ? EIO : error;
}

static struct job_record *job_record_of(uint32_t job)
{
	LIST_EACH (link, &job_records)
		if (LIST_ITEM(link, struct job_record, link)->known.job.id == job)
			return LIST_ITEM(link, struct job_record, link);
	return NULL;
}

/* The id 0 stands for every task outside of a job. */
struct job_record *job_record_if_fenced(uint32_t job)
{
	struct job_record *record = fenced_count == 0 || job == 0 ? NULL : job_record_of(job);

	return record != NULL && is_fenced(record) ? record : NULL;
}

void job_record_free(struct job_record *record)
{
	fenced_count -= is_fenced(record);
	record_count--;
	list_remove(&record->link);
	free(record);
}

/* The records of jobs that have moved away stay behind. One without a failure only limits how its job can clean up. */
static int make_room(void)
{
	struct job_record *oldest = NULL;

	if (record_count < MAX_RECORDS)
		return 1;
	LIST_EACH (link, &job_records) {
		struct job_record *record = LIST_ITEM(link, struct job_record, link);
		if (record->known.job.error == 0 && !is_fenced(record))
			oldest = record;
	}
	if (oldest != NULL)
		job_record_free(oldest);
	return oldest != NULL;
}

static struct job_record *add(uint32_t job)
{
	struct job_record *record = allocate(sizeof *record);

	record->known.job.id = job;
	list_add(&job_records, &record->link);
	record_count++;
	return record;
}

/* Returns NULL if the table is full. `error` is what then goes unrecorded. */
static struct job_record *find_or_add(uint32_t job, uint32_t error)
{
	struct job_record *record = job_record_of(job);

	if (record == NULL && make_room())
		record = add(job);
	if (record == NULL && error != 0)
		unrecorded_error = error;
	return record;
}

/* Returns whether this is the job's first failure. */
static int note_failure(struct job_record *record, uint32_t error)
{
	int is_first = record->known.job.error == 0;

	if (error != ETXTBSY && record->refusal == 0) {
		fenced_count += !is_fenced(record);
		record->refusal = error_for_program((int)error);
	}
	if (is_first)
		record->known.job.error = error;
	return is_first;
}

void job_records_path(unsigned volume, int fd, char *path, size_t capacity)
{
	char below[PATH_MAX] = "";
	const char *top = volumes[volume].path == NULL ? "/" : volumes[volume].path;

	/* The volume may be a single file. */
	if (path_in_volume(fd, below) < 0 || below[1] == 0)
		*below = 0;
	snprintf(path, capacity, "%.500s%.500s", strcmp(top, "/") == 0 ? "" : top, below);
}

void job_records_note_unsaved(uint32_t job, const struct node *node, int error)
{
	struct job_record *record = find_or_add(job, (uint32_t)error);

	if (record != NULL && note_failure(record, (uint32_t)error))
		job_records_path(node->volume, node->fd, record->known.job.path, sizeof record->known.job.path);
}

void job_records_introduce(const struct homefs_introduction *introduction)
{
	const struct homefs_job *job = &introduction->job;
	struct job_record *record = find_or_add(job->id, job->error);
	struct timespec now;

	if (record == NULL)
		return;
	clock_gettime(CLOCK_REALTIME, &now);
	record->arrived_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
	record->known.stderr_inode = introduction->stderr_inode;
	record->known.started_ms = introduction->started_ms;
	memcpy(record->known.temporary, introduction->temporary, sizeof introduction->temporary - 1);
	if (job->error > 0 && job->error <= UINT8_MAX && note_failure(record, job->error))
		memcpy(record->known.job.path, job->path, sizeof job->path - 1);
}

/* Only root gives jobs up, so these records need no limit. */
void job_records_give_up(uint32_t job)
{
	struct job_record *record = job_record_of(job);

	if (record == NULL)
		record = add(job);
	fenced_count += !is_fenced(record);
	record->is_given_up = 1;
}

void job_records_describe(uint32_t job, struct homefs_job *description)
{
	const struct job_record *record = job_record_of(job);

	*description = record != NULL ? record->known.job : (struct homefs_job){ .id = job };
	if (description->error == 0)
		description->error = unrecorded_error;
}

void job_records_forget(uint32_t job)
{
	struct job_record *record = job_record_of(job);

	if (record != NULL && !record->is_given_up)
		job_record_free(record);
}

void job_records_forget_all(void)
{
	LIST_EACH (link, &job_records)
		if (!LIST_ITEM(link, struct job_record, link)->is_given_up)
			job_record_free(LIST_ITEM(link, struct job_record, link));
}
