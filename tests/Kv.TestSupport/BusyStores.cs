using Google.Protobuf;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.State;

namespace Kv.Testing;

/// <summary>Blocks the threads of some members' stores in the middle of a turn.</summary>
internal sealed class BusyStores(KvNode[] nodes) : IModuleListener, IDisposable
{
    private readonly TaskCompletionSource _end = new();
    private int _blocked;

    public static InternalRaftRequest AddRole() => new() { AuthRoleAdd = new AuthRoleAddRequest { Name = "role" } };

    /// <summary>Commits an entry behind the one that the stores are busy with.</summary>
    /// <returns>A task that completes when the entry is applied.</returns>
    public static async Task<Task> QueueAsync(KvNode leader, InternalRaftRequest request)
    {
        var committed = leader.Status.CommitIndex;
        var applied = leader.ProposeAsync<IMessage>(request);
        await Eventually.HoldsAsync(() => leader.Status.CommitIndex > committed);
        return applied;
    }

    /// <summary>Makes a write through a member, and waits until the stores are busy with it.</summary>
    public Task BeginAsync(KvNode writer)
    {
        Array.ForEach(nodes, node => node.Setup.Member.ModuleListeners.Add(this));
        _ = writer.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = new PutRequest { Key = ByteString.CopyFromUtf8("long") } });
        return Eventually.HoldsAsync(() => Volatile.Read(ref _blocked) == nodes.Length);
    }

    public void End() => _end.TrySetResult();

    public void Dispose() => End();

    void IModuleListener.Applied(StoreRoot root, IReadOnlyList<object> events)
    {
        Interlocked.Increment(ref _blocked);
        _end.Task.Wait();
    }

    void IModuleListener.Replaced(StoreRoot root) => throw new InvalidOperationException("no member needs a snapshot");
}
