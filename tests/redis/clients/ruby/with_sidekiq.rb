# Sidekiq. tests/redis/job_queues.py has the protocol.
exec "sidekiq", "--require", __FILE__, "--concurrency", "2" if ARGV == ["work"]

require "json"
require "sidekiq"

Redis.silence_deprecations = true
sentinels = ENV.fetch("PORTS").split.map { |port| { host: "127.0.0.1", port: port.to_i } }
Sidekiq.redis = { url: "redis://kvd", sentinels: sentinels }
Sidekiq.logger.level = Logger::WARN
Sidekiq.options[:poll_interval_average] = 1

# A job is not told its attempt, but middleware is.
class MarkRetries
  def call(_worker, message, _queue)
    message["args"][0]["is_retry"] = message.key?("retry_count")
    yield
  end
end
Sidekiq.server_middleware { |chain| chain.add MarkRetries }

class Job
  include Sidekiq::Worker
  sidekiq_retry_in { 1 }

  def perform(job)
    fails = job["fails"] && !job["is_retry"]
    line = "#{fails ? "failed" : "done"} #{job["number"]} #{job["text"]}\n"
    File.write(ENV.fetch("LEDGER"), line, mode: "a")
    raise "the first attempt fails" if fails
  end
end

if ARGV == ["produce"]
  $stdout.sync = true
  $stdin.each_line do |line|
    job = JSON.parse(line)
    Job.perform_in(job["delay"], job)
    puts "accepted"
  rescue Redis::BaseError => error
    warn error.inspect
    puts "unknown"
  end
end
