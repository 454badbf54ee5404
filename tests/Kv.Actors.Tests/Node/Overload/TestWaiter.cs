using Kv.Actors.Overload;
using Kv.Actors.Replication;

namespace Kv.Actors.Tests.Overload;

/// <summary>A request whose client is the first letter of its name.</summary>
internal sealed class TestWaiter(string name, int bytes = 100, CallTime time = default, CancellationToken aborted = default)
    : Waiter(name[..1], WriteWindow.WeightOf(bytes), isLarge: bytes > ProposalTable.SmallBytes, time, aborted)
{
    public string Name => name;

    public Action<TestWaiter, WaitResult>? Resumed { get; init; }

    public override string ClientName => name[..1];

    public override void Resume(WaitResult result) => Resumed?.Invoke(this, result);
}
