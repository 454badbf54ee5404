using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Admission;

/// <summary>A read's permission to run, unless it has an <see cref="Error"/>. Dispose it when the response is built.</summary>
/// <param name="turn">The tenant's turn; null without tenants.</param>
/// <param name="slot">The room among the large reads; null for a small read.</param>
internal sealed class ReadTurn(Requester requester, Turn? turn, ReadWindow.Slot? slot, KvError error) : IDisposable
{
    private ReadWindow.Slot? _slot = slot;

    public KvError Error => error;

    /// <inheritdoc cref="Turn.BeginRead"/>
    public void BeginRead() => turn?.BeginRead();

    /// <summary>Reports the size of the response. A large one keeps its room until it is sent, if the protocol can tell when that is.</summary>
    public void EndRead(long keys, long bytes)
    {
        turn?.EndRead(keys, bytes);
        _slot?.EndScan();
        if (_slot is not { } held || !Demand.IsLargeResponse(bytes))
        {
            return;
        }

        held.Resize(RequestWeight.OfRead(keys, bytes));
        if (requester.Reader.TryDisposeAfterResponse(requester.Call, held))
        {
            _slot = null;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        turn?.Dispose();
        _slot?.Dispose();
    }
}
