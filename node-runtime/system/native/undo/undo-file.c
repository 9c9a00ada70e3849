/* A log that cannot take a record is emptied, which needs no space. The job goes on, and its resume is refused. */
#define _GNU_SOURCE
#include "undo-file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#include "../clock.h"

enum { MAX_RECORDS = 1000000, MAX_PATH_BYTES = 3 * PATH_MAX, SWEEP_INTERVAL_MS = 60000 };
/* As for checkpoints, this much stays free, or a tenth of a small disk. */
enum { RESERVE_BYTES = 1 << 30, RESERVE_DIVISOR = 10 };

static struct undo_log *logs;

static void forget(struct undo_log *log)
{
	tdestroy(log->known, free);
	log->known = NULL;
	log->record_count = 0;
}

static void give_up(struct undo_log *log, int error)
{
	log->error = error;
	log->lease_ends_at = 0;
	if (!log->is_of_undo && ftruncate(log->fd, 0) < 0)
		unlinkat(log->directory, log->name, 0);
	fsync(log->fd);
}

static void sync_log(struct undo_log *log)
{
	if (log->error == 0 && fdatasync(log->fd) < 0)
		give_up(log, errno);
	log->durable_length = log->length;
}

int undo_file_has_room(struct undo_log *log, uint64_t bytes)
{
	struct statfs disk;
	if (log->error != 0 || fstatfs(log->fd, &disk) < 0)
		return log->error == 0;
	uint64_t reserve = (uint64_t)disk.f_blocks * (uint64_t)disk.f_bsize / RESERVE_DIVISOR;
	reserve = log->is_of_undo ? 0 : reserve < RESERVE_BYTES ? reserve : RESERVE_BYTES;
	if (bytes + reserve > (uint64_t)disk.f_bavail * (uint64_t)disk.f_bsize)
		give_up(log, ENOSPC);
	else if (!log->is_of_undo &&
	         (log->length + bytes > (uint64_t)MAX_UNDO_MB << 20 || log->record_count > MAX_RECORDS))
		give_up(log, EFBIG);
	return log->error == 0;
}

static void write_at(struct undo_log *log, const void *bytes, size_t length, uint64_t at)
{
	errno = ENOSPC;
	if (log->error == 0 && pwrite(log->fd, bytes, length, (off_t)at) != (ssize_t)length)
		give_up(log, errno);
}

static uint64_t append(struct undo_log *log, struct undo_record record, const char *path, const void *data)
{
	static struct {
		struct undo_record record;
		char payload[MAX_PATH_BYTES + UNDO_CHUNK_BYTES + 8];
	} out;
	record.path_bytes = path == NULL ? 0 : (uint32_t)strlen(path) + 1;
	record.is_output = log->is_output;
	size_t bytes = (size_t)undo_record_bytes(&record);
	if (bytes > sizeof out)
		give_up(log, ENAMETOOLONG);
	if (!undo_file_has_room(log, bytes))
		return 0;
	memset((char *)&out + bytes - 8, 0, 8);
	out.record = record;
	if (path != NULL)
		memcpy(out.payload, path, record.path_bytes);
	if (data != NULL)
		memcpy(out.payload + record.path_bytes, data, record.data_bytes);
	out.record.check = undo_check_of(&out.record);
	write_at(log, &out, bytes, log->length);
	log->record_count++;
	log->length += bytes;
	return log->error == 0 ? log->length - bytes : 0;
}

/* A writer's first record is its lease, which says how many of the others must be there. */
static void add_lease(struct undo_log *log)
{
	struct undo_record lease = { .kind = UNDO_LEASE };
	if (log->lease_at != 0)
		return;
	lease.offset = log->is_of_undo ? 0 : undo_boot();
	log->lease_at = append(log, lease, NULL, NULL);
}

uint64_t undo_file_add(struct undo_log *log, struct undo_record record, const char *path, const void *data)
{
	add_lease(log);
	return append(log, record, path, data);
}

void undo_file_update(struct undo_log *log, uint64_t at, const struct undo_result *result)
{
	if (at != 0)
		write_at(log, result, sizeof *result, at);
}

