/* One thread spins through four phases. The other makes as many calls as the phase in which it finds it. */
#include <pthread.h>
#include <unistd.h>

static volatile int phase;

static void *spin(void *unused) {
    for (;;) phase = (phase + 1) % 4;
    return unused;
}

int main(void) {
    pthread_t thread;
    pthread_create(&thread, NULL, spin, NULL);
    for (int round = 0; round < 10; round++) {
        for (int calls = phase; calls >= 0; calls--) usleep(5000);
    }
    return 0;
}
