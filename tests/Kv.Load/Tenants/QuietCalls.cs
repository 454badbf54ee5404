using Google.Protobuf;
using Kv.Load.Workloads;

namespace Kv.Load.Tenants;

/// <summary>Repeats one call 50 times a second, whether or not the earlier ones have returned.</summary>
internal sealed class QuietCalls : PacedCalls
{
    private readonly string _path;
    private readonly byte[] _request;

    public QuietCalls(Connections connections, string path, IMessage request)
        : base(connections, perSecond: 50, outstanding: 1000)
    {
        (_path, _request) = (path, request.ToByteArray());
        Begin();
    }

    /// <inheritdoc/>
    protected override ReadOnlySpan<byte> Make(long due, Span<byte> scratch, out string path, out object? state)
    {
        (path, state) = (_path, null);
        return _request;
    }
}
