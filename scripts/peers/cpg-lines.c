/* Sends each line of its input through Corosync in agreed order, and prints deliveries and views as `node --ui json` does. */
#include <corosync/cpg.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static cpg_handle_t cpg;

static void deliver(cpg_handle_t, const struct cpg_name *, uint32_t, uint32_t, void *message, size_t length) {
    printf("{\"event\":\"message\",\"text\":\"%.*s\"}\n", (int)length, (char *)message);
}

static void change(cpg_handle_t, const struct cpg_name *, const struct cpg_address *members, size_t count,
                   const struct cpg_address *, size_t, const struct cpg_address *, size_t) {
    printf("{\"event\":\"view\",\"members\":[");
    for (size_t at = 0; at < count; at++) printf("%s%u", at ? "," : "", members[at].nodeid);
    printf("]}\n");
}

static void *send_lines(void *) {
    char line[256];
    while (fgets(line, sizeof line, stdin)) {
        struct iovec message = { line, strcspn(line, "\n") };
        while (cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &message, 1) == CS_ERR_TRY_AGAIN) usleep(10000);
    }
    exit(0);
}

int main(void) {
    setlinebuf(stdout);
    while (cpg_initialize(&cpg, &(cpg_callbacks_t){ deliver, change }) != CS_OK) usleep(100000);
    while (cpg_join(cpg, &(struct cpg_name){ 5, "bench" }) != CS_OK) usleep(100000);
    pthread_t sender;
    pthread_create(&sender, NULL, send_lines, NULL);
    return cpg_dispatch(cpg, CS_DISPATCH_BLOCKING) != CS_OK;
}
