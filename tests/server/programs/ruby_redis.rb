#!/usr/bin/ruby
# A library's desk with redis-rb (Debian: ruby-redis).
#
#   ruby_redis.rb PORT                    its ordinary day, each result checked
#   ruby_redis.rb PORT through-failures   lends books until SIGTERM; no loan that was noted may be lost

require "redis"

def expect(wanted, found)
  raise "expected #{wanted.inspect}, found #{found.inspect}" unless wanted == found
end

def strings(r)
  expect "OK", r.set("title", "Emma")
  expect false, r.set("title", "Persuasion", nx: true)
  expect "Emma", r.getset("title", "Persuasion")
  expect %w[Persuasion], r.mget("title", "none").compact
  expect({ "title" => "Persuasion", "none" => nil }, r.mapped_mget("title", "none"))
  expect 12, r.incrby("readers", 12)
  expect 11, r.decr("readers")
  expect 16, r.append("title", ", 1817")
  expect "1817", r.getrange("title", -4, -1)
end

def collections(r)
  expect 3, r.rpush("returned", %w[a b c])
  expect "c", r.lmove("returned", "shelf", "RIGHT", "LEFT") && r.lindex("shelf", 0)
  expect %w[a b], r.lrange("returned", 0, -1)
  expect 2, r.hset("book:1", "title", "Emma", "pages", 474)
  expect({ "title" => "Emma", "pages" => "474" }, r.hgetall("book:1"))
  expect ["Emma", nil], r.hmget("book:1", "title", "none")
  expect 2, r.sadd("novels", %w[Emma Ulysses])
  expect true, r.sismember("novels", "Emma")
  expect %w[Emma], r.sinter("novels", "novels").select { |name| name == "Emma" }
  expect 2, r.zadd("lent", [[7, "Emma"], [3, "Ulysses"]])
  expect [["Ulysses", 3.0], ["Emma", 7.0]], r.zrange("lent", 0, -1, with_scores: true)
  expect 1, r.zcount("lent", 5, "+inf")
  expect true, r.pfadd("visitors", %w[ann bob])
  expect 2, r.pfcount("visitors")
  expect 1, r.geoadd("branches", 2.35, 48.85, "paris")
  expect ["paris"], r.georadius("branches", 2.35, 48.85, 10, "km")
end

def streams(r)
  first = r.xadd("loans", { "book" => "Emma" })
  expect 1, r.xlen("loans")
  expect "OK", r.xgroup(:create, "loans", "desk", "0")
  expect({ "loans" => [[first, { "book" => "Emma" }]] }, r.xreadgroup("desk", "ann", "loans", ">"))
  expect 1, r.xack("loans", "desk", first)
  expect [[first, { "book" => "Emma" }]], r.xrange("loans")
end

def transactions(r)
  r.set("copies", 3)
  lend = lambda do
    r.watch("copies") do
      left = r.get("copies").to_i
      yield if block_given?
      r.multi do |all|
        all.set("copies", left - 1)
        all.incr("on loan")
      end
    end
  end
  expect ["OK", 1], lend.call
  expect "2", r.get("copies")
  another = r.dup
  expect nil, (r.watch("copies") { another.set("copies", 9) && r.multi { |all| all.set("copies", 0) } })
  expect "9", r.get("copies")
  another.close
end

def pipelines(r)
  futures = []
  replies = r.pipelined do |all|
    2000.times { |number| futures << all.set("card:#{number}", number) }
  end
  expect ["OK"], replies.uniq
  expect "OK", futures.last.value
end

def scans(r)
  expect 2000, r.scan_each(match: "card:*", count: 300).to_a.uniq.size
  r.sadd("numbers", (1..500).to_a)
  expect (1..500).to_a, r.sscan_each("numbers").map(&:to_i).sort.uniq
  r.mapped_hmset("names", (1..300).to_h { |number| [number, "name"] })
  expect 300, r.hscan_each("names").to_a.uniq.size
  r.zadd("ranks", (1..300).map { |number| [number, "reader #{number}"] })
  expect 300, r.zscan_each("ranks").to_a.uniq.size
end

def expiry(r)
  r.set("reserved", "Emma", px: 100)
  r.setex("hold", 1000, "Ulysses")
  expect true, r.ttl("hold").between?(990, 1000)
  expect true, r.expire("hold", 50)
  expect true, r.persist("hold")
  expect(-1, r.ttl("hold"))
  deadline = Process.clock_gettime(Process::CLOCK_MONOTONIC) + 10
  while r.exists?("reserved")
    raise "the book is still reserved" if Process.clock_gettime(Process::CLOCK_MONOTONIC) > deadline

    sleep 0.01
  end
end

def waiting(r)
  desk = r.dup
  reader = Thread.new { desk.blpop("requests", timeout: 30) }
  r.rpush("requests", "Emma, please")
  expect ["requests", "Emma, please"], reader.value
  expect nil, desk.blpop("requests", timeout: 0.05)
  desk.close
end

def reconnects(r)
  20.times do
    expect "OK", r.call("QUIT")
    expect "PONG", r.ping
  end
end

def ordinary_day(r)
  r.flushall
  strings(r)
  collections(r)
  streams(r)
  transactions(r)
  pipelines(r)
  scans(r)
  expiry(r)
  waiting(r)
  reconnects(r)
  puts "done"
end

def lend_books(r)
  noted = []
  refused = []
  doubtful = 0
  closing = false
  trap("TERM") { closing = true }
  puts "open"
  $stdout.flush
  until closing
    loan = "ruby:#{noted.size + refused.size + doubtful}"
    begin
      r.set(loan, "Emma")
      noted << loan
      next
    # redis-rb 4.8 does not wrap a reset that comes while it connects to a dying node.
    rescue Redis::BaseConnectionError, Errno::ECONNRESET
      doubtful += 1
    rescue Redis::CommandError => e
      case e.message
      when /^(CLUSTERDOWN|BUSY)/ then refused << loan
      when /^UNCERTAIN/ then doubtful += 1
      else raise
      end
    end
    sleep 0.02
  end
  expect "OK", r.set("ruby:last", "Ulysses")
  raise "loans are lost" unless noted.all? { |loan| r.get(loan) == "Emma" }
  raise "refused loans were noted" if refused.any? { |loan| r.exists?(loan) }

  puts "#{noted.size} loans noted, #{refused.size} refused, #{doubtful} in doubt"
end

desk = Redis.new(host: "127.0.0.1", port: ARGV.fetch(0).to_i)
ARGV[1] == "through-failures" ? lend_books(desk) : ordinary_day(desk)
