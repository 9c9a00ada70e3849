/* The files through which srun and its user's supervisor talk. None stays open, so that they do not delay a migration.
 */
#include "job-directory.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "processes.h"
#include "report.h"
#include "scratch.h"

static off_t signals_taken;

int job_ensure_directory(void)
{
	return getenv(SLURM_DIRECTORY_VARIABLE) == NULL &&
	       setenv(SLURM_DIRECTORY_VARIABLE, scratch_directory(), 1) == 0;
}

/* An srun outside a job has no directory. */
static const char *path_of(const char *name)
{
	static char path[PATH_MAX];
	const char *directory = getenv(SLURM_DIRECTORY_VARIABLE);
	if (directory == NULL)
		return "/dev/null";
	snprintf(path, sizeof path, "%s/%s", directory, name);
	return path;
}

static off_t size_of(const char *name)
{
	struct stat file;
	return stat(path_of(name), &file) == 0 ? file.st_size : 0;
}

static long long now_ms(void)
{
	struct timespec now;
	clock_gettime(CLOCK_REALTIME, &now);
	return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static int write_step(const struct step_record *step)
{
	char record[SLURM_STEP_BYTES];
	memset(record, 0, sizeof record);
	snprintf(record, sizeof record, "%lld %lld %d %d %d %d %s", step->started, step->ended, step->status,
	         step->signal, step->tasks, step->cpus, step->name);
	int fd = open(path_of("steps"), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return -1;
	ssize_t written = pwrite(fd, record, sizeof record, (off_t)step->id * SLURM_STEP_BYTES);
	return close(fd) == 0 && written == SLURM_STEP_BYTES ? 0 : -1;
}

void job_add_step(struct step_record *step)
{
	step->id = (int)(size_of("steps") / SLURM_STEP_BYTES);
	step->started = now_ms();
	signals_taken = size_of("signals");
	/* Otherwise the next step would get the same id, and could overwrite this one's output files. */
	if (write_step(step) < 0)
		refuse("Unable to create step: %s: %s", path_of("steps"), strerror(errno));
}

void job_end_step(struct step_record *step)
{
	step->ended = now_ms();
	write_step(step);
}

int job_take_signal(void)
{
	unsigned char number = 0;
	if (size_of("signals") <= signals_taken)
		return 0;
	int fd = open(path_of("signals"), O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	if (pread(fd, &number, 1, signals_taken) == 1)
		signals_taken++;
	close(fd);
	return number;
}

void job_note_refusal(const char *reason)
{
	/* The script may have cleared the environment, as `env -i` does. */
	inherit_variable(SLURM_DIRECTORY_VARIABLE);
	int fd = open(path_of("refused"), O_WRONLY | O_CLOEXEC | O_CREAT, 0600);
	if (fd < 0)
		return;
	dprintf(fd, "srun: %s\n", reason);
	close(fd);
}

int job_has_refusal(void)
{
	return size_of("refused") > 0;
}
