namespace Kv.Persistence.Platform;

/// <summary>Waits for a file that another program holds, as virus scanners and indexers do on Windows.</summary>
/// <param name="pause">Blocks the calling thread.</param>
internal sealed class HeldFiles(Action<TimeSpan> pause)
{
    public const int SharingViolation = unchecked((int)0x80070020), LockViolation = unchecked((int)0x80070021);

    private const int MaxAttempts = 1500;
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(20);

    /// <summary>The instance that really waits. Only Windows reports a file as held.</summary>
    public static HeldFiles OfSystem { get; } = new(Thread.Sleep);

    /// <summary>Repeats an operation for 30 s, while it fails because its file is held.</summary>
    public void Retry(Action operation) => Retry(() =>
    {
        operation();
        return true;
    });

    /// <inheritdoc cref="Retry(Action)"/>
    public T Retry<T>(Func<T> operation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return operation();
            }
            catch (IOException held) when (held.HResult is SharingViolation or LockViolation && attempt < MaxAttempts)
            {
                pause(_interval);
            }
        }
    }
}
