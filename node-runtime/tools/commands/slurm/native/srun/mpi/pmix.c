/* Starts a PMIx server when the first task calls for one, as Open MPI does. Other steps pay only for a socket. */
#define _GNU_SOURCE
#include "pmix.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "../own-path.h"
#include "../processes.h"
#include "../report.h"
#include "../scratch.h"
#include "native/io.h"
#include "world.h"

/* Each version of the library reads its own variable. */
static const char *const URI_VARIABLES[] = { "PMIX_SERVER_URI41", "PMIX_SERVER_URI4", "PMIX_SERVER_URI3",
	                                     "PMIX_SERVER_URI21", "PMIX_SERVER_URI2", NULL };

static int listener = -1, events = -1;
static const char *name;

void pmix_open(const char *world_name)
{
	struct sockaddr_in address = { .sin_family = AF_INET, .sin_addr = { htonl(INADDR_LOOPBACK) } };
	socklen_t size = sizeof address;
	char uri[64];
	name = world_name;
	listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (listener < 0 || bind(listener, (struct sockaddr *)&address, size) < 0 || listen(listener, SOMAXCONN) < 0 ||
	    getsockname(listener, (struct sockaddr *)&address, &size) < 0)
		refuse("Unable to create step: %s", strerror(errno));
	snprintf(uri, sizeof uri, PMIX_SERVER_NAME ".0;tcp4://127.0.0.1:%d", ntohs(address.sin_port));
	for (const char *const *variable = URI_VARIABLES; *variable != NULL; variable++)
		setenv(*variable, uri, 1);
	setenv("PMIX_NAMESPACE", name, 1);
	/* The library's other stores need files that a server names before the tasks start. */
	setenv("PMIX_MCA_gds", "hash", 1);
	setenv("PMIX_MCA_psec", "native", 1);
}

/* Copies the path of the PMIx library that a process has mapped. Returns 0 if there is none. */
static int find_mapped_library(const char *directory, char library[PATH_MAX])
{
	size_t length;
	char *maps = read_process_file(directory, "maps", &length), *found = strstr(maps, "/libpmix.so");
	if (found == NULL)
		found = strstr(maps, "/libpmix-");
	if (found != NULL) {
		const char *line = memrchr(maps, '\n', (size_t)(found - maps));
		const char *path = strchr(line == NULL ? maps : line, '/');
		snprintf(library, PATH_MAX, "%.*s", (int)strcspn(path, "\n"), path);
	}
	free(maps);
	return found != NULL;
}

/* Takes the library of a process of this step, and its variables, because a task's script may have loaded a module. */
static int adopt_library(const char *directory, char library[PATH_MAX])
{
	size_t length;
	char *variables = read_process_file(directory, "environ", &length);
	int is_found = memmem(variables, length, name, strlen(name) + 1) && find_mapped_library(directory, library);
	for (char *at = variables; is_found && at < variables + length; at += strlen(at) + 1)
		putenv(at);
	if (!is_found)
		free(variables);
	return is_found;
}

static _Noreturn void become_server(int event_pipe, pid_t parent)
{
	/* The system's library serves an MPI that has PMIx built in. */
	char library[PATH_MAX] = "libpmix.so.2", preloads[2 * PATH_MAX + 1];
	glob_t processes = { 0 };
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &processes);
	for (size_t i = 0; i < processes.gl_pathc; i++)
		if (adopt_library(processes.gl_pathv[i], library))
			break;
	for (const char *const *variable = URI_VARIABLES; *variable != NULL; variable++)
		unsetenv(*variable);
	snprintf(preloads, sizeof preloads, "%s:%s", path_beside_self("pmix-server.so"), library);
	setenv(PMIX_DIRECTORY_VARIABLE, scratch_directory(), 1);
	setenv("LD_PRELOAD", preloads, 1);
	int spare_listener = fcntl(listener, F_DUPFD_CLOEXEC, PMIX_EVENTS_FD + 1);
	int spare_pipe = fcntl(event_pipe, F_DUPFD_CLOEXEC, PMIX_EVENTS_FD + 1);
	if (getppid() == parent && dup2(spare_listener, PMIX_LISTENER_FD) >= 0 && dup2(spare_pipe, PMIX_EVENTS_FD) >= 0)
		execl("/bin/sh", "pmix-server", "-c", "", NULL);
	_exit(1);
}

/* srun keeps the listener open. A task whose connection is refused would go on alone, as rank 0. */
static int start_server(void)
{
	int ends[2];
	pid_t parent = getpid(), server = pipe2(ends, O_CLOEXEC) < 0 ? -1 : fork();
	if (server < 0)
		return -1;
	if (server == 0)
		become_server(ends[1], parent);
	close(ends[1]);
	events = ends[0];
	fcntl(events, F_SETFL, O_NONBLOCK);
	return 0;
}

struct pollfd pmix_poll(void)
{
	return (struct pollfd){ .fd = events < 0 ? listener : events, .events = POLLIN };
}

int pmix_serve(void)
{
	struct mpi_event event;
	ssize_t count;
	if (events < 0)
		return start_server();
	while ((count = read_some(events, &event, sizeof event)) == sizeof event)
		world_note(event);
	return count < 0 ? 0 : -1;
}
