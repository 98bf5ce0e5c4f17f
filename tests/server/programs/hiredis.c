/* A sensor's log with hiredis (Debian: libhiredis-dev).
 *
 *   hiredis PORT                    its ordinary day, each reply checked
 *   hiredis PORT through-failures   writes measurements until SIGTERM; none that was acknowledged may be lost
 */
#include <hiredis/hiredis.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static void fail(const char* what, const char* found) {
  fprintf(stderr, "%s: found %s\n", what, found ? found : "nothing");
  exit(1);
}

static void pause_briefly(void) {
  const struct timespec twenty_milliseconds = {0, 20000000};
  nanosleep(&twenty_milliseconds, NULL);
}

static redisContext* connect_to(int port) {
  const struct timeval patience = {20, 0};
  redisContext* context = redisConnectWithTimeout("127.0.0.1", port, patience);
  if (context == NULL || context->err)
    fail("no connection", context ? context->errstr : "no memory");
  redisSetTimeout(context, patience);
  return context;
}

/* The reply as text: elements of an array are separated by commas. */
static void write_out(const redisReply* reply, char* text, size_t room) {
  if (reply->type == REDIS_REPLY_INTEGER)
    snprintf(text, room, "%lld", reply->integer);
  else if (reply->type == REDIS_REPLY_NIL)
    snprintf(text, room, "(nil)");
  else if (reply->type != REDIS_REPLY_ARRAY)
    snprintf(text, room, "%s", reply->str);
  else
    for (size_t i = 0, used = 0; i < reply->elements && used < room; ++i, used = strlen(text)) {
      used += (size_t)snprintf(text + used, room - used, "%s", i ? "," : "");
      write_out(reply->element[i], text + used, room - used);
    }
}

static void expect_reply(redisContext* context, redisReply* reply, const char* wanted, const char* command) {
  char text[1024] = "";
  if (reply == NULL)
    fail(command, context->errstr);
  write_out(reply, text, sizeof text);
  if (strcmp(text, wanted) != 0)
    fail(command, text);
  freeReplyObject(reply);
}

static void expect(redisContext* context, const char* wanted, const char* command) {
  expect_reply(context, redisCommand(context, command), wanted, command);
}

static void data_types(redisContext* c) {
  expect(c, "OK", "SET sensor thermometer");
  expect(c, "thermometer", "GET sensor");
  expect(c, "(nil)", "GET none");
  expect(c, "3", "RPUSH measured 17 18 19");
  expect(c, "17,18,19", "LRANGE measured 0 -1");
  expect(c, "2", "HSET place room kitchen floor 1");
  expect(c, "kitchen,(nil)", "HMGET place room none");
  expect(c, "1", "SADD kinds heat");
  expect(c, "heat", "SMEMBERS kinds");
  expect(c, "2", "ZADD highest 19 monday 21.5 tuesday");
  expect(c, "tuesday,21.5,monday,19", "ZREVRANGE highest 0 -1 WITHSCORES");
  expect(c, "1-1", "XADD log 1-1 heat 17");
  expect(c, "1-1,heat,17", "XRANGE log - +");
  expect(c, "0", "SETBIT awake 3 1");
  expect(c, "1", "BITCOUNT awake");
  expect(c, "1", "PFADD seen a b c");
  expect(c, "3", "PFCOUNT seen");
  expect(c, "1", "GEOADD map 13.361389 38.115556 kitchen");
  expect(c, "sqc8b49rny0", "GEOHASH map kitchen");
  expect(c, "1", "PEXPIRE sensor 100000");
  expect(c, "1", "PERSIST sensor");
  expect(c, "WRONGTYPE Operation against a key holding the wrong kind of value", "INCR measured");
}

static void binary_values(redisContext* c) {
  static char bytes[300000];
  for (size_t i = 0; i < sizeof bytes; ++i)
    bytes[i] = (char)(i * 7);
  expect_reply(c, redisCommand(c, "SET picture %b", bytes, sizeof bytes), "OK", "SET picture");
  redisReply* reply = redisCommand(c, "GET picture");
  if (reply == NULL || reply->len != sizeof bytes || memcmp(reply->str, bytes, sizeof bytes) != 0)
    fail("GET picture", "another one");
  freeReplyObject(reply);
}

static void transactions(redisContext* c, int port) {
  expect(c, "OK", "WATCH sensor");
  expect(c, "OK", "MULTI");
  expect(c, "QUEUED", "SET sensor barometer");
  expect(c, "QUEUED", "STRLEN sensor");
  expect(c, "OK,9", "EXEC");
  expect(c, "OK", "WATCH sensor");
  redisContext* other = connect_to(port);
  expect(other, "OK", "SET sensor scales");
  redisFree(other);
  expect(c, "OK", "MULTI");
  expect(c, "QUEUED", "DEL sensor");
  expect(c, "(nil)", "EXEC");
  expect(c, "scales", "GET sensor");
}

