/* The local services at home that a job may reach: TCP ports of the loopback interface, and the ssh-agent. */
#ifndef PLUMPOS_SERVICES_H
#define PLUMPOS_SERVICES_H

#include "native/text.h"

/* Notes a record of the user's options or of home's answer, if it concerns the services. */
void services_option(const char *record);

/* Lets the job reach this port if one of the user's processes listens on it. Any other port of hers fails the job. */
void services_name_port(unsigned port);

/* Takes the request's `named=` records, and adds a `forward=` record for each port on which the user listens. */
void services_describe(struct text *request);

/* Opens the tunnel. Call it once the channels exist. */
void services_open(void);

/* Tells the job about ports that have opened or closed. Returns the time in ms until the next call is due, or -1. */
long services_refresh(void);

/* Sends the list of ports again, because a resumed job has an older one. */
void services_announce_again(void);

/* Whether home has said that the job is confined. It then reaches only the ports of --forward. */
int services_are_confined(void);

/* Whether the job has home's own /dev/shm. */
int services_share_memory(void);

#endif
