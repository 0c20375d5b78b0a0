// One operation of a pipeline, from its submission to its end: what is asked, under which name, and
// how its tries went.
//
// Threading: confined to its owner.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/functional/any_invocable.h"
#include "client/client.h"
#include "client/engine/retry.h"
#include "client/net/resolve.h"
#include "client/result.h"
#include "kvd/v1/kv.pb.h"

namespace kvd::client {

class PipelineStream;

class PipelineOperation {
 public:
  using Request = v1::PipelineRequest::Operation;
  using Answer = v1::PipelineResponse::Answer;

  // What the pipeline must know of an operation, whatever it does (see pipeline.cc).
  struct Kind {
    bool writes = false;
    const std::string& (*key)(const Request& request);
    v1::RequestId& (*id)(Request& request);  // REQUIRES: it writes.

    const v1::Served& (*served)(const Answer& answer);
    Index (*index)(const Answer& answer);  // Of the partition, at least; 0: the answer tells none.

    int try_time_factor = 1;
  };

  // Refers to a stream and its latest message: valid until the next event of the stream.
  struct Answered {
    Answer& answer;
    const std::string& endpoint;
    Duration took{};  // Of the try that was sent last.
  };

  struct Asking {
    std::shared_ptr<Request> request = std::make_shared<Request>();
    const Kind* kind = nullptr;
    RepeatOptions options;
    absl::AnyInvocable<void(Result<Answered>)> finish;
  };

  // `timeout`, `try_timeout`: zero for no limit.
  PipelineOperation(Asking asking, Duration timeout, Duration try_timeout, Deadline now);

  Asking asking;
  const Duration timeout;
  const Duration try_timeout;
  const Deadline deadline;
  RequestId id;           // Of a write.
  bool has_base = false;  // Of its own id.
  Deadline awaits_base_until = Deadline::max();

  PipelineStream* at = nullptr;  // Of the last try. nullptr: the next one begins at `next_at`.
  Deadline sent_at;
  Deadline next_at;                             // Else the last try may be over then.
  std::set<const PipelineStream*> passed_over;  // In this round.
  std::set<const PipelineStream*> never_there;

  [[nodiscard]] bool writes() const { return asking.kind->writes; }
  [[nodiscard]] bool owns_id() const { return writes() && !asking.options.request_id; }
  [[nodiscard]] const std::string& key() const { return asking.kind->key(*asking.request); }

  // Begins a try: what to send for it, and what nobody changes any more.
  [[nodiscard]] std::shared_ptr<Request> Try(uint64_t tag, Deadline now);

  // How long the node may be silent about the last try; zero: for ever.
  [[nodiscard]] Duration TryTimeout() const { return retry_ ? retry_->TryTimeout() : try_timeout; }

  // What went wrong so far, and what follows from it.
  [[nodiscard]] Retry& retry();

  // Why it ends without an answer. REQUIRES: retry() knows of something that went wrong.
  [[nodiscard]] Error Conclude();

 private:
  std::optional<Retry> retry_;
};

}  // namespace kvd::client
