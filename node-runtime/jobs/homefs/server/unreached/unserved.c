/*
 * Answers the requests for mounts that a job does not get. The job can walk through their directories and links, and
 * finds missing what is missing at home. If it meets anything else, a note fails it.
 */
#define _GNU_SOURCE
#include "unserved.h"

#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "../../subpaths.h"
#include "../confined/grant-paths.h"
#include "../covered.h"
#include "../directories.h"
#include "../notes.h"
#include "../volumes.h"
#include "native/clock.h"
#include "places.h"
#include "probes.h"

/* A disk may have to spin up. A job that only looks for a service in /run/user waits less. */
enum { TIMEOUT_MS = 10000, WAY_TIMEOUT_MS = 1000 };
/* For how many seconds the host keeps a name. It keeps none that causes a note, because each job needs its own. */
enum { PROBED_S = 1, HIDDEN_S = 60 };

struct visit {
	struct probe probe;
	struct ticket ticket;
	uint32_t job;
	struct fuse_read_in listing;
	char path[PATH_MAX];
};

/* Root sets up the mounts of a job and restores it, and must not fail it. */
static int is_from_job(const struct request *request)
{
	return request->head->uid == getuid();
}

/* An automounter may just have added the mount. A directory that is on none of its own is named itself. */
static void note_mount(uint32_t job, const char *path)
{
	covered_reload();
	const char *mount = covered_mount_of(path);
	note_failure(job, "mount", strcmp(mount, "/") == 0 || strcmp(mount, "/run") == 0 ? path : mount);
}

static int refuse(const struct request *request, const char *path)
{
	if (is_from_job(request) && sight_of(path) == SIGHT_SHOWN)
		note_mount(request->head->gid, path);
	return -EACCES;
}

void unserved_note_refusal(const struct request *request, struct node *covered)
{
	char path[PATH_BYTES];
	if (node_fd(covered) >= 0)
		refuse(request, job_path_of(covered, NULL, path));
}

/* Returns NULL if the path is too long. */
static const char *join(const char *directory, const char *name, char path[PATH_MAX])
{
	int length = snprintf(path, PATH_MAX, "%s/%s", strcmp(directory, "/") == 0 ? "" : directory, name);
	return length < PATH_MAX ? path : NULL;
}

static int describe_entry(const struct place *place, uint64_t seconds, struct fuse_entry_out *out)
{
	*out = (struct fuse_entry_out){ .entry_valid = seconds, .attr_valid = seconds };
	if (place != NULL) {
		out->nodeid = place_id(place);
		out->attr = place->attributes;
	}
	return sizeof *out;
}

/* Returns the errno that a plain program would get too, or 0. */
static int plain_error(const struct finding *finding)
{
	int error = finding->kind == FOUND_ERROR ? finding->error : 0;
	return error == ENOENT || error == EACCES || error == ENOTDIR || error == ENAMETOOLONG || error == ENOTCONN
	               ? error
	               : 0;
}

static void finish_lookup(struct probe *probe, const struct finding *finding)
{
	const struct visit *visit = (const void *)probe;
	struct fuse_entry_out out;
	int is_way = probe->question.lists, error = plain_error(finding);
	if (is_way && (error != 0 || (finding->kind == FOUND_DIRECTORY && finding->length == 0)))
		return reply(&visit->ticket, NULL, describe_entry(NULL, 0, &out), &out);
	int is_shown = is_way || finding->kind == FOUND_DIRECTORY || finding->kind == FOUND_LINK;
	struct place *place = is_shown ? place_add(visit->path, is_way ? "" : finding->names) : NULL;
	if (place != NULL && !is_way) {
		place->attributes = finding->attributes;
		place->attributes.ino = place_id(place);
	}
	if (place == NULL && error == 0)
		note_mount(visit->job, visit->path);
	reply(&visit->ticket, NULL,
	      place != NULL ? describe_entry(place, PROBED_S, &out)
	      : error       ? -error
	                    : -EACCES,
	      &out);
}

/* The kernel asks again from the offset of the last entry. */
static int list(const struct fuse_read_in *in, const char *names, size_t length, char *out)
{
	static const char DOTS[] = ".\0..";
	size_t used = 0, added = 1;
	for (size_t at = 0; at < sizeof DOTS + length && added > 0;) {
		const char *name = at < sizeof DOTS ? DOTS + at : names + (at - sizeof DOTS);
		at += strlen(name) + 1;
		struct fuse_dirent head = { .ino = MAX_NODES, .off = at, .type = DT_DIR };
		if (at > in->offset)
			used += added = directories_put(in, out, used, name, head);
	}
	return (int)used;
}

/* An automounter's directory may hold nothing but mounts that jobs get. */
static int are_all_pinned(const char *directory, const struct finding *finding)
{
	char path[PATH_MAX];
	for (const char *name = finding->names; name < finding->names + finding->length; name += strlen(name) + 1) {
		const struct place *place = join(directory, name, path) == NULL ? NULL : place_named(path, "");
		if (place == NULL || !place->is_pinned)
			return 0;
	}
	return 1;
}

static void finish_listing(struct probe *probe, const struct finding *finding)
{
	static uint64_t out[MAX_REPLY / sizeof(uint64_t)];
	const struct visit *visit = (const void *)probe;
	int error = plain_error(finding);
	if (finding->kind == FOUND_DIRECTORY && are_all_pinned(visit->path, finding))
		return reply(&visit->ticket, NULL, list(&visit->listing, finding->names, finding->length, (char *)out),
		             out);
	if (error == 0)
		note_mount(visit->job, visit->path);
	reply(&visit->ticket, NULL, error ? -error : -EACCES, NULL);
}

