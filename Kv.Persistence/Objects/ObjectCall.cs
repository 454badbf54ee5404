namespace Kv.Persistence.Objects;

/// <summary>A running call of <see cref="ObjectCalls"/>.</summary>
internal sealed class ObjectCall(CancellationTokenSource stalled, TimeSpan timeout, CancellationToken abandoned)
{
    /// <summary>The largest object that is read into memory. Backups have far smaller objects.</summary>
    public const int MaxObjectBytes = 1 << 30;

    private readonly Lock _gate = new();
    private bool _hasEnded;

    /// <summary>Cancelled before the caller learns of a cancellation or timeout. From then on, the caller may change the buffers that it passed.</summary>
    public CancellationToken Abandoned { get; } = abandoned;

    /// <summary>Allocates the buffer for an object that is about to be read.</summary>
    public static byte[] Allocate(long bytes) => bytes <= MaxObjectBytes
        ? GC.AllocateUninitializedArray<byte>((int)bytes)
        : throw new IOException($"its length of {bytes} bytes exceeds the limit of {MaxObjectBytes}");

    /// <summary>Restarts the timeout.</summary>
    public void ReportProgress()
    {
        lock (_gate)
        {
            if (!_hasEnded)
            {
                stalled.CancelAfter(timeout);
            }
        }
    }

    /// <summary>Restarts the timeout, or throws if the call was abandoned.</summary>
    public void Continue()
    {
        Abandoned.ThrowIfCancellationRequested();
        ReportProgress();
    }

    /// <summary>Called before the timer is disposed.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
        }
    }
}
