using System.Collections.Concurrent;
using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>The handlers of other members' calls, by kind. Thread-safe.</summary>
public sealed class PeerRpcHandlers
{
    private readonly ConcurrentDictionary<PeerRpc, Func<ReadOnlyMemory<byte>, Task<PeerReply>>> _handlers = new();

    /// <summary>Registers the handler of a kind of call; it must not throw.</summary>
    public void Serve(PeerRpc call, Func<ReadOnlyMemory<byte>, Task<PeerReply>> handler) => _handlers[call] = handler;

    /// <summary>Executes a call; without a handler the result is <see cref="KvError.NotCapable"/>.</summary>
    public Task<PeerReply> AnswerAsync(PeerRpc call, ReadOnlyMemory<byte> body) =>
        _handlers.TryGetValue(call, out var handler) ? handler(body) : Task.FromResult(new PeerReply(KvError.NotCapable, default));
}
