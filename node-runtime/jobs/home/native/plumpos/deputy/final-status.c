/* Collects the losses of the inputs, the outputs and the tunnel. */
#include "final-status.h"

#include <stdio.h>
#include <string.h>

#include "../io/inputs.h"
#include "../io/outputs.h"
#include "../io/repeats.h"
#include "native/tunnel.h"

enum { FAILED = 1 << 8 }; /* exit status 1, encoded as in wait(2) */

int final_wait_status(int wait_status)
{
	if (tunnel_has_lost_descriptors())
		fprintf(stderr,
		        "plumpos: descriptors were sent over a socket of the job, and could not be delivered\n");
	static int reported_error;
	int read_error = inputs_error();
	if (read_error != 0 && read_error != reported_error)
		fprintf(stderr, "plumpos run: could not read all input of the job: %s\n", strerror(read_error));
	reported_error = read_error;
	if (outputs_have_lost_program() || tunnel_has_lost_descriptors())
		return GIVEN_UP << 8;
	return wait_status == 0 && (outputs_are_incomplete() || repeats_have_spliced() || read_error != 0)
	               ? FAILED
	               : wait_status;
}
