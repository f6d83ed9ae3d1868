// A map on libraft, the Raft library of dqlite, with the library's own disk and network code.
// It speaks enough of Redis's protocol for the checker's client. Reads go through the log.
// Arguments: NUMBER ENTRIES-BETWEEN-SNAPSHOTS IP...
#define _GNU_SOURCE
#include <raft.h>
#include <raft/uv.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { WORD = 24, KEYS = 4096, MAX_NODES = 32, REPLIES = 4096 };

struct pair {
    char key[WORD], value[WORD];
};

// An entry of the log.
struct command {
    uint64_t index; // Where the leader appended it.
    uint64_t is_write;
    struct pair pair;
};

struct client {
    uv_tcp_t tcp; // First, so that a pointer to the handle is a pointer to the client.
    struct raft_apply request;
    int users; // One for the connection, and one for a pending request.
    size_t used;
    char input[512];
};

// The replicated state. A snapshot is its bytes, up to the last pair in use.
static struct {
    uint64_t index; // Of the last applied command.
    uint64_t hash;  // Of all applied commands.
    uint64_t count;
    struct pair pairs[KEYS];
} map;

static struct raft raft;
static bool has_started;

// Ends the node unless `code` is 0.
static void check(int code, const char *what) {
    if (code == 0) return;
    fprintf(stderr, "fatal: %s: %d %s\n", what, code, raft_errmsg(&raft));
    exit(1);
}

// Applies a committed command. The lines that this and `restore` print only tell the bugs apart.
static int apply(struct raft_fsm *fsm, const struct raft_buffer *buffer, void **result) {
    // Later releases of the library apply several commands before they pass on the first result.
    static char replies[REPLIES][2 * WORD];
    static size_t applied_count;
    char *reply = replies[applied_count++ % REPLIES];

    const struct command *command = buffer->base;
    map.index = raft_last_applied(&raft) + 1;
    if (command->index != map.index)
        fprintf(stderr, "entry %lu is applied as entry %lu\n", command->index, map.index);
    for (size_t at = 0; at < sizeof *command; at++) map.hash = map.hash * 1000003 + ((uint8_t *)command)[at];

    size_t at = 0;
    while (at < map.count && strcmp(map.pairs[at].key, command->pair.key)) at++;
    if (command->is_write) {
        check(at == KEYS, "the map is full");
        map.pairs[at] = command->pair;
        if (at == map.count) map.count++;
        strcpy(reply, "+OK\r\n");
    } else if (at == map.count) {
        strcpy(reply, "$-1\r\n");
    } else {
        sprintf(reply, "$%zu\r\n%s\r\n", strlen(map.pairs[at].value), map.pairs[at].value);
    }
    *result = reply;
    return 0;
}

static int snapshot(struct raft_fsm *fsm, struct raft_buffer *buffers[], unsigned *count) {
    size_t size = (char *)&map.pairs[map.count] - (char *)&map;
    *count = 1;
    *buffers = raft_malloc(sizeof **buffers);
    void *copy = raft_malloc(size);
    memcpy(copy, &map, size);
    **buffers = (struct raft_buffer){copy, size};
    return 0;
}

static int restore(struct raft_fsm *fsm, struct raft_buffer *buffer) {
    static const char *roles[] = {"nothing", "follower", "candidate", "leader"};
    memcpy(&map, buffer->base, buffer->len);
    raft_free(buffer->base);
    if (has_started) fprintf(stderr, "installed snapshot %lu as %s\n", map.index, roles[raft_state(&raft)]);
    return 0;
}

// Frees a client when its last user is gone.
static void release(uv_handle_t *handle) {
    struct client *client = (struct client *)handle;
    client->users--;
    if (client->users == 0) free(client);
}

static void answer(struct client *client, char *text) {
    uv_buf_t buffer = uv_buf_init(text, strlen(text));
    if (!uv_is_closing((uv_handle_t *)client)) uv_try_write((uv_stream_t *)client, &buffer, 1);
}

static void on_applied(struct raft_apply *request, int status, void *result) {
    answer(request->data, status ? "-ERR the outcome is unknown\r\n" : result);
    release(request->data);
}

