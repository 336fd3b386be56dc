// The commands in /opt/muster/bin: starts SCRIPT on NODE, with the application's settings for the loader and for Node.js hidden.
//
// Those settings act before any JavaScript runs, and LD_PRELOAD even before a shell's first line. So this program links no library.
// A hidden variable keeps its value under a longer name. src/platform/inherited-env.ts gives it back to the programs that muster starts.
//
// Debian 12's compiler builds it, which knows little of C23.

#define PREFIX "_MUSTER_HIDDEN_"

// The beginnings of names. Not all of NODE_: manifests pass NODE_NAME and NODE_IP, and NODE_EXTRA_CA_CERTS is the container's trust.
static const char *const HIDDEN[] = {
    "LD_", "GLIBC_TUNABLES=", "OPENSSL_", "UV_",
    "NODE_OPTIONS=", "NODE_PATH=", "NODE_ICU_DATA=", "NODE_UNIQUE_ID=", "NODE_DEBUG", "NODE_CHANNEL_", "NODE_COMPILE_",
    "NODE_PENDING_", "NODE_PRESERVE_", "NODE_REDIRECT_", "NODE_TLS_", "NODE_USE_", "NODE_V8_",
    0,
};

// The kernel leaves the count of arguments, the arguments and the environment on the stack.
#if defined(__x86_64__)
enum { WRITE = 1, EXECVE = 59, EXIT = 60 };
__asm__(".text; .globl _start; _start: mov %rsp, %rdi; call launch");

static void system_call(long number, long first, long second, long third) {
  __asm__ volatile("syscall" : "+a"(number) : "D"(first), "S"(second), "d"(third) : "rcx", "r11", "memory");
}
#elif defined(__aarch64__)
enum { WRITE = 64, EXECVE = 221, EXIT = 93 };
__asm__(".text; .globl _start; _start: mov x0, sp; bl launch");

static void system_call(long number, long first, long second, long third) {
  register long x8 __asm__("x8") = number, x0 __asm__("x0") = first, x1 __asm__("x1") = second, x2 __asm__("x2") = third;
  __asm__ volatile("svc 0" : "+r"(x0) : "r"(x8), "r"(x1), "r"(x2) : "memory");
}
#endif

static int is_hidden(const char *variable) {
  for (const char *const *start = HIDDEN; *start; start++) {
    long at = 0;
    while ((*start)[at] && (*start)[at] == variable[at]) at++;
    if (!(*start)[at]) return 1;
  }
  return 0;
}

static char *with_prefix(char *target, const char *variable) {
  char *end = target;
  for (const char *from = PREFIX; *from;) *end++ = *from++;
  while ((*end++ = *variable++)) {}
  return target;
}

void launch(long *stack) {
  char **arguments = (char **)stack + 1;
  char **environment = arguments + stack[0] + 1;
  for (char **variable = environment; *variable; variable++) {
    if (!is_hidden(*variable)) continue;
    long length = 0;
    while ((*variable)[length]) length++;
    *variable = with_prefix(__builtin_alloca(sizeof PREFIX + length), *variable);
  }
  // Node.js needs one argument more, which takes the place of the count.
  arguments[-1] = NODE;
  arguments[0] = SCRIPT;
  system_call(EXECVE, (long)NODE, (long)(arguments - 1), (long)environment);

  static const char failure[] = "muster: cannot start " NODE ": copy the whole folder, with COPY --from=muster /opt/muster /opt/muster\n";
  system_call(WRITE, 2, (long)failure, sizeof failure - 1);
  system_call(EXIT, 127, 0, 0);
}
