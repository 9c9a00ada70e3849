/* Hides what lies underneath home's mounts. unreached/unserved.c answers for a covered directory. */
#define _GNU_SOURCE
#include "covered.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "../process.h"
#include "../subpaths.h"
#include "native/io.h"

enum { MAX_TABLE_BYTES = 64 << 20 };

/* A line of /proc/self/mountinfo. */
struct mount {
	unsigned id, parent;
	const char *device, *point;
};

static struct source {
	unsigned mount_id;
	/* The mount's device tells it from a later one with the same id. `inner` is the volume's path in the mount. */
	char *device, *inner;
	/* The mount points in the volume, each with a leading slash and a NUL. They are kept if the mount is gone. */
	char *points;
	size_t length;
} sources[MAX_VOLUMES];

int covered_table_fd = -1;
static int has_changed;
static char *table;
static struct mount *mounts;
static size_t mount_count;

static char *unescape(char *text)
{
	char *to = text;
	for (const char *at = text; *at != 0; at++) {
		int is_escape = *at == '\\' && strspn(at + 1, "01234567") >= 3;
		*to++ = (char)(is_escape ? (at[1] - '0') << 6 | (at[2] - '0') << 3 | (at[3] - '0') : *at);
		at += is_escape ? 3 : 0;
	}
	*to = 0;
	return text;
}

static void read_table(void)
{
	size_t length, lines = 1;
	if (covered_table_fd < 0)
		covered_table_fd = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
	free(table);
	free(mounts);
	if (lseek(covered_table_fd, 0, SEEK_SET) < 0 ||
	    (table = read_whole(covered_table_fd, MAX_TABLE_BYTES, &length)) == NULL)
		die("cannot read home's mounts: %s", strerror(errno));
	for (size_t i = 0; i < length; i++)
		lines += table[i] == '\n';
	mounts = allocate(lines * sizeof *mounts);
	mount_count = 0;
	for (char *rest = table, *line; (line = strsep(&rest, "\n")) != NULL;) {
		char *fields[5];
		for (int i = 0; i < 5; i++)
			fields[i] = strsep(&line, " ");
		if (fields[4] != NULL)
			mounts[mount_count++] = (struct mount){ (unsigned)strtoul(fields[0], NULL, 10),
				                                (unsigned)strtoul(fields[1], NULL, 10), fields[2],
				                                unescape(fields[4]) };
	}
}

static const struct mount *mount_with(unsigned id)
{
	for (size_t i = 0; i < mount_count; i++)
		if (mounts[i].id == id)
			return &mounts[i];
	return NULL;
}

static void find_points(struct source *source)
{
	const struct mount *own = mount_with(source->mount_id);
	char *points = NULL;
	size_t length = 0;
	if (own == NULL || strcmp(own->device, source->device) != 0)
		return;
	FILE *out = open_memstream(&points, &length);
	for (const struct mount *mount = mounts; out != NULL && mount < mounts + mount_count; mount++) {
		const char *rest = mount->parent == own->id ? below(mount->point, own->point) : NULL;
		if (rest != NULL && *source->inner != 0)
			rest = below(rest, source->inner);
		if (rest != NULL && *rest != 0)
			fprintf(out, "/%s%c", rest, 0);
	}
	if (out == NULL || fclose(out) != 0)
		die("cannot list home's mounts: %s", strerror(errno));
	has_changed |= length != source->length || (length > 0 && memcmp(points, source->points, length) != 0);
	free(source->points);
	source->points = points;
	source->length = length;
}

void covered_reload(void)
{
	read_table();
	for (struct source *source = sources; source < sources + MAX_VOLUMES; source++)
		if (source->inner != NULL)
			find_points(source);
}

int covered_add_volume(unsigned volume, unsigned mount_id, const char *path)
{
	covered_reload();
	const struct mount *own = mount_with(mount_id);
	const char *inner = own == NULL ? NULL : strcmp(path, own->point) == 0 ? "" : below(path, own->point);
	struct source source = { .mount_id = mount_id };
	if (inner == NULL)
		return ESTALE;
	if ((source.device = strdup(own->device)) == NULL || (source.inner = strdup(inner)) == NULL)
		die("cannot list home's mounts: %s", strerror(errno));
	sources[volume] = source;
	find_points(&sources[volume]);
	return 0;
}

static int has_point(const struct source *source, const char *text, int is_whole)
{
	for (size_t at = 0; at < source->length; at += strlen(source->points + at) + 1)
		if (strcmp(is_whole ? source->points + at : strrchr(source->points + at, '/') + 1, text) == 0)
			return 1;
	return 0;
}

static int lies_under_mount(unsigned volume, int fd)
{
	static char path[PATH_MAX];
	return path_in_volume(fd, path) < 0 || has_point(&sources[volume], path, 1);
}

/* A rename above a mount point changes its path, and nothing reports that. Its own name cannot change. */
int covered_test(unsigned volume, int fd, const char *text)
{
	if (!has_point(&sources[volume], text, 0))
		return 0;
	covered_reload();
	return lies_under_mount(volume, fd);
}

int covered_take_change(void)
{
	int had_changed = has_changed;
	has_changed = 0;
	return had_changed;
}

int covered_test_node(struct node *node, const char *text)
{
	return has_point(&sources[node->volume], text, 0) && lies_under_mount(node->volume, node_fd(node));
}

const char *covered_mount_of(const char *path)
{
	const char *deepest = "/";
	for (size_t i = 0; i < mount_count; i++)
		if (below(path, mounts[i].point) != NULL && strlen(mounts[i].point) > strlen(deepest))
			deepest = mounts[i].point;
	return deepest;
}

int covered_leads_to_mount(const char *path)
{
	for (size_t i = 0; i < mount_count; i++)
		if (below(mounts[i].point, path) != NULL)
			return 1;
	return 0;
}
