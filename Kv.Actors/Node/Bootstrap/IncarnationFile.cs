using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Bootstrap;

/// <summary>
/// The file <c>member/kvactors-run</c>, which holds a member's <see cref="IncarnationRecord"/>. A file of the same name in the
/// log's directory holds only the number of the current incarnation.
/// </summary>
internal sealed class IncarnationFile : IDisposable
{
    private readonly IDisk _disk;
    private readonly string _path;
    private readonly BackgroundExecutor _executor;
    private readonly IOpenWatch? _watch;
    private readonly Lock _lock = new();
    private Task _lastSave = Task.CompletedTask;
    private int _saves;

    private IncarnationFile(IDisk disk, string path, BackgroundExecutor executor)
    {
        _disk = disk;
        _path = path;
        _executor = executor;
        NoticesCopies = disk.IdentityOf(path).Born != 0 || !OperatingSystem.IsLinux();   // elsewhere DataDirectory.MadeAt is a real creation time
        _watch = disk.WatchOpens(path);
    }

    /// <summary>Whether the file system can distinguish a directory from a copy of its files.</summary>
    public bool NoticesCopies { get; }

    /// <summary>The previous incarnation's <see cref="IncarnationRecord.StoppedAt"/>; null if it has none, or the directory may be an old copy.</summary>
    public ulong? PreviousStop { get; private init; }

    /// <summary>Whether the last run in a stopped member's directory has left every write that the member has served in its log.</summary>
    public static bool HasGracefulStop(IDisk disk, string dataDir) =>
        Read(disk, DataLayout.PathOf(dataDir, DataLayout.Incarnations), out _) is { StoppedAt: > 0 };

    /// <summary>Begins an incarnation: reads the previous record and writes the new one, which is durable when this returns.</summary>
    /// <param name="directory">The data directory, open.</param>
    /// <param name="isFirst">The member has no identity yet.</param>
    /// <param name="clock">Numbers the incarnation.</param>
    /// <param name="executor">Runs later writes of the record.</param>
    /// <param name="record">The record of this incarnation.</param>
    public static IncarnationFile Begin(
        IDisk disk, DataDirectory directory, bool isFirst, TimeProvider clock, BackgroundExecutor executor, out IncarnationRecord record)
    {
        var path = DataLayout.PathOf(directory.Root, DataLayout.Incarnations);
        var besideLog = $"{directory.WalPath}/{DataLayout.Incarnations}";
        var previous = Read(disk, path, out var isCopied);
        record = IncarnationRecord.Next(
            previous, Incarnation.From(clock), directory.MadeAt, isFirst, ReadIncarnation(disk, besideLog), IdentityOf(disk, besideLog), isCopied);
        // In this order, a crash between any two writes is not mistaken for a rolled-back disk: see IncarnationRecord.LogIncarnation.
        SmallFile.Write(disk, path, record.ToJson);
        SmallFile.Write(disk, besideLog, Encoding.ASCII.GetBytes(record.Current.Value.ToString(CultureInfo.InvariantCulture)));
        record = record with { LogIncarnation = record.Current.Value, LogFile = IdentityOf(disk, besideLog) };
        SmallFile.Write(disk, path, record.ToJson);
        var continuesStop = !isFirst && record.Doubt is null && previous is { StoppedAt: > 0 };
        return new IncarnationFile(disk, path, executor) { PreviousStop = continuesStop ? previous!.StoppedAt : null };
    }

    /// <summary>Whether another program has opened the file since the last call, so that the directory may have been copied.</summary>
    public bool WasOpened() => _watch?.WasOpened() == true;

    /// <inheritdoc/>
    public void Dispose() => _watch?.Dispose();

    /// <summary>Replaces the record by a newer one, in the order of the calls. Safe from any thread, and does not block.</summary>
    /// <returns>Completes when the record is durable, or fails with the disk's error. There is no timeout.</returns>
    public Task SaveAsync(IncarnationRecord record)
    {
        lock (_lock)
        {
            // The previous save's caller awaits it and gets its failure. A second await would continue on the thread pool, which a simulation cannot repeat.
            var begun = _lastSave.ContinueWith(_ => Write(record), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            _lastSave = begun.Unwrap();
            return _lastSave;
        }
    }

    /// <summary>Waits for the pending writes, but at most a second, because the disk may hang.</summary>
    public async Task DrainAsync(TimeProvider clock)
    {
        Task last;
        lock (_lock)
        {
            last = _lastSave;
        }

        if (_executor.HasThreads)                              // a simulation cancels the writes of a process that ends
        {
            await last.WaitAsync(TimeSpan.FromSeconds(1), clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <remarks>Spaces change the file's size. When rsync puts a copy back, it keeps a file of the same size that was written in the same second.</remarks>
    private Task Write(IncarnationRecord record)
    {
        const int Sizes = 16;
        var spaces = Enumerable.Repeat((byte)' ', Interlocked.Increment(ref _saves) % Sizes);
        return _executor.Run("run record", () => SmallFile.Write(_disk, _path, file => [.. record.ToJson(file), .. spaces]));
    }

    private static FileIdentity IdentityOf(IDisk disk, string path) => disk.FileExists(path) ? disk.IdentityOf(path) : default;

    private static ulong ReadIncarnation(IDisk disk, string path)
    {
        if (!disk.FileExists(path))
        {
            return 0;
        }

        var text = Encoding.ASCII.GetString(SmallFile.Read(disk, path));
        return ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var incarnation) ? incarnation : 0;
    }

    /// <summary>Reads a record. A damaged record counts as missing, so the member asks the others how long its log was.</summary>
    private static IncarnationRecord? Read(IDisk disk, string path, out bool isCopied)
    {
        isCopied = false;
        try
        {
            if (!disk.FileExists(path))
            {
                return null;
            }

            var record = IncarnationRecordJson.FromJson(SmallFile.Read(disk, path), out var writtenInto);
            isCopied = disk.IdentityOf(path).IsOtherThan(writtenInto);
            return record;
        }
        catch (Exception unreadable) when (unreadable is JsonException or DamagedFileException)
        {
            return null;
        }
    }
}
