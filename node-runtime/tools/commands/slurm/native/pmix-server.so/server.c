/*
 * Runs the PMIx server of one step. PMIx has no stable protocol, so only its library can be the server, and the static
 * srun cannot load that. srun therefore preloads both it and this library into a shell, whose main() is never reached.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <limits.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "abi.h"
#include "calls.h"

#define COUNT(items) (sizeof(items) / sizeof *(items))
#define NUMBER(name, kind, given)                                                                                      \
	{                                                                                                              \
		.key = { name }, .value = {.type = (kind), .number = (given) }                                         \
	}
#define POINTER(name, kind, given)                                                                                     \
	{                                                                                                              \
		.key = { name }, .value = {.type = (kind), .pointer = (given) }                                        \
	}

enum { REGISTRATION_POLL_US = 1000 };

static char host[256];
static atomic_int is_registered;

/* The first task has already connected to srun's socket, so that takes the place of the library's own. */
int listen(int fd, int backlog)
{
	int family = 0;
	getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){ sizeof family });
	if (family == AF_INET && dup2(PMIX_LISTENER_FD, fd) < 0)
		return -1;
	return (int)syscall(SYS_listen, fd, backlog);
}

/* The library would reject a task that it does not know yet. */
int accept(int fd, struct sockaddr *address, socklen_t *size)
{
	if (is_registered)
		return accept4(fd, address, size, 0);
	usleep(REGISTRATION_POLL_US);
	errno = EAGAIN;
	return -1;
}

static int send_event(enum mpi_event_kind kind, const struct pmix_proc *proc, int status)
{
	struct mpi_event event = { kind, (int)proc->rank, status };
	if (write(PMIX_EVENTS_FD, &event, sizeof event) < 0)
		_exit(1);
	return PMIX_OPERATION_SUCCEEDED;
}

static int on_connected(const struct pmix_proc *proc, void *object, pmix_done *done, void *context)
{
	(void)object, (void)done, (void)context;
	return send_event(MPI_INITIALIZED, proc, 0);
}

static int on_finalized(const struct pmix_proc *proc, void *object, pmix_done *done, void *context)
{
	(void)object, (void)done, (void)context;
	return send_event(MPI_FINALIZED, proc, 0);
}

static int on_aborted(const struct pmix_proc *proc, void *object, int status, const char *message)
{
	(void)object;
	if (message != NULL && *message != 0)
		dprintf(2, "srun: error: task %u: %s\n", proc->rank, message);
	return send_event(MPI_ABORTED, proc, status);
}

/* The library calls this when all local tasks have arrived, and there are no others. */
static int on_fence(const struct pmix_proc *procs, size_t proc_count, const struct pmix_info *info, size_t info_count,
                    char *data, size_t length, pmix_fence_done *done, void *context)
{
	(void)procs, (void)proc_count, (void)info, (void)info_count;
	done(PMIX_SUCCESS, data, length, context, free, data);
	return PMIX_SUCCESS;
}

struct completion {
	pmix_done *done;
	void *context;
};

static void *complete(void *argument)
{
	struct completion *completion = argument;
	completion->done(PMIX_SUCCESS, completion->context);
	free(completion);
	return NULL;
}

/* The library holds a lock during a call of on_log(), and `done` takes that lock too. */
static void complete_in_thread(pmix_done *done, void *context)
{
	pthread_t thread;
	struct completion *completion = malloc(sizeof *completion);
	if (completion == NULL)
		_exit(1);
	*completion = (struct completion){ done, context };
	if (pthread_create(&thread, NULL, complete, completion) != 0)
		_exit(1);
	pthread_detach(thread);
}

/* Open MPI 5 leaves it to the server to print its error messages. */
static void on_log(const struct pmix_proc *proc, const struct pmix_info *data, size_t count,
                   const struct pmix_info *directives, size_t directive_count, pmix_done *done, void *context)
{
	(void)proc, (void)directives, (void)directive_count;
	for (size_t i = 0; i < count; i++)
		if (data[i].value.type == PMIX_STRING && data[i].value.pointer != NULL)
			dprintf(2, "%s", (const char *)data[i].value.pointer);
	if (done != NULL)
		complete_in_thread(done, context);
}

static void check(int status, const char *operation)
{
	if (status == PMIX_SUCCESS || status == PMIX_OPERATION_SUCCEEDED)
		return;
	dprintf(2, "srun: error: PMIx could not %s (error %d)\n", operation, status);
	_exit(1);
}

