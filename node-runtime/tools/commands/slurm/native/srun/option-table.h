/* The options of Slurm's srun, in the form of getopt_long(3). */
#ifndef SRUN_OPTION_TABLE_H
#define SRUN_OPTION_TABLE_H

#include <getopt.h>

/* An option that has a letter uses that as its code. */
enum option_code {
	OPTION_IGNORED = 256,
	OPTION_REFUSED,
	OPTION_DEVICES,
	OPTION_EXACT,
	OPTION_EXCLUSIVE,
	OPTION_EXPORT,
	OPTION_JOB_ID,
	OPTION_MEMORY,
	OPTION_MEMORY_PER_CPU,
	OPTION_MPI,
	OPTION_OPEN_MODE,
	OPTION_OVERLAP,
	OPTION_TASKS_PER_NODE,
	OPTION_TRES_PER_TASK,
};

#define SHORT_OPTIONS "+A:b:B:c:C:d:D:e:EF:G:hHi:I::J:k::K::lL:m:M:n:N:o:Op:q:Qr:sS:t:T:uvVw:W:x:XZ"
#define REFUSED_LETTERS "bdFHZ"

const struct option *long_options(void);

#endif
