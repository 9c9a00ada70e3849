/*
 * Makes sure that a task has reached a node by names that home still has.
 *
 * A request carries a node and not the path that the kernel took through its cache. So the server checks every recorded
 * name above the node. If one is displaced, it answers ESTALE, and the kernel looks up the whole path again. The kernel
 * does that only once for each call, so the server remembers what the task's second attempt has proved.
 *
 * The server cannot see where a call such as stat(2) ends, because the end sends no request. It knows only that the
 * second attempt lasts until the task has looked up the refused name again. The next directory of the path that the
 * host does not cache then serves as a witness: if the task looks it up once more, a new call has begun. The server
 * does not refuse the second attempt for a name that changes after that attempt has looked it up.
 */
#define _GNU_SOURCE
#include "paths.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/openat2.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "changes.h"
#include "native/clock.h"

enum { MAX_RETRIES = 256, MAX_DOUBTS = 32, MAX_DEPTH = 2048 };
/* The further hard links of a file are left to the watches of their directories. */
enum { MAX_CHECKED_NAMES = 16 };
/* For how long after a refusal the server follows the lookups of the second attempt. */
enum { WALK_MS = 5000, MAX_WALKED = 32 };

/* The serial numbers of displaced names. */
struct doubts {
	unsigned count;
	uint32_t serials[MAX_DOUBTS];
};

/* The lookups of a second attempt. */
struct walk {
	long long until_ms;
	char refused[NAME_MAX + 1];
	int has_reached_refused;
	/* The IDs of the witness or 0, and of the directories before it. */
	uint64_t witness, directories[MAX_WALKED];
	unsigned count;
};

/* The oldest is first. */
static struct retry {
	uint32_t pid;
	/* The refused request was the last of its call, so the next such request is certain to be the second attempt.
	 */
	int is_certain;
	/* What the task's next open may ignore, and what only a failed lookup and the creation after it may. */
	struct doubts cleared, passed;
	/* The serial number of the name whose revalidation was refused. */
	uint32_t revalidated;
	struct walk walk;
} retries[MAX_RETRIES];
static unsigned retry_count;
static uint32_t check_number;

static int contains(const struct doubts *doubts, uint32_t serial)
{
	for (unsigned i = 0; i < doubts->count; i++)
		if (doubts->serials[i] == serial)
			return 1;
	return 0;
}

/* A full set loses its oldest entry. */
static void add(struct doubts *doubts, uint32_t serial)
{
	if (contains(doubts, serial))
		return;
	if (doubts->count == MAX_DOUBTS)
		memmove(doubts->serials, doubts->serials + 1, --doubts->count * sizeof serial);
	doubts->serials[doubts->count++] = serial;
}

static int has_walked(const struct walk *walk, const struct node *node)
{
	for (unsigned i = 0; i < walk->count; i++)
		if (walk->directories[i] == node_id(node))
			return 1;
	return 0;
}

struct search {
	const struct name *except;
	/* The task's second attempt or NULL, and whether the request is known to belong to it. */
	const struct walk *walk;
	int is_proved;
	int depth;
};

static void collect(struct node *node, struct search search, struct doubts *doubts)
{
	if (node == NULL || node->visited_in == check_number || search.depth == MAX_DEPTH)
		return;
	node->visited_in = check_number;
	unsigned count = 0;
	LIST_EACH (link, &node->names) {
		struct name *name = LIST_ITEM(link, struct name, by_node);
		if (name == search.except)
			continue;
		if (count++ < MAX_CHECKED_NAMES || name->parent->watch < 0)
			changes_check_name(name);
		int is_cached = name->lease != LEASE_NONE;
		if (name->is_displaced && is_cached && !(search.is_proved && has_walked(search.walk, node)))
			add(doubts, name->serial);
		int is_witness = search.walk != NULL && !is_cached && node_id(node) == search.walk->witness;
		struct search above = { NULL, search.walk, search.is_proved || is_witness, search.depth + 1 };
		collect(name->parent, above, doubts);
	}
}

