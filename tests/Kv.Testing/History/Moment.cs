namespace Kv.Testing.History;

/// <summary>
/// A point in a run as its clients saw it: <paramref name="Order"/> counts all calls and returns, <paramref name="At"/> is the client's clock.
/// </summary>
/// <remarks>Order decides which event came first; the clock is used for leases and messages. Both are monotonic.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct Moment(long Order, TimeSpan At)
{
    /// <summary>Later than every other moment. Used as the return of an operation with an unknown outcome.</summary>
    public static readonly Moment Never = new(long.MaxValue, TimeSpan.MaxValue);

    /// <inheritdoc/>
    public override string ToString() => Order == long.MaxValue ? "?" : $"{At.TotalSeconds:F3}s";
}
