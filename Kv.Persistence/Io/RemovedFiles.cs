using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Kv.Persistence.Platform;
using Kv.Persistence.Threading;
using Microsoft.Win32.SafeHandles;

namespace Kv.Persistence.Io;

/// <summary>Removes files on Linux, and frees the blocks of large files gradually.</summary>
/// <remarks>
/// Many file systems report freed blocks to the disk immediately (mount option <c>discard</c>). Discarding a gigabyte can stall a disk for a third of a second,
/// which delays the log's next sync and therefore every put. So a large file is unlinked at once and then truncated step by step. The process keeps it open for
/// that; if the process exits, the system frees the rest.
/// </remarks>
[SupportedOSPlatform("linux")]
internal static class RemovedFiles
{
    private const int StepBytes = 4 << 20;
    private const long MinBytesPerSecond = 16 << 20;
    private const long ScarceBytes = 1 << 30;
    private const int MaxSecondsForAll = 30;
    private static readonly TimeSpan InUsePause = TimeSpan.FromSeconds(1);
    private static readonly Queue<RemovedFile> Queue = new();   // also the lock
    private static bool _runs;

    /// <summary>Completes when the blocks of all files removed so far are free.</summary>
    public static Task Freed { get; private set; } = Task.CompletedTask;

    private enum Use
    {
        None,
        Open,
        Kept,
    }

    /// <summary>Removes a file. Its blocks are freed within half a minute, or at once if the disk is nearly full. Open handles can still read it.</summary>
    public static void Delete(string path)
    {
        var file = OpenIfLarge(path);
        try
        {
            File.Delete(path);
        }
        catch
        {
            file?.Dispose();
            throw;
        }

        if (file is null)
        {
            return;
        }

        lock (Queue)
        {
            Queue.Enqueue(new RemovedFile(file, Path.GetDirectoryName(Path.GetFullPath(path))!));
            if (!_runs)
            {
                _runs = true;
                Freed = BackgroundExecutor.Threads.Run("removed files", FreeAll);
            }
        }
    }

    private static SafeFileHandle? OpenIfLarge(string path)
    {
        try
        {
            var bytes = new FileInfo(path).Length;
            return bytes > StepBytes && FreeBytes(path) > bytes + ScarceBytes
                ? File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete)
                : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;                         // the blocks are then freed at once, or the removal fails with the same error
        }
    }

    private static void FreeAll()
    {
        var inUseInTurn = 0;
        while (true)
        {
            RemovedFile file;
            int others;
            long bytes;
            lock (Queue)
            {
                if (!Queue.TryDequeue(out file))
                {
                    _runs = false;
                    return;
                }

                others = Queue.Count;
                bytes = RandomAccess.GetLength(file.Handle) + Queue.Sum(static other => RandomAccess.GetLength(other.Handle));
            }

            var use = FindUse(file.Handle);
            if (use == Use.Kept || (use == Use.None && !FreeStep(file.Handle)))
            {
                file.Handle.Dispose();
                continue;
            }

            lock (Queue)
            {
                Queue.Enqueue(file);
            }

            inUseInTurn = use == Use.Open ? inUseInTurn + 1 : 0;
            if (inUseInTurn > others)
            {
                inUseInTurn = 0;
                Thread.Sleep(InUsePause);        // wait until another user of a file closes it
            }
            else if (use == Use.None && FreeBytes(file.Directory) >= bytes + ScarceBytes)
            {
                Thread.Sleep(TimeSpan.FromSeconds((double)StepBytes / Math.Max(MinBytesPerSecond, bytes / MaxSecondsForAll)));
            }
        }
    }

    /// <summary>Truncates a file by one step.</summary>
    /// <returns>Whether anything is left to do.</returns>
    private static bool FreeStep(SafeFileHandle file)
    {
        try
        {
            var left = RandomAccess.GetLength(file) - StepBytes;
            if (left <= 0)
            {
                return false;
            }

            RandomAccess.SetLength(file, left);
            RandomAccess.FlushToDisk(file);      // otherwise the file system batches the steps of several seconds
            return true;
        }
        catch (IOException)
        {
            return false;                        // closing the file frees what is left
        }
    }

    private static long FreeBytes(string path)
    {
        try
        {
            return PhysicalDisk.Instance.Space(path).FreeBytes;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0;                            // the directory is gone or inaccessible: treat the disk as full
        }
    }

    /// <summary>Checks whether a removed file is still in use: it may be open elsewhere, or have another hard link, such as a backup.</summary>
    private static Use FindUse(SafeFileHandle file)
    {
        const int setLease = 1024, writeLease = 1, noLease = 2, tryAgain = 11;
        if (Statx.CountNames(file) != 0)
        {
            return Use.Kept;
        }

        // The system grants a write lease only on a file that is open nowhere else. An unlinked file cannot be opened, so the lease cannot be broken.
        if (LinuxCalls.Control(file, setLease, writeLease) == 0)
        {
            return LinuxCalls.Control(file, setLease, noLease) == 0 ? Use.None : Use.Kept;
        }

        return Marshal.GetLastPInvokeError() == tryAgain ? Use.Open : Use.Kept;
    }

    /// <param name="Handle">Open for writing.</param>
    /// <param name="Directory">Where the file was.</param>
    private readonly record struct RemovedFile(SafeFileHandle Handle, string Directory);
}
