/* Parses a job specification. */
#define _GNU_SOURCE
#include "spec.h"

#include <stdlib.h>
#include <string.h>

#include "native/records.h"

static int add(struct string_list *list, char *item)
{
	if ((list->count & (list->count + 1)) == 0) { /* 0, 1, 3, 7 ... */
		char **larger = realloc(list->at, (2 * list->count + 2) * sizeof *larger);
		if (larger == NULL)
			return -1;
		list->at = larger;
	}
	list->at[list->count++] = item;
	list->at[list->count] = NULL;
	return 0;
}

static int add_group(struct spec *spec, const char *text)
{
	long long group = read_number(text, UINT32_MAX - 1LL);
	if (group < 0 || spec->group_count == MAX_GROUPS)
		return -1;
	spec->groups[spec->group_count++] = (gid_t)group;
	return 0;
}

/* Parses RESOURCE:SOFT:HARD. A value that does not fit into a signed 64-bit integer means unlimited. */
static int add_limit(struct spec *spec, char *text)
{
	char *soft = cut_at(text, ':');
	char *hard = soft == NULL ? NULL : cut_at(soft, ':');
	long resource = read_number(text, RLIM_NLIMITS - 1);
	if (hard == NULL || resource < 0 || spec->limit_count == MAX_LIMITS)
		return -1;
	long long hard_limit = read_number(hard, INT64_MAX), soft_limit = read_number(soft, INT64_MAX);
	struct rlimit value = { soft_limit < 0 ? RLIM_INFINITY : (rlim_t)soft_limit, hard_limit < 0 ? RLIM_INFINITY : (rlim_t)hard_limit };
	spec->limits[spec->limit_count++] = (struct limit){ (int)resource, value };
	return 0;
}

static int set_fd(struct spec *spec, char *text)
{
	char *kind = cut_at(text, ':');
	long fd = read_number(text, 2);
	if (kind == NULL || fd < 0)
		return -1;
	spec->fds[fd] = kind;
	return 0;
}

static int add_extra(struct spec *spec, char *text)
{
	char *kind = cut_at(text, ':');
	long fd = read_number(text, 1 << 20);
	if (kind == NULL || fd < 3 || spec->extra_count == MAX_EXTRAS)
		return -1;
	spec->extras[spec->extra_count++] = (struct extra){ (int)fd, kind, -1 };
	return 0;
}

static int add_port(struct spec *spec, const char *text)
{
	long port = read_number(text, 65535);
	if (port < 0 || spec->port_count == MAX_LISTENERS)
		return -1;
	spec->ports[spec->port_count++] = (unsigned)port;
	return 0;
}

static int add_cpu(struct spec *spec, const char *text)
{
	long cpu = read_number(text, CPU_SETSIZE - 1);
	if (cpu < 0)
		return -1;
	CPU_SET((size_t)cpu, &spec->cpus);
	return 0;
}

static int set_number(long *number, const char *text, long max)
{
	*number = read_number(text, max);
	return *number < 0 ? -1 : 0;
}

static int set_id(uint32_t *id, const char *text)
{
	long long number = read_number(text, UINT32_MAX - 1LL);
	*id = (uint32_t)number;
	return number < 0 ? -1 : 0;
}

static int set_octal(long *number, const char *text)
{
	char *end;
	*number = strtol(text, &end, 8);
	return *text >= '0' && *text <= '7' && *end == 0 && *number <= 0777 ? 0 : -1;
}

static int set_nice(int *nice, const char *text)
{
	long size = read_number(*text == '-' ? text + 1 : text, 20);
	*nice = (int)(*text == '-' ? -size : size);
	return size < 0 ? -1 : 0;
}

static int set_mask(uint64_t *mask, const char *text)
{
	char *end;
	*mask = strtoull(text, &end, 16);
	return *text == 0 || *end != 0 ? -1 : 0;
}

static int apply_record(struct spec *spec, char *key, char *value)
{
	const struct {
		const char *key;
		char **to;
	} texts[] = { { "netns", &spec->netns }, { "cgroup", &spec->cgroup }, { "root", &spec->root },
		      { "host", &spec->host },     { "cwd", &spec->cwd },             { "socket", &spec->socket }, { "tty", &spec->tty },
		      { "runtime", &spec->runtime }, { "guard", &spec->guard } };
	for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
		if (strcmp(key, texts[i].key) == 0) {
			*texts[i].to = value;
			return 0;
		}
	return strcmp(key, "arg") == 0     ? add(&spec->args, value)
	       : strcmp(key, "env") == 0   ? add(&spec->env, value)
	       : strcmp(key, "mount") == 0 ? add(&spec->mounts, value)
	       : strcmp(key, "fd") == 0    ? set_fd(spec, value)
	       : strcmp(key, "extra") == 0 ? add_extra(spec, value)
	       : strcmp(key, "forward") == 0 ? add_port(spec, value)
	       : strcmp(key, "cpu") == 0   ? add_cpu(spec, value)
	       : strcmp(key, "group") == 0 ? add_group(spec, value)
	       : strcmp(key, "rlimit") == 0 ? add_limit(spec, value)
	       : strcmp(key, "uid") == 0   ? set_id(&spec->uid, value)
	       : strcmp(key, "gid") == 0   ? set_id(&spec->gid, value)
	       : strcmp(key, "pid") == 0   ? set_number(&spec->pid, value, 1 << 30)
	       : strcmp(key, "parent") == 0 ? set_number(&spec->parent, value, 1 << 30)
	       : strcmp(key, "firstpid") == 0 ? set_number(&spec->first_pid, value, MAX_PID)
	       : strcmp(key, "homeipc") == 0 ? set_number(&spec->shares_ipc, value, 1)
	       : strcmp(key, "homepids") == 0 ? set_number(&spec->shares_pids, value, 1)
	       : strcmp(key, "lockfilter") == 0 ? set_number(&spec->has_lock_filter, value, 1)
	       : strcmp(key, "reusable") == 0 ? set_number(&spec->is_reusable, value, 1)
	       : strcmp(key, "early") == 0 ? set_number(&spec->is_early, value, 1)
	       : strcmp(key, "umask") == 0 ? set_octal(&spec->umask, value)
	       : strcmp(key, "nice") == 0  ? set_nice(&spec->nice, value)
	       : strcmp(key, "ignore") == 0 ? set_mask(&spec->ignored, value)
	                                   : -1;
}

const char *spec_parse(struct spec *spec, char *text, size_t length)
{
	*spec = (struct spec){ .uid = (uid_t)-1, .gid = (gid_t)-1, .umask = 022 };
	return spec_extend(spec, text, length);
}

const char *spec_extend(struct spec *spec, char *text, size_t length)
{
	struct records records = { text, text + length };
	struct record record;
	int got;
	while ((got = records_next(&records, &record)) > 0)
		if (apply_record(spec, record.key, record.value) < 0)
			return record.key;
	return got < 0 ? "(not a record)" : NULL;
}