static int start_visit(const struct request *request, const char *path)
{
	struct visit *visit = allocate(sizeof *visit);
	struct probe *probe = &visit->probe;
	int lists = request->head->opcode == FUSE_READDIR, is_way = sight_of(path) == SIGHT_WAY_TO_SHARES;
	visit->ticket = request->ticket;
	visit->job = request->head->gid;
	if (lists)
		visit->listing = *(const struct fuse_read_in *)request->body;
	snprintf(visit->path, sizeof visit->path, "%s", path);
	snprintf(probe->question.path, sizeof probe->question.path, "%s", is_way ? shares_directory() : path);
	snprintf(probe->mount, sizeof probe->mount, "%s", covered_mount_of(probe->question.path));
	probe->question.lists = lists || is_way;
	probe->deadline = monotonic_ms() + (is_way ? WAY_TIMEOUT_MS : TIMEOUT_MS);
	probe->finish = lists ? finish_listing : finish_lookup;
	probes_add(probe);
	return NO_REPLY;
}

static int look_up(const struct request *request, const char *directory)
{
	char path[PATH_MAX];
	if (join(directory, request->name, path) == NULL)
		return -ENAMETOOLONG;
	int pins = request->head->uid == 0 && volumes[request->ticket.volume].path == NULL;
	struct place *place = pins ? place_add(path, "") : place_named(path, "");
	/* Such a directory is certain to exist, and must not wait for its mount. */
	if (place != NULL && (place->is_pinned |= pins) && (pins || covered_leads_to_mount(path)))
		return describe_entry(place, PROBED_S, request->out);
	if (pins)
		return -ENFILE;
	if (sight_of(path) == SIGHT_HIDDEN)
		return describe_entry(NULL, volumes[request->ticket.volume].path == NULL ? 0 : HIDDEN_S, request->out);
	return is_from_job(request) ? start_visit(request, path) : -ENOENT;
}

/* The listing of a directory in /run has only the way to disks and shares. */
static int look_into(const struct request *request, const char *path)
{
	if (request->head->opcode == FUSE_LOOKUP)
		return look_up(request, path);
	if (is_from_job(request) && sight_of(path) == SIGHT_SHOWN)
		return start_visit(request, path);
	char name[16] = "";
	if (strcmp(path, "/run") == 0)
		snprintf(name, sizeof name, "%s", covered_leads_to_mount("/run/media") ? "media" : "");
	else if (sight_of(path) == SIGHT_WAY_TO_SHARES)
		sscanf(below(shares_directory(), path), "%15[^/]", name);
	return list(request->body, name, *name == 0 ? 0 : strlen(name) + 1, request->out);
}

/* The job may try what access(2) allows, and then gets a note. */
static int run_in_place(const struct request *request, const struct place *place)
{
	switch (request->head->opcode) {
	case FUSE_LOOKUP:
	case FUSE_READDIR:
		return look_into(request, place->path);
	case FUSE_GETATTR:
		*(struct fuse_attr_out *)request->out = (struct fuse_attr_out){ PROBED_S, .attr = place->attributes };
		return sizeof(struct fuse_attr_out);
	case FUSE_OPENDIR: /* The client releases such a handle by itself. */
		*(struct fuse_open_out *)request->out = (struct fuse_open_out){ .fh = MAX_HANDLES };
		return sizeof(struct fuse_open_out);
	case FUSE_STATFS:
		*(struct fuse_kstatfs *)request->out =
			(struct fuse_kstatfs){ .bsize = PAGE_BYTES, .namelen = NAME_MAX };
		return sizeof(struct fuse_statfs_out);
	case FUSE_ACCESS:
		return (((const struct fuse_access_in *)request->body)->mask & W_OK) &&
		                       sight_of(place->path) != SIGHT_SHOWN
		               ? -EACCES
		               : 0;
	case FUSE_READLINK:
		return snprintf(request->out, MAX_REPLY, "%s", place->target);
	case FUSE_FSYNCDIR:
		return 0;
	default:
		return is_change(request->head->opcode) ? refuse(request, place->path) : -EOPNOTSUPP;
	}
}

int unserved_includes(const struct request *request)
{
	uint32_t opcode = request->head->opcode;
	uint64_t id = request->head->nodeid;
	const struct node *node = node_at(request->ticket.volume, id);
	if (node == NULL)
		return place_at(id) != NULL || (id == FUSE_ROOT_ID && volumes[request->ticket.volume].path == NULL);
	return node->is_covered && (opcode == FUSE_LOOKUP || opcode == FUSE_READDIR) &&
	       !(request->flags & (FLAG_RESIZING | FLAG_RENAMING));
}

int unserved_run(struct request *request)
{
	char path[PATH_BYTES];
	uint64_t id = request->head->nodeid;
	struct node *covered = node_at(request->ticket.volume, id);
	if (covered != NULL)
		return node_fd(covered) < 0 ? -errno : look_into(request, job_path_of(covered, NULL, path));
	const struct place *place = id == FUSE_ROOT_ID ? place_add("/", "") : place_at(id);
	return place == NULL ? -ENFILE : run_in_place(request, place);
}
