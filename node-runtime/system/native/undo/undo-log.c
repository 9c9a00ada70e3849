/* Each file and each of its chunks is logged once. A writer that has forgotten them only makes the log longer. */
#define _GNU_SOURCE
#include "undo-log.h"

#include <fcntl.h>
#include <limits.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

static const uint64_t WHOLE_FILE = UINT64_MAX, NAMES = UINT64_MAX - 1;

struct known {
	/* The key: a file, and the position of one of its chunks, WHOLE_FILE or a directory's NAMES. */
	uint64_t inode, birth, chunk;
	/* The record that has the file's last state, and its size when it was first logged. */
	uint64_t record_at, first_size;
	struct undo_state left;
	/* It cannot be taken back, so it is no longer logged. */
	int is_lost;
	/* The writer has created it. */
	int is_new;
};

static int compare(const void *one, const void *other)
{
	return memcmp(one, other, offsetof(struct known, record_at));
}

static struct known *find(struct undo_log *log, const struct undo_state *file, uint64_t chunk)
{
	struct known key = { file->inode, file->birth, .chunk = chunk }, **found = tfind(&key, &log->known, compare);
	return found == NULL ? NULL : *found;
}

/* Returns NULL without memory. */
static struct known *remember(struct undo_log *log, const struct undo_state *file, uint64_t chunk)
{
	struct known *known = find(log, file, chunk);
	if (known != NULL || (known = malloc(sizeof *known)) == NULL)
		return known;
	*known = (struct known){ file->inode, file->birth, chunk, .first_size = file->size, .left = *file };
	if (tsearch(known, &log->known, compare) != NULL)
		return known;
	free(known);
	return NULL;
}

void undo_forbid(struct undo_log *log, enum undo_kind kind, const char *path)
{
	undo_file_add(log, (struct undo_record){ .kind = kind }, path, NULL);
	undo_file_begin_change(log, 1);
}

void undo_note_shared(struct undo_log *log, int fd, const char *path)
{
	struct undo_state now;
	struct known *known = undo_state_at(fd, "", &now) < 0 ? NULL : remember(log, &now, WHOLE_FILE);
	if (known == NULL || !known->is_lost)
		undo_forbid(log, UNDO_SHARED, path);
	if (known != NULL)
		known->is_lost = 1;
}

/* Returns -1 if the file cannot be read. */
static int save_bytes(struct undo_log *log, int fd, const char *path, const struct known *known,
                      struct undo_range range)
{
	static char bytes[UNDO_CHUNK_BYTES];
	uint64_t end = range.end < known->first_size ? range.end : known->first_size;
	int file = -1;
	ssize_t length = 0;
	for (uint64_t at = range.start - range.start % sizeof bytes; range.start < end && at < end;
	     at += sizeof bytes) {
		if (find(log, &known->left, at) != NULL)
			continue;
		if (file < 0 && !undo_file_has_room(log, end - at))
			break;
		file = file < 0 ? undo_reopen(fd, O_RDONLY) : file;
		size_t wanted = known->first_size - at < sizeof bytes ? (size_t)(known->first_size - at) : sizeof bytes;
		if ((length = pread(file, bytes, wanted, (off_t)at)) < 0)
			break;
		struct undo_record record = { .kind = UNDO_BYTES, .data_bytes = (uint32_t)length, .offset = at };
		record.before = known->left;
		undo_file_add(log, record, path, bytes);
		remember(log, &known->left, at);
	}
	if (file >= 0)
		close(file);
	return length < 0 ? -1 : 0;
}

/* The mode of a directory decides about the changes in it, so each of its changes has a record. */
static void log_file(struct undo_log *log, int fd, const char *path, struct undo_range range, uint64_t position)
{
	struct undo_state now;
	if (undo_state_at(fd, "", &now) < 0 || now.links == 0 || !(S_ISREG(now.mode) || S_ISDIR(now.mode)))
		return;
	int needs_record = find(log, &now, WHOLE_FILE) == NULL || S_ISDIR(now.mode);
	struct known *known = remember(log, &now, WHOLE_FILE);
	if (known == NULL)
		return undo_forbid(log, UNDO_IMPOSSIBLE, path);
	if (known->is_lost)
		return;
	if (needs_record) {
		struct undo_record record = {
			{ now, UNDO_DONE }, .kind = UNDO_CHANGED, .offset = position, .before = now
		};
		known->record_at = undo_file_add(log, record, path, NULL);
	}
	int is_shared = !undo_is_as_left(fd, &known->left, &now);
	if ((known->is_lost = is_shared || (S_ISREG(now.mode) && save_bytes(log, fd, path, known, range) < 0)))
		undo_forbid(log, is_shared ? UNDO_SHARED : UNDO_IMPOSSIBLE, path);
}

