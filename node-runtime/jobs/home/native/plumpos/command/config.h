/* Reads the user's default options from plumpos.config.json in the working directory. */
#ifndef PLUMPOS_CONFIG_H
#define PLUMPOS_CONFIG_H

/*
 * If the file exists, passes each member of its object "run" to `take`, with lists joined by commas. Another user's file
 * is ignored, with a notice unless `is_quiet`. Prints the reason and exits with status 78 if the file is invalid, or is
 * ignored but restricts placement.
 */
void config_read(void (*take)(const char *name, const char *value), int is_quiet);

/* Starts an error message on stderr with "plumpos: FILE:LINE: " for the option that is being passed to `take`. */
void config_print_location(void);

#endif
