"""confine.py UNIT COMMAND...: runs a command under the SystemCallFilter of a systemd unit.

Any other call kills it, whatever SystemCallErrorNumber says: the list is meant to be complete.
"""
import ctypes
import os
import subprocess
import sys

KILL_PROCESS, ALLOW = 0x80000000, 0x7FFF0000

unit, *command = sys.argv[1:]
names = [name for line in open(unit) if line.startswith('SystemCallFilter=') for name in line.partition('=')[2].split()]
seccomp = ctypes.CDLL('libseccomp.so.2')
seccomp.seccomp_init.restype = ctypes.c_void_p
context = ctypes.c_void_p(seccomp.seccomp_init(KILL_PROCESS))
while names:
    name = names.pop()
    if name.startswith('@'):
        listing = subprocess.check_output(['systemd-analyze', 'syscall-filter', name], text=True)
        names += [word for line in listing.splitlines()[1:] for word in line.partition('#')[0].split()]
    else:
        seccomp.seccomp_rule_add(context, ALLOW, seccomp.seccomp_syscall_resolve_name(name.encode()), 0)
if seccomp.seccomp_load(context) != 0:
    sys.exit('the kernel refused the filter')
os.execvp(command[0], command)
