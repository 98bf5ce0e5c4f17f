/* One node of a cluster that counts entries, on canonical raft (Debian: libraft-dev) with its own disk and network I/O.
 * Beside library_bench.cpp; library_bench.hpp tells what it is asked and answers.
 *
 *   canonical_raft_bench ID DIR FIRST-PORT
 */
#include <raft.h>
#include <raft/uv.h>

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { most_entries = 1024 };

/* The cluster's load while one is played. */
struct load {
  unsigned entries;   /* Of one proposal. */
  unsigned bytes;     /* Of one entry. */
  unsigned under_way; /* Proposals. */
  uint64_t answered;  /* Entries. */
  uint64_t began, until;
  int status; /* The last error. */
};

static struct raft raft;
static struct load load;
static uint64_t count;
static char line[256];
static size_t line_length;

static void check(int status, const char* what) {
  if (status == 0)
    return;
  fprintf(stderr, "canonical_raft_bench: %s: %s %s\n", what, raft_strerror(status), raft_errmsg(&raft));
  exit(1);
}

/* -- the state machine ------------------------------------------------------------------------------------------------
 */

static int apply(struct raft_fsm* fsm, const struct raft_buffer* entry, void** result) {
  (void)fsm;
  (void)entry;
  ++count;
  *result = &count;
  return 0;
}

static int save(struct raft_fsm* fsm, struct raft_buffer* buffers[], unsigned* buffers_count) {
  (void)fsm;
  *buffers_count = 1;
  *buffers = raft_malloc(sizeof **buffers);
  if (*buffers == NULL)
    return RAFT_NOMEM;
  (*buffers)->len = sizeof count;
  (*buffers)->base = raft_malloc(sizeof count);
  if ((*buffers)->base == NULL)
    return RAFT_NOMEM;
  memcpy((*buffers)->base, &count, sizeof count);
  return 0;
}

static int restore(struct raft_fsm* fsm, struct raft_buffer* state) {
  (void)fsm;
  memcpy(&count, state->base, sizeof count);
  raft_free(state->base);
  return 0;
}

/* -- the load ---------------------------------------------------------------------------------------------------------
 */

static void take(struct raft_apply* proposal, int status, void* result);

static void finish_proposal(struct raft_apply* proposal) {
  free(proposal);
  if (--load.under_way > 0)
    return;
  if (load.status != 0)
    printf("failed: %s\n", raft_strerror(load.status));
  else
    printf("%llu %.6f\n", (unsigned long long)load.answered, (double)(uv_hrtime() - load.began) / 1e9);
  fflush(stdout);
}

static void propose(struct raft_apply* proposal) {
  struct raft_buffer entries[most_entries];
  for (unsigned i = 0; i < load.entries; ++i) {
    entries[i].len = load.bytes;
    entries[i].base = raft_malloc(load.bytes);
    if (entries[i].base == NULL)
      check(RAFT_NOMEM, "an entry");
    memset(entries[i].base, 'x', load.bytes);
  }
  const int status = raft_apply(&raft, proposal, entries, load.entries, take);
  if (status == 0)
    return;
  for (unsigned i = 0; i < load.entries; ++i)
    raft_free(entries[i].base);
  load.status = status;
  finish_proposal(proposal);
}

/* Called when the last entry of a proposal is applied. */
static void take(struct raft_apply* proposal, int status, void* result) {
  (void)result;
  if (status == 0)
    load.answered += load.entries;
  else
    load.status = status;
  if (load.status == 0 && uv_hrtime() < load.until)
    propose(proposal);
  else
    finish_proposal(proposal);
}

static void obey(const char* words) {
  unsigned entries, proposals, bytes;
  double seconds;
  if (sscanf(words, "run %u %u %lf %u", &entries, &proposals, &seconds, &bytes) != 4 || entries < 1
      || entries > most_entries || proposals < 1)
    puts("failed: not understood");
  else if (raft_state(&raft) != RAFT_LEADER)
    puts("follower");
  else {
    memset(&load, 0, sizeof load);
    load.entries = entries;
    load.bytes = (bytes + 7) / 8 * 8; /* The library takes only multiples of 8. */
    load.under_way = proposals;
    load.began = uv_hrtime();
    load.until = load.began + (uint64_t)(seconds * 1e9);
    for (unsigned i = 0; i < proposals; ++i) {
      struct raft_apply* proposal = malloc(sizeof *proposal);
      if (proposal == NULL)
        check(RAFT_NOMEM, "a proposal");
      propose(proposal);
    }
  }
  fflush(stdout);
}

/* -- input ------------------------------------------------------------------------------------------------------------
 */

static void give_room(uv_handle_t* input, size_t suggested, uv_buf_t* room) {
  (void)input;
  (void)suggested;
  *room = uv_buf_init(line + line_length, (unsigned)(sizeof line - 1 - line_length));
}

static void read_lines(uv_stream_t* input, ssize_t bytes, const uv_buf_t* room) {
  (void)input;
  (void)room;
  if (bytes < 0)
    exit(0);
  line_length += (size_t)bytes;
  line[line_length] = '\0';
  for (char* end = strchr(line, '\n'); end != NULL; end = strchr(line, '\n')) {
    *end = '\0';
    obey(line);
    line_length -= (size_t)(end + 1 - line);
    memmove(line, end + 1, line_length + 1);
  }
}

int main(int argc, char** argv) {
  if (argc != 4) {
    fputs("usage: canonical_raft_bench ID DIR FIRST-PORT\n", stderr);
    return 2;
  }
  const unsigned id = (unsigned)atoi(argv[1]);
  char addresses[3][32];
  struct raft_configuration members;
  raft_configuration_init(&members);
  for (unsigned i = 0; i < 3; ++i) {
    snprintf(addresses[i], sizeof addresses[i], "127.0.0.1:%d", atoi(argv[3]) + (int)i);
    check(raft_configuration_add(&members, i + 1, addresses[i], RAFT_VOTER), "the members");
  }
  if (id < 1 || id > 3) {
    fputs("canonical_raft_bench: ID is 1, 2 or 3\n", stderr);
    return 2;
  }

  uv_loop_t loop;
  struct raft_uv_transport transport = {0};
  struct raft_io io = {0};
  struct raft_fsm machine = {.version = 1, .apply = apply, .snapshot = save, .restore = restore};
  check(uv_loop_init(&loop) != 0 ? RAFT_IOERR : 0, "the loop");
  check(raft_uv_tcp_init(&transport, &loop), "the transport");
  check(raft_uv_init(&io, &loop, argv[2], &transport), argv[2]);
  check(raft_init(&raft, &io, &machine, id, addresses[id - 1]), "the node");
  raft_set_pre_vote(&raft, true);
  /* As rare as Troupe's. */
  raft_set_snapshot_threshold(&raft, 1000000);
  raft_set_snapshot_trailing(&raft, 10000);
  check(raft_bootstrap(&raft, &members), "the first configuration");
  raft_configuration_close(&members);
  check(raft_start(&raft), "the start");

  uv_pipe_t input;
  if (uv_pipe_init(&loop, &input, 0) != 0 || uv_pipe_open(&input, 0) != 0
      || uv_read_start((uv_stream_t*)&input, give_room, read_lines) != 0) {
    fputs("canonical_raft_bench: stdin is to be a pipe\n", stderr);
    return 1;
  }
  return uv_run(&loop, UV_RUN_DEFAULT);
}
