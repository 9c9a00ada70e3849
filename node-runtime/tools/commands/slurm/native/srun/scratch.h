/* srun's own directory in the job's /dev/shm, which migrates with the job. */
#ifndef SRUN_SCRATCH_H
#define SRUN_SCRATCH_H

/* Returns a private directory, which the first call creates. It is removed with its contents when srun exits. */
const char *scratch_directory(void);

#endif
