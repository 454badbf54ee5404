using Kv.Persistence.Io;

namespace Kv.Testing;

public sealed partial class SimDisk
{
    private sealed class Held(SimDisk disk, string path, int generation) : IDisposable
    {
        public void Dispose()
        {
            lock (disk._lock)
            {
                if (generation == disk._generation)
                {
                    disk._locks.Remove(path);
                }
            }
        }
    }

    private sealed class Handle(SimDisk disk, string path, SimFile file, int generation, bool writable) : IDiskFile
    {
        public string Path => path;

        public long Length
        {
            get
            {
                lock (disk._lock)
                {
                    return Live().Content.Length;
                }
            }
        }

        public int Read(Span<byte> buffer, long offset)
        {
            lock (disk._lock)
            {
                var live = Live();
                if (live.UnreadableAt >= offset && live.UnreadableAt < offset + buffer.Length)
                {
                    throw new IOException($"simulated EIO on {path}: the sector at {live.UnreadableAt} cannot be read (seed {disk.Seed})", 5);
                }

                var content = live.Content;
                var count = (int)Math.Clamp(content.Length - offset, 0, buffer.Length);
                content.Span.Slice((int)Math.Min(offset, content.Length), count).CopyTo(buffer);
                return count;
            }
        }

        public void Write(ReadOnlySpan<byte> data, long offset)
        {
            disk._answers.Wait();
            lock (disk._lock)
            {
                var live = Writable();
                var crash = disk.Counted(path, isSync: false, "write", offset, data.Length);
                var more = offset + data.Length - live.Content.Length;
                if (more > 0)
                {
                    Room(more);
                }

                live.Write(data, offset);
                if (crash)
                {
                    throw new SimCrashException();
                }
            }
        }

        public void Sync()
        {
            disk._answers.Wait();
            lock (disk._lock)
            {
                var live = Writable();
                bool crash;
                try
                {
                    crash = disk.Counted(path, isSync: true, "sync", 0, 0);
                }
                catch (IOException e) when (e is not SimCrashException)
                {
                    live.FailSync();
                    throw;
                }

                if (crash)
                {
                    throw new SimCrashException();
                }

                if (!disk.LiesAboutSync && disk.SkipsSyncOf?.Invoke(path) != true)
                {
                    live.Sync();
                }
            }
        }

        public void DropCache()
        {
            // There is no cache to drop: reads always return the written data.
        }

        public void Allocate(long bytes)
        {
            disk._answers.Wait();
            lock (disk._lock)
            {
                var live = Writable();
                if (live.Content.Length >= bytes)
                {
                    return;
                }

                Room(bytes - live.Content.Length);
                if (disk.Counted(path, isSync: false, "allocate", 0, bytes))
                {
                    throw new SimCrashException();
                }

                live.SetLength(bytes);
            }
        }

        public void SetLength(long bytes)
        {
            disk._answers.Wait();
            lock (disk._lock)
            {
                var live = Writable();
                Room(bytes - live.Content.Length);
                if (disk.Counted(path, isSync: false, "set length", 0, bytes))
                {
                    throw new SimCrashException();
                }

                live.SetLength(bytes);
            }
        }

        public void Dispose()
        {
            // Nothing is open: the file lives in the directory.
        }

        private void Room(long more)
        {
            if (more <= 0 || disk.CapacityBytes == long.MaxValue || disk.UsedBytes + more <= disk.CapacityBytes)
            {
                return;
            }

            disk.Failures++;
            throw new DiskFullException(path);
        }

        private SimFile Live()
        {
            disk.Alive();
            return generation == disk._generation ? file : throw new IOException($"{path} was open before the crash");
        }

        private SimFile Writable() => writable ? Live() : throw new UnauthorizedAccessException($"{path} was opened for reading");
    }
}
