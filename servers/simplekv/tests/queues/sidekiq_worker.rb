# The jobs and settings that `sidekiq_jobs.rb` shares with its workers. The jobs record their runs in a file, which no kill affects.

require "sidekiq"

DEADLINE_SECONDS = 240

Redis.silence_deprecations = true
Redis.sadd_returns_boolean = false
Sidekiq.logger.level = Logger::WARN
Sidekiq.options[:poll_interval_average] = 0.5
Sidekiq.error_handlers.replace([->(error, _) { warn "Sidekiq: #{error.message}" }])
Sidekiq.redis = {network_timeout: DEADLINE_SECONDS}

def wait_for(what)
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + DEADLINE_SECONDS
  until yield
    abort "gave up waiting for #{what}" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline
    sleep 0.05
  end
end

class Record
  include Sidekiq::Worker

  def perform(n)
    File.write("runs", "#{n} #{Time.now.to_f}\n", mode: "a")
  end
end

class FailOnce < Record
  sidekiq_retry_in { 1 }

  def perform(n)
    return super if File.exist?("failed-#{n}")
    File.write("failed-#{n}", "")
    raise "this attempt fails on purpose"
  end
end

class Hold < Record
  def perform(n)
    File.write("holding-#{n}", "")
    wait_for("the node to be killed") { File.exist?("killed") }
    super
  end
end
