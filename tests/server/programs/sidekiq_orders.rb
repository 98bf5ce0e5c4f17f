#!/usr/bin/ruby
# Ships orders with Sidekiq until SIGTERM. Every job must run once. The `sidekiq` process loads this file, too.
#
#   sidekiq_orders.rb PORT
require "sidekiq"
require "sidekiq/api"

class Shipment
  include Sidekiq::Worker

  def perform(number)
    Sidekiq.redis { |redis| redis.rpush("shipped", number) }
  end
end

Redis.silence_deprecations = true if Sidekiq::VERSION.to_i < 7
Sidekiq.logger.level = :warn
(Sidekiq::VERSION.to_i < 7 ? Sidekiq.options : Sidekiq.default_configuration)[:poll_interval_average] = 0.05

if $PROGRAM_NAME == __FILE__
  ENV["REDIS_URL"] = "redis://127.0.0.1:#{ARGV.fetch(0)}"
  server = spawn("sidekiq", "-r", File.expand_path(__FILE__), "-c", "4", out: :err)
  at_exit { Process.kill("KILL", server) if server }
  closing = false
  trap("TERM") { closing = true }
  orders = 0
  await_shipments = lambda do
    until Sidekiq.redis { |redis| redis.llen("shipped") } >= orders
      abort "sidekiq has ended" if Process.wait(server, Process::WNOHANG) && !(server = nil)
      sleep 0.005
    end
  end
  puts "open"
  $stdout.flush
  until closing
    Shipment.perform_async((orders += 1))
    Shipment.perform_in(0.02, (orders += 1))
    Sidekiq::Client.push_bulk("class" => Shipment, "args" => Array.new(20) { [orders += 1] })
    await_shipments.call
  end
  Process.kill("TERM", server)
  _, status = Process.wait2(server)
  server = nil
  shipped = Sidekiq.redis { |redis| redis.lrange("shipped", 0, -1) }.map(&:to_i)
  abort "a job was lost or ran twice" unless shipped.sort == (1..orders).to_a
  stats = Sidekiq::Stats.new
  abort "sidekiq has failed" unless status.success? && [stats.enqueued, stats.scheduled_size, stats.failed] == [0, 0, 0]
  puts "#{orders} orders shipped"
end
