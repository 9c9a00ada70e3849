/* Finds the programs that are installed together with srun. */
#ifndef SRUN_OWN_PATH_H
#define SRUN_OWN_PATH_H

/* Returns an allocated path, or exits. */
char *path_beside_self(const char *name);

#endif
