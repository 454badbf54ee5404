using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Persistence.Plugins;

/// <summary>Compresses the older checkpoints in the background, once no new checkpoint has been saved for a moment.</summary>
/// <remarks>
/// <code>
///  saved ──► pause ──► compress, a megabyte at a time, with a pause after each ──► replace
///              └──────────────── abandoned when the next one is saved, or the disk is nearly full
/// </code>
/// Under a load that causes back-to-back checkpoints, none is compressed, because each is soon deleted. The thread runs at low priority.
/// </remarks>
/// <param name="directory">The directory of checkpoints.</param>
/// <param name="minBytes">Smaller files stay as they are.</param>
/// <param name="files">Held while files are replaced.</param>
/// <param name="clock">Measures the work, in order to pause for equally long.</param>
/// <param name="ended">Called on the compression thread for each file, with the reason if it was not compressed.</param>
internal sealed class CheckpointCompression(IDisk disk, string directory, long minBytes, Lock files, TimeProvider clock, Action<string, Exception?> ended)
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private const long ReservedBytes = 256 << 20;              // for the log
    private readonly Lock _gate = new();
    private CancellationTokenSource _stop = new();
    private Thread? _thread;

    /// <summary>Starts compressing the older checkpoints of a persistence id, and cancels any work in progress.</summary>
    public void Begin(string persistenceId)
    {
        var older = CheckpointFile.List(disk, directory, persistenceId).Skip(1)
            .Where(entry => !entry.IsCompressed && LengthOf(entry.Path) >= minBytes).ToList();
        if (older.Count == 0)
        {
            return;
        }

        Stop();
        lock (_gate)
        {
            var (before, stop) = (_thread, _stop.Token);
            _thread = new Thread(() => Run(before, older, stop)) { IsBackground = true, Name = "kv-compress" };
            _thread.Start();
        }
    }

    /// <summary>Cancels the work, which stops within a megabyte. Does not wait for that.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _stop.Cancel();
            _stop = new CancellationTokenSource();
        }
    }

    private void Run(Thread? before, List<CheckpointFile.Entry> older, CancellationToken stop)
    {
        before?.Join();
        LowPriority.Enter();
        Wait(Pause, stop);
        foreach (var entry in older.TakeWhile(_ => !stop.IsCancellationRequested))
        {
            try
            {
                Compress(entry, stop);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                ended(entry.Path, failure);
            }
        }
    }

    private void Compress(CheckpointFile.Entry entry, CancellationToken stop)
    {
        var since = clock.GetTimestamp();
        if (!CompressedCheckpoint.TryWrite(disk, entry.Path, Throttle))
        {
            return;
        }

        lock (files)
        {
            if (stop.IsCancellationRequested || !disk.FileExists(entry.Path))
            {
                disk.Delete(CompressedCheckpoint.TemporaryOf(entry.Path));
                return;
            }

            CompressedCheckpoint.Replace(disk, directory, entry.Path);
        }

        ended(entry.Path, null);

        bool Throttle()
        {
            Wait(clock.GetElapsedTime(since), stop);
            since = clock.GetTimestamp();
            return !stop.IsCancellationRequested && !IsDiskNearlyFull();
        }
    }

    /// <summary>Waits for a time, or until the work is cancelled.</summary>
    private void Wait(TimeSpan time, CancellationToken stop) => Task.WhenAny(Task.Delay(time, clock, stop)).GetAwaiter().GetResult();

    private bool IsDiskNearlyFull()
    {
        var space = disk.Space(directory);
        return space.FreeBytes < Math.Min(ReservedBytes, space.TotalBytes / 10);
    }

    private long LengthOf(string path)
    {
        try
        {
            using var file = disk.Open(path, DiskOpen.Read);
            return file.Length;
        }
        catch (IOException)
        {
            return 0;                                          // the code that needs the file reports the error
        }
    }
}
