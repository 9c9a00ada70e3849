// Makes the x87 floating-point unit of 32-bit PCs compute what JavaScript specifies.
#include "engine.h"

#ifdef __i386__
#define DOUBLE_PRECISION 0x027f
#define EXTENDED_PRECISION 0x037f

static void set_control_word(unsigned short word)
{
	__asm__ volatile("fldcw %0" : : "m"(word) : "memory");
}

/* By default the x87 rounds to 64 bits of mantissa and, when it stores a result, again to 53. */
void round_to_double(void)
{
	set_control_word(DOUBLE_PRECISION);
}

/* musl reduces the arguments of these functions in a way that needs 64 bits. The linker redirects calls here. */
#define WITH_EXTENDED_PRECISION(name)                      \
	double __real_##name(double);                      \
	double __wrap_##name(double x)                     \
	{                                                  \
		set_control_word(EXTENDED_PRECISION);      \
		volatile double result = __real_##name(x); \
		set_control_word(DOUBLE_PRECISION);        \
		return result;                             \
	}
WITH_EXTENDED_PRECISION(sin)
WITH_EXTENDED_PRECISION(cos)
WITH_EXTENDED_PRECISION(tan)
#else
void round_to_double(void)
{
}
#endif
