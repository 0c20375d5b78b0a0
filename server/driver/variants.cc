// Instantiates the module's large variants. See common/large_variant.h.

#include "common/large_variant_members.h"
#include "server/driver/report.h"

template class kvd::OutOfLine<kvd::driver::Report::Base>;