static void write_lease(struct undo_log *log, uint64_t from, uint64_t until)
{
	struct undo_state lease = { .size = log->durable_length, .modified = from, .changed = until };
	undo_file_update(log, log->lease_at, &(struct undo_result){ lease, UNDO_DONE });
	sync_log(log);
}

void undo_file_begin_change(struct undo_log *log, int must_sync)
{
	if (must_sync)
		sync_log(log);
	if (log->error != 0 || (log->lease_ends_at != 0 && time_until(log->lease_ends_at) > 0))
		return;
	add_lease(log);
	/* The second half of the lease is for a change that begins late. */
	uint64_t from = undo_time_on(CLOCK_REALTIME_COARSE);
	log->lease_ends_at = monotonic_ms() + UNDO_LEASE_MS;
	write_lease(log, from, from + 2ULL * UNDO_LEASE_MS * 1000000);
}

void undo_file_settle(struct undo_log *log)
{
	if (log->lease_ends_at == 0)
		return;
	log->lease_ends_at = 0;
	sync_log(log);
	write_lease(log, 0, 0);
}

static void close_log(struct undo_log **place)
{
	struct undo_log *log = *place;
	undo_file_settle(log);
	forget(log);
	close(log->fd);
	*place = log->next;
	free(log);
}

static int read_link(int directory, const char *link, char name[UNDO_NAME_BYTES])
{
	memset(name, 0, UNDO_NAME_BYTES);
	return directory < 0 ? -1 : (int)readlinkat(directory, link, name, UNDO_NAME_BYTES - 1);
}

/* Another server has written to the log if the job has been on its host meanwhile. */
static int is_current(struct undo_log *log, const char *name)
{
	struct stat state;
	if (strcmp(log->name, name) != 0 || fstat(log->fd, &state) < 0 || state.st_nlink == 0)
		return 0;
	if (state.st_size < UNDO_HEADER_BYTES && log->error == 0)
		give_up(log, EFBIG);
	if ((uint64_t)state.st_size != log->length)
		forget(log);
	log->length = (uint64_t)state.st_size;
	return 1;
}

struct undo_log *undo_file_find(int directory, const char *link)
{
	char name[UNDO_NAME_BYTES];
	struct undo_log **place = &logs, *log;
	if (read_link(directory, link, name) < 0)
		return NULL;
	while (*place != NULL && strcmp((*place)->link, link) != 0)
		place = &(*place)->next;
	if (*place != NULL && is_current(*place, name))
		return (*place)->error == 0 ? *place : NULL;
	if (*place != NULL)
		close_log(place);
	int fd = openat(directory, name, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
	if (fd < 0 || (log = calloc(1, sizeof *log)) == NULL) {
		/* A log that misses a change must not be used. */
		unlinkat(directory, name, 0);
		close(fd);
		return NULL;
	}
	*log = (struct undo_log){ logs, directory, fd, .error = 0 };
	memcpy(log->name, name, sizeof name);
	strncpy(log->link, link, sizeof log->link - 1);
	logs = log;
	return is_current(log, name) && log->error == 0 ? log : NULL;
}

long undo_files_run_due(void)
{
	static long long sweep_at;
	char name[UNDO_NAME_BYTES];
	int sweeps = logs != NULL && time_until(sweep_at) == 0;
	long timeout_ms = -1;
	if (sweeps)
		sweep_at = monotonic_ms() + SWEEP_INTERVAL_MS;
	for (struct undo_log **place = &logs, *log; (log = *place) != NULL;) {
		if (sweeps && (read_link(log->directory, log->link, name) < 0 || !is_current(log, name))) {
			close_log(place);
			continue;
		}
		if (log->lease_ends_at != 0 && time_until(log->lease_ends_at + UNDO_LEASE_MS) == 0)
			undo_file_settle(log);
		timeout_ms =
			earlier(timeout_ms,
		                time_until(log->lease_ends_at == 0 ? sweep_at : log->lease_ends_at + UNDO_LEASE_MS));
		place = &log->next;
	}
	return timeout_ms;
}