static void pipeline(redisContext* c) {
  enum { many = 10000 };
  void* reply = NULL;
  for (int i = 0; i < many; ++i)
    redisAppendCommand(c, "INCRBY total %d", i);
  for (int i = 0; i < many; ++i) {
    if (redisGetReply(c, &reply) != REDIS_OK)
      fail("a pipeline of INCRBY", c->errstr);
    if (((redisReply*)reply)->integer != (long long)i * (i + 1) / 2)
      fail("a pipeline of INCRBY", "another sum");
    freeReplyObject(reply);
  }
}

static void scan(redisContext* c) {
  char cursor[32] = "0";
  size_t found = 0;
  for (int i = 0; i < 1000; ++i)
    expect_reply(c, redisCommand(c, "HSET day %d %d", i, i), "1", "HSET day");
  do {
    redisReply* reply = redisCommand(c, "HSCAN day %s COUNT 100", cursor);
    if (reply == NULL || reply->type != REDIS_REPLY_ARRAY)
      fail("HSCAN", reply ? reply->str : c->errstr);
    snprintf(cursor, sizeof cursor, "%s", reply->element[0]->str);
    found += reply->element[1]->elements / 2;
    freeReplyObject(reply);
  } while (strcmp(cursor, "0") != 0);
  if (found != 1000)
    fail("HSCAN", "another number of fields");
}

static void reconnect(redisContext* c) {
  expect(c, "OK", "QUIT");
  redisReply* reply = redisCommand(c, "PING");
  if (reply != NULL || c->err != REDIS_ERR_EOF)
    fail("PING after QUIT", "no end of the connection");
  if (redisReconnect(c) != REDIS_OK)
    fail("redisReconnect", c->errstr);
  expect(c, "PONG", "PING");
}

static volatile sig_atomic_t closing = 0;

static void close_soon(int number) {
  (void)number;
  closing = 1;
}

static void log_measurements(redisContext* c) {
  enum { most = 1000000 };
  static char fate[most]; /* 'a'cknowledged, 'r'efused, or in 'd'oubt */
  int counts[128] = {0};
  int next = 0;
  const struct sigaction on_term = {.sa_handler = close_soon, .sa_flags = SA_RESTART};
  sigaction(SIGTERM, &on_term, NULL);
  puts("open");
  fflush(stdout);
  for (; !closing && next < most; ++next) {
    redisReply* reply = redisCommand(c, "SET hiredis:%d %d", next, next);
    if (reply == NULL)
      fate[next] = 'd';
    else if (reply->type == REDIS_REPLY_STATUS)
      fate[next] = 'a';
    else if (strncmp(reply->str, "CLUSTERDOWN", 11) == 0 || strncmp(reply->str, "BUSY", 4) == 0)
      fate[next] = 'r';
    else if (strncmp(reply->str, "UNCERTAIN", 9) == 0)
      fate[next] = 'd';
    else
      fail("SET", reply->str);
    ++counts[(int)fate[next]];
    if (reply)
      freeReplyObject(reply);
    if (fate[next] != 'a')
      pause_briefly();
    if (c->err)
      redisReconnect(c); /* If nobody is there yet, the next command says so. */
  }
  expect(c, "OK", "SET hiredis:last 1");
  for (int i = 0; i < next; ++i) {
    char wanted[16] = "(nil)";
    if (fate[i] == 'a')
      snprintf(wanted, sizeof wanted, "%d", i);
    if (fate[i] != 'd')
      expect_reply(c, redisCommand(c, "GET hiredis:%d", i), wanted, "GET of a measurement");
  }
  printf("%d measurements acknowledged, %d refused, %d in doubt\n", counts['a'], counts['r'], counts['d']);
}

int main(int count, char** arguments) {
  if (count < 2)
    fail("usage: hiredis PORT [through-failures]", "no port");
  const int port = atoi(arguments[1]);
  redisContext* c = connect_to(port);
  if (count == 3 && strcmp(arguments[2], "through-failures") == 0) {
    log_measurements(c);
  } else {
    expect(c, "OK", "FLUSHALL");
    data_types(c);
    binary_values(c);
    transactions(c, port);
    pipeline(c);
    scan(c);
    reconnect(c);
    puts("done");
  }
  redisFree(c);
  return 0;
}
