namespace Kv.Gateway.Http2;

/// <summary>The input that has arrived while a reader waited in a <see cref="ReaderQueue"/>. The default value stands for no wait.</summary>
/// <param name="Start">Its position in the connection's input.</param>
/// <param name="Bytes">Its length.</param>
/// <param name="Wait">The reader's wait, which began when the first byte had arrived.</param>
internal readonly record struct QueuedInput(long Start, long Bytes, TimeSpan Wait)
{
    /// <summary>Estimates for how long the byte at a position has waited, as if the input had arrived at a steady rate.</summary>
    public TimeSpan AgeAt(long position)
    {
        var laterBytes = Start + Bytes - position;
        return laterBytes > 0 ? Wait * laterBytes / Bytes : TimeSpan.Zero;
    }
}
