using Kv.Actors.Model;

namespace Kv.Actors.Requests;

/// <summary>Publishes a member's key again when another member may lack it, because release 0.5.0 drops the keys from its state.</summary>
/// <param name="setup">The member.</param>
internal sealed class KeyPublication(NodeSetup setup)
{
    private readonly Lock _gate = new();
    private HashSet<NodeId> _withoutKey = [];
    private Task _publishing = Task.CompletedTask;

    /// <summary>Publishes the member's attributes, and remembers the members that will drop its key.</summary>
    public async Task<KvError> PublishAsync()
    {
        var error = await MemberPublisher.PublishAsync(setup).ConfigureAwait(false);
        lock (_gate)
        {
            _withoutKey.UnionWith(MembersWithoutKey());
        }

        return error;
    }

    /// <summary>Publishes again if one of those members has been updated, or if a snapshot from one has replaced this member's state.</summary>
    public void Check()
    {
        using var locked = _gate.EnterScope();
        if (!_publishing.IsCompleted)
        {
            return;
        }

        var withoutKey = MembersWithoutKey();
        if (withoutKey.Contains(setup.Member.Status.Self) || !withoutKey.IsSupersetOf(_withoutKey))
        {
            _publishing = MemberPublisher.PublishAsync(setup);
        }

        _withoutKey = withoutKey;
    }

    private HashSet<NodeId> MembersWithoutKey() =>
        [.. setup.Member.PublishedState.Current.Members.All.Where(static member => member.HasServedWithoutKey).Select(static member => member.Id)];
}
