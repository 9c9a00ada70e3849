/* Each record must find its file and its names as the records before it have left them, and so must the end. */
#define _GNU_SOURCE
#include "plan.h"

#include <errno.h>
#include <libgen.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "../process.h"
#include "../subpaths.h"
#include "places.h"
#include "trees.h"

struct planned_name {
	/* A path is never freed, because entries point to it. */
	const char *path;
	/* NULL if the name is free. */
	struct planned_file *file;
	struct planned_name *next, *next_of_file;
	/* `is_needed`: the undo uses it. `is_void`: another directory has taken the place of its own. */
	int is_needed, is_void;
};

struct refusal refusal;
static void *files_by_identity, *names_by_path;
static struct planned_name *names;
static uint64_t kept_bytes;

void plan_refuse(const char *kind, const char *path)
{
	if (refusal.kind == NULL)
		refusal = (struct refusal){ kind, path };
}

static int compare_files(const void *one, const void *other)
{
	return memcmp(one, other, offsetof(struct undo_state, size));
}

static int compare_names(const void *one, const void *other)
{
	return strcmp(((const struct planned_name *)one)->path, ((const struct planned_name *)other)->path);
}

static void insert(void *item, void **tree, int (*compare)(const void *, const void *))
{
	tdelete(item, tree, compare);
	if (tsearch(item, tree, compare) == NULL)
		die("the undo log does not fit into memory");
}

const struct planned_file *plan_file(const struct undo_state *identity)
{
	struct planned_file **found = tfind(identity, &files_by_identity, compare_files);
	return found == NULL ? NULL : *found;
}

/* Without a time of birth, a new file can have the identity of one that was removed. */
static struct planned_file *file_with(const struct undo_state *state, int is_new)
{
	struct planned_file *file = (struct planned_file *)plan_file(state);
	if (file != NULL && !is_new)
		return file;
	file = allocate(sizeof *file);
	*file = (struct planned_file){ *state, .is_new = is_new };
	insert(file, &files_by_identity, compare_files);
	return file;
}

static void assign(struct planned_name *name, struct planned_file *file)
{
	struct planned_name **place = name->file == NULL ? NULL : &name->file->names;
	while (place != NULL && *place != name)
		place = &(*place)->next_of_file;
	if (place != NULL)
		*place = name->next_of_file;
	name->file = file;
	if (file != NULL) {
		name->next_of_file = file->names;
		file->names = name;
	}
}

static struct planned_name *name_at(const char *path)
{
	struct planned_name **found = tfind(&(struct planned_name){ .path = path }, &names_by_path, compare_names);
	return found == NULL ? NULL : *found;
}

/* Gives the name that had `before` to `after`. Anybody may remove a file that the job has made. */
static void use_name(struct log_entry *entry, const char *path, struct planned_file *before, struct planned_file *after)
{
	struct planned_name *name = name_at(path);
	if (name == NULL) {
		name = allocate(sizeof *name);
		*name = (struct planned_name){ path, .next = names };
		insert(names = name, &names_by_path, compare_names);
	} else if (name->file != before && name->file != NULL && !name->file->is_new) {
		plan_refuse("changed", path);
	} else if (before != NULL && name->file != before && name->is_needed) {
		entry->has_conflict = 1;
	}
	/* A file that somebody else has renamed cannot get its old name back. */
	if (before != NULL && name->file != before && before->names != NULL && entry->record->before.links == 1)
		entry->has_conflict = 1;
	name->is_needed |= before != NULL && !before->is_new && after == NULL;
	assign(name, after);
	entry->names[entry->names[0] != NULL] = name;
}

static void move_directory(const char *from, const char *to)
{
	for (int moves = 0; moves < 2; moves++)
		for (struct planned_name *name = names; name != NULL; name = name->next) {
			const char *rest = name->is_void ? NULL : below(name->path, moves ? from : to);
			if (rest == NULL || *rest == 0)
				continue;
			tdelete(name, &names_by_path, compare_names);
			name->is_void = !moves;
			name->path = moves ? joined_path(to, rest) : name->path;
			if (moves)
				insert(name, &names_by_path, compare_names);
		}
}

