using Kv.Testing.Network;

namespace Kv.Client.Tests;

/// <summary>Makes a proxy occasionally reset a connection instead of forwarding a response.</summary>
internal sealed class LostResponses : IDisposable
{
    /// <summary>A fast server's answers to several calls arrive together and count as one.</summary>
    private const int AnswersForOneLoss = 10;

    private readonly Random _random;
    private readonly IDisposable _filter;
    private int _count;

    /// <summary>Loses responses until it is disposed.</summary>
    public LostResponses(TcpProxy proxy, int seed)
    {
        _random = new Random(seed);
        _filter = proxy.Responses.Filter(Decide);
    }

    /// <summary>The number of connections that ended with a response lost.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <inheritdoc/>
    public void Dispose() => _filter.Dispose();

    private ChunkFate Decide(byte[] response)
    {
        if (_random.Next(AnswersForOneLoss) != 0)
        {
            return ChunkFate.Pass;
        }

        Interlocked.Increment(ref _count);
        return ChunkFate.Reset;
    }
}
