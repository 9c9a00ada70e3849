/* The program's descriptors above 2, and the listeners for its home's services, from their creation to the exec. */
#ifndef SHIM_EXTRAS_H
#define SHIM_EXTRAS_H

#include "program.h"

/* Creates the connections that extra= requests, before the listeners. Returns -1 with errno on failure. */
int extras_connect(const struct spec *spec);

/* Creates the listeners that forward= requests. They must exist before the program starts. */
void extras_listen(const struct spec *spec);

/* Opens what extra= requests. Call it with the user's permissions. Returns -1 with errno on failure. */
int extras_open(const struct spec *spec, const struct stdio *stdio);

/* Gives the descriptors their numbers in the program's process. `report` is moved out of their way. */
int extras_install_in_program(const struct spec *spec, int *report);

/* Moves the ends that pid 1 keeps to the numbers in fds.h. */
int extras_install_in_init(void);

#endif