static void follow_change(struct log_entry *entry)
{
	const struct undo_state *before = &entry->record->before;
	struct planned_file *file = entry->file;
	const struct undo_state *left = file->last == NULL ? before : &file->last->result.after;
	if (S_ISREG(before->mode) && !undo_states_agree(left, before))
		entry->has_conflict = 1;
	use_name(entry, entry->path, file, file);
	file->last = entry;
}

static void follow_removal(struct log_entry *entry)
{
	const struct undo_state *before = &entry->record->before;
	use_name(entry, entry->path, entry->file, NULL);
	if ((entry->file->is_removed = S_ISDIR(before->mode) || before->links == 1))
		return;
	entry->other = *entry->data != 0 ? entry->data : entry->file->names == NULL ? NULL : entry->file->names->path;
	if (entry->other == NULL && !entry->file->is_new)
		plan_refuse("impossible", entry->path);
}

static void follow(struct log_entry *entry)
{
	const struct undo_record *record = entry->record;
	int creates = record->kind == UNDO_ADDED && record->before.links == 0;
	struct planned_file *file = entry->file = file_with(creates ? &entry->result.after : &record->before, creates);
	file->first_entry = file->first_entry == NULL ? entry : file->first_entry;
	file->is_output |= (int)record->is_output;
	file->changed = entry->result.after.changed > file->changed ? entry->result.after.changed : file->changed;
	if (record->kind == UNDO_CHANGED) {
		follow_change(entry);
	} else if (record->kind == UNDO_REMOVED) {
		follow_removal(entry);
	} else if (record->kind == UNDO_ADDED) {
		file->last = creates ? entry : file->last;
		if (!creates)
			use_name(entry, entry->other = entry->data, file, file);
		use_name(entry, entry->path, NULL, file);
	} else if (record->kind == UNDO_MOVED) {
		use_name(entry, entry->data, file, NULL);
		use_name(entry, entry->path, NULL, file);
		if (!S_ISDIR(record->before.mode))
			return;
		move_directory(entry->data, entry->path);
		if (file->moved_at == 0)
			file->moved_at = entry->result.after.changed;
	}
}

/* Whether the directory of an UNDO_ENTERED has come to this path by the logged moves alone. */
static int has_come_to(const struct log_entry *entry, const char *path)
{
	char *first = place_path(entry->path, 0), *now = place_path(path, 0);
	char *moved = first == NULL ? NULL : plan_moved_path(dirname(first), entry, entries + entry_count);
	int is_same = moved != NULL && now != NULL && strcmp(moved, now) == 0;
	free(first);
	free(now);
	free(moved);
	return is_same;
}

static int was_there(const char *path, const struct undo_state *directory, uint64_t since)
{
	for (const struct log_entry *entry = entries; entry != entries + entry_count; entry++) {
		const struct undo_state *before = &entry->record->before;
		if (entry->record->kind == UNDO_ENTERED && is_same_file(before, directory) &&
		    before->changed <= since && has_come_to(entry, path))
			return 1;
	}
	return 0;
}

/* Moving a file sets its ctime. So one that was put there later has a newer ctime, now or in its first record. */
static int is_foreign(const char *path, const struct undo_state *entry, uint64_t since)
{
	if (entry->changed <= since)
		return 0;
	const struct planned_name *name = name_at(path);
	const struct planned_file *file = plan_file(entry);
	if (file != NULL && name != NULL && name->file == file && (file->is_new || file->first.changed <= since))
		return 0;
	return !S_ISDIR(entry->mode) || !was_there(path, entry, since);
}

/* What others have put into a directory since its move must not go back with it. */
static void check_moved(const struct planned_name *name, int fd)
{
	uint64_t moved_at = name->file->moved_at, since = moved_at > last_undo_at ? moved_at : last_undo_at;
	const char *foreign = moved_at == 0 ? NULL : trees_find(fd, name->path, is_foreign, since);
	if (foreign != NULL)
		plan_refuse("moved", foreign);
}

/* The undo leaves caches alone. A new directory with one would stay, and the job could take it for finished work. */
static void check_new(const struct planned_name *name, int fd)
{
	int is_new_directory = name->file->is_new && S_ISDIR(name->file->first.mode);
	const char *cache = is_new_directory ? trees_find_cache(fd, name->path) : NULL;
	if (cache != NULL)
		plan_refuse("impossible", cache);
}

