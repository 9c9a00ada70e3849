/* An undo is logged like a job's work. It can therefore be repeated after a power cut, and be taken back itself. */
#define _GNU_SOURCE
#include "take-back.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/undo/undo-log.h"
#include "places.h"
#include "plan.h"
#include "trees.h"

enum { NO_REPLACE = 1, MAX_DISKS = 256, PERMISSIONS = 07777 };

static struct undo_log *own;
/* A file on each of the file systems that have been changed. */
static struct disk {
	dev_t device;
	int fd;
} disks[MAX_DISKS];
static int disk_count;

/* The undo works in /proc/self/fd, so this names the file of a descriptor until the next call. */
static const char *name_of(int fd)
{
	static char name[16];
	snprintf(name, sizeof name, "%d", fd);
	return name;
}

static void note_disk(int directory)
{
	struct stat state;
	if (fstat(directory, &state) < 0 || disk_count == MAX_DISKS)
		return;
	for (int i = 0; i < disk_count; i++)
		if (disks[i].device == state.st_dev)
			return;
	if ((disks[disk_count].fd = undo_reopen(directory, O_RDONLY)) >= 0)
		disks[disk_count++].device = state.st_dev;
}

/* No change may begin that the log does not have. */
static int is_logged(void)
{
	errno = own->error;
	return own->error == 0;
}

/* The job may have taken its own right to write away. The file's first record restores the mode. */
static int open_for_writing(int file)
{
	struct stat state;
	int fd = undo_reopen(file, O_WRONLY);
	if (fd < 0 && errno == EACCES && fstat(file, &state) == 0 && chmod(name_of(file), state.st_mode | S_IWUSR) == 0)
		fd = undo_reopen(file, O_WRONLY);
	return fd;
}

static int restore_bytes(const struct log_entry *entry, int file)
{
	int fd = open_for_writing(file);
	errno = fd < 0 ? errno : ENOSPC;
	ssize_t length = fd < 0 ? -1 : pwrite(fd, entry->data, entry->record->data_bytes, (off_t)entry->record->offset);
	close(fd);
	return length == (ssize_t)entry->record->data_bytes ? 0 : -1;
}

/* Only the owner of a file can set its time, and no result depends on that. */
static int restore_attributes(const struct undo_state *before, int file)
{
	struct timespec times[] = { { .tv_nsec = UTIME_OMIT },
		                    { (time_t)(before->modified / 1000000000),
		                      (long)(before->modified % 1000000000) } };
	struct stat now;
	if (fstat(file, &now) < 0)
		return -1;
	if (S_ISREG(now.st_mode) && (uint64_t)now.st_size != before->size) {
		int fd = open_for_writing(file), result = fd < 0 ? -1 : ftruncate(fd, (off_t)before->size);
		close(fd);
		if (result < 0 || fstat(file, &now) < 0)
			return -1;
	}
	if (S_ISREG(now.st_mode))
		utimensat(AT_FDCWD, name_of(file), times, 0);
	return now.st_mode == before->mode ? 0 : chmod(name_of(file), before->mode & PERMISSIONS);
}

static int restore_file(const struct log_entry *entry, const struct place *place)
{
	const struct undo_record *record = entry->record;
	struct undo_state now;
	int has_bytes = record->kind == UNDO_BYTES;
	errno = ENOENT;
	if (undo_state_at(place->file, "", &now) < 0 || (now.mode & S_IFMT) != (record->before.mode & S_IFMT))
		return -1;
	struct undo_range range = { record->before.size, UINT64_MAX };
	if (has_bytes)
		range = (struct undo_range){ record->offset, record->offset + record->data_bytes };
	undo_before_change(own, place->file, entry->path, range, 0);
	if (!is_logged())
		return -1;
	int result = has_bytes ? restore_bytes(entry, place->file) : restore_attributes(&record->before, place->file);
	int error = errno;
	undo_after_change(own, place->file);
	errno = error;
	return result;
}

static int finish(int result, const struct place *place)
{
	int error = errno;
	undo_after_name(own, result == 0, place->directory, place->name);
	errno = error;
	return result;
}

