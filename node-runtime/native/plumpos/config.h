/* plumpos.config.json in the working directory: what the user wants by default. */
#ifndef PLUMPOS_CONFIG_H
#define PLUMPOS_CONFIG_H

/*
 * Takes the members of the object "run" as text (lists joined by commas), which stays valid as long as `text`, of which it is
 * made. Returns 0, or -1 if the text is invalid.
 */
int config_parse(char *text, void (*take)(const char *name, const char *value));

/* The same for the file, where there is one. A bad file is said and ends us with 78. */
void config_read(void (*take)(const char *name, const char *value));

/* Starts an error message on stderr with "plumpos: FILE:LINE: " for the option that is being passed to `take`. */
void config_print_location(void);

#endif
