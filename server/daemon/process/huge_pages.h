// Asks Linux to back the heap with huge pages. A node's caches and replicas are spread over
// hundreds of MiB, so with small pages many accesses miss the TLB.
//
// Threading: before there is a second thread.
#pragma once

namespace kvd::daemon {

// Applies to all memory that tcmalloc takes from the system from now on. Has no effect if
// transparent huge pages are switched off, or if a sanitizer replaces tcmalloc.
void PreferHugePages();

}  // namespace kvd::daemon
