#!/usr/bin/ruby
# Counts with redis-rb in Sentinel mode until SIGTERM: sentinel_ruby.rb PORT PORT PORT [PASSWORD]

require "redis"

password = ARGV[3]
nodes = ARGV[0, 3].map { |port| { host: "127.0.0.1", port: port.to_i, password: password } }
r = Redis.new(url: "redis://mymaster", sentinels: nodes, password: password)

closing = false
trap("TERM") { closing = true }
last = r.incr("ruby")
errors = 0
puts "open"
$stdout.flush
until closing
  begin
    count = r.incr("ruby")
    raise "an increment is lost" unless count > last

    last = count
  rescue Redis::BaseConnectionError, Errno::ECONNRESET # Version 4 does not wrap a reset while it connects.
    errors += 1
  end
  sleep 0.01
end
puts "counted to #{last}, with #{errors} errors"