/* Returns space for `capacity` items, which begins with a copy of the given ones. */
static struct pmix_info *copy_of(const struct pmix_info *items, size_t count, size_t capacity)
{
	struct pmix_info *copy = calloc(capacity, sizeof *copy);
	if (copy == NULL)
		_exit(1);
	for (size_t i = 0; i < count; i++)
		copy[i] = items[i];
	return copy;
}

static struct pmix_array describe_task(uint32_t rank)
{
	const struct pmix_info items[] = {
		NUMBER("pmix.rank", PMIX_PROC_RANK, rank), NUMBER("pmix.grank", PMIX_PROC_RANK, rank),
		NUMBER("pmix.lrank", PMIX_UINT16, rank),   NUMBER("pmix.nrank", PMIX_UINT16, rank),
		NUMBER("pmix.appnum", PMIX_UINT32, 0),     NUMBER("pmix.nodeid", PMIX_UINT32, 0),
		POINTER("pmix.hname", PMIX_STRING, host),
	};
	return (struct pmix_array){ PMIX_INFO, COUNT(items), copy_of(items, COUNT(items), COUNT(items)) };
}

static void register_world(const char *namespace, uint32_t size)
{
	static struct pmix_array tasks[SLURM_MAX_TASKS];
	static char ranks[SLURM_MAX_TASKS * sizeof ",999"];
	for (uint32_t rank = 0, length = 0; rank < size; rank++)
		length += (uint32_t)snprintf(ranks + length, sizeof ranks - length, rank == 0 ? "%u" : ",%u", rank);
	char *host_map, *rank_map, directory[PATH_MAX];
	/* By default all jobs of a user would share one directory in /tmp, which each tries to remove at its end. */
	snprintf(directory, sizeof directory, "%s/session", getenv(PMIX_DIRECTORY_VARIABLE));
	check(PMIx_generate_regex(host, &host_map), "list the host");
	check(PMIx_generate_ppn(ranks, &rank_map), "list the tasks");
	const struct pmix_info common[] = {
		NUMBER("pmix.univ.size", PMIX_UINT32, size),    NUMBER("pmix.job.size", PMIX_UINT32, size),
		NUMBER("pmix.max.size", PMIX_UINT32, size),     NUMBER("pmix.local.size", PMIX_UINT32, size),
		NUMBER("pmix.job.napps", PMIX_UINT32, 1),       NUMBER("pmix.lldr", PMIX_PROC_RANK, 0),
		POINTER("pmix.jobid", PMIX_STRING, namespace),  POINTER("pmix.lpeers", PMIX_STRING, ranks),
		POINTER("pmix.nmap", PMIX_STRING, host_map),    POINTER("pmix.pmap", PMIX_STRING, rank_map),
		POINTER("pmix.tmpdir", PMIX_STRING, directory),
	};
	struct pmix_info *info = copy_of(common, COUNT(common), COUNT(common) + size);
	for (uint32_t rank = 0; rank < size; rank++) {
		tasks[rank] = describe_task(rank);
		info[COUNT(common) + rank] = (struct pmix_info)POINTER("pmix.pdata", PMIX_DATA_ARRAY, &tasks[rank]);
	}
	check(PMIx_server_register_nspace(namespace, (int)size, info, COUNT(common) + size, NULL, NULL),
	      "register the step");
	free(info);
}

static __attribute__((constructor)) void serve(void)
{
	static struct pmix_module module = { on_connected, on_finalized, on_aborted, on_fence, .log = on_log };
	struct pmix_info info[] = { POINTER("pmix.srv.nspace", PMIX_STRING, PMIX_SERVER_NAME),
		                    NUMBER("pmix.srv.rank", PMIX_PROC_RANK, 0) };
	struct pmix_proc task = { .rank = 0 };
	const char *namespace = getenv("PMIX_NAMESPACE"), *size_text = getenv("SLURM_STEP_NUM_TASKS");
	uint32_t size = size_text == NULL ? 0 : (uint32_t)strtoul(size_text, NULL, 10);
	if (namespace == NULL || size == 0 || size > SLURM_MAX_TASKS)
		_exit(1);
	snprintf(task.namespace, sizeof task.namespace, "%s", namespace);
	gethostname(host, sizeof host - 1);
	unsetenv("LD_PRELOAD");
	/* A compressed map would be no string. */
	setenv("PMIX_MCA_preg", "^compress", 1);
	check(PMIx_server_init(&module, info, COUNT(info)), "start its server");
	register_world(task.namespace, size);
	for (; task.rank < size; task.rank++)
		check(PMIx_server_register_client(&task, getuid(), getgid(), NULL, NULL, NULL), "register a task");
	is_registered = 1;
	for (;;)
		pause();
}
