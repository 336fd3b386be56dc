// The application in the images of own-image.sh. It is in C, so that it can be linked against glibc, against musl, or statically.
//
// It answers every request on port 8080 with its environment. It leaves one orphan for PID 1, and exits with status 0 on SIGTERM.
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

extern char **environ;

static void stop(int) { _exit(0); }

int main(void) {
  if (fork() == 0) {
    fork();
    _exit(0);
  }
  wait(NULL);
  signal(SIGTERM, stop);
  signal(SIGPIPE, SIG_IGN);
  int server = socket(AF_INET, SOCK_STREAM, 0);
  setsockopt(server, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
  struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(8080)};
  if (bind(server, (struct sockaddr *)&address, sizeof address) != 0 || listen(server, 16) != 0) return 1;
  for (;;) {
    char request[4096];
    int client = accept(server, NULL, NULL);
    if (read(client, request, sizeof request) > 0) {
      dprintf(client, "HTTP/1.0 200 OK\r\n\r\n");
      for (char **variable = environ; *variable; variable++) dprintf(client, "%s\n", *variable);
    }
    close(client);
  }
}
