# Runs 1,000 Sidekiq jobs, some of them scheduled or retried. Checks that each runs once, and none too early.
#
# Sidekiq loses a job if the reply that delivers it is lost, also on Redis. So all threads are inside a job when the node is killed,
# and no scheduled job is due.

$stdout.sync = true
URLS = ARGV.map { |port| "redis://127.0.0.1:#{port}" }
ENV["REDIS_URL"] = URLS[0]

require "sidekiq/api"
require_relative "sidekiq_worker"

JOBS = 1000
HALF = JOBS / 2
HOUR = 3600
WORKER_URLS = [URLS[0], URLS[2]]
THREADS_PER_WORKER = 3
THREADS = WORKER_URLS.size * THREADS_PER_WORKER

def runs
  File.readlines("runs").map(&:split).map { |n, time| [n.to_i, time.to_f] }
end

def scheduled?(n)
  n % 10 == 9
end

def run_first_half
  due = {}
  HALF.times do |n|
    if scheduled?(n)
      due[n] = Time.now.to_f + 1
      Record.perform_in(1, n)
    else
      (n == 0 ? FailOnce : Record).perform_async(n)
    end
  end
  wait_for("half of the jobs") { runs.size >= HALF }
  runs.each { |n, time| abort "job #{n} ran too early" if time < due.fetch(n, 0) }
end

def run_second_half
  THREADS.times { |n| Hold.perform_async(HALF + n) }
  wait_for("all threads to be inside a job") { Dir["holding-*"].size == THREADS }
  later, now = (HALF + THREADS...JOBS).partition { |n| scheduled?(n) }
  later.each { |n| Record.perform_in(HOUR, n) }
  now.each { |n| Record.perform_async(n) }
  File.write("halfway", "")

  wait_for("the jobs that are not scheduled") { runs.size >= JOBS - later.size }
  entries = Sidekiq::ScheduledSet.new.to_a
  abort "#{entries.size} jobs are scheduled instead of #{later.size}" if entries.size != later.size
  entries.each { |entry| entry.reschedule(Time.now) }
  wait_for("the scheduled jobs") { runs.size >= JOBS }
end

File.write("runs", "")
WORKER_URLS.each do |url|
  spawn({"REDIS_URL" => url}, "sidekiq", "--require", "#{__dir__}/sidekiq_worker.rb", "--concurrency", THREADS_PER_WORKER.to_s)
end
run_first_half
run_second_half

abort "a job has not run exactly once" if runs.map(&:first).sort != (0...JOBS).to_a
stats = Sidekiq::Stats.new
left = stats.enqueued + stats.scheduled_size + stats.retry_size + stats.dead_size
abort "#{left} jobs are left" if left > 0
wait_for("the heartbeats of all workers") { Sidekiq::ProcessSet.new.count == WORKER_URLS.size }
puts "Sidekiq #{Sidekiq::VERSION}: #{JOBS} jobs have run once each"
