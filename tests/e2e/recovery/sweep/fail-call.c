/*
 * fail-call FOLDER ERRNO N LIST PROGRAM ARGS...: becomes PROGRAM, and fails its Nth call on a file below FOLDER.
 *
 * Only calls count that can end with that error, and only while the file LIST exists. Each adds a line to it. After ENOSPC the disk stays
 * full. seccomp sees all threads, and the calls that libc makes for LevelDB, which a preloaded library would miss.
 */
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

/* Which argument is a descriptor and which a path, or -1; and whether it may need room. */
struct call { int number; const char *name; int file, path, grows; };
#define CALL(name, file, path, grows) { SYS_##name, #name, file, path, grows }
static const struct call CALLS[] = {
  CALL(openat, 0, 1, 0), CALL(read, 0, -1, 0), CALL(pread64, 0, -1, 0), CALL(getdents64, 0, -1, 0), CALL(mmap, 4, -1, 0),
  CALL(write, 0, -1, 1), CALL(pwrite64, 0, -1, 1), CALL(fsync, 0, -1, 1), CALL(fdatasync, 0, -1, 1), CALL(ftruncate, 0, -1, 0),
  CALL(statx, 0, 1, 0), CALL(newfstatat, 0, 1, 0), CALL(statfs, -1, 0, 0), CALL(faccessat, 0, 1, 0), CALL(close, 0, -1, 0),
  CALL(mkdirat, 0, 1, 1), CALL(renameat, 0, 1, 1), CALL(linkat, 0, 1, 1), CALL(unlinkat, 0, 1, 0),
#ifdef SYS_mkdir
  CALL(mkdir, -1, 0, 1), CALL(rename, -1, 0, 1), CALL(link, -1, 0, 1), CALL(unlink, -1, 0, 0), CALL(rmdir, -1, 0, 0),
  CALL(access, -1, 0, 0), CALL(stat, -1, 0, 0),
#endif
};
#define COUNT (sizeof CALLS / sizeof *CALLS)

static int can_end_with(int error, const struct call *call, const struct seccomp_notif *asked) {
  int opens = call->number == SYS_openat;
  if (error == ENOSPC) return call->grows || (opens && (asked->data.args[2] & O_CREAT));
  return error != EMFILE || opens;
}

static void find_path(const struct call *call, const struct seccomp_notif *asked, char *path, size_t length) {
  if (call->path >= 0) {
    struct iovec here = { path, length }, there = { (void *)asked->data.args[call->path], length };
    process_vm_readv(asked->pid, &here, 1, &there, 1, 0);
  }
  if (path[0] != 0 || call->file < 0 || (int)asked->data.args[call->file] < 0) return;
  char link[64];
  sprintf(link, "/proc/%d/fd/%d", asked->pid, (int)asked->data.args[call->file]);
  memset(path, 0, length);
  readlink(link, path, length);
}

static void supervise(int listener, const char *folder, int error, int failing, const char *list) {
  for (int count = 0;;) {
    struct seccomp_notif asked = { 0 };
    if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &asked) < 0) continue;
    struct seccomp_notif_resp answer = { .id = asked.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE };
    const struct call *call = CALLS;
    while (call->number != asked.data.nr) call++;
    char path[512] = { 0 };
    if (can_end_with(error, call, &asked)) find_path(call, &asked, path, sizeof path - 1);
    int lines = strncmp(path, folder, strlen(folder)) == 0 ? open(list, O_WRONLY | O_APPEND) : -1;
    if (lines >= 0) {
      dprintf(lines, "%s %s\n", call->name, path + strlen(folder));
      close(lines);
      count++;
      if (count == failing || (error == ENOSPC && failing > 0 && count > failing)) answer = (struct seccomp_notif_resp){ .id = asked.id, .error = -error };
    }
    ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &answer);
  }
}

int main(int count, char **words) {
  volatile int *listener = mmap(NULL, sizeof(int), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  pid_t program = getpid();
  /* The two share their descriptors until the exec. */
  if (syscall(SYS_clone, CLONE_FILES | SIGCHLD, 0, 0, 0, 0) == 0) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != program) return 1;
    while (*listener == 0) usleep(100);
    supervise(*listener, words[1], atoi(words[2]), atoi(words[3]), words[4]);
  }
  struct sock_filter steps[COUNT + 3] = { BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)) };
  for (size_t at = 0; at < COUNT; at++) steps[1 + at] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CALLS[at].number, COUNT - at, 0);
  steps[COUNT + 1] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  steps[COUNT + 2] = (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF);
  struct sock_fprog filter = { COUNT + 3, steps };
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  *listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER, &filter);
  if (*listener > 0) execv(words[5], words + 5);
  perror("fail-call");
  return 1;
}