static int is_walking(const struct retry *retry)
{
	return retry != NULL && retry->walk.until_ms != 0 && retry->walk.until_ms > monotonic_ms();
}

/* `retry` is that of the task that asks, and may be NULL. */
static struct doubts doubts_about(struct node *node, struct node *other, const struct retry *retry)
{
	struct doubts doubts;
	doubts.count = 0;
	const struct walk *walk = is_walking(retry) ? &retry->walk : NULL;
	struct search search = { .walk = walk, .is_proved = walk != NULL && !walk->has_reached_refused };
	check_number++;
	collect(node, search, &doubts);
	collect(other, search, &doubts);
	return doubts;
}

static struct retry *retry_of(uint32_t pid)
{
	for (unsigned i = retry_count; i-- > 0;)
		if (retries[i].pid == pid)
			return &retries[i];
	return NULL;
}

void paths_end(uint32_t pid)
{
	struct retry *retry = retry_of(pid);
	if (retry != NULL)
		memmove(retry, retry + 1, (size_t)(&retries[--retry_count] - retry) * sizeof *retry);
}

static struct retry *begin_retry(uint32_t pid, int is_certain)
{
	paths_end(pid);
	if (retry_count == MAX_RETRIES)
		paths_end(retries[0].pid);
	retries[retry_count] = (struct retry){ .pid = pid, .is_certain = is_certain };
	return &retries[retry_count++];
}

/* For the refusal of a request that need not be the last of its call. */
static struct retry *begin_walk(uint32_t pid, const char *refused)
{
	struct retry *retry = begin_retry(pid, 0);
	retry->walk.until_ms = monotonic_ms() + WALK_MS;
	snprintf(retry->walk.refused, sizeof retry->walk.refused, "%s", refused);
	return retry;
}

static int are_cleared(const struct doubts *doubts, const struct retry *retry, int with_passed)
{
	for (const uint32_t *serial = doubts->serials; serial < doubts->serials + doubts->count; serial++)
		if (retry == NULL || !(retry->is_certain || contains(&retry->cleared, *serial) ||
		                       (with_passed && contains(&retry->passed, *serial))))
			return 0;
	return 1;
}

static void add_all(struct doubts *doubts, const struct doubts *more)
{
	for (unsigned i = 0; i < more->count; i++)
		add(doubts, more->serials[i]);
}

/* `rest` points into a buffer that begins at `start`, and is the path below the directory. */
static int search_replacements(struct node *directory, char *rest, const char *start, unsigned *steps)
{
	struct open_how how = { .flags = O_PATH | O_NOFOLLOW | O_CLOEXEC, .resolve = RESOLVE_NO_SYMLINKS };
	LIST_EACH (link, &directory->names) {
		const struct name *name = LIST_ITEM(link, struct name, by_node);
		size_t length = strlen(name->text);
		if (++*steps > MAX_DEPTH || (size_t)(rest - start) <= length)
			return 0;
		char *path = memcpy(rest - length - 1, name->text, length);
		path[length] = '/';
		if (name->is_displaced && name->lease != LEASE_NONE) {
			int fd = (int)syscall(SYS_openat2, node_fd(name->parent), path, &how, sizeof how);
			if (fd >= 0 ? close(fd) == 0 : errno == ELOOP)
				return 1;
		}
		if (search_replacements(name->parent, path, start, steps))
			return 1;
	}
	return 0;
}

/* Whether an old path of the directory now leads to another one that has this name. */
static int exists_in_replacement(struct node *directory, const char *text)
{
	static char buffer[PATH_MAX];
	size_t bytes = strlen(text) + 1;
	return bytes < sizeof buffer &&
	       search_replacements(directory, memcpy(buffer + sizeof buffer - bytes, text, bytes), buffer,
	                           &(unsigned){ 0 });
}

