/* New namespaces would need no such list, but they need root and cost several times as much as a short command. */
#define _GNU_SOURCE
#include "leftovers.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/msg.h>
#include <sys/sem.h>
#include <sys/shm.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "native/io.h"

/* The size of a directory on tmpfs or mqueue counts its entries, with . and .. */
enum { ENTRY_BYTES = 20, EMPTY_BYTES = 2 * ENTRY_BYTES };
/* From <linux/mount.h>. */
enum { OPEN_CLOEXEC = 1, CREATE_FILE_SYSTEM = 6 };

int leftovers_open_queues(void)
{
	int context = (int)syscall(SYS_fsopen, "mqueue", OPEN_CLOEXEC), mount = -1;
	if (context >= 0 && syscall(SYS_fsconfig, context, CREATE_FILE_SYSTEM, NULL, NULL, 0) == 0)
		mount = (int)syscall(SYS_fsmount, context, OPEN_CLOEXEC, 0);
	close(context);
	return mount;
}

int leftovers_have_process(const struct program *program)
{
	DIR *processes = opendir("/proc");
	int is_found = processes == NULL;
	for (const struct dirent *entry; !is_found && (entry = readdir(processes)) != NULL;) {
		long pid = strtol(entry->d_name, NULL, 10);
		is_found = pid > 1 && pid != program->pid && pid != program->parent;
	}
	if (processes != NULL)
		closedir(processes);
	return is_found;
}

uint64_t leftovers_last_pid(void)
{
	char text[16];
	return strtoull(read_text("/proc/sys/kernel/ns_last_pid", text, sizeof text), NULL, 10);
}

/* Without a packet there is no connection in TIME-WAIT, and no answer that home's NAT could still deliver. */
static int has_unused_network(void)
{
	enum { PACKETS_IN = 1, PACKETS_OUT = 9 };
	char text[2048];
	int devices = 0;
	read_text("/proc/net/dev", text, sizeof text);
	for (char *at = strchr(text, ':'); at != NULL; at = strchr(at, ':'), devices++) {
		at++;
		for (int field = 0; field <= PACKETS_OUT; field++)
			if (strtoull(at, &at, 10) > 0 && (field == PACKETS_IN || field == PACKETS_OUT))
				return 0;
	}
	return devices > 0;
}

static int has_no_system_v_objects(void)
{
	struct shm_info memory = { .used_ids = 1 };
	struct seminfo semaphores = { .semusz = 1 };
	struct msginfo queues = { .msgpool = 1 };
	shmctl(0, SHM_INFO, (struct shmid_ds *)&memory);
	semctl(0, 0, SEM_INFO, &semaphores);
	msgctl(0, MSG_INFO, (struct msqid_ds *)&queues);
	return memory.used_ids + semaphores.semusz + queues.msgpool == 0;
}

/* A program can also change the mode of a directory that its user owns. */
static int is_new_directory(const char *path)
{
	struct stat state;
	return lstat(path, &state) == 0 && state.st_size == EMPTY_BYTES &&
	       (state.st_uid != getuid() || state.st_mode == (S_IFDIR | S_IRWXU));
}

int leftovers_are_absent(int queues)
{
	int has_runtime = getenv(HAS_RUNTIME) != NULL;
	struct stat state;
	return fstat(queues, &state) == 0 && state.st_size == EMPTY_BYTES && stat("/dev/shm", &state) == 0 &&
	       state.st_size == EMPTY_BYTES + has_runtime * ENTRY_BYTES &&
	       (!has_runtime || is_new_directory(RUNTIME_DIRECTORY)) && is_new_directory(SCRATCH_DIRECTORY) &&
	       has_no_system_v_objects() && has_unused_network();
}
