/* Measures how fast large frames arrive. The time between the first and the last part of a frame is the link's. */
#ifndef HOMEFS_LINK_METER_H
#define HOMEFS_LINK_METER_H

#include "protocol.h"

/* Call it after each read from the connection. `continues_frame` if the read before has ended inside a frame. */
void meter_note_read(int continues_frame);

/* Call it for each frame that has arrived whole. */
void meter_note_frame(size_t bytes);

/* Returns whether enough was measured for a report to the sender, and then begins the next measurement. */
int meter_take_report(struct link_report *report);

#endif
