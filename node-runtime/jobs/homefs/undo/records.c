/* A record that is cut off belongs to a change that has not begun. */
#define _GNU_SOURCE
#include "records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../list.h"
#include "../process.h"
#include "places.h"

struct log {
	struct list link;
	char *bytes;
	size_t length;
	uint64_t modified;
};

/* That of a writer which was interrupted. */
struct lease {
	struct list link;
	uint64_t from, until;
};

struct log_entry *entries;
size_t entry_count;
uint64_t last_undo_at;
static struct list logs, leases;
static int is_rebooted;

static void note_lease(const struct undo_record *record)
{
	int is_of_earlier_boot = record->offset != 0 && record->offset != undo_boot();
	is_rebooted |= is_of_earlier_boot || (record->offset == 0 && record->result.after.changed != 0);
	if (record->result.after.changed == 0 || (record->offset != 0 && !is_of_earlier_boot))
		return;
	struct lease *lease = allocate(sizeof *lease);
	*lease = (struct lease){ .from = record->result.after.modified, .until = record->result.after.changed };
	list_add(&leases, &lease->link);
}

/* An undo that was interrupted has worked until the end of its lease at most. */
static void note_undo(const struct log *log, const struct undo_record *lease)
{
	uint64_t end = lease->result.after.changed > log->modified ? lease->result.after.changed : log->modified;
	last_undo_at = end > last_undo_at ? end : last_undo_at;
}

static void add_entry(struct undo_record *record)
{
	static size_t capacity;
	const char *path = (const char *)(record + 1);
	if (entry_count == capacity &&
	    (entries = realloc(entries, (capacity = 2 * capacity + 64) * sizeof *entries)) == NULL)
		die("the undo log does not fit into memory");
	entries[entry_count++] = (struct log_entry){ record, record->result, record->path_bytes == 0 ? "" : path,
		                                     .data = record->data_bytes == 0 ? "" : path + record->path_bytes };
}

static int read_log(const struct log *log)
{
	uint64_t at = UNDO_HEADER_BYTES, durable = 0;
	if (memcmp(log->bytes, UNDO_MAGIC, UNDO_HEADER_BYTES) != 0)
		return -1;
	for (struct undo_record *record; at + sizeof *record <= log->length; at += undo_record_bytes(record)) {
		record = (void *)(log->bytes + at);
		if (undo_record_bytes(record) > log->length - at || record->check != undo_check_of(record))
			break;
		if (record->kind != UNDO_LEASE) {
			add_entry(record);
			continue;
		}
		note_lease(record);
		if (record->offset == 0)
			note_undo(log, record);
		durable = record->result.after.size > durable ? record->result.after.size : durable;
	}
	return at < durable ? -1 : 0;
}

static int load(int directory, const char *name)
{
	struct stat state;
	int fd = openat(directory, name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &state) < 0 || state.st_size < UNDO_HEADER_BYTES)
		return -1;
	struct log *log = allocate(sizeof *log);
	log->length = (size_t)state.st_size;
	log->modified = (uint64_t)state.st_mtim.tv_sec * 1000000000 + (uint64_t)state.st_mtim.tv_nsec;
	log->bytes = mmap(NULL, log->length, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (log->bytes == MAP_FAILED || (off_t)log->length != state.st_size)
		die("cannot read the undo log: %s", strerror(errno));
	close(fd);
	list_add(&logs, &log->link);
	return read_log(log);
}

/* Only the disk shows whether a change of a name has happened that its writer has not seen to its end. */
static void resolve(struct log_entry *entry)
{
	const struct undo_record *record = entry->record;
	struct undo_state now;
	int exists = place_state(entry->path, (int)record->is_output, &now) == 0;
	int is_there = exists && is_same_file(&now, &record->before);
	int is_done = record->kind == UNDO_ADDED ? exists : is_there == (record->kind == UNDO_MOVED);
	entry->result.outcome = is_done ? UNDO_DONE : UNDO_FAILED;
	/* A new file counts as the writer's only if a lease explains its time. */
	if (record->kind == UNDO_ADDED)
		entry->result.after = (struct undo_state){ now.inode, now.birth, .mode = now.mode };
}

int records_load(int directory, char **names)
{
	for (; *names != NULL; names++)
		if (load(directory, *names) < 0)
			return -1;
	for (size_t i = 0; i < entry_count; i++) {
		uint32_t kind = entries[i].record->kind;
		if (entries[i].result.outcome == UNDO_PENDING &&
		    (kind == UNDO_ADDED || kind == UNDO_REMOVED || kind == UNDO_MOVED))
			resolve(&entries[i]);
	}
	return 0;
}

int records_explain(uint64_t changed, uint64_t first, uint64_t last)
{
	LIST_EACH (link, &leases)
		if (changed >= LIST_ITEM(link, struct lease, link)->from &&
		    changed <= LIST_ITEM(link, struct lease, link)->until)
			return 1;
	/* The file has lost some of the writer's changes. */
	return is_rebooted && changed >= first && changed <= last;
}

void records_store(void)
{
	for (size_t i = 0; i < entry_count; i++)
		if (memcmp(&entries[i].record->result, &entries[i].result, sizeof entries[i].result) != 0)
			entries[i].record->result = entries[i].result;
	LIST_EACH (link, &logs)
		if (msync(LIST_ITEM(link, struct log, link)->bytes, LIST_ITEM(link, struct log, link)->length,
		          MS_SYNC) < 0)
			die("cannot write the undo log: %s", strerror(errno));
}
