namespace Kv.Persistence.Io;

/// <summary>A <see cref="DiskStream"/> that syncs its file after every <see cref="StepBytes"/>, so that little data is unsynced at any time.</summary>
/// <remarks>
/// A disk processes flushes in order, so a log sync that follows a gigabyte of another file's data waits for all of it. The file is durable only after a final
/// sync by the caller.
/// </remarks>
/// <param name="file">Not closed with the stream.</param>
/// <param name="sync">Makes what was written so far durable.</param>
public class SteadilySyncedStream(IDiskFile file, Action<IDiskFile> sync) : DiskStream(file)
{
    /// <summary>The maximum number of unsynced bytes, apart from the last piece written (at most 256 KiB, or one longer record).</summary>
    public const int StepBytes = 1 << 20;

    private readonly IDiskFile _file = file;
    private long _unsynced;

    /// <inheritdoc/>
    protected override void Written(ReadOnlySpan<byte> bytes, long offset)
    {
        _unsynced += bytes.Length;
        if (_unsynced >= StepBytes)
        {
            sync(_file);
            _unsynced = 0;
        }
    }
}