// Handles ROLE, DIGEST, GET KEY or SET KEY VALUE.
static void serve(struct client *client, char words[][WORD]) {
    bool leads = raft_state(&raft) == RAFT_LEADER;
    check(raft_state(&raft) == RAFT_UNAVAILABLE, "the library has shut down");
    if (!strcmp(words[0], "ROLE")) {
        answer(client, leads ? "*1\r\n$6\r\nmaster\r\n" : "*1\r\n$5\r\nslave\r\n");
        return;
    }
    if (!strcmp(words[0], "DIGEST")) {
        char line[64];
        sprintf(line, "%lu %lx\n", map.index, map.hash);
        answer(client, line);
        return;
    }
    if (!leads || client->users > 1) {
        answer(client, "-READONLY not the leader\r\n");
        return;
    }

    struct command *command = raft_calloc(1, sizeof *command);
    command->index = raft_last_index(&raft) + 1;
    command->is_write = !strcmp(words[0], "SET");
    strcpy(command->pair.key, words[1]);
    strcpy(command->pair.value, words[2]);
    client->request.data = client;
    client->users++;
    if (raft_apply(&raft, &client->request, &(struct raft_buffer){command, sizeof *command}, 1, on_applied))
        on_applied(&client->request, 1, NULL);
}

static void on_space(uv_handle_t *handle, size_t size, uv_buf_t *buffer) {
    struct client *client = (struct client *)handle;
    *buffer = uv_buf_init(client->input + client->used, sizeof client->input - 1 - client->used);
}

// Collects input until it is a whole request: an array of up to three words.
static void on_input(uv_stream_t *stream, ssize_t size, const uv_buf_t *buffer) {
    struct client *client = (struct client *)stream;
    if (size < 0) {
        uv_close((uv_handle_t *)stream, release);
        return;
    }
    client->used += size;
    client->input[client->used] = 0;

    char words[3][WORD] = {0};
    int count;
    int found = sscanf(client->input, "*%d $%*d %23s $%*d %23s $%*d %23s", &count, words[0], words[1], words[2]);
    if (found < 2 || found != count + 1 || client->input[client->used - 1] != '\n') return;
    client->used = 0;
    serve(client, words);
}

static void on_client(uv_stream_t *server, int status) {
    struct client *client = calloc(1, sizeof *client);
    client->users = 1;
    uv_tcp_init(server->loop, &client->tcp);
    if (uv_accept(server, (uv_stream_t *)client)) {
        uv_close((uv_handle_t *)client, release);
        return;
    }
    uv_read_start((uv_stream_t *)client, on_space, on_input);
}

int main(int count, char **arguments) {
    static struct raft_fsm fsm = {.version = 1, .apply = apply, .snapshot = snapshot, .restore = restore};
    static struct raft_uv_transport transport;
    static struct raft_io io;
    int number = atoi(arguments[1]), entries = atoi(arguments[2]);
    char addresses[MAX_NODES + 1][32];
    uv_loop_t *loop = uv_default_loop();
    signal(SIGPIPE, SIG_IGN);
    srand(uv_hrtime() + number);

    struct raft_configuration members;
    raft_configuration_init(&members);
    for (int id = 1; id + 2 < count; id++) {
        sprintf(addresses[id], "%s:9001", arguments[id + 2]);
        check(raft_configuration_add(&members, id, addresses[id], RAFT_VOTER), "members");
    }

    // Later releases of the library require a version here.
#ifdef RAFT_VERSION_MAJOR
    transport.version = 1;
#endif
    bool is_new = mkdir("raft", 0700) == 0;
    check(raft_uv_tcp_init(&transport, loop), "transport");
    check(raft_uv_init(&io, loop, "raft", &transport), "disk");
    check(raft_init(&raft, &io, &fsm, number, addresses[number]), "init");
    raft_uv_set_segment_size(&io, 64 << 10);
#ifdef RAFT_VERSION_MAJOR
    // With such small segments, later releases would take the disk for full.
    raft_set_capacity_threshold(&raft, 0);
    // Their own seed comes from the clocks alone, so nodes that start together would split every vote.
    raft_seed(&raft, uv_hrtime() + number);
#endif
    raft_set_snapshot_threshold(&raft, entries);
    raft_set_snapshot_trailing(&raft, 2 * entries);
    raft_set_install_snapshot_timeout(&raft, 5000);
    if (is_new) check(raft_bootstrap(&raft, &members), "bootstrap");
    check(raft_start(&raft), "start");
    has_started = true;

    uv_tcp_t server;
    struct sockaddr_in address;
    uv_ip4_addr(arguments[number + 2], 6379, &address);
    uv_tcp_init(loop, &server);
    check(uv_tcp_bind(&server, (struct sockaddr *)&address, 0), "bind");
    check(uv_listen((uv_stream_t *)&server, 128, on_client), "listen");
    return uv_run(loop, UV_RUN_DEFAULT);
}