int paths_refuse_call(uint32_t pid, struct node *node, struct node *other, int creates)
{
	const struct retry *retry = retry_of(pid);
	struct doubts doubts =
		doubts_about(node, other, retry != NULL && retry->walk.has_reached_refused ? retry : NULL);
	int is_accepted = are_cleared(&doubts, retry, creates);
	if (is_accepted)
		paths_end(pid);
	else
		begin_retry(pid, 1)->passed = doubts;
	return !is_accepted;
}

int paths_refuse_link(uint32_t pid, struct node *link)
{
	struct doubts doubts = doubts_about(link, NULL, retry_of(pid));
	if (are_cleared(&doubts, retry_of(pid), 1))
		return 0;
	begin_walk(pid, LIST_ITEM(link->names.next, struct name, by_node)->text)->cleared = doubts;
	return 1;
}

/*
 * mkdir(2) and its kind pass ESTALE from their lookup on to the program, and a lookup does not tell its purpose. So it
 * is refused only if "no such file" could be wrong.
 */
int paths_refuse_miss(uint32_t pid, struct node *directory, const char *text, const struct name *expired)
{
	struct retry *retry = retry_of(pid);
	struct doubts doubts = doubts_about(directory, NULL, retry);
	int is_cleared = are_cleared(&doubts, retry, 1);
	int is_refused = !is_cleared && exists_in_replacement(directory, text);
	/* The kernel ignores the error of a revalidation, and asks again. That second request has to be refused too. */
	if (is_refused && expired != NULL && (retry == NULL || retry->revalidated != expired->serial)) {
		begin_walk(pid, text)->revalidated = expired->serial;
		return 1;
	}
	if (is_refused)
		retry = begin_walk(pid, text);
	if (retry == NULL)
		return 0;
	if (is_refused || is_cleared)
		add_all(&retry->passed, &doubts);
	/* The call may end here, and the task's next call must not pass for a second attempt. */
	retry->is_certain = 0;
	if (!is_refused)
		retry->walk.until_ms = 0;
	return is_refused;
}

/* fchdir(2) makes the same request, and has no second attempt. So only a name that the host still has counts here. */
int paths_refuse_entry(uint32_t pid, struct node *directory, uint32_t applied_serial)
{
	struct doubts doubts = doubts_about(directory, NULL, NULL);
	int is_pending = 0;
	for (unsigned i = 0; i < doubts.count; i++)
		is_pending |= is_later(doubts.serials[i], applied_serial);
	if (is_pending && directory->handle_count == 0 && exists_in_replacement(directory, "."))
		return paths_refuse_call(pid, directory, NULL, 0);
	paths_end(pid);
	return 0;
}

int paths_are_doubtful(struct node *node)
{
	return doubts_about(node, NULL, NULL).count > 0;
}

int paths_are_retried(void)
{
	for (unsigned i = 0; i < retry_count; i++)
		if (is_walking(&retries[i]))
			return 1;
	return 0;
}

static void follow(struct walk *walk, const struct name *name)
{
	uint64_t id = node_id(name->node);
	if (walk->has_reached_refused) {
		if (id == walk->witness)
			walk->until_ms = 0;
		return;
	}
	walk->has_reached_refused = strcmp(name->text, walk->refused) == 0;
	if (walk->witness != 0 || !S_ISDIR(name->node->identity.type))
		return;
	if (name->lease == LEASE_NONE)
		walk->witness = id;
	else if (walk->count < MAX_WALKED)
		walk->directories[walk->count++] = id;
}

void paths_note_lookup(uint32_t pid, const struct name *name)
{
	struct retry *retry = retry_of(pid);
	if (retry == NULL || name == NULL)
		return;
	follow(&retry->walk, name);
	check_number++;
	/* The lookup proves nothing about the directories above the name. */
	struct node *above = name->parent;
	for (const struct name *step; above != NULL && above->visited_in != check_number;) {
		above->visited_in = check_number;
		above = (step = node_name(above)) == NULL ? NULL : step->parent;
	}
	collect(name->node, (struct search){ .except = name }, &retry->cleared);
}

void paths_note_refusal(uint32_t pid)
{
	begin_retry(pid, 1);
}
