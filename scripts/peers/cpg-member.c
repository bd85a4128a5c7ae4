/* A paced member of `bench` that sends through Corosync in agreed order. tests/bench/src/library.rs has the protocol.
 * Arguments: its number, the members, the size, the pace and the seconds. */
#include <corosync/cpg.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

struct head { uint64_t from, number, sent_at; };

static uint64_t me, members, size, pace, seconds, start, present;
static uint64_t counts[10], count, sequence, first, last, *latencies, measured;
static char *padding;
static cpg_handle_t cpg;

static uint64_t now(void) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return (uint64_t)time.tv_sec * 1000000000 + (uint64_t)time.tv_nsec;
}

static void require(int holds, const char *otherwise) {
    if (!holds) {
        printf("m%" PRIu64 ": %s\n", me, otherwise);
        exit(1);
    }
}

static void deliver(cpg_handle_t, const struct cpg_name *, uint32_t, uint32_t, void *message, size_t length) {
    struct head head;
    last = now();
    require(length == size && !memcmp((char *)message + sizeof head, padding, size - sizeof head), "a message has changed");
    memcpy(&head, message, sizeof head);
    require(head.from < members && head.number == ++counts[head.from], "a message is out of order");
    first = count++ ? first : last;
    sequence = sequence * 1000003 + head.from + 1;
    /* The first fifth of the run warms it up. */
    if (head.from != me && last >= start + seconds * 1000000000 / 5) latencies[measured++] = last - head.sent_at;
}

static void change(cpg_handle_t, const struct cpg_name *, const struct cpg_address *, size_t all,
                   const struct cpg_address *, size_t, const struct cpg_address *, size_t) {
    require(!start, "the group has changed while it was measured");
    present = all;
}

static void *send_all(void *) {
    struct iovec message = { memset(malloc(size), 'x', size), size };
    for (uint64_t number = 1; number <= pace * seconds; number++) {
        uint64_t due = start + ((number - 1) * members + me) * 1000000000 / (pace * members);
        struct timespec time = { (time_t)(due / 1000000000), (long)(due % 1000000000) };
        clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &time, NULL);
        memcpy(message.iov_base, &(struct head){ me, number, now() }, sizeof(struct head));
        while (cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &message, 1) == CS_ERR_TRY_AGAIN) usleep(100);
    }
    return NULL;
}

static void print_list(const char *name, const uint64_t *numbers, uint64_t length) {
    printf("\"%s\":[", name);
    for (uint64_t at = 0; at < length; at++) printf("%s%" PRIu64, at ? "," : "", numbers[at]);
    printf("],");
}

int main(int arguments, char **argument) {
    uint64_t *settings[] = { &me, &members, &size, &pace, &seconds };
    require(arguments == 6, "expected five arguments");
    for (int at = 0; at < 5; at++) *settings[at] = strtoull(argument[at + 1], NULL, 10);
    require(size >= sizeof(struct head), "the size is too small");
    padding = memset(malloc(size), 'x', size);
    latencies = calloc(members * pace * seconds, sizeof *latencies);
    setlinebuf(stdout);

    while (cpg_initialize(&cpg, &(cpg_callbacks_t){ deliver, change }) != CS_OK) usleep(100000);
    while (cpg_join(cpg, &(struct cpg_name){ 5, "bench" }) != CS_OK) usleep(100000);
    while (present < members) require(cpg_dispatch(cpg, CS_DISPATCH_ONE) == CS_OK, "the daemon has ended");
    puts("ready");
    require(scanf("%" SCNu64, &start) == 1, "no start");
    start *= 1000;

    pthread_t sender;
    pthread_create(&sender, NULL, send_all, NULL);
    while (count < members * pace * seconds) require(cpg_dispatch(cpg, CS_DISPATCH_ONE) == CS_OK, "the daemon has ended");
    printf("{\"log\":{");
    print_list("counts", counts, 10);
    print_list("latencies", latencies, measured);
    print_list("span", (uint64_t[]){ first, last }, 2);
    printf("\"me\":%" PRIu64 ",\"order\":\"total\",\"count\":%" PRIu64 ",\"sequence\":%" PRIu64 "},", me, count, sequence);
    printf("\"bye\":{\"sent\":%" PRIu64 ",\"received\":%" PRIu64 ",\"datagrams\":0,\"retransmitted\":0}}\n", counts[me], count);
    pause();
}