static void check_contents(const struct planned_name *name, int fd, const struct undo_state *now)
{
	struct planned_file *file = name->file;
	check_moved(name, fd);
	check_new(name, fd);
	if (file->last == NULL)
		return;
	if (!undo_is_as_left(fd, &file->last->result.after, now) &&
	    !records_explain(now->changed, file->first.changed, file->changed))
		plan_refuse("changed", name->path);
	file->last->result.after = *now;
	if (S_ISREG(now->mode))
		kept_bytes += file->is_new                   ? now->size
		              : now->size > file->first.size ? now->size - file->first.size
		                                             : 0;
}

/* A new file that is gone needs no undo, and neither does an output that was rotated. */
static void check_file(struct planned_name *name)
{
	struct place place;
	struct undo_state now;
	struct planned_file *file = name->file;
	if (place_open(name->path, file->is_output, &place) < 0 && errno == EACCES)
		plan_refuse("impossible", name->path);
	if (undo_state_at(place.file, "", &now) == 0 && is_same_file(&now, &file->first))
		check_contents(name, place.file, &now);
	else if (file->is_output || (file->is_new && place.file < 0))
		assign(name, NULL);
	else
		plan_refuse("changed", name->path);
	place_close(&place);
}

static int is_listed(const char *path, int is_output)
{
	char *real = place_path(path, is_output);
	free(real);
	return real != NULL;
}

static void check_entry(const struct log_entry *entry)
{
	struct planned_file *file = entry->file;
	int is_directory = S_ISDIR(file->first.mode);
	/* Older files may have passed through a new directory. */
	file->is_skipped =
		file->names == NULL && (file->is_new ? !(is_directory && file->is_removed) : file->is_output);
	if (file->is_skipped)
		return;
	if (entry->has_conflict)
		plan_refuse("changed", entry->path);
	for (int i = 0; i < 2 && entry->names[i] != NULL; i++)
		entry->names[i]->is_needed |= !file->is_new || is_directory;
	kept_bytes += undo_record_bytes(entry->record);
}

static void check_end(void)
{
	struct undo_state now;
	for (struct planned_name *name = names; name != NULL; name = name->next)
		if (name->file != NULL && !name->is_void)
			check_file(name);
	for (size_t i = 0; i < entry_count; i++)
		if (entries[i].file != NULL)
			check_entry(&entries[i]);
	for (const struct planned_name *name = names; name != NULL; name = name->next)
		if (name->file == NULL && name->is_needed && !name->is_void && place_state(name->path, 0, &now) == 0)
			plan_refuse("changed", name->path);
}

void plan_make(void)
{
	static const char *const REFUSALS[] = {
		[UNDO_SHARED] = "changed", [UNDO_IMPOSSIBLE] = "impossible", [UNDO_FINISHED] = "finished"
	};
	for (struct log_entry *entry = entries; entry != entries + entry_count; entry++) {
		uint32_t kind = entry->record->kind;
		if (kind == UNDO_ENTERED)
			continue;
		if (kind >= UNDO_SHARED)
			plan_refuse(kind <= UNDO_FINISHED ? REFUSALS[kind] : "incomplete", entry->path);
		else if (!is_listed(entry->path, (int)entry->record->is_output) ||
		         (kind == UNDO_MOVED && !is_listed(entry->data, 0)))
			plan_refuse("unlisted", entry->path);
		else if (entry->result.outcome != UNDO_FAILED)
			follow(entry);
	}
	check_end();
}

char *plan_moved_path(const char *path, const struct log_entry *start, const struct log_entry *end)
{
	char *moved = joined_path(path, "");
	for (const struct log_entry *entry = start; entry != end; entry++) {
		if (entry->file == NULL || entry->record->kind != UNDO_MOVED || !S_ISDIR(entry->record->before.mode))
			continue;
		char *from = place_path(entry->data, 0), *to = place_path(entry->path, 0), *old = moved;
		const char *rest = below(moved, from);
		moved = joined_path(rest == NULL ? moved : to, rest == NULL ? "" : rest);
		free(old);
		free(from);
		free(to);
	}
	return moved;
}

uint64_t plan_kept_bytes(void)
{
	return kept_bytes;
}
