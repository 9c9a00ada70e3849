/* Measures how much each job uses each member's files, for the balancer (policy/balance/linux/file-traffic.ts). */
#ifndef MFS_TRAFFIC_H
#define MFS_TRAFFIC_H

#include "connection.h"

/* Counts an answered call, and the time for which the connection has had to wait. */
void traffic_count(struct connection *connection, size_t bytes);

/* Writes the report if it is due. Returns the milliseconds until the next one, or -1 while no job has traffic. */
int traffic_report(void);

#endif
