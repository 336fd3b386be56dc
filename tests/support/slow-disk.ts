/** A library for `LD_PRELOAD` that delays each synced write by the milliseconds in the file `$SLOW_DISK_FILE`, while that exists. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'

const SOURCE = `
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static long wanted_ms(void) {
  long ms = 0;
  FILE *file = fopen(getenv("SLOW_DISK_FILE"), "re");
  if (file == NULL) return 0;
  if (fscanf(file, "%ld", &ms) != 1) ms = 0;
  fclose(file);
  return ms;
}

static void delay(void) {
  for (long waited_ms = 0; waited_ms < wanted_ms(); waited_ms += 100) usleep(100000);
}

int fdatasync(int file) {
  delay();
  return syscall(SYS_fdatasync, file);
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t offset) {
  if ((fcntl(file, F_GETFL) & O_DSYNC) != 0) delay();
  return syscall(SYS_pwrite64, file, bytes, length, offset);
}`

/** Returns its path. */
export function buildSlowDisk(folder: string): string {
  const library = join(folder, 'slow-disk.so')
  execFileSync('gcc', ['-shared', '-fPIC', '-x', 'c', '-o', library, '-'], { input: SOURCE })
  return library
}
