/* pi.c: each rank sums a share of the integral of 4 / (1 + x^2) from 0 to 1, and rank 0 prints the total. */
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

int main(int argc, char **argv)
{
	char host[MPI_MAX_PROCESSOR_NAME];
	int rank, size, length;
	double part = 0, pi;
	MPI_Init(&argc, &argv);
	MPI_Comm_rank(MPI_COMM_WORLD, &rank);
	MPI_Comm_size(MPI_COMM_WORLD, &size);
	MPI_Get_processor_name(host, &length);
	long steps = argc > 1 ? atol(argv[1]) : 1000000000;
	MPI_Bcast(&steps, 1, MPI_LONG, 0, MPI_COMM_WORLD);
	printf("rank %d of %d is on %s\n", rank, size, host);
	fflush(stdout);
	for (long i = rank; i < steps; i += size) {
		double x = (i + 0.5) / steps;
		part += 4 / (1 + x * x) / steps;
	}
	MPI_Reduce(&part, &pi, 1, MPI_DOUBLE, MPI_SUM, 0, MPI_COMM_WORLD);
	if (rank == 0)
		printf("pi is %.9f\n", pi);
	MPI_Finalize();
	return 0;
}
