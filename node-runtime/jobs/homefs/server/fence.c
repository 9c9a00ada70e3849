/* Keeps single jobs from changing home's files. */
#define _GNU_SOURCE
#include "fence.h"
#include "../process.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "clean-up.h"
#include "deputies.h"
#include "holders.h"
#include "native/clock.h"
#include "native/io.h"

enum { MAX_TEXT_BYTES = 1 << 20, CLEAN_UP_MS = 5000 };

/* A job's id in the low half, and the wall clock's seconds in the high half. jobs/home-services/stuck-job.ts reads it.
 */
static uint64_t *stuck_job;

void fence_open_reports(const char *path)
{
	int fd;

	stuck_job = map_shared_file(path, sizeof *stuck_job, sizeof *stuck_job, &fd);
}

void fence_report_stuck(uint32_t job)
{
	if (stuck_job != NULL)
		__atomic_store_n(stuck_job, (uint64_t)time(NULL) << 32 | job, __ATOMIC_RELAXED);
}

/* A write can be under way until its handle is closed, which may be after home has ended the job's fence. */
static void give_up(uint32_t job)
{
	job_records_give_up(job);
	handles_give_up(job);
	for (struct node *node = nodes_after(0); node != NULL; node = nodes_after(node->slot))
		holders_drop_job(node, job);
}

static const char *value_of(const char *word, const char *key)
{
	return strncmp(word, key, strlen(key)) == 0 ? word + strlen(key) : NULL;
}

static int lists_job(const char *words, const char *end, uint32_t job)
{
	for (const char *word = words, *id; word < end; word += strlen(word) + 1)
		if ((id = value_of(word, "job=")) != NULL && strtoul(id, NULL, 16) == job)
			return 1;
	return 0;
}

int fence_restrict(int fd)
{
	size_t length;
	char *words = read_whole(fd, MAX_TEXT_BYTES, &length);

	if (words == NULL)
		return errno;
	LIST_EACH (link, &job_records) {
		struct job_record *record = LIST_ITEM(link, struct job_record, link);
		if (record->is_given_up && !lists_job(words, words + length, record->known.job.id))
			job_record_free(record);
	}
	for (const char *word = words, *id; word < words + length; word += strlen(word) + 1)
		if ((id = value_of(word, "job=")) != NULL)
			give_up((uint32_t)strtoul(id, NULL, 16));
	free(words);
	return 0;
}

int fence_has_given_up(uint32_t job)
{
	const struct job_record *record = job_record_if_fenced(job);

	return record != NULL && record->is_given_up;
}

/* A job that retries, or waits for a lock that it may not create, would never end by itself. */
static int refuse(struct job_record *record)
{
	if (record->stuck_at != 0 && time_until(record->stuck_at) == 0)
		fence_report_stuck(record->known.job.id);
	if (record->stuck_at == 0)
		record->stuck_at = monotonic_ms() + CLEAN_UP_MS;
	return record->refusal;
}

static int refusal_for(const struct request *request, uint32_t job)
{
	struct job_record *record = job_record_if_fenced(job);

	if (record != NULL && record->is_given_up)
		return EIO;
	return record == NULL || clean_up_includes(request, record) ? 0 : refuse(record);
}

/* A killed job runs until the agent has noticed that. After one refusal, its later writes would leave a gap. */
static int refuse_if_killed(uint32_t job)
{
	if (!deputy_is_gone(job))
		return 0;
	handles_mark_killed(job);
	return 1;
}

int fence_check(const struct request *request)
{
	uint32_t opcode = request->head->opcode, job = request->head->gid;
	uint32_t flags = opcode == FUSE_OPEN ? ((const struct fuse_open_in *)request->body)->flags : 0;

	if (request->flags & (FLAG_RESIZING | FLAG_RENAMING))
		return 0;
	if (is_change(opcode) || (flags & O_TRUNC))
		return refuse_if_killed(job) ? EIO : refusal_for(request, job);
	return (flags & (O_WRONLY | O_RDWR)) && (refuse_if_killed(job) || fence_has_given_up(job)) ? EIO : 0;
}

void fence_note(const struct request *request, int result)
{
	uint32_t opcode = request->head->opcode, job = request->head->gid;
	const struct handle *handle = request->opened;
	struct node *node = handle != NULL ? handle->node : request->node;

	/* An open may be answered later. */
	if ((result < 0 && handle == NULL) || (request->flags & (FLAG_RESIZING | FLAG_RENAMING)))
		return;
	if (opcode == FUSE_WRITE)
		handle = handle_of(node, ((const struct fuse_write_in *)request->body)->fh);
	if (handle != NULL ? handle->access == O_RDONLY : opcode != OPCODE_MERGE && !is_change(opcode))
		return;
	if (node->opened[O_WRONLY] + node->opened[O_RDWR] == 0)
		return;
	node->own_version = local_version_of(node->fd);
	if (opcode != OPCODE_MERGE)
		node->last_writer = handle != NULL ? handle->job : job;
}

/* A killed job keeps the writes that it took for done, unless they would follow somebody else's. */
static int is_overtaken(const struct handle *handle)
{
	const struct node *node = handle->node;
	int is_latest = node->last_writer == handle->job && local_version_of(handle->fd) == node->own_version;

	return !is_latest && refuse_if_killed(handle->job);
}

int fence_check_write(const struct request *request, const struct handle *handle)
{
	int refusal = handle->is_killed || is_overtaken(handle) ? EIO : refusal_for(request, handle->job);

	return handle->error != 0 ? handle->error : refusal != 0 ? refusal : handle->unrecorded_error;
}

int fence_check_writeback(const struct node *node)
{
	int error = 0, has_healthy_job = 0;

	for (struct handle *each = NULL; (each = handles_next_mappable(node, each)) != NULL;) {
		/* A killed job's refused write must not cost the stores that it made before. */
		const struct job_record *record = each->is_killed ? NULL : job_record_if_fenced(each->job);
		if (each->is_given_up)
			return HOMEFS_GIVEN_UP;
		if (record != NULL)
			error = record->refusal;
		else if (is_overtaken(each))
			error = EIO;
		else
			has_healthy_job = 1;
	}
	return has_healthy_job ? 0 : error;
}