/* A new directory stays if somebody else has put a file into it. */
static int remove_name(const struct log_entry *entry, const struct place *place)
{
	int flags = S_ISDIR(entry->file->first.mode) ? AT_REMOVEDIR : 0;
	if (place->file < 0)
		return 0;
	if (flags == AT_REMOVEDIR)
		trees_remove_bytecode(place->file);
	undo_before_remove(own, place->file, entry->path, entry->other);
	int result = finish(is_logged() ? unlinkat(place->directory, place->name, flags) : -1, place);
	return errno == ENOTEMPTY ? 0 : result;
}

static int create(const struct log_entry *entry, const struct place *place)
{
	const struct undo_state *before = &entry->record->before;
	int result = S_ISDIR(before->mode)   ? mkdirat(place->directory, place->name, before->mode & PERMISSIONS)
	             : S_ISLNK(before->mode) ? symlinkat(entry->data, place->directory, place->name)
	                                     : mknodat(place->directory, place->name, before->mode, 0);
	/* The user may have left that group. */
	if (result == 0 && fchownat(place->directory, place->name, (uid_t)-1, before->gid, AT_SYMLINK_NOFOLLOW) < 0)
		errno = 0;
	return result;
}

static int restore_name(const struct log_entry *entry, const struct place *place)
{
	struct place other = { -1, -1, NULL };
	struct undo_state now;
	if (S_ISDIR(entry->record->before.mode) && undo_state_at(place->file, "", &now) == 0 && S_ISDIR(now.mode))
		return 0;
	if (entry->other != NULL)
		place_open(entry->other, 0, &other);
	undo_before_add(own, entry->path, other.file, entry->other);
	int result = !is_logged()           ? -1
	             : entry->other == NULL ? create(entry, place)
	                                    : linkat(other.directory, other.name, place->directory, place->name, 0);
	place_close(&other);
	return finish(result, place);
}

static int move_back(const struct log_entry *entry, const struct place *place)
{
	struct place old;
	int result = place_open(entry->data, 0, &old);
	errno = result < 0 ? errno : old.file >= 0 ? EEXIST : ENOENT;
	if (result < 0 || old.file >= 0 || place->file < 0) {
		place_close(&old);
		return -1;
	}
	undo_before_move(own, place->file, entry->path, entry->data);
	result = is_logged() ? (int)syscall(SYS_renameat2, place->directory, place->name, old.directory, old.name,
	                                    NO_REPLACE)
	                     : -1;
	/* NFS lacks the flag. */
	if (result < 0 && errno == EINVAL)
		result = renameat(place->directory, place->name, old.directory, old.name);
	finish(result, &old);
	place_close(&old);
	return result;
}

static int take_back(const struct log_entry *entry)
{
	struct place place;
	uint32_t kind = entry->record->kind;
	int is_of_contents = kind == UNDO_BYTES || kind == UNDO_CHANGED;
	if (is_of_contents && entry->file->is_new && !S_ISDIR(entry->file->first.mode))
		return 0;
	own->is_output = entry->record->is_output;
	int result = place_open(entry->path, (int)own->is_output, &place);
	if (result == 0) {
		note_disk(place.directory);
		result = is_of_contents       ? restore_file(entry, &place)
		         : kind == UNDO_ADDED ? remove_name(entry, &place)
		         : kind == UNDO_MOVED ? move_back(entry, &place)
		                              : restore_name(entry, &place);
	}
	place_close(&place);
	/* A temporary directory may have lain in one that is gone. Any older file that needs it fails by itself. */
	return result < 0 && errno == ENOENT && entry->file->is_new && entry->file->is_removed ? 0 : result;
}

const char *take_back_all(struct undo_log *log)
{
	const char *failed = NULL;
	own = log;
	umask(0);
	for (size_t i = entry_count; failed == NULL && i-- > 0;)
		if (entries[i].file != NULL && !entries[i].file->is_skipped && take_back(&entries[i]) < 0)
			failed = entries[i].path;
	int error = errno;
	for (int i = 0; i < disk_count; i++)
		if (syncfs(disks[i].fd) < 0 && failed == NULL) {
			error = errno;
			failed = "the disk";
		}
	undo_file_settle(log);
	errno = error;
	return failed;
}