void undo_before_change(struct undo_log *log, int fd, const char *path, struct undo_range range, uint64_t position)
{
	uint64_t length = log->length;
	log_file(log, fd, path, range, position);
	undo_file_begin_change(log, log->length != length);
}

void undo_after_change(struct undo_log *log, int fd)
{
	struct undo_state now;
	struct known *known = undo_state_at(fd, "", &now) < 0 ? NULL : find(log, &now, WHOLE_FILE);
	if (known == NULL || known->is_lost || memcmp(&known->left, &now, sizeof now) == 0)
		return;
	known->left = now;
	undo_file_update(log, known->record_at, &(struct undo_result){ now, UNDO_DONE });
}

void undo_before_name(struct undo_log *log, int directory, const char *path)
{
	struct undo_record record = { .result.outcome = UNDO_DONE, .kind = UNDO_ENTERED };
	if (undo_state_at(directory, "", &record.before) < 0 || find(log, &record.before, NAMES) != NULL)
		return;
	undo_file_add(log, record, path, NULL);
	remember(log, &record.before, NAMES);
}

static uint64_t add_name(struct undo_log *log, enum undo_kind kind, int fd, const char *path, const char *data)
{
	struct undo_record record = { .kind = kind, .data_bytes = data == NULL ? 0 : (uint32_t)strlen(data) + 1 };
	if (fd >= 0)
		undo_state_at(fd, "", &record.before);
	/* A power cut may keep the move, and lose the result that tells its time. */
	if (kind == UNDO_MOVED)
		record.result.after.changed = undo_time_on(CLOCK_REALTIME_COARSE);
	return undo_file_add(log, record, path, data);
}

void undo_before_add(struct undo_log *log, const char *path, int source, const char *other)
{
	log->pending[1] = add_name(log, UNDO_ADDED, source, path, other);
	log->is_creating = source < 0;
	log->syncs_name |= source >= 0;
	undo_file_begin_change(log, 1);
}

void undo_before_remove(struct undo_log *log, int fd, const char *path, const char *other)
{
	char target[PATH_MAX] = "";
	struct undo_state file;
	if (undo_state_at(fd, "", &file) < 0)
		return;
	int is_last_name = S_ISDIR(file.mode) || file.links == 1;
	if (is_last_name && S_ISREG(file.mode))
		log_file(log, fd, path, (struct undo_range){ 0, UINT64_MAX }, 0);
	if (is_last_name && S_ISLNK(file.mode) && readlinkat(fd, "", target, sizeof target - 1) < 0)
		return undo_forbid(log, UNDO_IMPOSSIBLE, path);
	log->pending[0] = add_name(log, UNDO_REMOVED, fd, path, is_last_name ? target : other);
	/* A new file may be missing without a record. */
	const struct known *known = find(log, &file, WHOLE_FILE);
	log->syncs_name = known == NULL || !known->is_new || S_ISDIR(file.mode);
	undo_file_begin_change(log, log->syncs_name);
}

void undo_before_move(struct undo_log *log, int fd, const char *from, const char *to)
{
	log->pending[1] = add_name(log, UNDO_MOVED, fd, to, from);
	log->syncs_name = 1;
	undo_file_begin_change(log, 1);
}

/* The file may be on another disk than the log, which must not call a change done that a power cut can still lose. */
static void sync_names(int directory)
{
	int fd = undo_reopen(directory, O_RDONLY);
	fsync(fd);
	close(fd);
}

void undo_after_name(struct undo_log *log, int is_done, int directory, const char *name)
{
	struct undo_result result = { .outcome = is_done ? UNDO_DONE : UNDO_FAILED };
	if (is_done && log->syncs_name && log->error == 0)
		sync_names(directory);
	/* A removal changes the ctime of a file that has another name. */
	result.after.changed = undo_time_on(CLOCK_REALTIME);
	undo_file_update(log, log->pending[0], &result);
	if (is_done && log->pending[1] != 0)
		undo_state_at(directory, name, &result.after);
	undo_file_update(log, log->pending[1], &result);
	struct known *known = is_done && log->is_creating ? remember(log, &result.after, WHOLE_FILE) : NULL;
	if (known != NULL)
		*known = (struct known){ known->inode, known->birth, WHOLE_FILE, log->pending[1], 0,
			                 result.after, .is_new = 1 };
	log->is_creating = log->syncs_name = 0;
	memset(log->pending, 0, sizeof log->pending);
}
