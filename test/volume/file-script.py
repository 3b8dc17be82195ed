"""file-script.py SEED COUNT: does so many random file operations in the current directory, and prints every result.

Nothing that it prints depends on the file system's own choices, such as inode numbers or the order of a listing.
"""
import ctypes
import errno
import fcntl
import mmap
import os
import random
import stat
import sys
import zlib

dice = random.Random(int(sys.argv[1]))
libc = ctypes.CDLL(None, use_errno=True)
AT_FDCWD = -100
NAMES = [b"a", b"b", b"c", b"d", b"\xff\n", b"n" * 255]
# A time before this one was set by the script.
MAX_SET_TIME = 10**18
KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE = 1, 2, 16
descriptors = []


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "")


def everything(folder=b"."):
    for name in sorted(os.listdir(folder)):
        path = folder + b"/" + name
        yield path
        if stat.S_ISDIR(os.lstat(path).st_mode):
            yield from everything(path)


def old_path():
    return dice.choice([*everything(), b"./a"])


def new_path():
    folders = [b"."] + [path for path in everything() if os.path.isdir(path) and len(path) < 600]
    name = b"n" * 256 if dice.random() < 0.02 else dice.choice(NAMES)
    return (dice.choice(folders) if dice.random() < 0.9 else old_path()) + b"/" + name


def position():
    """Mostly at the border of a block, or next to it. Some are far apart, so that a file gets large holes."""
    blocks = dice.choice([4, 4, 80, 700])
    return max(0, 4096 * dice.randrange(blocks) + dice.choice([-1, 0, 0, 1, dice.randrange(4096)]))


def descriptor():
    return dice.choice(descriptors or [999])


def facts(found):
    size = None if stat.S_ISDIR(found.st_mode) else found.st_size
    mtime = found.st_mtime_ns if found.st_mtime_ns < MAX_SET_TIME else "recent"
    return oct(found.st_mode), found.st_nlink, found.st_uid, found.st_gid, size, mtime


def open_file():
    path = dice.choice([old_path, new_path])()
    flags = os.O_RDWR | dice.choice([0, os.O_CREAT, os.O_CREAT, os.O_CREAT | os.O_EXCL, os.O_CREAT | os.O_TRUNC])
    flags |= dice.choice([0, 0, 0, os.O_APPEND, os.O_DSYNC, os.O_NOFOLLOW])
    if os.path.exists(path) and stat.S_ISFIFO(os.stat(path).st_mode):
        return "fifo"
    descriptors.append(os.open(path, flags, dice.choice([0o600, 0o644, 0o6755])))
    if len(descriptors) > 5:
        os.close(descriptors.pop(0))


def write():
    return os.pwrite(descriptor(), dice.randbytes(1 + position() % 400_000), position())


def read():
    file = descriptor()
    # Otherwise the kernel would answer from its cache.
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    data = os.pread(file, 1 + position(), dice.choice([0, position()]))
    return len(data), zlib.crc32(data)


def write_mapped():
    file = descriptor()
    with mmap.mmap(file, 0) as mapped:
        mapped[dice.randrange(len(mapped))] = dice.randrange(256)
        mapped.flush()
    # File systems differ in when a mapping changes the time.
    os.utime(file)


def allocate():
    file = descriptor()
    mode = dice.choice([0, KEEP_SIZE, PUNCH_HOLE | KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE, ZERO_RANGE | KEEP_SIZE])
    checked(libc.fallocate(file, mode, ctypes.c_int64(position()), ctypes.c_int64(1 + position())))
    # They also differ in whether a call that changes nothing does that.
    os.utime(file)


def rename():
    target = dice.choice([old_path, new_path])()
    checked(libc.renameat2(AT_FDCWD, old_path(), AT_FDCWD, target, dice.choice([0, 0, 0, 1, 2])))


def copy_range():
    # A Python that was built for an old C library has no os.copy_file_range.
    source, target, length = descriptor(), descriptor(), ctypes.c_size_t(1 + position() % 50_000)
    start, to = (ctypes.byref(ctypes.c_int64(position())) for _ in range(2))
    copied = libc.copy_file_range(source, start, target, to, length, 0)
    checked(min(copied, 0))
    return copied


def save_while_listing():
    met = []
    for entry in os.scandir(b"."):
        met.append(entry.name)
        if entry.name != b"saved" and entry.is_file(follow_symlinks=False):
            with open(b"saved", "wb") as file:
                file.write(entry.name)
            os.rename(b"saved", entry.name)
    return sorted(name for name in met if name != b"saved")


OPERATIONS = {
    "open": (8, open_file),
    "write": (10, write),
    "read": (8, read),
    "map": (1, write_mapped),
    "allocate": (5, allocate),
    "copy": (1, copy_range),
    "truncate": (3, lambda: os.ftruncate(descriptor(), position())),
    "fsync": (1, lambda: os.fsync(descriptor())),
    "flock": (1, lambda: fcntl.flock(descriptor(), dice.choice([fcntl.LOCK_EX, fcntl.LOCK_UN]) | fcntl.LOCK_NB)),
    "fstat": (4, lambda: facts(os.fstat(descriptor()))),
    "lstat": (4, lambda: facts(os.lstat(old_path()))),
    "mkdir": (2, lambda: os.mkdir(new_path(), 0o750)),
    "mkfifo": (0.3, lambda: os.mkfifo(new_path())),
    "symlink": (1, lambda: os.symlink(dice.choice(NAMES), new_path())),
    "readlink": (1, lambda: os.readlink(old_path())),
    "link": (2, lambda: os.link(old_path(), new_path(), follow_symlinks=False)),
    "unlink": (4, lambda: os.unlink(old_path())),
    "rmdir": (3, lambda: os.rmdir(old_path())),
    "rename": (5, rename),
    "chmod": (1, lambda: os.chmod(old_path(), dice.randrange(0o10000))),
    "chown": (1, lambda: os.lchown(old_path(), dice.randrange(3), dice.randrange(3))),
    "utime": (3, lambda: os.utime(old_path(), ns=(0, dice.randrange(-(10**17), 10**17)), follow_symlinks=False)),
    "list": (0.2, save_while_listing),
}


def describe_all():
    for path in everything():
        found = os.lstat(path)
        content = None
        if stat.S_ISREG(found.st_mode):
            with open(path, "rb") as file:
                content = zlib.crc32(file.read())
        print(path, facts(found), content)


describe_all()
weights = [weight for weight, _ in OPERATIONS.values()]
for number in range(int(sys.argv[2])):
    [name] = dice.choices(list(OPERATIONS), weights)
    try:
        result = OPERATIONS[name][1]()
    except OSError as error:
        result = errno.errorcode[error.errno]
    except ValueError:
        result = "an empty file cannot be mapped"
    print(number, name, result)
describe_all()
