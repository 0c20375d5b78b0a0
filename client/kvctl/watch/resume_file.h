// The file of `watch --resume`. Its first line has the token behind the last update that was
// handled completely. A second line may have what the reader was told (told_keys.h). The token is
// "-" until the first update is handled completely.
//
// Threading: confined to the main thread.
#pragma once

#include <string>

#include "client/kvctl/cli/result.h"
#include "client/kvctl/term/console.h"
#include "client/kvctl/watch/state_file.h"
#include "client/kvctl/watch/told_keys.h"
#include "client/watch.h"

namespace kvd::kvctl {

class ResumeFile {
 public:
  explicit ResumeFile(Console& console) : console_(console) {}

  // Reads the file, which may be absent or empty. Refuses one that kvctl watch has not written.
  Result<> Open(const std::string& name);

  // Empty if no update was handled completely yet.
  [[nodiscard]] const std::string& token() const { return token_; }

  // Gives `told` what the file has of it, and from then on saves it with the token. Call this
  // before the following methods.
  Result<> Keep(ToldKeys& told);

  // Notes in the file that a run goes on, so that the next one knows if this one is killed.
  Result<> BeforeCommand();

  // Record that one event, or all of `update`, is handled, and save if that is due.
  Result<> OnTold();
  Result<> OnHandled(const client::WatchUpdate& update);

  // Saves what is unsaved at the end of a run.
  Result<> Finish() { return Save(/*is_final=*/true); }

 private:
  // First makes standard output durable if it is a file.
  Result<> Save(bool is_final = false);
  [[nodiscard]] Failure NotOurs() const;

  Console& console_;
  StateFile file_;
  std::string saved_;
  std::string token_;
  std::string told_line_;  // As it was read.
  const ToldKeys* told_ = nullptr;
  bool has_unsaved_events_ = false;
  bool is_of_last_run_ = false;  // The second line is still that which was read.
  bool awaits_final_ = false;    // The second line says that its run goes on.
};

}  // namespace kvd::kvctl
