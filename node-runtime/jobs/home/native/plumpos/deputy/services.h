/* The local services at home that a job may reach: TCP ports of the loopback interface, and the ssh-agent. */
#ifndef PLUMPOS_SERVICES_H
#define PLUMPOS_SERVICES_H

#include "native/text.h"

/* Notes a record of the user's options if it concerns the services: forward=, sshagent=, publish= or net=. */
void services_option(const char *record);

/* Adds a `forward=` record for each port on which one of the user's processes listens. */
void services_describe(struct text *request);

/* Opens the tunnel. Call it once the channels exist. */
void services_open(void);

/* Tells the job about ports that have opened or closed. Returns the time in ms until the next call is due, or -1. */
long services_refresh(void);

/* Sends the list of ports again, because a resumed job has an older one. */
void services_announce_again(void);

/* Whether home has said that the job is confined. It then reaches only the ports of --forward. */
int services_are_confined(void);

#endif
