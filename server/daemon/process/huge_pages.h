// Asks Linux to back the heap with huge pages. A node's caches and replicas are spread over
// hundreds of MiB, so with small pages many accesses miss the CPU's cache of page addresses.
//
// Threading: before there is a second thread.
#pragma once

namespace kvd::daemon {

// For all memory that tcmalloc takes from the system from now on. It has no effect if transparent
// huge pages are switched off, or if a sanitizer replaces tcmalloc.
void PreferHugePages();

}  // namespace kvd::daemon
