using Kv.Load.Http2;

namespace Kv.Load.Workloads;

/// <summary>Makes a put that is due at a steady rate.</summary>
/// <param name="sequence">Counts up from 0.</param>
/// <param name="due">The time at which the put was due. It is stored in the value if watchers measure their delay from it.</param>
/// <param name="scratch">Room for the message.</param>
internal delegate ReadOnlySpan<byte> MakePacedPut(long sequence, long due, Span<byte> scratch);

/// <summary>Puts at a steady rate.</summary>
internal sealed class PacedPuts : PacedCalls
{
    private readonly MakePacedPut _make;

    /// <summary>Starts at once.</summary>
    public PacedPuts(IReadOnlyList<GrpcConnection> connections, double perSecond, int outstanding, MakePacedPut make)
        : base(connections, perSecond, outstanding)
    {
        _make = make;
        Begin();
    }

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> Make(long due, Span<byte> scratch, out string path, out object? state)
    {
        (path, state) = ("/etcdserverpb.KV/Put", null);
        return _make(Sent, due, scratch);
    }
}
