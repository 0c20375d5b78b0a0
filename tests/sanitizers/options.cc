// ThreadSanitizer asks each program for this. Libraries that were built without it count references
// and hand over their buffers with instructions it cannot see: of what they do to memory it would
// hear only half, in memcpy and free, and take it for races.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming): the sanitizer's name.
extern "C" const char* __tsan_default_options() {
  return "ignore_noninstrumented_modules=1";
}
