// The thread that writes the log and the node's records, one batch at a time (driver/log_batch.h).
//
// Owns: its thread. Threading: thread-safe.
#pragma once

#include <functional>
#include <thread>
#include <utility>
#include <vector>

#include "common/status.h"
#include "server/driver/log_batch.h"
#include "server/runtime/queue.h"
#include "server/storage/data_dir.h"
#include "server/storage/log.h"

namespace kvd::runtime {

class LogWriter {
 public:
  // Called on the writer's thread. After on_fatal nothing more is written.
  struct Callbacks {
    std::function<void(driver::Reports)> on_done;
    std::function<void(Status)> on_fatal;
  };

  LogWriter(storage::Log& log, storage::DataDir& data_dir, Callbacks callbacks);

  // Finishes the queued jobs, then ends the thread.
  ~LogWriter();

  void Write(driver::LogJob job) { jobs_.Push(std::move(job)); }

 private:
  void Run();
  [[nodiscard]] Status WriteBatch(std::vector<driver::LogJob> jobs);
  [[nodiscard]] Status Do(const topology::Binding& binding);
  [[nodiscard]] Status Do(const driver::IncarnationsRecord& incarnations);
  [[nodiscard]] Status Do(const driver::OutvotedRecord& outvoted);
  [[nodiscard]] Status Do(driver::LogAppend& append);
  [[nodiscard]] Status Do(const topology::Topology& topology);
  [[nodiscard]] Status Do(const driver::LogTruncations& truncations);
  [[nodiscard]] static Status Do(const std::function<void()>& done);

  storage::Log& log_;
  storage::DataDir& data_dir_;
  const Callbacks callbacks_;
  Queue<driver::LogJob> jobs_;
  std::thread thread_;
};

}  // namespace kvd::runtime
