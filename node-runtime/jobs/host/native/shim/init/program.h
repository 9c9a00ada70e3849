/* The stdio, start and credentials of a job's program. */
#ifndef SHIM_PROGRAM_H
#define SHIM_PROGRAM_H

#include "native/exec.h"
#include "../spec.h"

/* The ends of the program's descriptors. Unused ones are -1. */
struct stdio {
	int child[3];
	int in, out, err, master, slave; /* ours */
	int files[3];
	int to_init, to_parent, queues; /* see next.h */
};

/* Opens what fd= and tty= request, with the user's permissions. Returns NULL, or the name of what failed with errno. */
const char *stdio_open(struct stdio *stdio, const struct spec *spec);

/* Opens [INODE:]PATH. Fails with ESTALE if the name now leads to another file. */
int open_expected(char *text, int flags);

/* Opens OFLAGS:OFFSET:[INODE:]PATH, where the flags are the kernel's values as fcntl reported them at home. */
int stdio_open_file(char *text);

/* Moves a descriptor above FD_FREE, because the lower numbers are assigned at the end of the setup. */
int move_to_high_fd(int fd);

/* The status of a next program that PlumpOS could not start. */
enum { NOT_STARTED = 125 };

/* The stage that the program's process reached. */
enum start_stage { START_STDIO, START_RIGHTS, START_CWD, START_EXEC };

struct start_failure {
	enum start_stage stage;
	struct exec_failure reason; /* has a text only if the exec failed */
};

/* Called in pid 1 to start the program with its requested pid. `report` yields a start_failure, or EOF on success. */
pid_t program_start(struct spec *spec, const struct stdio *stdio, int *report);

/*
 * Called in the parent's stand-in to start a next program, which inherits all but its stdin and what `spec` has in
 * `args`, `env`, `ignored` and `cwd`. The program's process reports its own failures, as a shell's child does.
 */
pid_t program_start_next(const struct spec *spec);

/* Switches to the job's user permanently, with no way to regain privileges. */
int drop_privileges(const struct spec *spec);

/* Does the same for our own processes in the job, which have the agent's limits. */
int drop_privileges_of_helper(const struct spec *spec);

/* Switches the file system credentials to the job's user. */
int files_as_user(const struct spec *spec);

#endif
