/* Changes what ps shows for this process. */
#ifndef PLUMPOS_TITLE_H
#define PLUMPOS_TITLE_H

#include <stddef.h>

/* Shows these NUL-terminated arguments, whose memory must stay valid. The environment then looks empty. */
void title_set_arguments(const char *arguments, size_t length);

#endif
