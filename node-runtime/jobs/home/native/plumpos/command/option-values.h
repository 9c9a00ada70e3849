/* Checks the values of the options of `run`. */
#ifndef PLUMPOS_OPTION_VALUES_H
#define PLUMPOS_OPTION_VALUES_H

/* Each returns the number to send, 0 to send the text itself, or -1 if the text is invalid. */
long long read_size(const char *text);
long long read_time(const char *text);
long long read_interval(const char *text);
long long check_publish(const char *text);
long long read_port(const char *text);
long long check_any(const char *text);
long long read_count(const char *text);
long long read_cores(const char *text);
long long check_net(const char *text);
long long check_decay(const char *text);
long long check_needs(const char *text);

#endif
