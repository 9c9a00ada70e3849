/*
 * What a deputy and its user's log gate (policy/submissions/native/log-gate/) send each other. Each message is one u64
 * ticket. The gate sends a first one as soon as it watches the deputy's stdout and stderr, and a higher one for each
 * open that it holds. The deputy returns a ticket once it has written everything that the job had printed when that
 * arrived.
 *
 * A deputy cannot answer while its job is paused, so the gate may have timed out. Before the job continues, the
 * agent connects to LOG_GATE_SOCKET, sends LOG_GATE_EXPECT << 32 | the deputy's PID, and waits until the gate closes.
 */
#ifndef PLUMPOS_LOG_GATE_CALLS_H
#define PLUMPOS_LOG_GATE_CALLS_H

/* Neither side waits longer for the other. A migration cannot freeze a task while its open is held. */
enum { LOG_GATE_TIMEOUT_MS = 5000 };

#endif
